"""The `init` command: derive a deployment configuration from an account's stacks."""

from __future__ import annotations

import json
import shlex
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import chain
from pathlib import Path
from typing import Final, TypeAlias

from driftwarden.cli.commands.init import InitOptions
from driftwarden.cli.commands.init.secret_access import build_secret_settings, find_state_key
from driftwarden.cli.exit_codes import SUCCESS
from driftwarden.cli.lookup.stacks import StackSearch
from driftwarden.cli.lookup.states import load_states
from driftwarden.cli.session import CommandSession, create_session
from driftwarden.core.errors import ConfigurationError, StateError, UsageError
from driftwarden.core.grouping import group_by
from driftwarden.core.model import SourceKind, StackRef, StackState
from driftwarden.core.settings import SUBSCRIBER_FORMAT
from driftwarden.core.stack_query import ALL_REGIONS
from driftwarden.fleet.deployment.lookup import find_deployment
from driftwarden.state.keys import DEFAULT_PREFIX

_HEADER: Final = """# Written by `driftwarden init`. All settings: docs/reference/configuration.md
# Review `secrets`: a table's scanner may read those values to compare the properties that use them."""


_DEFAULT_FILE: Final = Path("infra/watched-stacks.toml")
"""The file that `make deploy` reads unless it is given another."""

_Settings: TypeAlias = dict[str, Sequence[str] | bool]


def run_init(options: InitOptions) -> int:
    """Create the configuration file. A secret or key that cannot be described becomes a warning.

    Raises:
        UsageError: The file exists, a subscriber is invalid, the template is deployed or no stack matches.
        StateError: The stacks cannot be listed.
    """
    session = create_session(options, regions=options.regions)
    path = options.output or _get_default_path()
    if path.exists():
        raise UsageError(f"{path} already exists and was not changed. Name another file with --output.")
    for subscriber in options.subscribe:
        try:
            SUBSCRIBER_FORMAT.validate(subscriber)
        except ValueError as error:
            raise UsageError(f"--subscribe: {error}.") from error
    with suppress(ConfigurationError):  # `make deploy` checks again.
        find_deployment(session.clients).refuse_template()

    search = StackSearch(session, options.stacks)
    refs = _select_stacks(search, options.stacks)
    if not options.stacks:
        options = _limit_to_searched(session, options, search, refs)
        if options.regions != tuple(search.sources.regions):
            # cdkd's state can name more regions, whose CloudFormation stacks the fleet will watch too.
            search.sources.regions = options.regions
            refs = list(dict.fromkeys([*refs, *_select_stacks(search, ())]))
    search.coverage.print_summary(refs)

    groups: dict[StackRef, list[StackState]] = {}
    for kind, source_refs in group_by(refs, lambda ref: ref.source).items():
        groups |= _load_stack_groups(search.open_session(kind), source_refs)
    text = _format_config(session, options, groups)
    with path.open("x", encoding="utf-8") as file:
        file.write(text)

    if not options.subscribe:
        session.out.warn("The alerts topic has no subscriber. Set alert_subscriptions in [defaults].")
    command = "make deploy"
    if path != _DEFAULT_FILE:
        command += f" CONFIG={shlex.quote(str(path))}"
    session.out.print_line(f"Wrote {path} for {len(groups)} stack(s). Review it, then run: {command}")
    return SUCCESS


def _get_default_path() -> Path:
    if _DEFAULT_FILE.parent.is_dir():
        return _DEFAULT_FILE
    return Path(_DEFAULT_FILE.name)


def _select_stacks(search: StackSearch, names: Sequence[str]) -> list[StackRef]:
    """Return the named stacks of both sources, or all stacks if there is no name."""
    refs = search.select(names, all_stacks=not names)
    if search.coverage.failures:
        raise StateError(" ".join([*search.coverage.failures.values(), "To skip a source, use --source."]))
    return refs


def _limit_to_searched(
    session: CommandSession, options: InitOptions, search: StackSearch, refs: Sequence[StackRef]
) -> InitOptions:
    """Return the options of a fleet that watches only where the search has looked for secrets."""
    if search.coverage.is_limited_to_cdkd:
        return replace(options, source=SourceKind.CDKD)
    if options.regions:
        return options
    regions = sorted({session.clients.region, *(ref.region for ref in refs if ref.region)})
    session.out.warn(
        f"The deployment will watch only {', '.join(regions)}. "
        f"For every region, write the file with --stack-region {ALL_REGIONS}."
    )
    return replace(options, regions=tuple(regions))


def _load_stack_groups(session: CommandSession, refs: Sequence[StackRef]) -> dict[StackRef, list[StackState]]:
    """Map each outermost selected stack to its state and that of its nested stacks, which share a scanner."""
    selected = sorted(refs)
    # An ancestor's name is a prefix of the nested stack's, so the outermost one sorts first.
    roots = {ref: next(filter(ref.is_nested_in, selected), ref) for ref in selected}
    groups: dict[StackRef, list[StackState]] = {root: [] for root in roots.values()}
    for ref, state in zip(roots, load_states(session, list(roots), raise_errors=False), strict=True):
        if isinstance(state, StackState):
            groups[roots[ref]].append(state)
        else:
            session.out.warn(f"The secrets of {ref.name} are not listed. {state.resources[0].reason}")
    return groups


def _format_config(
    session: CommandSession, options: InitOptions, groups: Mapping[StackRef, list[StackState]]
) -> str:
    """Return the file: a table for each named stack, or else one fleet that watches all stacks."""
    defaults: _Settings = {"alert_subscriptions": list(dict.fromkeys(options.subscribe))}
    if any(ref.source is SourceKind.CDKD for ref in groups):
        defaults |= _build_state_settings(session, options.state_prefix)
    parts = [_HEADER, _format_table("[defaults]", defaults)]

    if options.stacks:
        for ref, states in groups.items():
            parts.append(_format_table("[[stacks]]", _build_stack_table(session, options, ref, states)))
    else:
        all_states = chain.from_iterable(groups.values())
        parts.append(_format_table("[[fleets]]", _build_fleet_table(session, options, all_states)))
    return "\n\n".join(parts) + "\n"


def _build_state_settings(session: CommandSession, prefix: str) -> _Settings:
    """Return the settings that locate cdkd's state, where they differ from cdkd's defaults."""
    settings: _Settings = {}
    bucket = session.store.control.bucket.name
    if bucket != f"cdkd-state-{session.clients.account_id}":
        settings["state_bucket"] = bucket
    if prefix != DEFAULT_PREFIX:
        settings["state_prefix"] = prefix
    settings["state_kms_key_arn"] = find_state_key(session)
    return settings


def _build_stack_table(
    session: CommandSession, options: InitOptions, ref: StackRef, states: Sequence[StackState]
) -> _Settings:
    table: _Settings = {"name": ref.name, "region": ref.region or session.clients.region}
    table["source"] = ref.source.value
    table["revert"] = options.allow_reverts
    return table | build_secret_settings(session, states, f"stack {ref.name}")


def _build_fleet_table(
    session: CommandSession, options: InitOptions, states: Iterable[StackState]
) -> _Settings:
    table: _Settings = {"name": "all"}
    if options.source:
        table["source"] = options.source.value
    if ALL_REGIONS not in options.regions:
        table["regions"] = list(options.regions)
    table["revert"] = options.allow_reverts
    return table | build_secret_settings(session, states, "the fleet")


def _format_table(header: str, settings: Mapping[str, Sequence[str] | bool]) -> str:
    """Format the settings that are not empty or false. The JSON of these values is also valid TOML."""
    lines = [header]
    for key, value in settings.items():
        if not value:
            continue
        indent = None
        if isinstance(value, list) and len(value) > 1:
            indent = 2
        lines.append(f"{key} = {json.dumps(value, indent=indent, ensure_ascii=False)}")
    return "\n".join(lines)
