"""Scan state records without AWS."""

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any
from unittest.mock import Mock, patch

from driftwarden.aws.clients import Clients
from driftwarden.core.findings import DriftPolicy, StackReport, UndeclaredMode
from driftwarden.core.model import Acceptance, LiveResource, Properties, ResourceState, StackState
from driftwarden.core.rules.rule_file import parse_rules
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.read.access import ReadAccess
from driftwarden.read.quotas import RateLimiter
from driftwarden.scan.resource.result import (
    ComparedResource,
    EvaluatedDifference,
    EvaluatedResource,
    ResourceMemory,
)
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import rescan_resource
from driftwarden.secrets.output.declaration_hashes import hash_value
from driftwarden.secrets.resolve.resolvers import OfflineResolver
from tests.support.scan.states import scan_states

REF = StackRef("Shop", "eu-west-1", SourceKind.CDKD)


_CLIENTS = Clients(region=REF.region)
_CLIENTS.__dict__["account_id"] = "111122223333"


@dataclass(frozen=True, kw_only=True)
class _OfflineAccess(ReadAccess):
    live: Properties

    def request(self, service: str, operation: str, params: Mapping[str, Any], region: str) -> Any:
        return {"ResourceDescription": {"Properties": json.dumps(self.live)}, "Versions": []}


def make_scanner(
    record: ResourceState,
    siblings: Sequence[ResourceState],
    undeclared: UndeclaredMode,
    *acceptances: Acceptance,
) -> ResourceScanner:
    records = {item.logical_id: item for item in (record, *siblings)}
    origin = StateOrigin(bucket="b", key="k", etag="e")
    clients = Clients(region=REF.region)
    clients.__dict__["account_id"] = "111122223333"
    return ResourceScanner(
        state=StackState(
            ref=REF, version=8, records=records, origin=origin, acceptances={record.logical_id: acceptances}
        ),
        access=ReadAccess(region=REF.region, clients=clients, rate_limiter=RateLimiter()),
        resolver=OfflineResolver(),
        context=ComparisonContext(
            region=REF.region, account_id="111122223333", stack=REF.name, siblings=records
        ),
        policy=DriftPolicy(undeclared=undeclared, strict=False),
    )


def make_record(
    type_name: str, declared: Properties | None = None, observed: Properties | None = None, **fields: Any
) -> ResourceState:
    """Return the state of one resource, with the logical id `It` and the physical id `it`.

    Args:
        type_name: Such as `AWS::SQS::Queue` or `Custom::Seed`. `AWS::` may be omitted.
        declared: The template's values.
        observed: cdkd's capture.
        **fields: Other ids, or other fields of `ResourceState`.
    """
    if type_name.count("::") < 2 and not type_name.startswith(("AWS::", "Custom::")):
        type_name = f"AWS::{type_name}"
    if declared is None:
        declared = {}
    fields = {"logical_id": "It", "physical_id": "it", **fields}
    return ResourceState(resource_type=type_name, properties=declared, cdkd_capture=observed, **fields)


def scan_offline(
    *resources: tuple[ResourceState, Any],
    rules: str = "",
    stacks: Sequence[str] = (REF.name,),
    acceptances: Mapping[str, tuple[Acceptance, ...]] | None = None,
    **settings: Any,
) -> list[StackReport]:
    """Run the whole scan on (record, live properties or read result) pairs, without listing children."""
    reads = {r.logical_id: LiveResource(live) if isinstance(live, dict) else live for r, live in resources}
    records = {record.logical_id: record for record, _ in resources}
    origin = StateOrigin(bucket="b", key="k", etag=hash_value(repr(records)))
    states = [
        StackState(
            ref=StackRef(name, REF.region, SourceKind.CDKD),
            version=8,
            records=records,
            origin=origin,
            acceptances=acceptances or {},
        )
        for name in stacks
    ]
    settings.setdefault("strict", False)
    clients = Clients(region=REF.region)
    clients.__dict__["account_id"] = "111122223333"
    with (
        patch("driftwarden.scan.resource.scanner.run_read", lambda read: reads[read.record.logical_id]),
        patch("driftwarden.scan.resource.scanner.find_parent_type", return_value=None),
        patch("driftwarden.scan.resource.jobs.plan_batch_requests", return_value=[]),
    ):
        return scan_states(states, clients, settings=ScanSettings(ignore=parse_rules(rules), **settings))


def rescan_offline(
    scanner: ResourceScanner, record: ResourceState, live: Properties, settings: ScanSettings
) -> EvaluatedResource:
    """Return the evaluated result for one resource, without listing children.

    A dry run of its writers gets `live` from Cloud Control, and empty responses from other APIs.
    """
    with (
        patch("driftwarden.scan.resource.scanner.run_read", return_value=LiveResource(live)),
        patch("driftwarden.scan.resource.scanner.find_parent_type", return_value=None),
    ):
        result = rescan_resource(scanner, record, settings)
    if read := result.compared.read_context:
        read.access = _OfflineAccess(
            region=REF.region, clients=_CLIENTS, rate_limiter=RateLimiter(), live=live
        )
        names = re.findall(r"\{main\.(\w+)\}", repr(read.spec.writes))
        read.responses["main"] = dict.fromkeys(names, f"arn:aws:service:{REF.region}:111122223333:it")
    return result


def wrap_evaluated(compared: ComparedResource, **memory: Any) -> EvaluatedResource:
    """Return a handmade comparison as the planner receives it. Its findings are mocks."""
    return EvaluatedResource(
        compared=compared,
        memory=ResourceMemory(**memory),
        resource=compared.resource,
        pairs=tuple(EvaluatedDifference(item, Mock()) for item in compared.differences),
    )
