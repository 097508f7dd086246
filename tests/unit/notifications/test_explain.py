"""One row for each condition that explains why a finding did or did not alert."""

from dataclasses import replace
from typing import Final

import pytest

from driftwarden.core.findings import Suppression, SuppressionKind
from driftwarden.core.rules.alert_settings import AlertSettings
from driftwarden.findings.model.finding import FindingState, TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.scan_problems import FAILED_SCAN
from driftwarden.findings.model.sent import IN_DIGEST, SentAlert, SentLog
from driftwarden.notifications.explain import explain_alerts
from driftwarden.notifications.model.situation import Situation
from driftwarden.notifications.model.verdict import Hold
from tests.support.notifications.builders import (
    CRITICAL,
    FLEET_RUN,
    HIGH,
    LISTED,
    NOW,
    ago,
    make_finding,
    make_history,
    make_sent,
)

OPEN: Final = make_finding(HIGH)
RESOLVED: Final = make_finding(HIGH, state=FindingState.RESOLVED)
ACCEPTANCE: Final = Suppression(kind=SuppressionKind.ACCEPTANCE, by="alice")
SENT: Final = make_sent()
SENT_END: Final = make_sent(None, 2, at=NOW)

NOW_TEXT: Final = "2026-06-01T00:00:00Z"
EARLIER_TEXT: Final = "2026-05-31T23:00:00Z"
ALERTED: Final = f"Alerted at {EARLIER_TEXT}."
WEEKLY: Final = "While the finding is open, the digest lists it once a week."
DUE: Final = "The alert has not been sent yet, and will be sent by the next scan at the latest."
HELD: Final = f"The alert is delayed, because {Hold.DEPLOY}."
ENDED: Final = f"Closed at {EARLIER_TEXT}: the live value matches the expected value again."
NOT_DRIFT: Final = (
    "No alert is sent, because the template does not declare this value, and the `undeclared` setting is not "
    '"drift".'
)

REASONS: Final[dict[str, tuple[TrackedFinding, SentAlert | None, str]]] = {
    "unsent": (OPEN, None, DUE),
    "sent": (OPEN, SENT, f"{ALERTED} {WEEKLY}"),
    "sent without a page": (
        make_finding(CRITICAL),
        make_sent(CRITICAL),
        f"{ALERTED} While the finding is open, the digest includes it every day.",
    ),
    "failed scan": (
        make_finding(HIGH, logical_id=FAILED_SCAN.logical_id, type=""),
        SENT,
        f"{ALERTED} While the finding is open, the digest includes it every day.",
    ),
    "queued": (
        OPEN,
        make_sent(grouping=IN_DIGEST),
        f"Its last change needed no alert, and was queued for the digest at {EARLIER_TEXT}. {WEEKLY}",
    ),
    "grouped": (
        OPEN,
        make_sent(grouping="cause"),
        f"Alerted at {EARLIER_TEXT}, with other findings. {WEEKLY}",
    ),
    "inventory": (
        OPEN,
        make_sent(grouping="inventory"),
        f"Alerted at {EARLIER_TEXT}, in the summary of the fleet's first scans. {WEEKLY}",
    ),
    "during a deploy": (make_finding(pending_since=NOW), None, HELD),
    "changed during a deploy": (make_finding(HIGH, pending_since=NOW), SENT, f"{ALERTED} {HELD}"),
    "unchecked": (
        replace(OPEN, state=FindingState.UNKNOWN),
        None,
        f"The last scan could not check this finding. {DUE}",
    ),
    "accepted": (
        make_finding(HIGH, state=FindingState.ACCEPTED, suppression=ACCEPTANCE),
        SENT_END,
        "Suppressed: accepted by alice, with no expiry.",
    ),
    "only listed": (make_finding(is_drift=False), None, NOT_DRIFT),
    "hidden by a setting": (make_finding(state=FindingState.IGNORED), None, NOT_DRIFT),
    "ended unsent": (RESOLVED, None, f"{ENDED} {DUE}"),
    "end sent": (RESOLVED, SENT_END, f"{ENDED} The closure was announced at {NOW_TEXT}."),
    "end covered by the account": (
        RESOLVED,
        replace(SENT_END, grouping="account"),
        f"{ENDED} Since {NOW_TEXT}, the alert about the scanning outage in its account covers this finding.",
    ),
    "only an earlier end sent": (RESOLVED, make_sent(None, 0, at=ago(days=1)), f"{ENDED} {DUE}"),
    "open after a sent end": (OPEN, make_sent(None, 0), DUE),
    "ended with its deploy": (
        make_finding(state=FindingState.RESOLVED),
        None,
        f"{ENDED} No alert was needed, for example because the value differed only during a stack update.",
    ),
}


def explain(
    history: FindingHistory, situation: Situation = LISTED, *, has_publish_failed: bool = False
) -> str:
    [(_, reason)] = explain_alerts(history, SentLog(), situation, has_publish_failed=has_publish_failed)
    return reason


@pytest.mark.parametrize(("finding", "alert", "expected"), REASONS.values(), ids=REASONS)
def test_reason(finding: TrackedFinding, alert: SentAlert | None, expected: str) -> None:
    assert explain(make_history(finding, alert=alert)) == expected


@pytest.mark.parametrize(("situation", "retry"), [(LISTED, "scan"), (FLEET_RUN, "scan of fleet shops")])
def test_failed_delivery_names_its_retry(situation: Situation, retry: str) -> None:
    reason = explain(make_history(OPEN), situation, has_publish_failed=True)
    assert reason.startswith("The alert was not delivered, because ")
    assert reason.endswith(f"It will be retried by the next {retry}.")


def test_every_scan_is_named() -> None:
    situation = replace(LISTED, settings=AlertSettings(every_scan=True))
    reason = explain(make_history(OPEN, alert=SENT), situation)
    assert (
        reason == f"{ALERTED} The alert is repeated on every scan, because the rule file sets `every_scan`."
    )
