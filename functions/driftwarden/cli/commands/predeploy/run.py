"""`driftwarden predeploy`: match the new stacks with the deployed ones, check them and print the result.

The new stacks come from a template file, or from the folder that `cdk synth` writes.
"""

import shlex
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Final

from driftwarden.cli.commands.predeploy import PredeployOptions
from driftwarden.cli.commands.predeploy.missing_stacks import describe_missing_stacks
from driftwarden.cli.lookup.rule_file import load_ignore_rules
from driftwarden.cli.lookup.scanner_data import find_reports_bucket
from driftwarden.cli.lookup.scans import build_scan_settings
from driftwarden.cli.lookup.stacks import StackSearch
from driftwarden.cli.lookup.states import load_states
from driftwarden.cli.options import list_scan_arguments
from driftwarden.cli.session import CommandSession, create_session
from driftwarden.core.errors import StateNotFound, UsageError
from driftwarden.core.formatting.lines import StyledLine
from driftwarden.core.formatting.names import format_untrusted, suggest_names
from driftwarden.core.grouping import group_by
from driftwarden.core.model import StackState
from driftwarden.core.pasted import trim_spaces
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.predeploy.assembly import (
    STACK_NAME,
    build_pattern,
    read_assembly,
    read_template_file,
    select_new_stacks,
)
from driftwarden.predeploy.change_sets import read_change_set
from driftwarden.predeploy.check import check_deploy
from driftwarden.predeploy.formats import format_text, render_json, render_markdown
from driftwarden.predeploy.new_stack import NewStack
from driftwarden.predeploy.report import StackPrediction, compute_exit_code
from driftwarden.predeploy.update_inputs import read_update_inputs
from driftwarden.state.cloudformation.api import StackApi

_NO_SNAPSHOT: Final = (
    "Without a snapshot from scheduled scans, an edit of a property that the template omits is not checked "
    "if cdkd recorded the edited value during an earlier stack update."
)


def run_predeploy(options: PredeployOptions) -> int:
    """Run `predeploy` with its parsed arguments and options, and return the exit code."""
    if options.change_set and not options.source:
        options = replace(options, source=SourceKind.CLOUDFORMATION)
    session = create_session(
        options, prints_document=options.selected_format != "text", ignore_file=options.ignore_file
    )

    local = read_new_stacks(session, options)
    region = options.stack_region or session.clients.region
    session = _select_source(session, local, region)
    predictions = _run_check(session, options, local, region)
    status = _print_check(session, options, predictions)
    if len(options.arguments) == 1:
        _advise_on_accounts(session, options.arguments[0], local)
    return status


def _advise_on_accounts(session: CommandSession, folder: str, local: Sequence[NewStack]) -> None:
    """Print a command for each account of an app. They omit `--parameters`, whose values can be secrets."""
    by_account = group_by(local, lambda new: new.account or session.clients.account_id)
    if len(by_account) <= 1:
        return
    session.out.print_line(
        "The app deploys to several accounts. Run each command with credentials for its account, and add "
        "your other options."
    )
    for account, stacks in by_account.items():
        patterns = sorted({build_pattern(new, local) for new in stacks})
        words = ["driftwarden", "predeploy", folder, *patterns, *list_scan_arguments(["stack_region"])]
        if account == session.clients.account_id:
            words += session.scan_arguments
        session.out.print_lines([StyledLine(f"  Account {account}: {shlex.join(words)}", may_wrap=False)])


def _select_source(session: CommandSession, local: Sequence[NewStack], region: str) -> CommandSession:
    """Return the session of the source that has deployed the stacks. Raises like `require_one_source`."""
    regions = sorted({new.region or region for new in local})
    search = StackSearch(replace(session, regions=regions))
    refs: list[StackRef] = []
    for name in dict.fromkeys(new.name for new in local):
        with suppress(StateNotFound):
            refs += search.select([name], nested=False)
    if local:  # A change set names its own stack.
        search.coverage.print_summary(refs)
    return search.open_session(search.coverage.require_one_source(refs, "predeploy"))


def _run_check(
    session: CommandSession, options: PredeployOptions, local: Sequence[NewStack], region: str
) -> list[StackPrediction]:
    """Check the `local` stacks, or else the `--change-set`. Returns the results sorted by stack."""
    kind = session.store.kind
    change_set = options.change_set
    if kind is SourceKind.CDKD and (change_set or options.tags):
        raise UsageError("--change-set and --tags require --source cloudformation.")
    if change_set:
        local = [read_change_set(StackApi(session.clients, region), options.arguments[0], change_set)]

    roots: dict[StackRef, NewStack] = {}
    results: list[StackPrediction] = []
    refs: list[StackRef] = []
    missing: list[StackRef] = []
    for new in local:
        ref = StackRef(new.name, new.region or region, kind)
        if new.account not in ("", session.clients.account_id):
            problem = (
                f"The stack belongs to account {new.account}. Use credentials for that account, or name "
                "only the other stacks."
            )
            results.append(StackPrediction(ref=ref, problems=(problem,)))
            continue
        if deployed := _list_deployed(session, ref):
            ref = deployed[0]  # The given name can be an alias.
            refs += deployed
        else:
            _require_named(options, ref)
            missing.append(ref)
        if roots.setdefault(ref, new) is not new:
            raise UsageError(f"Several stacks deploy to {ref.name} in {ref.region}. Select one by its path.")

    results += describe_missing_stacks(session, missing)
    results += _check_deployed(session, roots, refs)
    return sorted(results, key=lambda stack: stack.ref)


def _check_deployed(
    session: CommandSession, roots: Mapping[StackRef, NewStack], refs: Sequence[StackRef]
) -> list[StackPrediction]:
    """Scan the deployed stacks `refs`, and predict what the new versions of their `roots` would do."""
    results = []
    states = []
    for stack in load_states(session, refs, raise_errors=False):
        if isinstance(stack, StackState):
            states.append(stack)
        else:
            problems = tuple(resource.reason for resource in stack.resources)
            results.append(StackPrediction(ref=stack.ref, problems=problems))
    if not states:
        return results

    rules = load_ignore_rules(session)
    bucket = find_reports_bucket(session)
    with session.out.show_progress("reading") as progress:
        checked = check_deploy(
            roots,
            states,
            session.store,
            session.clients,
            settings=build_scan_settings(session, rules, bucket),
            redactor=session.redactor,
            progress=progress,
        )
    if bucket is None and session.store.kind is SourceKind.CDKD:
        checked = [replace(stack, warnings=(*stack.warnings, _NO_SNAPSHOT)) for stack in checked]
    return results + checked


def _list_deployed(session: CommandSession, root: StackRef) -> Sequence[StackRef]:
    """Return a root stack and its nested stacks, or nothing if it is not deployed."""
    refs = session.store.select(root.name, root.region, nested=True)
    if not refs:
        return refs
    found = refs[0]
    outermost_name = found.lineage[-1]
    if found.name not in (root.name, outermost_name):
        raise UsageError(f"{root.name} is a nested stack. Check its root stack, {outermost_name}.")
    return refs


def _require_named(options: PredeployOptions, ref: StackRef) -> None:
    """Only a stack that the user named can be new. The name of a template file proves nothing."""
    path, *names = options.arguments
    if not (names or options.change_set or Path(path).is_dir()):
        raise UsageError(
            f"There is no stack {ref.name} in {ref.region}. Give the stack's name as a second argument, "
            "after the template file."
        )


def _print_check(
    session: CommandSession, options: PredeployOptions, stacks: Sequence[StackPrediction]
) -> int:
    """Write the result to `--output`, or else to stdout, and return the exit code."""
    output_format = options.selected_format
    file = options.output_file
    status = compute_exit_code(stacks, options.fail_on)
    if output_format == "json":
        session.out.write_document([render_json(stacks, status)], file)
    elif output_format == "markdown":
        session.out.write_document([render_markdown(stacks)], file)
    else:
        session.out.print_lines(format_text(stacks), file)
    return status


def read_new_stacks(session: CommandSession, options: PredeployOptions) -> list[NewStack]:
    """Read the local input, with the parameters and tags of the command line. It is empty for a change set.

    Raises:
        StateUnreadable: The assembly or the template is unreadable.
        UsageError: The arguments conflict, or name a stack or a parameter that does not exist.
    """
    arguments = options.arguments
    parameters = options.parameters
    tags = options.tags
    path = Path(arguments[0])
    names = arguments[1:]
    if (parameters or tags) and any("=" in text and not Path(text).exists() for text in arguments):
        # The error for an unknown stack or file would print the value, which can be a secret.
        raise UsageError("Repeat --parameters or --tags before each KEY=VALUE, or put a list in quotes.")
    if options.change_set:
        if names or parameters or tags or not STACK_NAME.fullmatch(arguments[0]):
            raise UsageError(
                "--change-set takes only the stack's name, without a file, --parameters or --tags."
            )
        return []

    if path.is_dir():
        stacks = select_new_stacks(read_assembly(path), names)
    else:
        stacks = [_read_template(path, names)]
    return _apply_inputs(session, options, stacks)


def _read_template(path: Path, names: Sequence[str]) -> NewStack:
    """Read the template of one stack. Without a name, `Shop.template.json` is for the stack Shop."""
    stack = read_template_file(path)
    if names:
        name = names[0]
    else:
        name, _, _ = path.name.partition(".")
    if len(names) > 1 or not STACK_NAME.fullmatch(name):
        raise UsageError("Name the one stack that the template is deployed to.")
    return replace(stack, name=name)


def _apply_inputs(
    session: CommandSession, options: PredeployOptions, stacks: list[NewStack]
) -> list[NewStack]:
    """Return the stacks with the values of `--parameters` and `--tags`."""
    declared = {name for stack in stacks if stack.template for name in stack.template.parameters}
    inputs = read_update_inputs(options.parameters, options.tags, declared)
    unused = set(inputs.parameters)
    updated = []
    for stack in stacks:
        parameters = dict(stack.parameters)
        for key, value in inputs.parameters.items():
            if name := _find_parameter(stack, key):
                unused.discard(key)
                parameters.pop(name, None)
                if value is not None:
                    parameters[name] = value
        tags = stack.tags if inputs.tags is None else inputs.tags
        updated.append(replace(stack, parameters=parameters, tags=tags))

    folded = {name.casefold() for name in declared}
    for key in sorted(unused):
        problem = f"--parameters: no selected stack has the parameter {format_untrusted(key)}."
        if key not in inputs.from_json or trim_spaces(key).casefold() in folded:
            raise UsageError(f"{problem} {suggest_names(key, declared, 'The parameters are')}")
        session.out.warn(f"{problem} It is left out, as `aws cloudformation deploy` leaves it out.")
    return updated


def _find_parameter(stack: NewStack, key: str) -> str:
    """Return the name in `[STACK:]NAME` if it is one of this stack's parameters, or else ""."""
    target, _, name = key.rpartition(":")
    is_selected = target in ("", stack.name, stack.display_name)
    if is_selected and stack.template and name in stack.template.parameters:
        return name
    return ""
