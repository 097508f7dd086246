"""Each condition that chooses the words and the layout of an alert's text."""

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.finding_status import ChangeActor, FindingStatus
from driftwarden.core.formatting.timestamps import EPOCH
from driftwarden.core.severity import Severity, SeverityLevel
from driftwarden.findings.model.finding import FindingState
from driftwarden.notifications.alert.model import (
    AlertCause,
    AlertDocument,
    AlertError,
    AlertFinding,
    AlertGap,
    AlertNotice,
    AlertReport,
    AlertScan,
)
from driftwarden.notifications.alert.text import format_body, format_gap, format_short_body, format_steps

HIGH = SeverityLevel.HIGH
ALICE = ChangeActor(person="alice", tool="console", event="Put", time="T2", certainty="exact", url="")
STATUS = FindingStatus(state="open", since="T1", first_seen="T0", count=1)
PLACE = {"stack": "Shop", "region": "eu-west-1", "account": "1"}
LOCATION = "Stack Shop, eu-west-1, account 1"
RESOURCE = "Queue (AWS::SQS::Queue)"


def make_finding(**fields: Any) -> AlertFinding:
    values: dict[str, Any] = {
        **PLACE,
        "id": "f1",
        "logical_id": "Queue",
        "type": "AWS::SQS::Queue",
        "path": "Delay",
        "summary": "summary",
        "severity": Severity(level=HIGH, rule="R", reason="risky"),
        "state": FindingState.NEW,
        "status": STATUS,
        "update": "new",
        "cause": 0,
        "expected": 1,
        "live": 9,
        "reason": "undone",
    }
    return AlertFinding.model_construct(**values | fields)


def make_notice(**fields: Any) -> AlertNotice:
    values: dict[str, Any] = {
        "kind": "notice",
        "severity": HIGH,
        "message": "text",
        "update": "notice",
        "cause": 0,
    }
    return AlertNotice.model_construct(**values | fields)


def make_gap(**fields: Any) -> AlertGap:
    return AlertGap(logical_id="Gap", type="AWS::S3::Bucket", reason="denied", **fields)


def make_cause(**fields: Any) -> AlertCause:
    counts = {"update_count": 1, "variant_count": 1, "stack_count": 1, "account_count": 1}
    values: dict[str, Any] = {"kind": "drift", "severity": HIGH, "topic": "Topic", **counts, **fields}
    return AlertCause(**values)


def make_document(**fields: Any) -> AlertDocument:
    lists = ("findings", "unverified", "accepted", "transient", "closed", "problems", "notices")
    values: dict[str, Any] = {name: [] for name in (*lists, "not_compared", "notes", "next_steps", "causes")}
    values |= {"kind": "drift", "omitted": {}, "severities": {}}
    return AlertDocument.model_construct(**values | fields)


def format_group(causes: list[AlertCause], **fields: Any) -> list[str]:
    severities = dict.fromkeys(SeverityLevel, 0)
    for cause in causes:
        severities[cause.severity] += cause.update_count
    return format_body(make_document(grouping="cause", causes=causes, severities=severities, **fields))


def format_findings(*findings: AlertFinding) -> list[str]:
    return format_body(make_document(findings=list(findings)))


def set_author(**fields: Any) -> FindingStatus:
    return replace(STATUS, who=replace(ALICE, **fields))


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"fields": ["Delay: 1 -> 9"]}, ["Delay: 1 -> 9"]),
        ({"fields": ["A: 1", "B: 2"], "update": "raised"}, ["A: 1", "B: 2", "(now more severe)"]),
        ({"fields": ["A: 1"], "fields_more": 2}, ["A: 1", "... and 2 more changes"]),
        ({"fields": []}, ["Delay"]),
    ],
)
def test_change(fields: dict[str, Any], expected: list[str]) -> None:
    lines = format_findings(make_finding(**fields))
    assert [line for line in lines if line.startswith("  ")] == [f"  {line}" for line in expected]


@pytest.mark.parametrize(
    ("fields", "title", "sentence"),
    [
        ({}, "HIGH  summary", "Found T1. It is unknown who made the edit."),
        (
            {"state": FindingState.UNKNOWN},
            "HIGH  summary",
            "The last scan could not check whether this drift still exists.",
        ),
        ({"state": FindingState.REMOVED, "remains_live": True}, "HIGH, not fixed  summary", "Risky."),
        (
            {"update": "transient", "seen_at": EPOCH},
            "HIGH  summary",
            "The drift ended before this alert was sent: undone.",
        ),
        ({"other_accounts": ["2"]}, "HIGH  summary", "Risky. Other AWS accounts in the live value: 2."),
        (
            {"status": set_author(certainty="resource only", others=("bob",)), "is_author_late": True},
            "HIGH  summary",
            "Possibly by alice (IAM user) or bob (IAM user), T2:",
        ),
        (
            {"status": set_author(), "is_partly_undone": True},
            "HIGH  partly undone: summary",
            "Partly undone by alice (IAM user), T2, with Put. The rest is from an earlier edit.",
        ),
    ],
)
def test_rare_state_has_its_own_sentence(fields: dict[str, Any], title: str, sentence: str) -> None:
    lines = format_findings(make_finding(**fields))
    assert title in lines[:2]
    assert sentence in lines


@pytest.mark.parametrize(
    ("fields", "count"),
    [
        ({}, 1),
        ({"update": "changed"}, 1),
        ({"status": set_author(person="bob")}, 2),
        ({"stack": "Blog"}, 2),
        ({"severity": Severity(level=HIGH, rule="OTHER", reason="risky")}, 2),
        ({"severity": Severity(level=SeverityLevel.LOW, rule="R", reason="stricter")}, 2),
        ({"state": FindingState.RESOLVED}, 2),
    ],
)
def test_findings_share_an_entry_only_with_the_same_rule_and_author(
    fields: dict[str, Any], count: int
) -> None:
    other = make_finding(**{"id": "f2", "path": "Size", "status": set_author()} | fields)
    assert str(format_findings(make_finding(status=set_author()), other)).count(RESOURCE) == count


@pytest.mark.parametrize(
    ("fields", "name"),
    [
        ({"status": None, "missing": "Lost."}, "HIGH, new: summary. Lost."),
        ({"state": FindingState.RESOLVED}, "Undone."),
    ],
)
def test_entry_without_a_resource_has_no_id(fields: dict[str, Any], name: str) -> None:
    assert format_findings(make_finding(type="", **fields)) == [name]


def test_entry_is_as_certain_as_its_least_certain_finding() -> None:
    findings = [make_finding(status=set_author(certainty=value)) for value in ("exact", "operation")]
    assert "Probably by alice (IAM user), T2:" in format_findings(*findings)


@pytest.mark.parametrize(
    ("second", "bylines"),
    [
        ({}, ["2 edits, by alice (IAM user), 2026-03-01 08:00 UTC:"]),
        (
            {"certainty": "operation", "time": "2026-03-01T08:05:00Z"},
            ["2 edits, probably by alice (IAM user), 2026-03-01 08:00 to 08:05 UTC:"],
        ),
        (
            {"time": "2026-02-28T23:00:00Z"},
            ["2 edits, by alice (IAM user), 2026-02-28 23:00 to 2026-03-01 08:00 UTC:"],
        ),
        (
            {"certainty": "resource only"},
            [
                "By alice (IAM user), 2026-03-01 08:00 UTC:",
                "Possibly by alice (IAM user), 2026-03-01 08:00 UTC:",
            ],
        ),
        (
            {"role": "Admin"},
            ["By alice (IAM user), 2026-03-01 08:00 UTC:", "By alice (role Admin), 2026-03-01 08:00 UTC:"],
        ),
    ],
)
def test_edits_of_one_author_share_a_byline(second: dict[str, str], bylines: list[str]) -> None:
    first = {"time": "2026-03-01T08:00:00Z"}
    lines = format_findings(
        make_finding(status=set_author(**first)),
        make_finding(id="f2", logical_id="Other", status=set_author(**first | second)),
    )
    assert [line for line in lines if "alice" in line] == bylines


@pytest.mark.parametrize(("live", "is_shown"), [("9", False), ("9 (changed again)", True), ('"9"', True)])
def test_values_are_omitted_only_if_the_title_has_them_exactly(live: str, is_shown: bool) -> None:
    lines = format_findings(make_finding(summary="Delay changed from 1 to 9", fields=[f"Delay: 1 -> {live}"]))
    assert (f"  Delay: 1 -> {live}" in lines) is is_shown


@pytest.mark.parametrize(
    ("level", "path", "url", "labels"),
    [
        (HIGH, "Delay", "https://console.aws.amazon.com/x", ["AWS console", "CloudTrail event"]),
        (HIGH, "", "https://console.aws.amazon.com/x", ["CloudTrail event"]),
        (HIGH, "Delay", "https://console.aws.amazon.com.example/x", []),
        (SeverityLevel.MEDIUM, "Delay", "https://console.aws.amazon.com/x", []),
    ],
    ids=["high", "deleted", "another site", "medium"],
)
def test_links_to_aws(level: SeverityLevel, path: str, url: str, labels: list[str]) -> None:
    finding = make_finding(path=path, console_url=url, status=set_author(url=url))
    lines = format_steps(make_document(findings=[finding], leading_finding="f1", severity=level))
    assert [line.partition(":")[0].partition(" (")[0] for line in lines] == labels


@pytest.mark.parametrize(("level", "drift"), [(None, "drift"), (HIGH, "high drift")])
def test_gap_says_what_could_be_missed(level: SeverityLevel | None, drift: str) -> None:
    text = format_gap(make_gap(potential_severity=level, construct_path="Shop/Files"))
    assert text == [f"Not fully compared, so {drift} could be missed", "Files (AWS::S3::Bucket)", "  denied"]


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, []),
        ({"link": "url", "report": AlertReport()}, ["Report: url"]),
        ({"report": AlertReport(problem="Denied.")}, ["Report: not stored. Denied."]),
        ({"link": "url", "respond_link": "page"}, ["See values and respond (choose Open): page"]),
    ],
)
def test_link_to_the_report(fields: dict[str, Any], expected: list[str]) -> None:
    assert format_steps(make_document(**fields)) == expected


@pytest.mark.parametrize(("omitted", "rest"), [({}, []), ({"notices": 2}, ["and 2 more"])])
def test_rule_changes(omitted: dict[str, int], rest: list[str]) -> None:
    document = make_document(ignore_file="uri", headline="changed", notices=[make_notice()], omitted=omitted)
    assert format_body(document) == ["Rule file uri: changed.", "", "HIGH  text", *rest]


def test_reminders_do_not_take_the_room_of_news() -> None:
    findings = [make_finding(logical_id=f"Old{number}", update="reminder") for number in range(9)]
    text = "\n".join(format_findings(*findings, make_finding(logical_id="New")))
    assert (text.count("\nOld"), text.count("\nNew")) == (8, 1)


def test_unshown_notices_are_counted_apart_from_edits() -> None:
    notices = [make_notice(message=str(number)) for number in range(9)]
    document = make_document(notices=notices, omitted={"notices": 2, "findings": 7}, other_edit_count=4)
    assert format_body(document)[-1] == "... and 4 more edits and 3 more items in the report."


@pytest.mark.parametrize(
    ("kind", "message", "has_error", "has_gap", "is_shown"),
    [
        ("failed", "text", False, False, True),
        ("failed", "text", False, True, True),
        ("failed", "text", True, False, False),
        ("failed", "", False, False, False),
        ("incomplete", "text", False, False, True),
        ("incomplete", "text", True, False, False),
        ("incomplete", "text", False, True, False),
        ("incomplete", "", False, False, False),
        ("account", "text", True, True, True),
    ],
)
def test_problem_does_not_repeat_the_scan(
    kind: str, message: str, has_error: bool, has_gap: bool, is_shown: bool
) -> None:
    document = make_document(problems=[make_notice(kind=kind, message=message)])
    values: dict[str, Any] = {}
    if has_error:
        values["error"] = AlertError(type="Error", message="broken")
    document = document.model_copy(update={"scan": AlertScan.model_construct(**values)})
    if has_gap:
        document.not_compared.append(make_gap())
    lines = format_body(document)
    assert (f"HIGH  {message}" in lines) is is_shown
    assert any("Error: broken" in line for line in lines) is has_error
    assert not any("Gap" in line for line in lines)


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, "HIGH  summary"),
        ({"stack_count": 0}, "HIGH: Topic."),
        ({"stack_count": 2}, "HIGH: Topic in 2 stacks of 1 account."),
        (
            {"stack_count": 2, "variant_count": 2},
            "HIGH: Topic in 2 stacks of 1 account, with 2 different values.",
        ),
        (
            {"stack_count": 2, "variant_count": 2, "kind": "ended", "is_over": True},
            "Was high: Topic in 2 stacks of 1 account.",
        ),
        (
            {"stack_count": 0, "other_accounts": ["2"], "other_account_count": 1},
            "HIGH: Topic. Other AWS accounts in the live values: 2.",
        ),
        (
            {"stack_count": 0, "other_accounts": ["2"], "other_account_count": 3},
            "HIGH: Topic. Other AWS accounts in the live values: 2 and 2 more.",
        ),
    ],
)
def test_heading_of_a_cause(fields: dict[str, Any], expected: str) -> None:
    assert format_group([make_cause(**fields)], findings=[make_finding()])[0] == expected


def test_example_of_a_cause_has_the_layout_of_a_single_stack() -> None:
    finding = make_finding(managed_by="SAM")
    lines = format_group([make_cause(stack_count=2)], findings=[finding])
    assert lines.pop(3) == f"{LOCATION}, managed by SAM"
    assert lines[1:-1] == format_findings(finding)


def test_example_with_the_same_value_says_only_what_differs() -> None:
    findings = [
        make_finding(notes=["Note."]),
        make_finding(stack="Blog", notes=["Note."]),
    ]
    lines = format_group([make_cause(stack_count=2, update_count=2)], findings=findings)
    resource = f"{RESOURCE}. Id: f1"
    places = [resource, LOCATION, resource, "Stack Blog, eu-west-1, account 1"]
    assert lines[2:-1] == ["HIGH  summary", *places, "  Delay", "Risky.", "Note."]


@pytest.mark.parametrize(("count", "rest"), [(2, []), (3, ["  ... and 1 more."])])
def test_notices_without_a_stack_are_all_examples(count: int, rest: list[str]) -> None:
    lines = format_group([make_cause(stack_count=0, update_count=count)], notices=[make_notice()] * 2)
    assert lines == ["HIGH: Topic.", "  text", "  text", *rest]


@pytest.mark.parametrize(
    ("names", "cause_count", "rest"),
    [
        ([], 1, ["  ... and 2 more stacks."]),
        ([], 2, []),
        (["Blog"], 2, ["  ... and 2 more stacks: Blog and 1 more."]),
    ],
)
def test_stacks_without_an_example(names: list[str], cause_count: int, rest: list[str]) -> None:
    causes = [make_cause(kind="failed", stack_count=3, update_count=3, stacks=names), make_cause()][
        :cause_count
    ]
    lines = format_group(causes, findings=[make_finding(cause=index) for index in range(cause_count)])
    assert [line for line in lines if "..." in line] == rest


@pytest.mark.parametrize(
    ("fields", "is_cut"),
    [
        ({}, True),
        ({"kind": "destroyed"}, False),
        ({"severity": SeverityLevel.CRITICAL}, False),
        ({"severity": SeverityLevel.CRITICAL, "is_over": True}, True),
    ],
)
def test_deletions_and_critical_causes_are_never_cut(fields: dict[str, Any], is_cut: bool) -> None:
    lines = format_group([make_cause(**fields)] * 6, findings=[make_finding(cause=n) for n in range(6)])
    assert lines[-1].endswith("with other causes.") is is_cut


def test_short_text_still_names_a_gap_and_says_that_it_is_shortened() -> None:
    findings = [make_finding(), make_finding(id="f2", logical_id="Jobs")]
    lines = format_short_body(make_document(findings=findings, not_compared=[make_gap(update="incomplete")]))
    assert lines[:3] == [
        "HIGH  summary: Queue",
        "HIGH  summary: Jobs",
        "Not fully compared, so drift could be missed: Gap (AWS::S3::Bucket)",
    ]
    assert lines[-1].startswith("This message is shortened.")


@pytest.mark.parametrize(("value", "count"), [("9", 1), ('"*** (#2)"', 2), ('"ab...yz"', 2)])
def test_values_that_only_look_alike_share_no_paragraph(value: str, count: int) -> None:
    findings = (make_finding(id=name, logical_id=name, fields=[f"Delay: 1 -> {value}"]) for name in "AB")
    assert format_findings(*findings).count("HIGH  summary") == count


def test_edit_is_shown_if_its_author_cannot_be(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("driftwarden.wording.paragraphs.format_time", lambda _: 1 / 0)
    byline, title, *_ = format_findings(make_finding(status=set_author()))
    assert (byline.startswith("The author could not be shown"), title) == (True, "HIGH  summary")


def test_stack_is_not_listed_under_the_value_of_another_stack() -> None:
    values = {"A": "archive", "B": "archive", "C": "stranger", "D": "stranger"}
    findings = [
        make_finding(stack=stack, variant=int(value == "stranger"), fields=[f"To: added {value}-{stack}"])
        for stack, value in values.items()
    ]
    text = "\n".join(format_group([make_cause(stack_count=4, update_count=4)], findings=findings))
    assert text.index("Stack B") < text.index("stranger") < text.index("Stack D")
