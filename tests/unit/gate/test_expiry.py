"""Which findings of a plan have ended since it was made."""

from datetime import UTC, datetime
from unittest.mock import Mock

from driftwarden.gate.expiry import EndedFindings
from tests.support.gate.builders import make_plan, make_step
from tests.support.tables import table

PLAN = make_plan(make_step("A"), make_step("B"), last_ended_at="2026-03-01T02:00:00Z")


def at(hour: int) -> datetime:
    return datetime(2026, 3, 1, hour, tzinfo=UTC)


@table(
    "ends, destroyed_at, ended, is_expired",
    {
        "all open": ({"A": None, "B": None}, None, [], False),
        "one ended": ({"A": at(3), "B": None}, None, ["A"], False),
        "all ended": ({"A": at(3), "B": at(4)}, None, ["A", "B"], True),
        "ended before the plan": ({"A": at(1), "B": at(2)}, None, [], False),
        "another finding ended": ({"C": at(3)}, None, [], False),
        "stack destroyed": ({"A": None, "B": None}, at(3), ["A", "B"], True),
    },
)
def test_ended_findings(
    ends: dict[str, datetime | None], destroyed_at: datetime | None, ended: list[str], is_expired: bool
) -> None:
    findings = [
        Mock(logical_id=name, path="DelaySeconds", last_closed_at=time) for name, time in ends.items()
    ]
    found = EndedFindings.from_history(
        PLAN, Mock(findings=findings, stack_id=PLAN.stack_id, dropped_ends={}, destroyed_at=destroyed_at)
    )
    assert [name for name, _ in found.times] == ended
    assert found.is_expired is is_expired


def test_empty_plan_does_not_expire() -> None:
    assert not EndedFindings.from_history(make_plan(), Mock(findings=[])).is_expired
