"""A report with a finding of every kind, and one in which every text is hostile."""

from __future__ import annotations

from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Gap, GapCause
from driftwarden.core.model import NotComparedCause, Outcome, StackRef, StateOrigin
from driftwarden.reports.builder import build_scan_report
from driftwarden.reports.document import ScanMetadata, ScanReport
from driftwarden.secrets import Redactor
from tests.support.reports.builders import (
    ScannedResource,
    as_ignored,
    as_undeclared,
    make_report,
    make_resource,
)

ACCOUNT = "111122223333"
FINISHED = datetime(2026, 3, 1, 8, 15, tzinfo=UTC)
HOSTILE_TEXT = "=cmd|'/c calc'!A1</script><img src=x onerror=alert(1)>\u202e\x1b[31m\n\x00{{7*7}}]]>"


def make_view(*findings: ScannedResource, stack: str = "Shop", warnings: tuple[str, ...] = ()) -> ScanReport:
    report = make_report(
        *findings,
        ref=StackRef(stack, "eu-west-1"),
        origin=StateOrigin(bucket="state", key=f"cdkd/{stack}/eu-west-1/state.json", etag="e"),
        warnings=warnings,
    )
    scan = ScanMetadata(scan_id="scan", account=ACCOUNT, started=FINISHED)
    return build_scan_report(report, scan=scan, finished=FINISHED, redactor=Redactor())


def make_finding(outcome: Outcome, logical_id: str, kind: str, **more: Any) -> ScannedResource:
    return make_resource(logical_id=logical_id, resource_type=kind, outcome=outcome, **more)


@pytest.fixture
def scan() -> ScanReport:
    timeout = Difference(path=("VisibilityTimeout",), expected=30, live=120)
    tags = Difference(path=("Tags",), expected=[{"Key": "team", "Value": "shop"}])
    public = Difference(path=("AuthType",), expected="AWS_IAM", live="NONE")
    return make_view(
        make_finding(Outcome.DRIFTED, "Orders", "AWS::SQS::Queue", changes=(timeout, tags)),
        make_finding(Outcome.CLEAN, "Url", "AWS::Lambda::Url", changes=(as_undeclared(public),)),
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
        make_finding(
            Outcome.CLEAN, "Quiet", "AWS::SNS::Topic", gaps=(Gap(path=("Endpoint",), cause=GapCause.MASKED),)
        ),
        make_finding(
            Outcome.CLEAN, "Tuned", "AWS::SQS::Queue", changes=(as_ignored(timeout, reason="tuned by hand"),)
        ),
        warnings=("the older bucket name is deprecated",),
    )


@pytest.fixture
def hostile() -> ScanReport:
    change = Difference(path=(HOSTILE_TEXT,), expected=HOSTILE_TEXT, live={HOSTILE_TEXT: [HOSTILE_TEXT]})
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
            changes=(as_ignored(change, reason=HOSTILE_TEXT),),
            gaps=(Gap(path=(HOSTILE_TEXT,), cause=GapCause.MASKED),),
        ),
        stack=HOSTILE_TEXT,
        warnings=(HOSTILE_TEXT,),
    )


@pytest.fixture
def clean() -> ScanReport:
    return make_view(make_finding(Outcome.CLEAN, "Quiet", "AWS::SNS::Topic"))


@pytest.fixture
def make_large_view() -> Callable[[int], ScanReport]:
    def make(number: int) -> ScanReport:
        changes = tuple(Difference(path=("P", str(n)), expected=1, live=2) for n in range(number))
        return make_view(make_finding(Outcome.DRIFTED, "Orders", "AWS::SQS::Queue", changes=changes))

    return make
