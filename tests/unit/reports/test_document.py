"""Schema and redaction of the stored scan report."""

import json
from collections.abc import Callable
from importlib.resources import files
from typing import Any

import jsonschema
import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.errors import StateError, StateNotFound
from driftwarden.core.findings import Gap, GapCause
from driftwarden.core.model import NotComparedCause, Outcome
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.reports.document import ScanReport
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.version import __version__
from scripts.generate.json_schemas import render_schema
from tests.support.reports.builders import ScannedResource, as_ignored, as_undeclared

Factory = Callable[..., Any]
SECRET = "correct-horse-battery"


def _serialize(document: ScanReport) -> dict[str, Any]:
    stored: dict[str, Any] = json.loads(document.to_json_bytes())
    return stored


def test_committed_schema_matches_models() -> None:
    committed = files("driftwarden.reports").joinpath("report.schema.json").read_text(encoding="utf-8")
    assert committed == render_schema(ScanReport), "run: make schemas"


def test_a_finished_scan_has_exactly_the_documented_shape(
    finding: Factory, document: Factory, drifted: ScannedResource
) -> None:
    origin = StateOrigin(bucket="state", key="cdkd/Shop/us-east-1/state.json", etag='"e"', version_id="v1")
    stored = _serialize(document(drifted, finding(Outcome.NOT_SUPPORTED, "X"), origin=origin))
    assert stored["findings"][0].pop("severity").keys() == {"level", "reason", "rule", "controls", "wording"}
    assert stored == {
        "schemaVersion": 4,
        "source": "cdkd",
        "policy": {},
        "findings": [
            {
                "logicalId": "Bucket",
                "type": "AWS::S3::Bucket",
                "path": "VersioningConfiguration.Status",
                "kind": "modified",
                "source": "none",
                "expected": "Enabled",
                "live": "Suspended",
            }
        ],
        "resources": [
            {"logicalId": "Bucket", "type": "AWS::S3::Bucket", "outcome": "drifted"},
            {"logicalId": "X", "type": "AWS::S3::Bucket", "outcome": "notSupported"},
        ],
        "scanId": "scan-1",
        "tool": {"name": "driftwarden", "version": __version__},
        "account": "111122223333",
        "stack": "Shop",
        "region": "us-east-1",
        "startedAt": "2025-01-31T08:15:00Z",
        "finishedAt": "2025-01-31T08:16:30Z",
        "exitStatus": 1,
        "state": {
            "bucket": "state",
            "key": "cdkd/Shop/us-east-1/state.json",
            "etag": '"e"',
            "versionId": "v1",
        },
        "summary": {
            "resources": 2,
            "checked": 1,
            "drifted": 1,
            "deleted": 0,
            "notCompared": 0,
            "notSupported": 1,
            "skipped": 0,
            "masked": 0,
            "findingsBySeverity": {"critical": 0, "high": 1, "medium": 0, "low": 0},
        },
    }


def test_every_kind_of_document_is_valid_under_the_schema(
    finding: Factory, document: Factory, failure_report: Factory, drifted: ScannedResource
) -> None:
    change = drifted.changes[0]
    everything = [
        finding(
            outcome,
            outcome.value,
            changes=(change, as_undeclared(change)),
            gaps=(Gap(path=("A", 0), cause=GapCause.MASKED),),
        )
        for outcome in Outcome
    ]
    ignored = finding(Outcome.CLEAN, "I", changes=(as_ignored(change, reason="known"),))
    scan_report = document(
        *everything, ignored, warnings=("w",), origin=StateOrigin(bucket="b", key="k", etag="e")
    )
    for candidate in (scan_report, document(), failure_report(KeyError("x"))):
        jsonschema.validate(_serialize(candidate), json.loads(render_schema(ScanReport)))
        assert ScanReport.parse(candidate.to_json_bytes()) == candidate


def test_only_fully_compared_resources_count_as_checked(finding: Factory, document: Factory) -> None:
    summary = document(
        finding(Outcome.CLEAN, "A"),
        finding(Outcome.DELETED, "B"),
        finding(Outcome.DRIFTED, "C", cause=NotComparedCause.REFUSED),
        finding(Outcome.NOT_COMPARED, "D", cause=NotComparedCause.READ_FAILED),
        finding(Outcome.NOT_SUPPORTED, "E"),
        finding(Outcome.SKIPPED, "F"),
        finding(Outcome.CLEAN, "G", gaps=(Gap(path=("Value",), cause=GapCause.MASKED),)),
    ).summary
    assert (summary.resources, summary.checked, summary.not_compared, summary.masked) == (7, 2, 2, 1)


def test_not_compared_reason_is_stored(finding: Factory, document: Factory) -> None:
    scan_report = document(
        finding(Outcome.NOT_COMPARED, "F", cause=NotComparedCause.READ_FAILED, reason="grant sqs:Get")
    )
    assert _serialize(scan_report)["resources"][0]["reason"] == "grant sqs:Get"


def test_failed_scan_has_error_and_no_results(failure_report: Factory) -> None:
    stored = _serialize(failure_report(StateNotFound("There is no state for Shop.")))
    assert stored["error"] == {"class": "StateNotFound", "message": "There is no state for Shop."}
    assert stored["exitStatus"] == 1
    assert stored["findings"] == stored["resources"] == []
    assert set(stored["summary"].pop("findingsBySeverity").values()) == {0}
    assert set(stored["summary"].values()) == {0}


def test_no_known_secret_is_stored(
    redactor: Redactor, finding: Factory, document: Factory, failure_report: Factory
) -> None:
    redactor.add(SECRET)
    change = Difference(path=("Variables", f"k-{SECRET}"), expected={"a": [f"x{SECRET}y"]}, live=SECRET)
    scan_report = document(
        finding(
            Outcome.DRIFTED,
            cause=NotComparedCause.READ_FAILED,
            reason=f"could not use {SECRET}",
            changes=(change, as_undeclared(change), as_ignored(change, reason=SECRET)),
            gaps=(Gap(path=("Map", SECRET), cause=GapCause.MASKED),),
        ),
        warnings=(f"beware of {SECRET}",),
    )
    for candidate in (scan_report, failure_report(StateError(f"bad password {SECRET}"))):
        assert SECRET.encode() not in candidate.to_json_bytes()
        assert b"***" in candidate.to_json_bytes()


def test_third_party_error_message_is_not_stored(failure_report: Factory) -> None:
    stored = failure_report(KeyError("whatever it quotes")).to_json_bytes()
    assert b"KeyError" in stored
    assert b"quotes" not in stored


@pytest.mark.parametrize("value", [object(), b"\xff", "\ud800", 2**100, {"a": {1, 2}}, [[["deep"] * 3] * 3]])
def test_any_value_can_be_serialized(finding: Factory, document: Factory, value: Any) -> None:
    scan_report = document(
        finding(Outcome.DRIFTED, changes=(Difference(path=("P",), expected=value, live="x"),))
    )
    assert _serialize(scan_report)["findings"]


def test_a_hostile_stack_name_is_written_as_escapes(document: Factory) -> None:
    text = document(ref=StackRef("Shop\u202e\n\x1b[31m\ud800", "us-east-1", SourceKind.CDKD)).to_json_bytes()
    assert "\u202e".encode() not in text
    assert b"\x1b" not in text
