"""A fake of CloudTrail's event history for one resource, which is a queue by default."""

import math
from collections.abc import Iterator
from dataclasses import replace
from types import SimpleNamespace
from typing import Any, cast

from driftwarden.aws.clients import Clients
from driftwarden.cloudtrail.attribution.author_finder import AuthorFinder
from driftwarden.cloudtrail.attribution.events import parse_write_event
from driftwarden.cloudtrail.event_history import EventHistory
from driftwarden.cloudtrail.marks import RegionMarks
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.timestamps import parse_optional_timestamp, parse_timestamp
from driftwarden.core.model import ResourceState, StackState
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.findings.model.author import Author
from driftwarden.findings.model.history import FindingHistory
from tests.support.findings.timelines import make_drifted
from tests.support.memory.memory_aws import build_client_error
from tests.support.reports.builders import make_report
from tests.support.scan.cloudtrail_records import (
    Record,
    build_lookup_response,
    build_record,
    build_role_session,
)
from tests.support.scanners import make_record, scan_offline

ACCOUNT = "111122223333"
URL = "https://sqs.us-east-1.amazonaws.com/111122223333/orders"
QUEUE = "AWS::SQS::Queue"
TIMEOUT = replace(make_report(make_drifted(aws=120)).findings[0], logical_id="Orders")
ORDERS = ResourceState(
    logical_id="Orders", resource_type=QUEUE, physical_id=URL, properties={"VisibilityTimeout": 30}
)
SECRET = "planted-secret-7f3a"
NOW = "2026-03-01T12:00:00Z"
DENIED = build_client_error("AccessDeniedException", "LookupEvents")


class FakeCloudTrail:
    """A CloudTrail client with the pages of each lookup attribute. Those of `endless` never end."""

    def __init__(self, *records: Any, endless: str = "", **pages: Any) -> None:
        self.pages, self.endless = {"ReadOnly": [records], "EventName": [records], **pages}, endless.split()
        self.requests: list[dict[str, Any]] = []
        self.marks: list[RegionMarks] = []
        self.deadline = math.inf

    @property
    def windows(self) -> list[str]:
        return [f"{r['StartTime']:%T}-{r['EndTime']:%T}" for r in self.requests]

    def lookup_events(self, **arguments: Any) -> Any:
        self.requests.append(arguments)
        key, number = arguments["LookupAttributes"][0]["AttributeKey"], int(arguments.get("NextToken", 0))
        page, *rest = self.pages.get(key, [])[number:] or [[]]
        if isinstance(page, Exception):
            raise page
        more = {"NextToken": str(number + 1)} if rest or key in self.endless else {}
        return build_lookup_response(page) | more

    def get_paginator(self, operation: str) -> FakeCloudTrail:
        assert operation == "lookup_events"
        return self

    def paginate(self, **arguments: Any) -> Iterator[Any]:
        page = self.lookup_events(**arguments)
        yield page
        if "NextToken" in page:
            yield from self.paginate(**arguments | {"NextToken": page["NextToken"]})

    @property
    def clients(self) -> Clients:
        return cast(Clients, SimpleNamespace(account_id=ACCOUNT, retrying_client=self._get_client))

    def _get_client(self, service: str, region: str = "") -> FakeCloudTrail:
        assert service == "cloudtrail"
        return self

    def open(self) -> EventHistory:
        return EventHistory(self.clients, self.deadline, lambda: self.marks)

    def create_finder(self, resource: ResourceState = ORDERS, since: str = "", **fields: Any) -> AuthorFinder:
        """Return a finder for a cdkd stack that was deployed at 10:00, and last scanned at `since`."""
        origin = StateOrigin(bucket="b", key="k", etag="e", last_modified="2026-03-01T10:00:00+00:00")
        records = {resource.logical_id: resource}
        finder = AuthorFinder(
            state=StackState(
                ref=StackRef("Shop", "us-east-1", SourceKind.CDKD), version=8, records=records, origin=origin
            ),
            events=self.open(),
            history=FindingHistory(
                stack="Shop",
                region="us-east-1",
                source=SourceKind.CDKD,
                read_at={"": parse_optional_timestamp(since)},
            ),
            redact=lambda text: text.replace(SECRET, "***"),
            now=parse_timestamp(NOW),
        )
        return replace(finder, **fields)

    def look_up(self, *triggers: Any, finding: Finding = TIMEOUT, since: str = "") -> Author:
        events = {"Orders": list(map(parse_write_event, triggers))}
        return self.create_finder(since=since, triggers=events).find(finding)


def open_ports(count: int) -> tuple[ResourceState, list[Finding], Record]:
    """Return a security group, its findings, and the one request by which the role `Ops` added its rules."""
    ports = range(7000, 7000 + count)
    group = make_record("EC2::SecurityGroup", {"SecurityGroupIngress": []}, physical_id="sg-01")
    rules = [{"IpProtocol": "tcp", "FromPort": port, "ToPort": port, "CidrIp": "0.0.0.0/0"} for port in ports]
    (report,) = scan_offline((group, {"SecurityGroupIngress": rules}), strict=True, undeclared="drift")
    ranges = {"items": [{"cidrIp": "0.0.0.0/0"}]}
    logged = [{"ipProtocol": "tcp", "fromPort": port, "toPort": port, "ipRanges": ranges} for port in ports]
    request = {"groupId": "sg-01", "ipPermissions": {"items": logged}}
    caller = {"eventTime": "2026-03-01T11:00:00Z", "userIdentity": build_role_session("Ops", ACCOUNT)}
    record = build_record("ec2", "AuthorizeSecurityGroupIngress", request) | caller
    return group, list(report.findings), record
