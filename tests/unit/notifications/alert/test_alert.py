"""Alert content, escaping and size limits."""

import json
import re
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.errors import StateNotFound
from driftwarden.core.findings import DriftPolicy, Kind
from driftwarden.core.model import NotComparedCause, Outcome, SecretText
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.notifications.alert.message import MAX_SUBJECT_LENGTH, Alert, Headline, format_subject
from driftwarden.notifications.alert.render import render_alert
from driftwarden.reports.document import ScannerInfo, ScanReport
from driftwarden.scan.evaluate.finding_ids import assign_ids
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.storage.location import ReportLocation
from tests.support.cli.printed_commands import extract_commands
from tests.support.findings.timelines import ScanTimeline
from tests.support.notifications.alerts import build_first_alert, format_email
from tests.support.reports.builders import ScannedResource

Factory = Callable[..., Any]
SNS_LIMIT = 262_144
LOCATION = ReportLocation(
    bucket="reports", key="reports/111122223333/us-east-1/Shop/x.json", region="eu-west-1"
)


def _require_alert(document: ScanReport) -> Alert:
    """Give the findings their ids, as a scan does, and build their alert."""
    findings = [item for finding in document.findings for item in assign_ids(document.stack_id, [finding])]
    return build_first_alert(document.model_copy(update={"findings": findings}), location=LOCATION)


def _measure_size(notification: Alert) -> int:
    """Return the size that SNS counts: message, subject, and attribute names, types and values."""
    attributes = sum(
        len(name) + len(str(value).encode()) + len("String")
        for name, value in notification.attributes.items()
    )
    return len(notification.to_sns_message().encode()) + len(notification.subject) + attributes


def _make_changes(count: int, value: Any = "x") -> tuple[Difference, ...]:
    return tuple(Difference(path=("P", number), expected=value, live=value) for number in range(count))


class TestDrift:
    """Exit status 1."""

    @pytest.fixture
    def notification(self, document: Factory, finding: Factory, drifted: ScannedResource) -> Alert:
        return _require_alert(
            document(drifted, finding(Outcome.DELETED, "Table", resource_type="AWS::SNS::Topic"))
        )

    def test_subject_includes_counts(self, notification: Alert) -> None:
        assert notification.subject == "HIGH [drift] Shop us-east-1: versioning is disabled (Bucket), 1 more"

    def test_the_attributes_serve_filter_policies(self, notification: Alert) -> None:
        assert notification.attributes == {
            "stack": "Shop",
            "region": "us-east-1",
            "account": "111122223333",
            "exitStatus": "1",
            "kind": "drift",
            "change": "new",
            "repeat": "false",
            "severity": "high",
            "source": "cdkd",
        }

    def test_text_has_commands_for_the_first_finding(self, notification: Alert) -> None:
        assert [command[0] for command in extract_commands(notification.text)] == ["drift", "ui"]
        assert "About Table: A revert cannot restore this. " in notification.text
        assert "run `cdkd orphan Shop/CONSTRUCT_PATH`" in notification.text
        assert notification.text.count("https://") == 2, "the report and the status page"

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
    (stored,) = json.loads(report.to_json_bytes())["findings"]
    (alerted,) = json.loads(_require_alert(report).json)["findings"]
    assert {name: alerted[name] for name in stored} == stored


def test_absent_side_is_labelled(document: Factory, finding: Factory) -> None:
    notification = _require_alert(
        document(finding(Outcome.DRIFTED, changes=(Difference(path=("Policy",), live=None),)))
    )
    assert "  Policy: added null" in notification.text.splitlines()
    assert "expected" not in json.loads(notification.json)["findings"][0]


class TestIncomplete:
    """Exit status 2."""

    @pytest.fixture
    def notification(self, document: Factory, finding: Factory) -> Alert:
        reason = "sqs:GetQueueAttributes was denied (AccessDenied); grant sqs:GetQueueAttributes"
        failed = finding(Outcome.NOT_COMPARED, "Queue", cause=NotComparedCause.READ_FAILED, reason=reason)
        return _require_alert(document(failed, finding(Outcome.CLEAN, "C")))

    def test_kind_is_incomplete(self, notification: Alert) -> None:
        assert notification.subject == "HIGH [incomplete] Shop us-east-1: Queue not compared"
        assert (notification.attributes["kind"], notification.attributes["exitStatus"]) == ("incomplete", "2")

    def test_names_permission_and_warns_of_possible_drift(self, notification: Alert) -> None:
        assert "grant sqs:GetQueueAttributes" in notification.text
        assert "drift could be missed" in notification.text

    def test_it_offers_no_revert(self, notification: Alert) -> None:
        assert "--revert" not in notification.text


class TestFailed:
    """The scan crashed."""

    @pytest.fixture
    def notification(self, failure_report: Factory) -> Alert:
        return _require_alert(failure_report(StateNotFound("There is no state for Shop. Deploy it first.")))

    def test_subject_omits_an_unknown_cause(self, failure_report: Factory) -> None:
        assert _require_alert(failure_report(KeyError())).subject.endswith(": the scan failed")

    def test_subject_says_why_the_scan_failed(self, notification: Alert) -> None:
        assert (
            notification.subject == "HIGH [failed] Shop us-east-1: the scan failed (the stack was not found)"
        )
        assert (notification.attributes["kind"], notification.attributes["exitStatus"]) == ("failed", "1")

    def test_text_has_error_and_unknown_status(self, notification: Alert) -> None:
        assert "StateNotFound: There is no state for Shop. Deploy it first." in notification.text
        assert "drift status is unknown" in notification.text


def test_longest_alert_about_one_finding_in_another_account(
    document: Factory, drifted: ScannedResource, timeline: ScanTimeline
) -> None:
    scanner = ScannerInfo(account="999999999999", region="eu-west-1", has_gate=True)
    report = document(drifted).model_copy(update={"scanner": scanner})
    alert = render_alert(
        timeline.apply(report).document.model_copy(update={"notes": ["counts and conditions"]})
    )
    assert alert.subject == "HIGH [drift] Shop 111122223333 us-east-1: versioning is disabled (Bucket)"
    assert "Run these commands in account 999999999999" in alert.text
    assert len(alert.text.splitlines()) <= 17


def test_includes_storage_error(document: Factory, drifted: ScannedResource) -> None:
    notification = build_first_alert(document(drifted), storage_error="PutObject was denied")
    assert "Report: not stored. PutObject was denied" in notification.text.splitlines()
    assert json.loads(notification.json)["report"] == {"problem": "PutObject was denied"}


@pytest.mark.parametrize("name", ["Shop~Payments", "S" * 300, "Größe\u202e\n\x1b[31m", "x; rm -rf ~"])
def test_the_subject_is_printable_ascii_of_at_most_100_characters(
    document: Factory, drifted: ScannedResource, name: str
) -> None:
    subject = _require_alert(document(drifted, ref=StackRef(name, "ap-southeast-2", SourceKind.CDKD))).subject
    assert len(subject) <= MAX_SUBJECT_LENGTH
    assert subject.isascii()
    assert subject.isprintable()
    assert subject.removesuffix(" (Bucket)").endswith("ap-southeast-2: versioning is disabled")


@pytest.mark.parametrize(
    "pattern",
    [
        "ProductionShop~{0}NestedStack{0}NestedStackResource1A2B3C4D",
        "ProductionShop-{0}NestedStack{0}NestedStackResource1A2B3C4D-1QW2E3R4T5Y6U",
        "ProductionShop~{0}NestedStack{0}NestedStackResource1A2B3C4D~DbNestedStackDbNestedStackResource5E6F7A8B",
        "Production" * 9 + "~{0}",
    ],
)
def test_the_subject_tells_nested_stacks_apart(pattern: str) -> None:
    name = pattern.format("PaymentsLedger")
    assert "PaymentsLedger" in format_subject(
        "critical", "drift", name, "12 drifted, 3 resolved", "ap-southeast-2"
    )


def test_a_long_subject_loses_its_resource_and_then_its_counts() -> None:
    headline = Headline("the function can be called by anyone", "Checkout", ", 2 more")
    subjects = [format_subject("critical", "drift", "S" * n, headline, "eu-central-1") for n in (4, 20, 90)]
    assert [subject.rpartition(": ")[2] for subject in subjects] == [
        "the function can be called by anyone (Checkout), 2 more",
        "the function can be called by anyone, 2 more",
        "the function can be called by anyone",
    ]


def test_a_stack_name_cannot_forge_a_line_or_a_command(document: Factory, drifted: ScannedResource) -> None:
    notification = _require_alert(
        document(drifted, ref=StackRef("Shop\nFORGED\r\u2028; rm -rf ~", "us-east-1", SourceKind.CDKD))
    )
    assert "FORGED" not in notification.text.splitlines()
    commands = [line for line in notification.text.splitlines() if ": driftwarden " in line]
    assert any("driftwarden drift " in line for line in commands)
    assert not any("rm -rf" in line for line in commands)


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
    assert "NEXT STEP" not in notification.text.splitlines()
    assert "\x1b" not in notification.text + notification.json


LONG = ("x" * 100_000, "\u202e" * 10_000, '\\"' * 10_000, ["é" * 500] * 50)


@pytest.mark.sampled(2)
@pytest.mark.slow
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
    assert len(notification.text.splitlines()) <= 16 + min(count - 1, 20)  # An entry shows 20 findings.
    omitted = re.findall(r"\.\.\. and (\d+) more", notification.text.replace(",", ""))
    assert notification.text.count("\n  P[") + sum(map(int, omitted)) == count


@pytest.mark.release
@pytest.mark.slow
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
    notification = _require_alert(document(*many, ref=StackRef("é" * 5_000, "é" * 5_000, SourceKind.CDKD)))
    assert _measure_size(notification) < SNS_LIMIT
    assert "more items in the report" in notification.text


def test_many_children_are_summarized_and_a_new_one_is_named(
    document: Factory, finding: Factory, timeline: ScanTimeline
) -> None:
    children = tuple(Difference(path=("Records", f"r{n}"), live=n, kind=Kind.ADDITION) for n in range(101))
    for known in (children[:-1], children):
        report = document(
            finding(Outcome.DRIFTED, changes=known), policy=DriftPolicy(undeclared="drift", strict=False)
        )
        changes = timeline.apply(report)
    payload = json.loads(changes.document.to_json())
    assert (payload["updates"], payload["findings"][0]["path"]) == ({"new": 1}, "Records.r100")
    assert payload["notes"] == ["Other open edits in this stack: 1 medium."]
    assert format_email(payload).splitlines()[2] == "  Records.r100: (not set) -> 100"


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


@pytest.mark.parametrize("length", [100, 5_000])
def test_text_shows_where_long_values_differ(document: Factory, finding: Factory, length: int) -> None:
    change = Difference(path=("Body",), expected="s" * length + "-before", live="s" * length + "-after")
    line = _require_alert(document(finding(Outcome.DRIFTED, changes=(change,)))).text.splitlines()[2]
    assert ("-before" in line, "-after" in line, len(line) <= 120) == (True, True, True)


def test_long_lists_show_only_added_and_removed_elements(document: Factory, finding: Factory) -> None:
    kept = [{"Port": port, "Description": "kept as it was"} for port in range(10)]
    opened = {"Port": 22, "Cidr": "0.0.0.0/0"}
    change = Difference(path=("Ingress",), expected=kept, live=[*kept[1:], opened])
    notification = _require_alert(document(finding(Outcome.DRIFTED, changes=(change,))))
    entry = json.loads(notification.json)["findings"][0]
    assert "expected" not in entry
    assert [json.loads(text) for text in entry["added"]] == [opened]
    assert [json.loads(text) for text in entry["removed"]] == [kept[0]]
    assert 'added {"Cidr":"0.0.0.0/0","Port":22}\n  Ingress: removed {"Port":0' in notification.text


def test_many_new_elements_are_counted(document: Factory, finding: Factory) -> None:
    change = Difference(
        path=("Tags",), expected=[], live=[{"Key": f"key-{n}", "Value": "v" * 30} for n in range(40)]
    )
    notification = _require_alert(document(finding(Outcome.DRIFTED, changes=(change,))))
    entry = json.loads(notification.json)["findings"][0]
    assert len(entry["added"]) + entry["addedMore"] == 40
    assert "... and 35 more changes" in notification.text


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
    everything = notification.to_sns_message() + notification.subject + str(notification.attributes)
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
            ref=StackRef("Shop", "us-east-1", SourceKind.CDKD),
        )
        return _require_alert(report)

    def test_highest_severity_is_an_attribute(
        self, document: Callable[..., ScanReport], finding: Callable[..., ScannedResource]
    ) -> None:
        notification = self.make_alert(document, finding)
        assert notification.attributes["severity"] == "critical"
        assert json.loads(notification.json)["scan"]["levels"] == {"critical": 1, "medium": 1}

    def test_text_includes_severity_and_reason(
        self, document: Callable[..., ScanReport], finding: Callable[..., ScannedResource]
    ) -> None:
        text = self.make_alert(document, finding).text
        assert "\nAPI activity is no longer logged.\n" in text
        assert "not fully compared: 1." not in text
        assert "critical drift could be missed" in text


def test_long_headline_loses_whole_clauses_before_its_resource() -> None:
    headline = Headline("Timeout is now 5, not 10 as in the template, and 1 more", "Api")
    assert headline.format(50) == "Timeout is now 5, not 10 as in the template (Api)"
    assert headline.format(30) == "Timeout is now 5 (Api)"


@pytest.mark.parametrize("label", ["REOPENS ACCESS, undo", "REOPENS ACCESS, RESTARTS, still to undo"])
def test_long_stack_name_does_not_push_the_verb_out_of_a_subject(label: str) -> None:
    headline = Headline(f"{label}: the policy denies everyone all access")
    subject = format_subject("critical", "revert", 90 * "S", headline, "999999999999 ap-southeast-2")
    assert f" ap-southeast-2: {label}: " in subject


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("Shop", "Shop us-east-1: 1 critical edit still open; reverted: administrator access is..."),
        ("checkout-api-production-eu-central", "1 critical edit still open; reverted: administrator..."),
    ],
)
def test_subject_shortens_what_ended_after_the_open_critical_edits(name: str, expected: str) -> None:
    text = "reverted: administrator access is granted to every principal"
    headline = Headline(text, "ApiRole", lead="1 critical edit still open; ")
    subject = format_subject("critical", "ended", name, headline, "us-east-1")
    assert subject.endswith(expected)
    assert len(subject) <= MAX_SUBJECT_LENGTH
