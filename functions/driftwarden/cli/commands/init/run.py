"""The `init` command: derive a deployment configuration from an account's stacks."""

from __future__ import annotations

import json
import shlex
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from itertools import chain
from pathlib import Path
from typing import Final

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error, get_error_code
from driftwarden.cli.lookup.stacks import StackSearch
from driftwarden.cli.session import CommandSession, load_states
from driftwarden.core.errors import ConfigurationError, StateError, UsageError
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


def write_config(session: CommandSession, path: Path) -> None:
    """Create the configuration file. A secret or key that cannot be described becomes a warning.

    Args:
        session: Its option `stacks` names those that get a scanner of their own. Without any, one fleet
            watches all stacks. `subscribe` has the values for `alert_subscriptions`, and `allow_reverts`
            the value for `revert`.
        path: The TOML file to create.

    Raises:
        UsageError: The file exists, a subscriber is invalid, the template is deployed or no stack matches.
        StateError: The stacks cannot be listed.
    """
    options = session.options
    names, subscribers = options["stacks"], options["subscribe"]
    if path.exists():
        raise UsageError(f"{path} already exists and was not changed. Name another file with --output.")
    for subscriber in subscribers:
        try:
            SUBSCRIBER_FORMAT.validate(subscriber)
        except ValueError as error:
            raise UsageError(f"--subscribe: {error}.") from error
    with suppress(ConfigurationError):  # `make deploy` checks again.
        find_deployment(session.clients).refuse_template()
    search = StackSearch(session, names)
    refs = search.select(names, all_stacks=not names)
    if search.failures:
        raise StateError(" ".join([*search.failures.values(), "To skip a source, use --source."]))
    search.print_coverage(refs)
    groups: dict[StackRef, list[StackState]] = {}
    for kind in dict.fromkeys(ref.source for ref in refs):
        groups |= _load_stack_groups(search.open_session(kind), [ref for ref in refs if ref.source is kind])
    has_state = any(ref.source is SourceKind.CDKD for ref in refs)
    defaults = {
        "alert_subscriptions": list(dict.fromkeys(subscribers)),
        **(_build_state_settings(session, options["state_prefix"]) if has_state else {}),
    }
    if names:
        tables = [
            _format_table("[[stacks]]", _build_stack_table(session, *group)) for group in groups.items()
        ]
    else:
        regions = [] if ALL_REGIONS in options["regions"] else list(options["regions"])
        fleet = {
            "name": "all",
            "source": options["source"],
            "regions": regions,
            "revert": options["allow_reverts"],
        }
        tables = [
            _format_table("[[fleets]]", fleet | _list_secrets(session, chain(*groups.values()), "the fleet"))
        ]
    with path.open("x", encoding="utf-8") as file:
        file.write("\n\n".join([_HEADER, _format_table("[defaults]", defaults), *tables]) + "\n")
    if not subscribers:
        session.out.warn("The alerts topic has no subscriber. Set alert_subscriptions in [defaults].")
    option = "" if path == Path("infra/watched-stacks.toml") else f" CONFIG={shlex.quote(str(path))}"
    session.out.print_line(
        f"Wrote {path} for {len(groups)} stack(s). Review it, then run: make deploy{option}"
    )


def _build_state_settings(session: CommandSession, prefix: str) -> dict[str, str]:
    bucket = session.store.control.bucket.name
    return {
        "state_bucket": "" if bucket == f"cdkd-state-{session.clients.account_id}" else bucket,
        "state_prefix": "" if prefix == DEFAULT_PREFIX else prefix,
        "state_kms_key_arn": _find_state_key(session),
    }


def _load_stack_groups(session: CommandSession, refs: Sequence[StackRef]) -> dict[StackRef, list[StackState]]:
    """Map each outermost selected stack to its state and that of its nested stacks, which share a scanner."""
    selected = sorted(refs)
    roots = {ref: next(filter(ref.is_nested_in, selected), ref) for ref in selected}
    groups: dict[StackRef, list[StackState]] = {root: [] for root in roots.values()}
    for ref, state in zip(roots, load_states(session, list(roots), raise_errors=False), strict=True):
        if isinstance(state, StackState):
            groups[roots[ref]].append(state)
        else:
            session.out.warn(f"The secrets of {ref.name} are not listed. {state.resources[0].reason}")
    return groups


def _build_stack_table(
    session: CommandSession, ref: StackRef, states: Sequence[StackState]
) -> dict[str, Sequence[str] | bool]:
    return {
        "name": ref.name,
        "region": ref.region or session.clients.region,
        "source": "" if ref.source == SourceKind.CDKD else ref.source.value,
        "revert": session.options["allow_reverts"],
        **_list_secrets(session, states, f"stack {ref.name}"),
    }


def _list_secrets(session: CommandSession, states: Iterable[StackState], table: str) -> dict[str, list[str]]:
    """Return the settings that let a scanner resolve the stacks' references. Warnings name the `table`."""
    secrets, keys = set(), set()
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
    name = read.name.partition(":")[0]
    pages = clients.get_paginator("ssm", "describe_parameters", read.region).paginate(
        ParameterFilters=[{"Key": "Name", "Option": "Equals", "Values": [name]}]
    )
    key_id = next((entry.get("KeyId", "") for page in pages for entry in page["Parameters"]), "")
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
    return key["Arn"] if key["KeyManager"] == "CUSTOMER" else ""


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
