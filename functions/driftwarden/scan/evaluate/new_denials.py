"""Find the `Deny` statements that a revert would remove, and that no stored scan has seen."""

from driftwarden.core.findings import Finding
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.tracking.value_parts import UNCOUNTED, hash_parts, hash_statements
from driftwarden.severity.policies.elements import Statement, extract_statements, is_allow
from driftwarden.severity.policies.scope import find_uncovered


def list_added_denials(finding: Finding) -> list[Statement]:
    """Return what the live policy denies, but the expected one does not."""
    live, expected = (
        [item for item in extract_statements(value) if not is_allow(item)]
        for value in (finding.live, finding.expected)
    )
    return find_uncovered(live, expected)


def has_only_gained_denials(finding: Finding, known: TrackedFinding) -> bool:
    """Return whether a changed policy may have gained a `Deny`, but no grant, since it was `known`.

    That is how a responder edits it. An intruder could add a `Deny` to a wider grant to delay its revert.
    """
    grants = hash_statements(list(filter(is_allow, extract_statements(finding.live)))) & hash_parts(finding)
    if UNCOUNTED not in known.value.parts and not grants.issubset(known.value.parts):
        return False
    # The history has no hash of a condition's values, such as a list of blocked addresses.
    seen = set(known.value.denials)
    return any(
        "Condition" in item or not hash_statements(item) <= seen for item in list_added_denials(finding)
    )
