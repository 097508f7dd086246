"""The terminal report: summary line, sections and escaping."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.core.formatting.lines import MAX_VALUE_LENGTH
from driftwarden.core.model import (
    ABSENT,
    Change,
    Finding,
    IgnoredChange,
    NotComparedCause,
    Outcome,
    StackRef,
    StackReport,
    UnreturnedProperty,
)
from driftwarden.reports.text import format_report


def _make_finding(outcome: Outcome, logical_id: str = "Queue", **more: Any) -> Finding:
    return Finding(logical_id=logical_id, resource_type="AWS::SQS::Queue", outcome=outcome, **more)


def _render(*findings: Finding, warnings: tuple[str, ...] = ()) -> list[str]:
    report = StackReport(ref=StackRef("Shop", "eu-west-1"), findings=findings, warnings=warnings)
    return [line.text for line in format_report(report)]


def _render_changes(*changes: Change) -> list[str]:
    return _render(_make_finding(Outcome.DRIFTED, changes=changes))


CLEAN = _make_finding(Outcome.CLEAN, "Clean")
PARTLY = _make_finding(
    Outcome.NOT_COMPARED,
    "Partly",
    cause=NotComparedCause.REFUSED,
    references_unresolved=True,
    reason="spell it as an ARN",
)
FAILED = _make_finding(
    Outcome.NOT_COMPARED, "Failed", cause=NotComparedCause.READ_FAILED, reason="Grant sqs:ListQueueTags."
)
UNKNOWN = _make_finding(Outcome.NOT_SUPPORTED, "Unknown")
SKIPPED = _make_finding(Outcome.SKIPPED, "Skipped")


@pytest.mark.parametrize(
    ("findings", "summary"),
    [
        ((CLEAN,), "✓ Shop (eu-west-1): no drift detected — 1 resource checked"),
        ((CLEAN, SKIPPED), "✓ Shop (eu-west-1): no drift detected — 1 resource checked, 1 skipped"),
        ((CLEAN, UNKNOWN), "⚠ Shop (eu-west-1): no drift detected — 1 resource checked, 1 unsupported"),
        (
            (CLEAN, PARTLY, PARTLY, UNKNOWN),
            "⚠ Shop (eu-west-1): no drift detected — "
            "1 of 3 resources fully checked (2 only partially compared), 1 unsupported",
        ),
        (
            (CLEAN, PARTLY, FAILED),
            "⚠ Shop (eu-west-1): no drift detected — "
            "1 of 3 resources fully checked (1 only partially compared, 1 not compared at all)",
        ),
        (
            (PARTLY,),
            "⚠ Shop (eu-west-1): no drift detected — "
            "0 of 1 resource fully checked (1 only partially compared)",
        ),
        (
            (FAILED,),
            "⚠ Shop (eu-west-1): no drift detected, but NOTHING was compared — "
            "0 of 1 resource fully checked (1 not compared at all)",
        ),
        (
            (UNKNOWN,),
            "⚠ Shop (eu-west-1): no drift detected, but NOTHING was compared — "
            "0 of 1 resource checked (1 unsupported)",
        ),
        (
            (SKIPPED, SKIPPED),
            "⚠ Shop (eu-west-1): no drift detected, but NOTHING was compared — "
            "0 of 2 resources checked (2 skipped)",
        ),
        ((), "⚠ Shop (eu-west-1): no drift detected, but NOTHING was compared — 0 of 0 resources checked"),
    ],
)
def test_check_mark_requires_complete_comparison(findings: tuple[Finding, ...], summary: str) -> None:
    assert _render(*findings)[-1] == summary


def test_unknown_region_is_labelled() -> None:
    (summary,) = format_report(StackReport(ref=StackRef("Shop", ""), findings=()))
    assert summary.text.startswith("⚠ Shop (region unknown):")


def test_clean_stack_is_one_line() -> None:
    assert len(_render(CLEAN)) == 1
    assert _render(CLEAN, warnings=("look here",))[0] == "Shop (eu-west-1)"


def test_drift_and_deletion_are_counted_apart_from_what_was_checked() -> None:
    drifted = _make_finding(Outcome.DRIFTED, changes=(Change(path=("DelaySeconds",), state=0, aws=9),))
    lines = _render(drifted, _make_finding(Outcome.DELETED, "Gone"), CLEAN)
    assert lines[-1] == "✗ Shop (eu-west-1): 1 resource drifted, 1 deleted — 3 resources checked"
    assert "  - Gone (AWS::SQS::Queue): deleted in AWS, still recorded in state" in lines


@pytest.mark.parametrize(
    ("state", "aws", "line"),
    [
        ("Enabled", "Suspended", '      +/- Versioning.Status: "Enabled" -> "Suspended"'),
        (ABSENT, "x", '      + Versioning.Status: "x"'),
        ({"a": 1}, ABSENT, '      - Versioning.Status: {"a":1}'),
    ],
)
def test_each_difference_shows_both_sides(state: object, aws: object, line: str) -> None:
    assert line in _render_changes(Change(path=("Versioning", "Status"), state=state, aws=aws))


def test_list_shows_only_added_and_removed_elements() -> None:
    lines = _render_changes(Change(path=("Rules",), state=[{"p": 1}, {"p": 2}], aws=[{"p": 2}, {"p": 3}]))
    assert lines[2:5] == ["      +/- Rules:", '          - {"p":1}', '          + {"p":3}']


def test_reordered_list_is_shown_in_full() -> None:
    assert '      +/- Layers: ["a","b"] -> ["b","a"] (order)' in _render_changes(
        Change(path=("Layers",), state=["a", "b"], aws=["b", "a"])
    )


def test_long_value_is_truncated_with_length() -> None:
    (line,) = [text for text in _render_changes(Change(path=("Body",), aws="x" * 5000)) if "Body" in text]
    assert line.endswith("… (5,002 characters)")
    assert len(line) < MAX_VALUE_LENGTH + 60


def test_uncompared_resource_shows_cause_and_advice() -> None:
    lines = _render(CLEAN, PARTLY)
    assert "  1 resource only PARTIALLY compared:" in lines
    assert "    ! Partly (AWS::SQS::Queue) [refused]: spell it as an ARN" in lines


def test_unread_resource_is_not_labelled_partial() -> None:
    (heading,) = [text for text in _render(CLEAN, PARTLY, FAILED) if "NOT fully compared" in text]
    assert heading.startswith("  2 resources NOT fully compared — 1 not compared AT ALL")


def test_a_drifted_resource_can_be_partly_compared_too() -> None:
    partly = _make_finding(
        Outcome.DRIFTED,
        changes=(Change(path=("DelaySeconds",), state=0, aws=9),),
        cause=NotComparedCause.UNRESOLVED_TOKEN,
        references_unresolved=True,
    )
    lines = _render(partly)
    assert "    ! Queue (AWS::SQS::Queue) [unresolvedToken]" in lines
    assert lines[-1].endswith("0 of 1 resource fully checked (1 only partially compared)")


def test_masked_undeclared_and_ignored_values_have_sections() -> None:
    hidden = IgnoredChange(change=Change(path=("Tags",), aws=[]), reason="billing sets it")
    lines = _render(
        _make_finding(
            Outcome.CLEAN,
            masked=(("Environment", "Variables", "TOKEN"),),
            appeared=(Change(path=("Policies",), aws=["admin"]),),
            ignored=(hidden,),
        ),
        warnings=("the older bucket name is deprecated",),
    )
    assert "    Queue (AWS::SQS::Queue): Environment.Variables.TOKEN" in lines
    assert '      + Policies: ["admin"]' in lines
    assert "  . Queue (AWS::SQS::Queue) Tags: ignored (billing sets it)" in lines
    assert "  ! the older bucket name is deprecated" in lines


def test_names_and_values_cannot_forge_a_line_or_a_colour() -> None:
    evil = "x\n✓ all clean\x1b[32m\u202e"
    change = Change(path=(evil,), state=evil, aws=evil)
    lines = _render(
        Finding(logical_id=evil, resource_type=evil, outcome=Outcome.DRIFTED, changes=(change,)),
        Finding(
            logical_id=evil,
            resource_type=evil,
            outcome=Outcome.NOT_COMPARED,
            cause=NotComparedCause.READ_FAILED,
            reason=evil,
        ),
        warnings=(evil,),
    )
    assert not any(c in line for line in lines for c in "\n\x1b\u202e")


def test_unreturned_property_prevents_check_mark() -> None:
    unreturned = UnreturnedProperty(path=("Backups", "Days"), reason="returned in the other region only")
    lines = _render(CLEAN, _make_finding(Outcome.CLEAN, "Database", unreturned=(unreturned,)))
    assert "    ! Database (AWS::SQS::Queue) Backups.Days: returned in the other region only" in lines
    assert lines[-1] == (
        "⚠ Shop (eu-west-1): no drift detected — 1 of 2 resources fully checked (1 only partially compared)"
    )
