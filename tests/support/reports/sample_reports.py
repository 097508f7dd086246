"""A report with a finding of every kind, and one in which every text is hostile."""

from collections.abc import Callable

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Gap, GapCause
from driftwarden.core.model import NotComparedCause, Outcome
from driftwarden.reports.document import ScanReport
from tests.support.reports.builders import (
    as_ignored,
    as_undeclared,
)
from tests.support.reports.views import HOSTILE_TEXT, make_finding, make_view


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
