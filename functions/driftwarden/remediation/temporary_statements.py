"""Keep the acceptance of a later edit from prolonging statements that were accepted only for a time.

A policy is one finding with one acceptance. Suppose that a `Deny` freezes a bucket, and is accepted for three
days. Tom adds a grant and accepts it without an expiry. That acceptance would cover the `Deny` for good.
"""

from collections.abc import Iterable

from driftwarden.core.errors import UsageError
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.timestamps import get_current_time
from driftwarden.core.model import Acceptance
from driftwarden.severity.policies.elements import extract_statements, is_allow


def refuse_prolonging(earlier: Iterable[Acceptance], finding: Finding, expires: str) -> None:
    """Raise UsageError if accepting a finding until `expires` would prolong statements of another edit."""
    today = get_current_time().date().isoformat()
    for item in earlier:
        is_prolonged = item.expires >= today and (not expires or expires > item.expires)
        if is_prolonged and item.path == finding.path and _has_earlier_statements(finding, item):
            raise UsageError(
                f"Nothing was accepted, because the policy of {finding.logical_id} also has statements that "
                f"are accepted only until {item.expires}. Add --expires {item.expires}. Or first run "
                f"`driftwarden accept {finding.id} --withdraw`, and then review all statements."
            )


def _has_earlier_statements(finding: Finding, acceptance: Acceptance) -> bool:
    """Match accepted statements that the finding omits, and an accepted `Deny` beside a later edit."""
    accepted, expected, live = map(extract_statements, (acceptance.value, finding.expected, finding.live))
    if not accepted or accepted == live:
        return False  # To accept the same statements again is how an acceptance is extended.
    if accepted == expected:
        return True
    return any(item in live and item not in expected for item in accepted if not is_allow(item))
