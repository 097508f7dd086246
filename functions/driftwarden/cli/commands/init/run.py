"""The `init` command: derive a deployment configuration from an account's stacks."""

from __future__ import annotations

import json
import shlex
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from itertools import chain
from pathlib import Path
from typing import Final, TypeAlias

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error, get_error_code
from driftwarden.cli.commands.init import InitOptions
from driftwarden.cli.exit_codes import SUCCESS
from driftwarden.cli.lookup.stacks import StackSearch
from driftwarden.cli.lookup.states import load_states
from driftwarden.cli.session import CommandSession, create_session
from driftwarden.core.errors import ConfigurationError, StateError, UsageError
from driftwarden.core.grouping import group_by
from driftwarden.core.model import SourceKind, StackRef, StackState
from driftwarden.core.settings import SUBSCRIBER_FORMAT
from driftwarden.core.stack_query import ALL_REGIONS
from driftwarden.fleet.deployment import find_deployment
from driftwarden.reports.storage.s3 import AWS_ERRORS
from driftwarden.secrets import get_required_reads
from driftwarden.secrets.fetch import SecretSource
from driftwarden.secrets.references import SECRETS_MANAGER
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

    groups = _find_stack_groups(session, options.stacks)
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


def _find_stack_groups(session: CommandSession, names: Sequence[str]) -> dict[StackRef, list[StackState]]:
    """Load the named stacks of both sources, or all stacks if there is no name."""
    search = StackSearch(session, names)
    refs = search.select(names, all_stacks=not names)
    if search.sources.failures:
        raise StateError(" ".join([*search.sources.failures.values(), "To skip a source, use --source."]))
    search.sources.print_coverage(refs)

    groups: dict[StackRef, list[StackState]] = {}
    for kind, source_refs in group_by(refs, lambda ref: ref.source).items():
        groups |= _load_stack_groups(search.open_session(kind), source_refs)
    return groups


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
    settings["state_kms_key_arn"] = _find_state_key(session)
    return settings


def _build_stack_table(
    session: CommandSession, options: InitOptions, ref: StackRef, states: Sequence[StackState]
) -> _Settings:
    table: _Settings = {"name": ref.name, "region": ref.region or session.clients.region}
    if ref.source != SourceKind.CDKD:
        table["source"] = ref.source.value
    table["revert"] = options.allow_reverts
    return table | _list_secrets(session, states, f"stack {ref.name}")


def _build_fleet_table(
    session: CommandSession, options: InitOptions, states: Iterable[StackState]
) -> _Settings:
    table: _Settings = {"name": "all"}
    if options.source:
        table["source"] = options.source.value
    if ALL_REGIONS not in options.regions:
        table["regions"] = list(options.regions)
    table["revert"] = options.allow_reverts
    return table | _list_secrets(session, states, "the fleet")


def _list_secrets(session: CommandSession, states: Iterable[StackState], table: str) -> dict[str, list[str]]:
    """Return the settings that let a scanner resolve the stacks' references. Warnings name the `table`."""
    secrets = set()
    keys = set()
    for read in sorted({read for state in states for read in get_required_reads(state)}):
        with _warn_on_failure(session, read.name, f"`secrets` of {table}"):
            arn, key_id = _describe_secret(session.clients, read)
            secrets.add(arn)
            with _warn_on_failure(session, f"KMS key {key_id}", f"`secret_kms_key_arns` of {table}"):
                keys.add(_find_customer_key(session.clients, key_id, read.region))
    return {"secrets": sorted(secrets), "secret_kms_key_arns": sorted(keys - {""})}


def _describe_secret(clients: Clients, read: SecretSource) -> tuple[str, str]:
    """Return the ARN and the KMS key id, if any, of a secret or parameter."""
    if read.service == SECRETS_MANAGER:
        secret = clients.retrying_client("secretsmanager", read.region).describe_secret(SecretId=read.name)
        return secret["ARN"], secret.get("KmsKeyId", "")
    if read.name.startswith("arn:"):
        return read.name, ""
    name, _, _version = read.name.partition(":")
    pages = clients.get_paginator("ssm", "describe_parameters", read.region).paginate(
        ParameterFilters=[{"Key": "Name", "Option": "Equals", "Values": [name]}]
    )
    key_id = ""
    for page in pages:
        if page["Parameters"]:
            key_id = page["Parameters"][0].get("KeyId", "")
            break
    partition = clients.retrying_client("ssm", read.region).meta.partition
    return f"arn:{partition}:ssm:{read.region}:{clients.account_id}:parameter/{name.lstrip('/')}", key_id


def _find_state_key(session: CommandSession) -> str:
    bucket = session.store.control.bucket
    with _warn_on_failure(session, "the state bucket's KMS key", "`state_kms_key_arn`, if there is one"):
        response = session.clients.retrying_client("s3", bucket.region).get_bucket_encryption(
            Bucket=bucket.name, ExpectedBucketOwner=session.clients.account_id
        )
        for rule in response["ServerSideEncryptionConfiguration"]["Rules"]:
            if default := rule.get("ApplyServerSideEncryptionByDefault"):
                return _find_customer_key(session.clients, default.get("KMSMasterKeyID", ""), bucket.region)
    return ""


def _find_customer_key(clients: Clients, key_id: str, region: str) -> str:
    """Resolve a key id or alias to an ARN. Return "" for AWS managed keys, which need no grant."""
    if not key_id or "alias/aws/" in key_id:
        return ""
    key = clients.retrying_client("kms", region).describe_key(KeyId=key_id)["KeyMetadata"]
    if key["KeyManager"] != "CUSTOMER":
        return ""
    return key["Arn"]


@contextmanager
def _warn_on_failure(session: CommandSession, subject: str, setting: str) -> Iterator[None]:
    try:
        yield
    except AWS_ERRORS as error:
        if get_error_code(error) != "ServerSideEncryptionConfigurationNotFoundError":
            session.out.warn(
                f"Could not describe {subject} ({format_aws_error(error)}). Add its ARN to {setting}."
            )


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
