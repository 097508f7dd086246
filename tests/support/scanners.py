"""Build a resource scanner from state records."""

from __future__ import annotations

from collections.abc import Sequence

from driftwarden.aws.clients import Clients
from driftwarden.compare import ComparisonContext
from driftwarden.core.model import (
    ResourceState,
    StackRef,
    StackState,
    StateOrigin,
)
from driftwarden.scan.read.context import ReadAccess
from driftwarden.scan.read.quotas import RateLimiter
from driftwarden.scan.resource import ResourceScanner, UndeclaredMode
from driftwarden.secrets import OfflineResolver

REF = StackRef("Shop", "eu-west-1")


def make_scanner(
    record: ResourceState, siblings: Sequence[ResourceState], undeclared: UndeclaredMode
) -> ResourceScanner:
    records = {item.logical_id: item for item in (record, *siblings)}
    origin = StateOrigin(bucket="b", key="k", etag="e")
    return ResourceScanner(
        state=StackState(ref=REF, version=8, records=records, origin=origin),
        access=ReadAccess(region=REF.region, clients=Clients(region=REF.region), rate_limiter=RateLimiter()),
        resolver=OfflineResolver(),
        context=ComparisonContext(
            region=REF.region, account_id="111122223333", stack=REF.name, siblings=records
        ),
        undeclared=undeclared,
    )
