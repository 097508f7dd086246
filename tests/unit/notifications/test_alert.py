"""Alert content, escaping and size limits."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.errors import StateNotFound
from driftwarden.core.findings import DriftPolicy, Gap, GapCause, Kind
from driftwarden.core.model import NotComparedCause, Outcome, SecretText, StackRef
from driftwarden.notifications.alert.content import AlertContext
from driftwarden.notifications.alert.message import MAX_SUBJECT_LENGTH, Alert, build_alert
from driftwarden.reports.document import ScanReport
from driftwarden.reports.storage.location import ReportLocation
from driftwarden.secrets.redact import Redactor
from tests.support.report_builders import ScannedResource
from tests.unit.reports.timelines import ScanTimeline

Factory = Callable[..., Any]
SNS_LIMIT = 262_144
LOCATION = ReportLocation(
    bucket="reports", key="reports/111122223333/us-east-1/Shop/x.json", region="eu-west-1"
)
STORED = AlertContext(location=LOCATION)


def _require_alert(document: ScanReport, context: AlertContext = STORED) -> Alert:
    notification = build_alert(document, context)
    assert notification is not None
    return notification


def _measure_size(notification: Alert) -> int:
    """Return the size that SNS counts: message, subject, and attribute names, types and values."""
    attributes = sum(
        len(name) + len(value.encode()) + len("String") for name, value in notification.attributes.items()
    )
    return len(notification.to_sns_message().encode()) + len(notification.subject) + attributes


def _make_changes(count: int, value: Any = "x") -> tuple[Difference, ...]:
    return tuple(Difference(path=("P", number), expected=value, live=value) for number in range(count))


def test_clean_scan_has_no_alert(document: Factory, finding: Factory) -> None:
    assert build_alert(document(finding(Outcome.CLEAN), finding(Outcome.NOT_SUPPORTED)), STORED) is None


def test_unresolvable_token_has_no_alert(document: Factory, finding: Factory) -> None:
    unresolved = finding(Outcome.NOT_COMPARED, cause=NotComparedCause.UNRESOLVED_TOKEN)
    assert build_alert(document(unresolved), STORED) is None


class TestDrift:
    """Exit status 1."""

    @pytest.fixture
    def notification(self, document: Factory, finding: Factory, drifted: ScannedResource) -> Alert:
        return _require_alert(
            document(drifted, finding(Outcome.DELETED, "Table", resource_type="AWS::SNS::Topic"))
        )

    def test_subject_includes_counts(self, notification: Alert) -> None:
        assert notification.subject == "HIGH [drift] Shop us-east-1: 1 drifted, 1 deleted"

    def test_the_attributes_serve_filter_policies(self, notification: Alert) -> None:
        assert notification.attributes == {
            "stack": "Shop",
            "region": "us-east-1",
            "account": "111122223333",
            "exitStatus": "1",
            "kind": "drift",
            "repeat": "false",
            "severity": "high",
            "source": "cdkd",
        }

    @pytest.mark.parametrize(
        "line",
        [
            "Stack Shop in us-east-1 (account 111122223333): 1 drifted, 1 deleted.",
            "  Bucket (AWS::S3::Bucket)",
            '    VersioningConfiguration.Status: "Enabled" -> "Suspended"',
            "  Table (AWS::SNS::Topic)",
            "  s3://reports/reports/111122223333/us-east-1/Shop/x.json",
            "  https://eu-west-1.console.aws.amazon.com/s3/object/reports?region=eu-west-1"
            "&prefix=reports%2F111122223333%2Fus-east-1%2FShop%2Fx.json",
        ],
    )
    def test_text_includes_changes_links_and_next_steps(self, notification: Alert, line: str) -> None:
        assert line in notification.text.splitlines()

    def test_next_steps_offer_accept_and_revert(self, notification: Alert) -> None:
        assert "driftwarden drift Shop --strict --accept --only Bucket:Versioning" in notification.text
        assert "driftwarden drift Shop --strict --revert --only Bucket:Versioning" in notification.text
        assert "--remove-undeclared" not in notification.text
        assert "cdkd orphan Shop/CONSTRUCT_PATH" in notification.text

    def test_json_body_is_compact(self, notification: Alert) -> None:
        payload = json.loads(notification.json)
        assert payload["kind"] == "drift"
        assert {entry["logicalId"]: entry["kind"] for entry in payload["findings"]} == {
            "Bucket": "modified",
            "Table": "deleted",
        }
        assert payload["report"]["uri"] == LOCATION.uri
        assert "\n" not in notification.json

    def test_body_depends_on_protocol(self, notification: Alert) -> None:
        message = json.loads(notification.to_sns_message())
        assert message["default"] == message["email"] == notification.text
        assert {message[name] for name in ("sqs", "lambda", "http", "https")} == {notification.json}


def test_alert_and_report_have_the_same_findings(document: Factory, drifted: ScannedResource) -> None:
    report = document(drifted)
    assert (
        json.loads(_require_alert(report).json)["findings"] == json.loads(report.to_json_bytes())["findings"]
    )


def test_absent_side_is_labelled(document: Factory, finding: Factory) -> None:
    notification = _require_alert(
        document(finding(Outcome.DRIFTED, changes=(Difference(path=("Policy",), live=None),)))
    )
    assert "    Policy: (nothing) -> null" in notification.text.splitlines()
    assert "expected" not in json.loads(notification.json)["findings"][0]


class TestIncomplete:
    """Exit status 2."""

    @pytest.fixture
    def notification(self, document: Factory, finding: Factory) -> Alert:
        reason = "sqs:GetQueueAttributes was denied (AccessDenied); grant sqs:GetQueueAttributes"
        failed = finding(Outcome.NOT_COMPARED, "Queue", cause=NotComparedCause.READ_FAILED, reason=reason)
        return _require_alert(document(failed, finding(Outcome.CLEAN, "C")))

    def test_kind_is_incomplete(self, notification: Alert) -> None:
        assert notification.subject == "WARNING [incomplete] Shop us-east-1: 1 not compared"
        assert (notification.attributes["kind"], notification.attributes["exitStatus"]) == ("incomplete", "2")

    def test_names_permission_and_warns_of_possible_drift(self, notification: Alert) -> None:
        assert "grant sqs:GetQueueAttributes" in notification.text
        assert "not compared may have drifted" in notification.text
        assert "1 of 2 resources fully checked." in notification.text

    def test_it_offers_no_revert(self, notification: Alert) -> None:
        assert "--revert" not in notification.text

    @pytest.mark.parametrize(
        "cause", [cause for cause in NotComparedCause if cause is not NotComparedCause.UNRESOLVED_TOKEN]
    )
    def test_every_cause_has_a_next_step(
        self, document: Factory, finding: Factory, cause: NotComparedCause
    ) -> None:
        notification = _require_alert(document(finding(Outcome.NOT_COMPARED, cause=cause)))
        fix, rescan = json.loads(notification.json)["nextSteps"]
        assert (fix[-1], rescan) == (".", "The next scheduled scan checks the stack again.")


class TestFailed:
    """The scan crashed."""

    @pytest.fixture
    def notification(self, failure_report: Factory) -> Alert:
        return _require_alert(failure_report(StateNotFound("There is no state for Shop. Deploy it first.")))

    def test_the_subject_names_the_error(self, notification: Alert) -> None:
        assert notification.subject == "ERROR [failed] Shop us-east-1: StateNotFound"
        assert (notification.attributes["kind"], notification.attributes["exitStatus"]) == ("failed", "1")

    def test_text_has_error_and_unknown_status(self, notification: Alert) -> None:
        assert "StateNotFound: There is no state for Shop. Deploy it first." in notification.text
        assert "drift status of this stack is unknown" in notification.text
        assert "WHAT CHANGED" not in notification.text


def test_reminder_is_marked_in_all_parts(document: Factory, drifted: ScannedResource) -> None:
    notification = _require_alert(
        document(drifted), AlertContext(location=LOCATION, unchanged_since="2025-01-01T00:00:00Z")
    )
    assert notification.subject.endswith("(unchanged)")
    assert "Unchanged since 2025-01-01T00:00:00Z: this repeats an earlier alert." in notification.text
    assert notification.attributes["repeat"] == "true"
    assert json.loads(notification.json)["unchangedSince"] == "2025-01-01T00:00:00Z"


def test_includes_storage_error(document: Factory, drifted: ScannedResource) -> None:
    notification = _require_alert(document(drifted), AlertContext(storage_error="PutObject was denied"))
    assert "  The report could not be stored: PutObject was denied" in notification.text.splitlines()
    assert json.loads(notification.json)["report"] == {"problem": "PutObject was denied"}


@pytest.mark.parametrize("name", ["Shop~Payments", "S" * 300, "Größe\u202e\n\x1b[31m", "x; rm -rf ~"])
def test_the_subject_is_printable_ascii_of_at_most_100_characters(
    document: Factory, drifted: ScannedResource, name: str
) -> None:
    subject = _require_alert(document(drifted, ref=StackRef(name, "ap-southeast-2"))).subject
    assert len(subject) <= MAX_SUBJECT_LENGTH
    assert subject.isascii()
    assert subject.isprintable()
    assert subject.endswith("ap-southeast-2: 1 drifted")


def test_a_stack_name_cannot_forge_a_line_or_a_command(document: Factory, drifted: ScannedResource) -> None:
    notification = _require_alert(
        document(drifted, ref=StackRef("Shop\nNEXT STEP\r\u2028; rm -rf ~", "us-east-1"))
    )
    assert notification.text.splitlines().count("NEXT STEP") == 1
    assert "driftwarden drift 'Shop" in notification.text


def test_no_name_path_value_or_reason_can_forge_a_line(document: Factory, finding: Factory) -> None:
    bad = "x\nNEXT STEP\u2028\x1b]8;;http://evil\x07"
    notification = _require_alert(
        document(
            finding(
                Outcome.DRIFTED,
                bad,
                resource_type=bad,
                changes=(Difference(path=(bad,), expected=bad, live={bad: bad}),),
                cause=NotComparedCause.READ_FAILED,
                reason=bad,
            ),
            finding(Outcome.DELETED, bad),
        )
    )
    assert notification.text.splitlines().count("NEXT STEP") == 1
    assert "\x1b" not in notification.text + notification.json


LONG = ("x" * 100_000, "\u202e" * 10_000, '\\"' * 10_000, ["é" * 500] * 50)


@pytest.mark.sweep(3)
@pytest.mark.parametrize(
    ("value", "count"), [*((value, count) for value in LONG for count in (1, 100)), ("ok", 1), ("ok", 2_000)]
)
def test_fits_sns_limit_and_counts_omissions(
    document: Factory, finding: Factory, value: Any, count: int
) -> None:
    notification = _require_alert(document(finding(Outcome.DRIFTED, changes=_make_changes(count, value))))
    assert _measure_size(notification) < SNS_LIMIT
    payload = json.loads(notification.json)
    assert len(payload["findings"]) + payload["omitted"].get("findings", 0) == count
    if omitted := payload["omitted"].get("findings"):
        assert f"... and {omitted:,} more findings" in notification.text


def test_thousands_of_hostile_names_in_every_list_fit(document: Factory, finding: Factory) -> None:
    many = [
        finding(outcome, f"{number}" + '\\"\u202e' * 400, resource_type="\U000e0001" * 400, **more)
        for number in range(1_000)
        for outcome, more in (
            (Outcome.DRIFTED, {"changes": _make_changes(2, '"\\' * 200)}),
            (Outcome.DELETED, {}),
            (Outcome.NOT_COMPARED, {"cause": NotComparedCause.READ_FAILED, "reason": '"\\' * 2_000}),
        )
    ]
    notification = _require_alert(document(*many, ref=StackRef("é" * 5_000, "é" * 5_000)))
    assert _measure_size(notification) < SNS_LIMIT
    assert "more findings" in notification.text


def test_many_children_are_summarized_and_a_new_one_is_named(
    document: Factory, finding: Factory, timeline: ScanTimeline
) -> None:
    children = tuple(Difference(path=("Records", f"r{n}"), live=n, kind=Kind.ADDITION) for n in range(101))
    for known in (children[:-1], children):
        report = document(finding(Outcome.DRIFTED, changes=known), policy=DriftPolicy(undeclared="drift"))
        changes = timeline.apply(report)
    payload = json.loads(_require_alert(report, AlertContext(changes=changes)).json)
    assert (payload["updates"], payload["findings"][0]["path"]) == ({"new": 1}, "Records.r100")
    assert payload["omittedAdditions"] == ["Bucket Records: 76 more additions (76 medium)"]
    reverts = [step for step in payload["nextSteps"] if "--revert" in step]
    assert ["--only Bucket:Records.r" in step for step in reverts] == [True] * 3


def test_huge_error_message_fits(failure_report: Factory) -> None:
    assert _measure_size(_require_alert(failure_report(ValueError('"\\\n' * 1_000_000)))) < SNS_LIMIT


def test_long_values_are_excerpted_at_first_difference(document: Factory, finding: Factory) -> None:
    same = "s" * 5_000
    change = Difference(path=("Body",), expected=f"{same}-before", live=f"{same}-after")
    entry = json.loads(_require_alert(document(finding(Outcome.DRIFTED, changes=(change,)))).json)[
        "findings"
    ][0]
    assert entry["shortened"] is True
    assert "-before" in entry["expected"]
    assert "-after" in entry["live"]
    assert len(entry["expected"]) < 250


def test_long_lists_show_only_added_and_removed_elements(document: Factory, finding: Factory) -> None:
    kept = [{"Port": port, "Description": "kept as it was"} for port in range(10)]
    opened = {"Port": 22, "Cidr": "0.0.0.0/0"}
    change = Difference(path=("Ingress",), expected=kept, live=[*kept[1:], opened])
    notification = _require_alert(document(finding(Outcome.DRIFTED, changes=(change,))))
    entry = json.loads(notification.json)["findings"][0]
    assert "expected" not in entry
    assert [json.loads(text) for text in entry["added"]] == [opened]
    assert [json.loads(text) for text in entry["removed"]] == [kept[0]]
    assert '+ {"Port":22,"Cidr":"0.0.0.0/0"}' in notification.text


def test_many_new_elements_are_counted(document: Factory, finding: Factory) -> None:
    change = Difference(
        path=("Tags",), expected=[], live=[{"Key": f"key-{n}", "Value": "v" * 30} for n in range(40)]
    )
    notification = _require_alert(document(finding(Outcome.DRIFTED, changes=(change,))))
    entry = json.loads(notification.json)["findings"][0]
    assert len(entry["added"]) + entry["addedMore"] == 40
    assert "+ and 35 more" in notification.text


def test_secrets_are_redacted(redactor: Redactor, document: Factory, finding: Factory) -> None:
    secret = "correct-horse-battery"
    redactor.add(secret)
    notification = _require_alert(
        document(
            finding(
                Outcome.DRIFTED,
                changes=(
                    Difference(path=("A", secret), expected=f"see {secret}", live=[secret]),
                    Difference(path=("B",), expected=SecretText("p1n"), live="x"),
                ),
                cause=NotComparedCause.READ_FAILED,
                reason=f"password {secret} refused",
            )
        ),
    )
    everything = (
        notification.to_sns_message() + notification.subject + "".join(notification.attributes.values())
    )
    assert secret not in everything
    assert "p1n" not in everything


class TestSeverity:
    def make_alert(
        self, document: Callable[..., ScanReport], finding: Callable[..., ScannedResource]
    ) -> Alert:
        report = document(
            finding(
                Outcome.DRIFTED,
                "A",
                resource_type="AWS::SQS::Queue",
                changes=(Difference(path=("VisibilityTimeout",), expected=1, live=2),),
            ),
            finding(Outcome.DELETED, "B", resource_type="AWS::CloudTrail::Trail"),
            finding(Outcome.NOT_COMPARED, "C", resource_type="AWS::RDS::DBInstance"),
            ref=StackRef("Shop", "us-east-1"),
        )
        notification = build_alert(report, AlertContext())
        assert notification is not None
        return notification

    def test_highest_severity_is_an_attribute(
        self, document: Callable[..., ScanReport], finding: Callable[..., ScannedResource]
    ) -> None:
        notification = self.make_alert(document, finding)
        assert notification.attributes["severity"] == "critical"
        assert json.loads(notification.json)["levels"] == {"critical": 1, "medium": 1}

    def test_text_includes_severity_and_reason(
        self, document: Callable[..., ScanReport], finding: Callable[..., ScannedResource]
    ) -> None:
        text = self.make_alert(document, finding).text
        assert "Highest severity: CRITICAL (1 critical, 1 medium)." in text
        assert "    CRITICAL: API activity is no longer logged [L-TRAIL, CloudTrail.1]" in text
        assert "      MEDIUM: behaviour may differ [G5]" in text
        assert "    Potential severity of undetected drift: critical." in text


def test_unreturned_properties_are_listed_but_trigger_no_alert(
    document: Factory, drifted: ScannedResource, finding: Factory
) -> None:
    unreturned = Gap(cause=GapCause.UNRETURNED, path=("Backups",), reason="returned in the other region only")
    partly = finding(Outcome.CLEAN, "Database", gaps=(unreturned,))
    notification = _require_alert(document(drifted, partly))
    assert "Some declared values of Database were not compared." in notification.text
    alone = document(partly)
    assert alone.exit_status == 0
    assert alone.summary.checked == 0
    assert alone.resources[0].gaps == (unreturned,)
