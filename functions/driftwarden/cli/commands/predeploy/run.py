"""`driftwarden predeploy`: match the new stacks with the deployed ones, check them and print the result."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from driftwarden.cli.lookup.scanner_data import add_snapshots, find_reports_bucket
from driftwarden.cli.lookup.stacks import StackSearch
from driftwarden.cli.session import CommandSession, load_ignore_rules, load_states
from driftwarden.core.errors import StateError, StateNotFound, UsageError
from driftwarden.core.formatting.names import format_untrusted
from driftwarden.core.model import SourceKind, StackRef, StackState
from driftwarden.predeploy.assembly import STACK_NAME, read_assembly, read_template_file, select_new_stacks
from driftwarden.predeploy.check import check_deployment
from driftwarden.predeploy.formats import format_text, render_json, render_markdown
from driftwarden.predeploy.new_stack import NewStack, read_change_set
from driftwarden.predeploy.report import StackPrediction, compute_exit_code
from driftwarden.scan.stack import ScanSettings
from driftwarden.state.cloudformation.api import StackApi

_NO_SNAPSHOT: Final = "Without a snapshot, undeclared edits that an earlier deploy captured are not checked."


def run_predeploy(session: CommandSession) -> int:
    """Run `predeploy` with its parsed arguments and options, and return the exit code."""
    local = read_new_stacks(session.options)
    region = session.options["stack_region"] or session.clients.region
    session = _select_source(session, local, region)
    return _print_check(session, _run_check(session, local, region))


def read_new_stacks(options: Mapping[str, Any]) -> list[NewStack]:
    """Read the local input, with the parameters and tags of the command line. It is empty for a change set.

    Raises:
        StateUnreadable: The assembly or the template is unreadable.
        UsageError: The arguments conflict, or name a stack or a parameter that does not exist.
    """
    arguments, parameters, tags = options["arguments"], options["parameters"], options["tags"]
    path, names = Path(arguments[0]), arguments[1:]
    if parameters and any("=" in text and not Path(text).exists() for text in arguments):
        # The error for an unknown stack or file would print the value, which can be a secret.
        raise UsageError("Repeat --parameters before each KEY=VALUE.")
    if options["change_set"]:
        if names or parameters or tags or not STACK_NAME.fullmatch(arguments[0]):
            raise UsageError(
                "--change-set takes only the stack's name, without a file, --parameters or --tags."
            )
        return []
    if path.is_dir():
        stacks = select_new_stacks(read_assembly(path), names)
    else:
        stacks = [replace(read_template_file(path), name=names[0] if names else path.name.partition(".")[0])]
        if len(names) > 1 or not STACK_NAME.fullmatch(stacks[0].name):
            raise UsageError("Name the one stack that the template is deployed to.")
    if tags:
        stacks = [replace(stack, tags=_parse_pairs(tags, "--tags")) for stack in stacks]
    for key, value in _parse_pairs(parameters, "--parameters").items():
        stacks = _set_parameter(stacks, key, value)
    return stacks


def _parse_pairs(texts: Iterable[str], option: str) -> dict[str, str]:
    pairs = [text.partition("=") for text in texts]
    if not all(key and separator for key, separator, _ in pairs):
        raise UsageError(f"Each value of {option} must have the form KEY=VALUE.")
    return {key: value for key, _, value in pairs}


def _set_parameter(stacks: Sequence[NewStack], key: str, value: str) -> list[NewStack]:
    target, _, name = key.rpartition(":")
    matches = [
        target in ("", stack.name, stack.display_name)
        and stack.template
        and name in stack.template.parameters
        for stack in stacks
    ]
    if not any(matches):
        raise UsageError(f"--parameters: no selected stack has the parameter {format_untrusted(key)}.")
    return [
        replace(stack, parameters={**stack.parameters, name: value}) if is_match else stack
        for stack, is_match in zip(stacks, matches, strict=True)
    ]


def _select_source(session: CommandSession, local: Sequence[NewStack], region: str) -> CommandSession:
    """Return the session of the source that has deployed the stacks. Raises like `require_one_source`."""
    search = StackSearch(session.with_options(regions=sorted({new.region or region for new in local})))
    refs: list[StackRef] = []
    for name in dict.fromkeys(new.name for new in local):
        with suppress(StateNotFound):
            refs += search.select([name], nested=False)
    search.print_coverage(refs)
    return search.open_session(search.require_one_source(refs, "predeploy"))


def _run_check(session: CommandSession, local: Sequence[NewStack], region: str) -> list[StackPrediction]:
    """Check the `local` stacks, or else the `--change-set`. Returns the results sorted by stack."""
    options = session.options
    kind, change_set = session.store.kind, options["change_set"]
    if kind is SourceKind.CDKD and (change_set or options["tags"]):
        raise UsageError("--change-set and --tags require --source cloudformation.")
    if change_set:
        local = [read_change_set(StackApi(session.clients, region), options["arguments"][0], change_set)]
    roots: dict[StackRef, NewStack] = {}
    results: list[StackPrediction] = []
    refs: list[StackRef] = []
    for new in local:
        ref = StackRef(new.name, new.region or region, kind)
        if new.account not in ("", session.clients.account_id):
            problem = f"It belongs to account {new.account}. Use its credentials, or name the other stacks."
            results.append(StackPrediction(ref=ref, problems=(problem,)))
            continue
        if deployed := _list_deployed(session, ref):
            ref = deployed[0]  # The given name can be an alias.
            refs += deployed
        else:
            results.append(_describe_missing_stack(session, ref))
        if roots.setdefault(ref, new) is not new:
            raise UsageError(f"Several stacks deploy to {ref.name} in {ref.region}. Select one by its path.")
    loaded = load_states(session, refs, raise_errors=False)
    states = [stack for stack in loaded if isinstance(stack, StackState)]
    results += (
        StackPrediction(ref=stack.ref, problems=tuple(resource.reason for resource in stack.resources))
        for stack in loaded
        if not isinstance(stack, StackState)
    )
    if states:
        settings = ScanSettings(strict=True, undeclared="drift", ignore=load_ignore_rules(session))
        bucket = find_reports_bucket(session)
        if bucket is None and kind is SourceKind.CDKD:
            states = [replace(state, warnings=(*state.warnings, _NO_SNAPSHOT)) for state in states]
        with session.out.show_progress("reading") as progress:
            results += check_deployment(
                roots,
                states,
                session.store,
                session.clients,
                settings=add_snapshots(session, settings, bucket),
                redactor=session.redactor,
                progress=progress,
            )
    return sorted(results, key=lambda stack: stack.ref)


def _list_deployed(session: CommandSession, root: StackRef) -> Sequence[StackRef]:
    refs = session.store.select(root.name, root.region, nested=True)
    if refs and refs[0].name not in (root.name, refs[0].lineage[-1]):
        raise UsageError(f"{root.name} is a nested stack. Check its root stack, {refs[0].lineage[-1]}.")
    return refs


def _describe_missing_stack(session: CommandSession, ref: StackRef) -> StackPrediction:
    """A new stack passes, so first rule out that the stack was looked for in the wrong place."""
    path, *names = session.options["arguments"]
    is_named = names or session.options["change_set"] or Path(path).is_dir()
    if not is_named:  # The name is that of the template file.
        raise UsageError(
            f"There is no stack {ref.name} in {ref.region}. Name the stack after the template file."
        )
    if ref.source is SourceKind.CDKD:
        with suppress(StateError):
            StackApi(session.clients, ref.region).describe(ref.name)
            problem = "It has no cdkd state, but exists in CloudFormation. Use --source cloudformation."
            return StackPrediction(ref=ref, problems=(problem,))
    return StackPrediction(ref=ref, is_new=True)


def _print_check(session: CommandSession, stacks: Sequence[StackPrediction]) -> int:
    """Write the result to `--output`, or else to stdout, and return the exit code."""
    output_format, file = session.options["output_format"], session.options["output_file"]
    status = compute_exit_code(stacks, session.options["fail_on"])
    if output_format == "json":
        session.out.write_document([render_json(stacks, status)], file)
    elif output_format == "markdown":
        session.out.write_document([render_markdown(stacks)], file)
    else:
        session.out.print_lines(format_text(stacks), file)
    return status
