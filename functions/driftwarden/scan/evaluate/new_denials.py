"""Find the `Deny` statements that a revert would remove, and that no stored scan has seen."""

from __future__ import annotations

from driftwarden.core.arns import find_arn
from driftwarden.core.findings import Finding
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.tracking.value_parts import hash_statements
from driftwarden.severity.policies.elements import (
    Statement,
    extract_statements,
    get_principals,
    has_wildcard_principal,
    is_allow,
)
from driftwarden.severity.policies.scope import find_uncovered


def list_added_denials(finding: Finding) -> list[Statement]:
    """Return what the live policy denies, but the expected one does not."""
    live, expected = (
        [item for item in extract_statements(value) if not is_allow(item)]
        for value in (finding.live, finding.expected)
    )
    return find_uncovered(live, expected)


def has_new_denial(finding: Finding, known: TrackedFinding, account: str) -> bool:
    """Return whether a policy that has changed since it was `known` may have gained a `Deny`.

    Args:
        finding: From a new scan.
        known: The same finding in the history.
        account: The id of the stack's account, or "" if it is unknown.
    """
    grants = [item for item in extract_statements([finding.live, finding.expected]) if is_allow(item)]
    seen = set(known.value.denials)
    # The history has no hash of a condition's values, such as a list of blocked addresses.
    return any(
        ("Condition" in denial or not hash_statements(denial) <= seen)
        and not _affects_nobody(denial, grants, account)
        for denial in list_added_denials(finding)
    )


def _affects_nobody(denial: Statement, grants: list[Statement], account: str) -> bool:
    """Match a `Deny` for other accounts that the policy does not let in, as an intruder's decoy would be."""
    denied = set(map(_find_account, get_principals(denial)))
    if not (account and denied) or any(map(has_wildcard_principal, grants)):
        return False
    allowed = {_find_account(principal) for grant in grants for principal in get_principals(grant, "AWS")}
    return "" not in allowed and denied.isdisjoint({"", account, *allowed})


def _find_account(principal: str) -> str:
    """Return the account id of a principal, or "" if it has none or is masked."""
    arn = find_arn(principal)
    text = arn.account if arn else principal
    return text if text.isdigit() else ""
