"""What release 0.9.0 accepted without `source` or `strict` keeps its meaning. The code must state both."""

import json
from importlib.resources import files
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import jsonschema
import pytest
from pydantic import ValidationError

from driftwarden.core.findings import DriftPolicy
from driftwarden.core.model import SourceKind, StackId
from driftwarden.findings.model.history import FindingHistory
from driftwarden.fleet.deployment.lookup import Deployment, StackScanTarget
from driftwarden.fleet.discovery.inventory import MemberAccounts, StackInventory
from driftwarden.fleet.report.document import FleetReport, UnwatchedItem
from driftwarden.gate.audit_store import compute_decision_hash
from driftwarden.gate.documents import Decision, PlanDocument, RunOutcome
from driftwarden.reports.document import ScanReport
from driftwarden.scan.cloudtrail.change_events.resource_index import ResourceIndex
from runtime.environment import ScannerEnvironment
from runtime.gate_events import parse_run_input
from runtime.scan_event import ScanEvent, parse_event

SHOP = {"account": "111122223333", "region": "eu-west-1", "stack": "Shop"}
CDKD_SHOP = StackId("111122223333", "eu-west-1", "Shop", SourceKind.CDKD)
NOW = "2026-01-01T00:00:00Z"
TOOL = {"name": "driftwarden", "version": "0.9.0"}

PLAN_ID = "d35d842c80172e1db4ab3de39df9b887b290c15b707d9b47d3ca167f8ccbc084"
"""As release 0.9.0 computed it, like `DECISION_HASH`."""
DECISION_HASH = "af567147ddda547b00444ca64fd57328ba82ed70ee6d54aaf3db35cc795dfaae"

HISTORY = {"schemaVersion": 4, **SHOP, "findings": []}
INDEX = {"schemaVersion": 1, **SHOP, "scanner": "arn:aws:lambda:eu-west-1:111122223333:function:Scan"}
COUNTS = ("resources", "checked", "drifted", "deleted", "notCompared", "notSupported", "skipped", "masked")
REPORT = {
    "schemaVersion": 4,
    **SHOP,
    "scanId": "1",
    "tool": TOOL,
    "startedAt": NOW,
    "finishedAt": NOW,
    "exitStatus": 0,
    "summary": {**dict.fromkeys(COUNTS, 0), "findingsBySeverity": {}},
    "policy": {"undeclared": "drift"},
    "findings": [],
    "resources": [],
}
PLAN = {
    "schemaVersion": 2,
    "planId": PLAN_ID,
    "plannedAt": NOW,
    "plan": {
        **SHOP,
        "state": {"bucket": "state", "key": "state.json", "etag": "1", "versionId": None},
        "resources": [],
        "refused": [],
    },
}
RUN = {**SHOP, "planId": PLAN_ID, "number": 1, "reason": "undo"}
DECISION = {
    "schemaVersion": 1,
    **RUN,
    "decision": "approve",
    "resources": ["Queue"],
    "decidedBy": None,
    "decidedAt": NOW,
    "execution": "arn",
}
OUTCOME = {
    "schemaVersion": 1,
    **RUN,
    "ending": "failed",
    "execution": "arn",
    "requestedBy": None,
    "endedAt": NOW,
    "decision": DECISION,
    "results": [],
    "verification": None,
    "error": None,
}
FLEET = {
    "schemaVersion": 2,
    "tool": TOOL,
    "generatedAt": NOW,
    "totals": {
        **dict.fromkeys(("stacks", "notScanned", "unowned", "resources", "checked"), 0),
        "byLevel": {},
        "oldestFinding": "",
        "oldestScan": "",
    },
    "stacks": [SHOP],
    "destroyed": [SHOP],
    "unreadable": [],
    "unwatched": [
        {"kind": "stack", "account": "111122223333", "name": "Blog", "region": "eu-west-1"},
        {"kind": "account", "account": "444455556666", "name": "Sandbox"},
    ],
}


def encode(content: dict[str, Any]) -> bytes:
    return json.dumps(content).encode()


@pytest.mark.parametrize(
    ("model", "content"),
    [
        (FindingHistory, HISTORY),
        (ResourceIndex, INDEX),
        (ScanReport, REPORT),
        (Decision, DECISION),
        (RunOutcome, OUTCOME),
    ],
)
def test_only_a_stored_object_may_omit_its_source(model: Any, content: dict[str, Any]) -> None:
    assert model.parse(encode(content)).stack_id == CDKD_SHOP
    assert model.parse(encode(content | {"source": "cloudformation"})).source is SourceKind.CLOUDFORMATION
    with pytest.raises(ValidationError, match=r"source\n +Field required"):
        model(**content)


def test_plan_and_decision_without_a_source_keep_their_hashes() -> None:
    plan = PlanDocument.parse(encode(PLAN)).plan
    assert plan.stack_id == CDKD_SHOP
    assert plan.id == PLAN_ID
    assert compute_decision_hash(Decision.parse(encode(DECISION))) == DECISION_HASH


def test_fleet_report_omits_the_source_of_cdkd_stacks_and_of_accounts() -> None:
    # A stored report has each row on a line of its own, and is parsed in another way.
    by_line = encode(FLEET).replace(
        b' "stacks": [%s]' % encode(SHOP), b'\n  "stacks": [\n    %s\n  ]' % encode(SHOP)
    )
    for body in (encode(FLEET), by_line):
        report = FleetReport.parse(body)
        assert [row.stack_id for row in (*report.stacks, *report.destroyed)] == [CDKD_SHOP, CDKD_SHOP]
        assert [item.source for item in report.unwatched] == [SourceKind.CDKD, None]


def test_unwatched_stack_needs_its_source() -> None:
    with pytest.raises(ValidationError, match="needs its source"):
        UnwatchedItem(kind="stack", account="111122223333", name="Blog")


def test_fleet_member_without_a_source_is_a_cdkd_stack() -> None:
    member = {**SHOP, "roleArn": "", "statePrefix": "cdkd"}
    inventory = StackInventory.parse(encode({"schemaVersion": 1, "fleet": "all", "members": [member]}))
    assert inventory.members[0].stack_id == CDKD_SHOP


def test_unreadable_location_is_stored_under_the_key_source() -> None:
    stored = {"source": "the accounts of o-1", "reason": "Denied."}
    accounts = MemberAccounts.model_validate({"failures": [stored]})
    assert accounts.failures[0].location == "the accounts of o-1"
    assert json.loads(accounts.model_dump_json())["failures"][0]["source"] == "the accounts of o-1"

    report = FleetReport.parse(encode(FLEET | {"unreadable": [stored]}))
    assert json.loads(report.to_json_bytes())["unreadable"] == [stored]


def test_stack_output_without_a_source_names_a_cdkd_stack() -> None:
    output = (
        '{"name": "Shop", "arn": "a", "manual_arn": "m", "interval_minutes": 60, "account": "111122223333", '
        '"region": "eu-west-1", "state_bucket": "state", "state_prefix": "cdkd"}'
    )
    main: Any = SimpleNamespace(is_own=False, outputs={"StackScanTarget1": output})
    (target,) = Deployment(clients=Mock(), main=main).list_targets(StackScanTarget)
    assert target.stack_id == CDKD_SHOP


def test_requests_without_a_source_name_a_cdkd_stack() -> None:
    assert ScanEvent.from_request(SHOP).ref == CDKD_SHOP.ref
    assert parse_run_input(RUN).stack_id == CDKD_SHOP


@pytest.mark.parametrize(
    ("settings", "expected"),
    [({}, SourceKind.CDKD), ({"source": "cloudformation"}, SourceKind.CLOUDFORMATION)],
)
def test_listed_stack_has_the_source_of_its_settings(settings: dict[str, str], expected: SourceKind) -> None:
    variables = {
        "REPORTS_BUCKET": "reports",
        "ALERTS_TOPIC_ARN": "arn:aws:sns:eu-west-1:111122223333:alerts",
        "SCANNER_SETTINGS": json.dumps({"": {"scanTarget": "Shop", "targetRegion": "eu-west-1", **settings}}),
    }
    event = parse_event({"stack": "Shop", "region": "eu-west-1"}, ScannerEnvironment.load(variables))
    assert event.source is expected


def test_stored_policy_without_strict_is_not_strict() -> None:
    report = ScanReport.parse(encode(REPORT))
    assert report.policy == DriftPolicy(strict=False, undeclared="drift")
    assert json.loads(report.to_json_bytes())["policy"] == {"undeclared": "drift"}


@pytest.mark.parametrize(
    ("path", "content"),
    [
        ("reports/report", REPORT),
        ("fleet/report/fleet", FLEET),
        ("gate/schemas/plan", PLAN),
        ("gate/schemas/decision", DECISION),
        ("gate/schemas/outcome", OUTCOME),
    ],
)
def test_published_schema_accepts_what_is_omitted(path: str, content: dict[str, Any]) -> None:
    schema = files("driftwarden").joinpath(f"{path}.schema.json").read_text()
    jsonschema.validate(content, json.loads(schema))
