"""Which findings of a plan have ended since it was made."""

from __future__ import annotations

from unittest.mock import Mock

from driftwarden.gate.expiry import EndedFindings
from tests.support.gate.builders import make_plan, make_step
from tests.support.tables import table

PLAN = make_plan(make_step("A"), make_step("B"), last_ended_at="02:00")


@table(
    "ends, destroyed_at, ended, is_expired",
    {
        "all open": ({"A": "", "B": ""}, "", [], False),
        "one ended": ({"A": "03:00", "B": ""}, "", ["A"], False),
        "all ended": ({"A": "03:00", "B": "04:00"}, "", ["A", "B"], True),
        "ended before the plan": ({"A": "01:00", "B": "02:00"}, "", [], False),
        "another finding ended": ({"C": "03:00"}, "", [], False),
        "stack destroyed": ({"A": "", "B": ""}, "03:00", ["A", "B"], True),
    },
)
def test_ended_findings(ends: dict[str, str], destroyed_at: str, ended: list[str], is_expired: bool) -> None:
    findings = [Mock(logical_id=name, path="DelaySeconds", last_ended_at=time) for name, time in ends.items()]
    found = EndedFindings.from_history(PLAN, Mock(findings=findings, destroyed_at=destroyed_at))
    assert [name for name, _ in found.times] == ended
    assert found.is_expired is is_expired


def test_empty_plan_does_not_expire() -> None:
    assert not EndedFindings.from_history(make_plan(), Mock(findings=[])).is_expired
