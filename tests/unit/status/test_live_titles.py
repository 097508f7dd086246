"""Which events get the title of a finding's present value."""

import pytest

from driftwarden.core.severity import SeverityLevel
from driftwarden.findings.log.event import FindingEvent, format_event
from driftwarden.findings.model.finding import FindingState
from driftwarden.status.document import FindingRow
from driftwarden.status.live_titles import apply_live_titles
from driftwarden.status.rows import build_unscanned_row
from tests.support.findings.events import SHOP

FINDING = FindingRow(
    id="a",
    severity=SeverityLevel.LOW,
    state=FindingState.PERSISTING,
    logical_id="Queue",
    summary="live",
    first_seen="2026-03-01T00:00:00Z",
    changed_at="2026-03-05T00:00:00Z",
)


def list_titles(steps: str, **row: object) -> str:
    """Each step has an event and a day. The present value was found on day 5."""
    events = []
    for event, day in map(str.split, steps.split(", ")):
        fields = {"finding_id": "a", "logical_id": "Queue", "title": "logged", "plan_id": "p"}
        line = format_event(SHOP, event=event, occurred_at=f"2026-03-0{day}T00:00:00Z", **fields)
        events.append(FindingEvent.model_validate_json(line))
    stack = build_unscanned_row(SHOP, "").model_copy(update=row)
    return " ".join(event.title for event in apply_live_titles(events, [stack]))


@pytest.mark.parametrize("field", ["findings", "suppressed"])
@pytest.mark.parametrize(
    ("steps", "titles"),
    [
        ("opened 1, changed 5, attributed 6, accepted 7", "logged live live live"),
        ("ignored 1, ignored 5", "logged live"),
        ("opened 5, changed 5", "logged live"),
        ("opened 5, ended 5, ignored 5", "logged logged live"),
        ("requested 2, changed 5, expired 6, requested 7, rejected 8", "logged live logged live live"),
    ],
)
def test_only_events_of_the_present_value_get_its_title(steps: str, titles: str, field: str) -> None:
    assert list_titles(steps, **{field: [FINDING]}) == titles


def test_ended_edit_keeps_the_logged_title() -> None:
    assert list_titles("opened 5") == "logged"
    assert list_titles("opened 5", findings=[FINDING], destroyed_at="2026-03-06T00:00:00Z") == "logged"
