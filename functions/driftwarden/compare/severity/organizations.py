"""Rate the attachment of an organization's policy to further accounts or units."""

from __future__ import annotations

from typing import Final

from driftwarden.compare.severity.policies import Statement, extract_statements, is_allow
from driftwarden.compare.severity.rule import build_severity
from driftwarden.core.difference import Difference
from driftwarden.core.model import Properties, Severity, SeverityLevel
from driftwarden.resources.spec.siblings import list_or_empty

_MORE_TARGETS: Final = build_severity(
    "A-ATTACH", SeverityLevel.MEDIUM, "stricter than the template: the policy restricts more accounts"
)


def classify_targets(change: Difference, declared: Properties) -> list[Severity] | None:
    """Return medium if a policy that only restricts gains targets, or None for other changes.

    A Deny of all actions without a condition is not one of them, because it stops the accounts' workloads.
    """
    content = declared.get("Content")
    statements = extract_statements(content)
    only_denies = bool(statements) and all(map(_is_limited_deny, statements))
    only_opts_out = declared.get("Type") == "AISERVICES_OPT_OUT_POLICY" and "optIn" not in str(content)
    keeps_targets = all(target in list_or_empty(change.live) for target in list_or_empty(change.expected))
    if (only_denies or only_opts_out) and keeps_targets:
        return [_MORE_TARGETS]
    return None


def _is_limited_deny(statement: Statement) -> bool:
    if is_allow(statement):
        return False
    has_all_actions = statement.get("Action") in ("*", ["*"])
    return not has_all_actions or bool(statement.get("Condition"))
