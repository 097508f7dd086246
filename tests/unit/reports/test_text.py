"""The terminal report: summary line, sections and escaping."""

from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.findings import DriftPolicy, Gap, GapCause, ResourceResult, StackReport
from driftwarden.core.model import ABSENT, NotComparedCause, Outcome
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.reports.text import format_report
from tests.support.reports.builders import (
    ScannedResource,
    as_ignored,
    as_undeclared,
    make_report,
    make_resource,
)


def _make_finding(outcome: Outcome, logical_id: str = "Queue", **more: Any) -> ScannedResource:
    return make_resource(logical_id=logical_id, resource_type="AWS::SQS::Queue", outcome=outcome, **more)


def _render(*findings: ScannedResource, warnings: tuple[str, ...] = ()) -> list[str]:
    report = make_report(*findings, ref=StackRef("Shop", "eu-west-1", SourceKind.CDKD), warnings=warnings)
    return [line.text for line in format_report(report)]


def _render_changes(*changes: Difference) -> list[str]:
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
        ((CLEAN, SKIPPED), "✓ Shop (eu-west-1): no drift detected — 1 resource checked, 1 skipped [Skipped]"),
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
            "0 of 2 resources checked (2 skipped [Skipped, Skipped])",
        ),
        ((), "⚠ Shop (eu-west-1): no drift detected, but NOTHING was compared — 0 of 0 resources checked"),
    ],
)
def test_check_mark_requires_complete_comparison(findings: tuple[ScannedResource, ...], summary: str) -> None:
    assert _render(*findings)[-1] == summary


def test_unknown_region_is_labelled() -> None:
    (summary,) = format_report(make_report(ref=StackRef("Shop", "", SourceKind.CDKD)))
    assert summary.text.startswith("⚠ Shop (region unknown):")


def test_clean_stack_is_one_line() -> None:
    assert len(_render(CLEAN)) == 1
    assert _render(CLEAN, warnings=("look here",))[0] == "Shop (eu-west-1)"


def test_drift_and_deletion_are_counted_apart_from_what_was_checked() -> None:
    drifted = _make_finding(
        Outcome.DRIFTED, changes=(Difference(path=("DelaySeconds",), expected=0, live=9),)
    )
    lines = _render(drifted, _make_finding(Outcome.DELETED, "Gone"), CLEAN)
    assert lines[-1] == "✗ Shop (eu-west-1): 1 resource drifted, 1 deleted — 3 resources checked"
    assert "  - Gone (AWS::SQS::Queue): deleted in AWS, still part of the stack" in lines


@pytest.mark.parametrize(
    ("state", "aws", "line"),
    [
        ("Enabled", "Suspended", '      +/- Versioning.Status: "Enabled" -> "Suspended"'),
        (ABSENT, "x", '      + Versioning.Status: "x"'),
        ({"a": 1}, ABSENT, '      - Versioning.Status: {"a":1}'),
    ],
)
def test_each_difference_shows_both_sides(state: object, aws: object, line: str) -> None:
    assert line in _render_changes(Difference(path=("Versioning", "Status"), expected=state, live=aws))


def test_list_shows_only_its_changed_fields() -> None:
    lines = _render_changes(
        Difference(path=("Rules",), expected=[{"p": 1}, {"p": 2}], live=[{"p": 2}, {"p": 3}])
    )
    assert lines[3:-1] == ["      +/- Rules:", "          Rules[1].p: 1 -> 3"]


def test_reordered_list_is_shown_in_full() -> None:
    assert '          Layers: ["a","b"] -> ["b","a"]' in _render_changes(
        Difference(path=("Layers",), expected=["a", "b"], live=["b", "a"])
    )


def test_long_value_keeps_its_start_and_its_end() -> None:
    lines = _render_changes(Difference(path=("Body",), live=f"start{'x' * 5000}end"))
    value = lines[lines.index("      + Body:") + 1]
    assert value.startswith('          Body: added "startx')
    assert value.endswith('xend"')
    assert len(value) < 200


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
        changes=(Difference(path=("DelaySeconds",), expected=0, live=9),),
        cause=NotComparedCause.UNRESOLVED_TOKEN,
        references_unresolved=True,
    )
    lines = _render(partly)
    assert "  not compared: Queue (--verbose gives the reasons)" in lines
    assert lines[-1].endswith("0 of 1 resource fully checked (1 only partially compared)")


def test_masked_undeclared_and_ignored_values_have_sections() -> None:
    hidden = as_ignored(Difference(path=("Tags",), live=[]), reason="billing sets it")
    lines = _render(
        _make_finding(
            Outcome.CLEAN,
            changes=(as_undeclared(Difference(path=("Policies",), live=["admin"])), hidden),
            gaps=(Gap(path=("Environment", "Variables", "TOKEN"), cause=GapCause.MASKED),),
        ),
        warnings=("the older bucket name is deprecated",),
    )
    assert "  not compared: Queue:Environment.Variables.TOKEN (--verbose gives the reasons)" in lines
    assert '      + Policies: ["admin"]' in lines
    assert '  . Queue (AWS::SQS::Queue) Tags: ignored: "billing sets it" [low]' in lines
    assert "  ! the older bucket name is deprecated" in lines


def test_names_and_values_cannot_forge_a_line_or_a_colour() -> None:
    evil = "x\n✓ all clean\x1b[32m\u202e"
    change = Difference(path=(evil,), expected=evil, live=evil)
    lines = _render(
        make_resource(logical_id=evil, resource_type=evil, outcome=Outcome.DRIFTED, changes=(change,)),
        make_resource(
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
    unreturned = Gap(
        cause=GapCause.UNRETURNED, path=("Backups", "Days"), reason="returned in the other region only"
    )
    lines = _render(CLEAN, _make_finding(Outcome.CLEAN, "Database", gaps=(unreturned,)))
    assert "  not compared: Database:Backups.Days (--verbose gives the reasons)" in lines
    assert lines[-1] == (
        "⚠ Shop (eu-west-1): no drift detected — 1 of 2 resources fully checked (1 only partially compared)"
    )


def test_nested_stack_is_not_unsupported() -> None:
    nested = make_resource(
        logical_id="Child", resource_type="AWS::CloudFormation::Stack", outcome=Outcome.SKIPPED
    )
    (line,) = _render(CLEAN, nested)
    assert line.endswith("no drift detected — 1 resource checked, 1 nested stack reported separately")


def test_unresolved_reference_is_named_once_for_each_resource() -> None:
    reason = "{{resolve:ssm-secure:/a}} is never resolved. A revert keeps the live value"
    gaps = tuple(Gap(path=(name,), reason=reason, has_reference=True) for name in ("A", "B"))
    resource: Any = ResourceResult(logical_id="Fn", resource_type="T", outcome=Outcome.CLEAN, gaps=gaps)
    report = StackReport(
        ref=StackRef("Shop", "eu-west-1", SourceKind.CDKD),
        resources=(resource,),
        findings=(),
        policy=DriftPolicy(strict=False),
    )
    assert sum(reason in line.text for line in format_report(report)) == 1


def test_number_that_a_template_has_as_text_is_not_quoted() -> None:
    assert "      +/- Timeout: 10 -> 30" in _render_changes(
        Difference(path=("Timeout",), expected="10", live=30)
    )


def test_element_that_its_path_names_is_not_repeated() -> None:
    assert "      + Groups.admins" in _render_changes(Difference(path=("Groups", "admins"), live="admins"))
