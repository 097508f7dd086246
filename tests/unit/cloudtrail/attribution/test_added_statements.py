"""Who is named for a statement that was added to a policy, and how certainly."""

import json
from typing import Any
from unittest.mock import Mock

from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.findings.model.author import Author
from driftwarden.findings.model.parts import Attribution, ValueDetails
from tests.support.scan.cloudtrail_records import Record, build_record, build_role_session
from tests.support.scan.fake_cloudtrail import ACCOUNT, FakeCloudTrail
from tests.support.scanners import make_record, scan_offline
from tests.support.tables import table

LAST_SCAN = "2026-03-01T11:00:00Z"
OWN = {"Effect": "Allow", "Principal": {"Service": "ec2.amazonaws.com"}, "Action": "sts:AssumeRole"}
ADDED = OWN | {"Principal": {"AWS": "arn:aws:iam::444455556666:root"}}
RESPELLED = {"Sid": "", "Action": ["STS:AssumeRole"], "Principal": {"AWS": "444455556666"}, "Effect": "Allow"}
DENY = {"Effect": "Deny", "Action": "*", "Resource": "*"}


def write(role: str, time: str, *statements: Any, inline: str = "") -> Record:
    request = {"roleName": "web", "policyDocument": json.dumps({"Statement": statements})}
    record = build_record("iam", "UpdateAssumeRolePolicy", request)
    if inline:
        record = build_record("iam", "PutRolePolicy", request | {"policyName": inline})
    return record | {"userIdentity": build_role_session(role, ACCOUNT), "eventTime": f"2026-03-01T{time}:00Z"}


def build_role(*statements: Any, inline: str) -> dict[str, Any]:
    document = {"Statement": list(statements)}
    if inline:
        return {"Policies": [{"PolicyName": inline, "PolicyDocument": document}]}
    return {"AssumeRolePolicyDocument": document}


def look_up(*records: Record, since: str = LAST_SCAN, had_drifted: bool = False, inline: str = "") -> Author:
    role = make_record("IAM::Role", build_role(OWN, inline=inline), physical_id="web")
    (report,) = scan_offline((role, build_role(OWN, ADDED, inline=inline)))
    (finding,) = report.findings
    fields = {}
    if had_drifted:
        tracked = Mock(
            logical_id=role.logical_id,
            path=format_path(finding.path),
            attribution=Attribution(),
            value=ValueDetails(),
            live_hash="of another value",
        )
        read_at = parse_timestamp(since)
        fields["history"] = Mock(
            findings=[], suppressed=[], open_findings=[tracked], get_read_time=lambda _: read_at
        )
    return FakeCloudTrail(*records).create_finder(role, since, **fields).find(finding)


EVE = write("Eve", "11:30", OWN, ADDED)
BOB = write("Bob", "11:40", OWN, ADDED)
REVOCATION = write("Bob", "11:40", DENY, inline="AWSRevokeOlderSessions")


@table(
    "records, options, named",
    {
        "sole writer": ([EVE], {}, "Eve exact"),
        "other spelling": ([write("Eve", "11:30", RESPELLED, OWN)], {}, "Eve exact"),
        "revoked sessions": ([REVOCATION, EVE], {}, "Eve exact"),
        "inline policy": (
            [REVOCATION, write("Eve", "11:30", OWN, ADDED, inline="app")],
            {"inline": "app"},
            "Eve exact",
        ),
        "failed request": ([BOB | {"errorCode": "AccessDenied"}, EVE], {}, "Eve exact"),
        "write that the last scan saw": ([EVE, write("Bob", "10:59", OWN)], {}, "Eve exact"),
        "other effect": ([write("Bob", "11:40", OWN, ADDED | {"Effect": "Deny"})], {}, "Bob operation"),
        "with a condition": (
            [write("Bob", "11:40", OWN, ADDED | {"Condition": {"Bool": {"a": True}}})],
            {},
            "Bob operation",
        ),
        "kept by a later write": ([BOB, EVE], {}, "Bob resource only"),
        "kept from just before the last scan": (
            [BOB, write("Eve", "10:59", OWN, ADDED)],
            {},
            "Bob operation",
        ),
        "kept by another session": (
            [BOB | {"userIdentity": build_role_session("Eve", ACCOUNT, "other")}, EVE],
            {},
            "Eve operation",
        ),
        "kept from an earlier finding": ([BOB], {"had_drifted": True}, "Bob operation"),
        "perhaps older than the first scan": ([BOB], {"since": ""}, "Bob operation"),
    },
)
def test_only_who_added_a_statement_is_certain(records: list[Record], options: Any, named: str) -> None:
    who = look_up(*records, **options).who
    assert who and f"{who.role} {who.certainty}" == named


def test_role_that_wrote_a_policy_is_not_confirmed_while_another_record_can_arrive() -> None:
    assert not look_up(EVE).confirmed_role
