"""Each condition that chooses the words and the layout of an alert's text."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.finding_status import ChangeActor, FindingStatus
from driftwarden.core.findings import Suppression, SuppressionKind
from driftwarden.core.model import ABSENT, Severity, SeverityLevel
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
from driftwarden.notifications.alert.text import format_body, format_steps
from driftwarden.notifications.alert.text_entries import format_author, format_entry, format_gap

HIGH = SeverityLevel.HIGH
ALICE = ChangeActor(person="alice", tool="console", event="Put", time="T2", certainty="exact", url="")
STATUS = FindingStatus(state="open", since="T1", first_seen="T0", count=1)
PLACE = {"stack": "Shop", "region": "eu-west-1", "account": "1"}
LOCATION = "  Shop, eu-west-1, account 1: Queue (f1)"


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
    return AlertCause(**{"kind": "drift", "severity": HIGH, "topic": "Topic"} | counts | fields)


def make_document(**fields: Any) -> AlertDocument:
    lists = ("findings", "unverified", "accepted", "transient", "closed", "problems", "notices")
    values: dict[str, Any] = {name: [] for name in (*lists, "not_compared", "notes", "next_steps", "causes")}
    return AlertDocument.model_construct(
        **values | {"kind": "drift", "omitted": {}, "severities": {}} | fields
    )


def format_group(causes: list[AlertCause], **fields: Any) -> list[str]:
    severities = dict.fromkeys(SeverityLevel, 0)
    for cause in causes:
        severities[cause.severity] += cause.update_count
    return format_body(make_document(grouping="cause", causes=causes, severities=severities, **fields))


def set_author(**fields: Any) -> FindingStatus:
    return replace(STATUS, who=replace(ALICE, **fields))


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, "Delay: 1 -> 9"),
        ({"path": ""}, "Deleted from AWS"),
        ({"expected": ABSENT}, "Delay: added 9"),
        ({"live": ABSENT}, "Delay: removed 1"),
        ({"expected": ABSENT, "live": ABSENT}, "Delay"),
        ({"expected": "a", "live": "b"}, 'Delay: "a" -> "b"'),
        ({"expected": "a", "live": "b", "shortened": True}, "Delay: a -> b"),
        ({"path": "Users[bob]", "expected": ABSENT, "live": "bob"}, "Users[bob]: added"),
        (
            {"expected": ABSENT, "live": ABSENT, "added": ["x", "z"], "added_more": 2},
            "Delay: added x and 3 more",
        ),
        ({"expected": ABSENT, "live": ABSENT, "added": ["x"], "removed": ["z"]}, "Delay: added x; removed z"),
        ({"statements": ["added a", "removed b"]}, "Delay: added a; removed b"),
        ({"statements": ["a" * 450, "b"], "statements_more": 1}, f"Delay: {'a' * 450} and 2 more statements"),
        ({"expected": ABSENT, "live": {"Effect": "Allow"}}, 'Delay: added {"Effect":"Allow"}'),
        ({"expected": ABSENT, "live": "x" * 97, "shortened": True}, f"Delay: added {'x' * 96}..."),
        ({"expected": ABSENT, "live": "x" * 96, "shortened": True}, f"Delay: added {'x' * 96}"),
    ],
)
def test_change(fields: dict[str, Any], expected: str) -> None:
    assert format_entry(make_finding(**fields)).change.replace('": "', '":"') == expected


@pytest.mark.parametrize(("length", "is_cut"), [(45, False), (46, True)])
def test_long_values_are_shown_from_their_difference(length: int, is_cut: bool) -> None:
    start = "x" * length
    change = format_entry(make_finding(expected=f"{start}old", live=f"{start}new", shortened=True)).change
    assert change.endswith("new")
    assert change.startswith("Delay: ...") is is_cut


@pytest.mark.parametrize(
    ("fields", "rating", "origin"),
    [
        ({}, "HIGH: risky.", "Seen since T1, author unknown."),
        ({"update": "raised", "status": set_author()}, "HIGH, raised: risky.", "By alice at T2, with Put."),
        ({"state": FindingState.UNKNOWN}, "HIGH, open since T0. This scan could not check it.", ""),
        ({"state": FindingState.RESOLVED}, "Ended (was high): undone.", ""),
        ({"state": FindingState.RESOLVED, "remains_live": True}, "HIGH, not fixed: undone.", ""),
        ({"update": "transient", "seen_at": "T3"}, "HIGH: risky.", "Seen at T3. It has ended: undone."),
        (
            {"update": "transient", "seen_at": "T3", "other_accounts": ["2"], "status": set_author()},
            "HIGH: risky. Other accounts: 2.",
            "Seen at T3, changed by alice. It has ended: undone.",
        ),
        (
            {"state": FindingState.ACCEPTED},
            "HIGH, not fixed: risky.",
            'Accepted by a person, with no expiry: "no reason given"',
        ),
        (
            {
                "state": FindingState.ACCEPTED,
                "suppression": Suppression(
                    kind=SuppressionKind.ACCEPTANCE, by="bob", at="T4", expires="T5", reason="wanted"
                ),
            },
            "HIGH, not fixed: risky.",
            'Accepted by bob at T4, until T5: "wanted"',
        ),
    ],
)
def test_rating_and_origin(fields: dict[str, Any], rating: str, origin: str) -> None:
    text = format_entry(make_finding(**fields))
    assert (text.name, text.id, text.rating, text.origin) == ("Queue", "f1", rating, origin)


@pytest.mark.parametrize(
    ("path", "expected"), [("Delay", "Delay: risky"), ("", "risky")], ids=["property", "resource"]
)
def test_value_that_remains_live_keeps_its_reason(path: str, expected: str) -> None:
    finding = make_finding(state=FindingState.REMOVED, remains_live=True, path=path)
    assert format_entry(finding).change == expected


@pytest.mark.parametrize(
    ("fields", "name"),
    [({"status": None}, "HIGH, new: summary"), ({"state": FindingState.RESOLVED}, "Undone.")],
)
def test_entry_without_a_resource_has_no_id(fields: dict[str, Any], name: str) -> None:
    text = format_entry(make_finding(type="", **fields))
    assert (text.name, text.id) == (name, "")


@pytest.mark.parametrize(
    ("status", "expected"),
    [
        (None, ""),
        (set_author(role="Admin"), "By alice (role Admin) at T2, with Put."),
        (
            set_author(certainty="resource only", others=("bob",)),
            "Possibly by alice at T2, with Put. Or by bob.",
        ),
    ],
)
def test_author(status: FindingStatus | None, expected: str) -> None:
    assert format_author(make_finding(status=status)) == expected


@pytest.mark.parametrize(("level", "drift"), [(None, "drift"), (HIGH, "high drift")])
def test_gap_says_what_could_be_missed(level: SeverityLevel | None, drift: str) -> None:
    text = format_gap(make_gap(potential_severity=level, construct_path="Shop/Files"))
    assert (text.name, text.change) == ("Shop/Files", f"Not fully compared, so {drift} could be missed.")


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, []),
        ({"link": "url", "report": AlertReport()}, ["Report: url"]),
        ({"report": AlertReport(problem="Denied.")}, ["Report: not stored. Denied."]),
    ],
)
def test_link_to_the_report(fields: dict[str, Any], expected: list[str]) -> None:
    assert format_steps(make_document(**fields)) == expected


@pytest.mark.parametrize(("omitted", "rest"), [({}, []), ({"notices": 2}, ["and 2 more"])])
def test_rule_changes(omitted: dict[str, int], rest: list[str]) -> None:
    document = make_document(ignore_file="uri", headline="changed", notices=[make_notice()], omitted=omitted)
    assert format_body(document) == ["Rule file uri: changed.", "", "HIGH  text", *rest]


def test_single_finding_has_one_line_for_each_part() -> None:
    assert format_body(make_document(findings=[make_finding()], stack="Shop", region="eu-west-1")) == [
        "Queue",
        "AWS::SQS::Queue",
        "Delay: 1 -> 9",
        "HIGH: risky.",
        "Seen since T1, author unknown.",
        "Stack Shop, eu-west-1, account unknown",
    ]


def test_several_entries_are_indented_under_their_names() -> None:
    document = make_document(findings=[make_finding(status=set_author())], notices=[make_notice()])
    details = ["  Delay: 1 -> 9", "  HIGH: risky. By alice at T2, with Put."]
    assert format_body(document) == ["Queue (f1)", *details, "HIGH: text"]


@pytest.mark.parametrize(("update", "more"), [("new", 2), ("reminder", 4)])
def test_news_get_more_room_than_reminders(update: str, more: int) -> None:
    findings = [make_finding(id=f"f{number}", update=update) for number in range(7)]
    assert format_body(make_document(findings=findings))[-1] == f"... and {more} more in the report."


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
    assert (f"HIGH: {message}" in lines) is is_shown
    assert any("Error: broken" in line for line in lines) is has_error
    assert not any("Gap" in line for line in lines)


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, "HIGH: Topic in 1 stack of 1 account: risky."),
        ({"stack_count": 0}, "HIGH: Topic: risky."),
        ({"variant_count": 2}, "HIGH: Topic in 1 stack of 1 account: risky."),
        ({"stack_count": 2}, "HIGH: Topic in 2 stacks of 1 account: risky."),
        (
            {"stack_count": 2, "variant_count": 2},
            "HIGH: Topic in 2 stacks of 1 account, with 2 different values: risky.",
        ),
        (
            {"stack_count": 2, "variant_count": 2, "kind": "ended", "is_over": True},
            "Was high: Topic in 2 stacks of 1 account: undone.",
        ),
        (
            {"stack_count": 0, "other_accounts": ["2"], "other_account_count": 1},
            "HIGH: Topic: risky. Other accounts: 2.",
        ),
        (
            {"stack_count": 0, "other_accounts": ["2"], "other_account_count": 3},
            "HIGH: Topic: risky. Other accounts: 2 and 2 more.",
        ),
    ],
)
def test_heading_of_a_cause(fields: dict[str, Any], expected: str) -> None:
    assert format_group([make_cause(**fields)], findings=[make_finding()])[0] == expected


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, [LOCATION, "    Delay: 1 -> 9"]),
        ({"state": FindingState.ACCEPTED}, [LOCATION, "    Delay: 1 -> 9, undone"]),
        ({"state": FindingState.RESOLVED, "status": set_author(), "seen_at": "T3"}, [LOCATION]),
        ({"state": FindingState.RESOLVED, "update": "transient"}, [LOCATION]),
        (
            {"state": FindingState.RESOLVED, "update": "transient", "seen_at": "T3", "status": set_author()},
            [f"{LOCATION}, changed by alice", "    Seen at T3. It has ended: undone."],
        ),
        ({"update": "reminder", "notes": ["Note."]}, [LOCATION, "    Note."]),
        (
            {"update": "reminder", "status": replace(STATUS, earlier_writers=("role Admin",))},
            [f"{LOCATION}; earlier writer: role Admin"],
        ),
        ({"update": "reminder", "type": ""}, ["  Shop, eu-west-1, account 1"]),
        ({"update": "reminder", "managed_by": "SAM"}, [f"{LOCATION}, managed by SAM"]),
        (
            {"update": "reminder", "status": set_author(role="Admin")},
            [f"{LOCATION}, changed by alice (role Admin)"],
        ),
        (
            {"update": "reminder", "status": set_author(role="Admin", others=("bob",))},
            [f"{LOCATION}, changed by alice (role Admin) or bob"],
        ),
    ],
)
def test_example_of_a_cause(fields: dict[str, Any], expected: list[str]) -> None:
    assert format_group([make_cause()], findings=[make_finding(**fields)])[1:] == expected


def test_examples_do_not_repeat_a_value_or_a_note() -> None:
    findings = [make_finding(stack=name, notes=["Note."]) for name in ("Shop", "Shop", "Blog")]
    lines = format_group([make_cause(stack_count=2, update_count=3)], findings=findings)
    assert lines[1:] == [LOCATION, "    Delay: 1 -> 9", "    Note.", LOCATION.replace("Shop", "Blog")]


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
    causes = [make_cause(stack_count=3, update_count=3, stacks=names), make_cause()][:cause_count]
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
