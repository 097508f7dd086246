"""The `doctor` checks that each listed stack exists, and that each existing stack is watched.

A watched stack is listed, or discovered by a fleet.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

from driftwarden.aws.clients import Clients
from driftwarden.cli.commands.doctor.check import Check, catch_errors
from driftwarden.core.deployment_settings import advise_change
from driftwarden.core.errors import StateBucketNotFound
from driftwarden.core.formatting.names import format_stack_name
from driftwarden.core.grouping import group_by
from driftwarden.core.managed_stacks import is_bootstrap_stack
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.deployment.lookup import Deployment, FleetScanTarget, StackScanTarget
from driftwarden.scan.sources import open_source
from driftwarden.state.keys import DEFAULT_PREFIX

_UNWATCHED: Final = "stacks not watched"


def check_sources(clients: Clients, scanners: Sequence[StackScanTarget], fix: str) -> Iterator[Check]:
    """Check that each listed stack of this account exists. `fix` is the advice for a missing one."""
    # Other accounts admit only the scanner, so its last scan is the check for those.
    local = [scanner for scanner in scanners if scanner.account == clients.account_id]
    cdkd = [scanner for scanner in local if scanner.source == SourceKind.CDKD]
    by_location = group_by(cdkd, lambda scanner: (scanner.state_bucket, scanner.state_prefix))
    for (bucket, prefix), stacks in sorted(by_location.items()):
        yield from catch_errors("state bucket", _check_state_bucket(clients, bucket, prefix, stacks, fix))
    if refs := {scanner.stack_id.ref for scanner in local if scanner.source == SourceKind.CLOUDFORMATION}:
        yield from catch_errors("CloudFormation stacks", _check_cloudformation(clients, refs, fix))


def _check_cloudformation(clients: Clients, refs: set[StackRef], fix: str) -> Iterator[Check]:
    source = open_source(SourceKind.CLOUDFORMATION, clients, regions=sorted({ref.region for ref in refs}))
    if missing := refs - set(source.list_stacks()):
        names = ", ".join(f"{ref.name} ({ref.region})" for ref in sorted(missing))
        message = " ".join([f"These watched stacks were not found: {names}.", *source.warnings])
        yield Check("fail", "CloudFormation stacks", message, fix)
    else:
        yield Check("ok", "CloudFormation stacks", "Each listed stack of this account is deployed.")


def _check_state_bucket(
    clients: Clients, bucket: str, prefix: str, scanners: Sequence[StackScanTarget], fix: str
) -> Iterator[Check]:
    recorded = set(
        open_source(SourceKind.CDKD, clients, state_bucket=bucket, state_prefix=prefix).list_stacks()
    )
    # cdkd's legacy state has no region, so it matches a stack in any region.
    missing = ", ".join(
        f"{scanner.name} ({scanner.region})"
        for scanner in scanners
        if not recorded & {scanner.stack_id.ref, StackRef(scanner.name, "", scanner.source)}
    )
    if missing:
        yield Check("fail", "state bucket", f"s3://{bucket}/{prefix} has no state for {missing}.", fix)
    else:
        yield Check("ok", "state bucket", f"s3://{bucket}/{prefix} has the state of each listed stack.")


def check_unwatched(
    deployment: Deployment, scanners: Sequence[StackScanTarget], fleets: Sequence[FleetScanTarget]
) -> Iterator[Check]:
    """Warn about this account's stacks that nothing scans. An error is only a warning too."""
    for result in catch_errors(_UNWATCHED, _find_unwatched(deployment, scanners, fleets)):
        if result.status == "fail":
            yield replace(result, status="warn")
        else:
            yield result


def _find_unwatched(
    deployment: Deployment, scanners: Sequence[StackScanTarget], fleets: Sequence[FleetScanTarget]
) -> Iterator[Check]:
    known = _list_known_stacks(deployment, scanners, fleets)
    regions = sorted({ref.region for ref in known})
    names = []
    for ref in sorted(_list_existing_stacks(deployment.clients, scanners, regions)):
        with_ancestors = {replace(ref, name=name) for name in ref.lineage}
        if known.isdisjoint(with_ancestors) and not is_bootstrap_stack(ref):
            names.append(f"{format_stack_name(ref)} in {ref.source}")

    if names:
        fix = advise_change("list them or add them to a fleet")
        yield Check("warn", _UNWATCHED, f"{', '.join(names)}.", f"To detect their drift, {fix}.")
    else:
        yield Check(
            "ok", _UNWATCHED, f"None in {', '.join(regions)}, apart from excluded and bootstrap stacks."
        )


def _list_known_stacks(
    deployment: Deployment, scanners: Sequence[StackScanTarget], fleets: Sequence[FleetScanTarget]
) -> set[StackRef]:
    """Return this account's stacks that are watched, excluded, or part of the deployment itself."""
    clients = deployment.clients
    stacks = [scanner.stack_id for scanner in scanners]
    for fleet in fleets:
        if inventory := fleet.load_inventory(deployment.reports):
            stacks += [member.stack_id for member in (*inventory.members, *inventory.excluded)]
    local = {stack.ref for stack in stacks if stack.account == clients.account_id}
    own = {StackRef(stack.name, clients.region, SourceKind.CLOUDFORMATION) for stack in deployment.stacks}
    return local | own


def _list_existing_stacks(
    clients: Clients, scanners: Sequence[StackScanTarget], regions: Sequence[str]
) -> set[StackRef]:
    existing = set(open_source(SourceKind.CLOUDFORMATION, clients, regions=regions).list_stacks())

    locations = set()
    for scanner in scanners:
        if scanner.source == SourceKind.CDKD and scanner.account == clients.account_id:
            locations.add((scanner.state_bucket, scanner.state_prefix))
    if not locations:
        locations.add(("", DEFAULT_PREFIX))  # cdkd's default bucket.
    for bucket, prefix in locations:
        with suppress(StateBucketNotFound):
            source = open_source(SourceKind.CDKD, clients, state_bucket=bucket, state_prefix=prefix)
            existing.update(source.list_stacks())
    return existing
