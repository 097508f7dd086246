"""Rate the access that was added to the policy of a role, user or group.

`recorded` holds the expected statements. `added` holds the access that only the live policy allows.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from driftwarden.compare.severity.access_levels import AccessLevel, find_access_level
from driftwarden.compare.severity.escalation import classify_new_escalation
from driftwarden.compare.severity.policies import Statement, applies_to_all_resources, get_actions
from driftwarden.compare.severity.rule import build_severity
from driftwarden.core.model import Severity, SeverityLevel
from driftwarden.core.severity import Wording

USER_POLICY: Final = build_severity(
    "A-USERPOL", SeverityLevel.HIGH, "permissions are attached directly to a user", "IAM.2 CIS-1.14"
)
ADMIN: Final = build_severity(
    "A-ADMIN", SeverityLevel.CRITICAL, "administrator access is granted", "IAM.1 CIS-1.15"
)
ESCALATION: Final = build_severity("A-ESC", SeverityLevel.CRITICAL, "the policy allows privilege escalation")
_SCOPED_ESCALATION: Final = replace(ESCALATION, level=SeverityLevel.HIGH)
_DATA_ACCESS: Final = build_severity("A-DATA", SeverityLevel.HIGH, "data can be read from any resource")
_SERVICE_WILDCARD: Final = build_severity(
    "A-SVCWILD", SeverityLevel.HIGH, "all actions of a service are allowed", "IAM.21"
)
WIDER: Final = build_severity("A-WIDE", SeverityLevel.HIGH, "additional permissions are granted")
_GRANTS: Final = {
    AccessLevel.METADATA: build_severity("A-WIDE", SeverityLevel.MEDIUM, "more metadata can be listed"),
    AccessLevel.READ: WIDER.reword(Wording(title="more data can be read")),
    AccessLevel.WRITE: WIDER.reword(Wording(title="more write actions are allowed")),
    AccessLevel.PERMISSIONS: WIDER.reword(Wording(title="permissions can be managed or passed on")),
    AccessLevel.UNKNOWN: WIDER,
}


def classify_identity_policy(
    resource_type: str, recorded: Sequence[Statement], live: Sequence[Statement], added: Sequence[Statement]
) -> Iterator[Severity]:
    """Rate administrator access, privilege escalation, and then each added statement."""
    if not added:
        return
    if any(_is_admin(statement) for statement in added):
        yield ADMIN

    escalation = classify_new_escalation(recorded, live)
    if escalation is ESCALATION.level:
        yield ESCALATION
    elif escalation:
        yield _SCOPED_ESCALATION

    for statement in added:
        yield classify_identity_grant(resource_type, statement)


def classify_identity_grant(resource_type: str, statement: Statement) -> Severity:
    """Rate one Allow statement that was added to an identity policy."""
    level = find_access_level(statement)
    severity = _GRANTS[level]
    is_wide = applies_to_all_resources(statement)
    if level is AccessLevel.METADATA:
        return severity
    if any(action.endswith(":*") for action in get_actions(statement)):
        return _SERVICE_WILDCARD
    if is_wide and level is AccessLevel.READ:
        return _DATA_ACCESS
    if resource_type == "AWS::IAM::User":
        return USER_POLICY
    if is_wide:
        return severity.reword(Wording(title=f"{severity.reason}, on all resources"))
    return severity


def _is_admin(statement: Statement) -> bool:
    return applies_to_all_resources(statement) and any(
        action.strip("*:") == "" for action in get_actions(statement)
    )
