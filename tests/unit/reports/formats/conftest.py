"""A report with a finding of every kind, and one in which every text is hostile."""

from __future__ import annotations

from collections.abc import Callable
from datetime import UTC, date, datetime
from typing import Any

import pytest

from driftwarden.compare.severity import classify_report
from driftwarden.core.model import (
    Change,
    Finding,
    IgnoredChange,
    NotComparedCause,
    Outcome,
    StackRef,
    StackReport,
    StateOrigin,
)
from driftwarden.reports.formats import ReportView
from driftwarden.secrets import Redactor

ACCOUNT = "111122223333"
FINISHED = datetime(2026, 3, 1, 8, 15, tzinfo=UTC)
HOSTILE_TEXT = "=cmd|'/c calc'!A1</script><img src=x onerror=alert(1)>\u202e\x1b[31m\n\x00{{7*7}}]]>"


def make_view(*findings: Finding, stack: str = "Shop", warnings: tuple[str, ...] = ()) -> ReportView:
    report = StackReport(
        ref=StackRef(stack, "eu-west-1"),
        findings=findings,
        origin=StateOrigin(bucket="state", key=f"cdkd/{stack}/eu-west-1/state.json", etag="e"),
        warnings=warnings,
    )
    report = classify_report(report, {}, (), date(2026, 3, 1))
    return ReportView.from_stack_report(Redactor().redact_report(report), ACCOUNT, FINISHED)


def make_finding(outcome: Outcome, logical_id: str, kind: str, **more: Any) -> Finding:
    return Finding(logical_id=logical_id, resource_type=kind, outcome=outcome, **more)


@pytest.fixture
def scan() -> ReportView:
    timeout = Change(path=("VisibilityTimeout",), state=30, aws=120)
    tags = Change(path=("Tags",), state=[{"Key": "team", "Value": "shop"}])
    public = Change(path=("AuthType",), state="AWS_IAM", aws="NONE")
    return make_view(
        make_finding(Outcome.DRIFTED, "Orders", "AWS::SQS::Queue", changes=(timeout, tags)),
        make_finding(Outcome.CLEAN, "Url", "AWS::Lambda::Url", appeared=(public,)),
        make_finding(Outcome.DELETED, "Topic", "AWS::SNS::Topic"),
        make_finding(
            Outcome.NOT_COMPARED,
            "Db",
            "AWS::RDS::DBInstance",
            cause=NotComparedCause.READ_FAILED,
            reason="Grant it.",
        ),
        make_finding(Outcome.NOT_SUPPORTED, "Odd", "AWS::Foo::Bar"),
        make_finding(Outcome.SKIPPED, "Custom", "Custom::Thing"),
        make_finding(Outcome.CLEAN, "Quiet", "AWS::SNS::Topic", masked=(("Endpoint",),)),
        make_finding(
            Outcome.CLEAN,
            "Tuned",
            "AWS::SQS::Queue",
            ignored=(IgnoredChange(change=timeout, reason="tuned by hand"),),
        ),
        warnings=("the older bucket name is deprecated",),
    )


@pytest.fixture
def hostile() -> ReportView:
    change = Change(path=(HOSTILE_TEXT,), state=HOSTILE_TEXT, aws={HOSTILE_TEXT: [HOSTILE_TEXT]})
    return make_view(
        make_finding(Outcome.DRIFTED, HOSTILE_TEXT, HOSTILE_TEXT, changes=(change,)),
        make_finding(Outcome.DELETED, f"gone{HOSTILE_TEXT}", HOSTILE_TEXT),
        make_finding(
            Outcome.NOT_COMPARED,
            f"not{HOSTILE_TEXT}",
            HOSTILE_TEXT,
            cause=NotComparedCause.READ_FAILED,
            reason=HOSTILE_TEXT,
        ),
        make_finding(
            Outcome.CLEAN,
            f"ignored{HOSTILE_TEXT}",
            HOSTILE_TEXT,
            masked=((HOSTILE_TEXT,),),
            ignored=(IgnoredChange(change=change, reason=HOSTILE_TEXT),),
        ),
        stack=HOSTILE_TEXT,
        warnings=(HOSTILE_TEXT,),
    )


@pytest.fixture
def clean() -> ReportView:
    return make_view(make_finding(Outcome.CLEAN, "Quiet", "AWS::SNS::Topic"))


@pytest.fixture
def make_large_view() -> Callable[[int], ReportView]:
    def make(number: int) -> ReportView:
        changes = tuple(Change(path=("P", str(n)), state=1, aws=2) for n in range(number))
        return make_view(make_finding(Outcome.DRIFTED, "Orders", "AWS::SQS::Queue", changes=changes))

    return make
