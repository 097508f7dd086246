"""Recognize a change that only makes a setting stricter, such as turning on a log or encryption.

Such a change is still drift, but is at most medium. If the direction is uncertain, it is not stricter.
"""

from __future__ import annotations

from typing import Final

from driftwarden.compare.rules import get_root_context
from driftwarden.compare.severity import triggers
from driftwarden.compare.severity.inference import is_weakening
from driftwarden.compare.severity.leaf_changes import LeafChange
from driftwarden.compare.severity.retention import shortens_retention
from driftwarden.compare.severity.rule import build_severity
from driftwarden.compare.severity.rules import get_rules_for_path
from driftwarden.compare.severity.safer_text import is_safer_text, only_removes_credentials, refers_to_secret
from driftwarden.compare.severity.stricter_names import is_stricter_by_name
from driftwarden.compare.severity.values import is_masked
from driftwarden.compare.severity.words import is_name
from driftwarden.core.model import Path, Severity, SeverityLevel

_GENERAL_RULE: Final = "G5"
"""The rule id of a change that no specific rule covers."""
_UNRANKED_RULES: Final = ("B-ENGINE", "B-SCHED", "E-KMS-OFF")
"""Their opposite, such as enabling a key or a trigger, is neither unsafe nor stricter."""
_VERBS: Final = (
    (triggers.becomes_set | triggers.is_added, "added"),
    (triggers.becomes_unset | triggers.is_removed, "removed"),
    (triggers.increases, "raised"),
    (triggers.decreases, "lowered"),
    (triggers.turns_on, "turned on"),
    (triggers.turns_off, "turned off"),
)


def classify_tightening(leaf: LeafChange, resource_type: str) -> Severity | None:
    """Return the severity of a stricter change, or None if it is not known to be stricter.

    The first case that applies decides:
    1. A masked value, or a change that a rule calls unsafe: None.
    2. A new reference to a stored secret, or a credential removed from code: medium.
    3. A rule calls the opposite change unsafe: low, except for `_UNRANKED_RULES`.
    4. Only the names or the text suggest that it is stricter: medium.
    """
    before = leaf.before
    after = leaf.after
    rules = get_rules_for_path(resource_type, leaf.path)
    # A retention of 0 can mean unlimited, so a rise can shorten it.
    is_unsafe = shortens_retention(leaf) or any(rule.when.is_one_way(before, after) for rule in rules)
    if is_masked(before) or is_masked(after) or is_unsafe:
        return None
    if refers_to_secret(leaf):
        return build_severity(_GENERAL_RULE, SeverityLevel.MEDIUM, "a variable refers to a secret")
    if only_removes_credentials(leaf):
        return build_severity(_GENERAL_RULE, SeverityLevel.MEDIUM, "a credential was removed from code")
    path = leaf.addition_path or leaf.path
    schema_prefix = _get_schema_prefix(resource_type, path)
    description = _describe_change(leaf, path, schema_prefix)
    reason = f"stricter than the template: {description}"

    for rule in rules:
        if rule.when.is_one_way(after, before):
            if rule.id in _UNRANKED_RULES:
                return build_severity(rule.id, SeverityLevel.MEDIUM, description)
            return build_severity(rule.id, SeverityLevel.LOW, reason)

    # Users choose map keys and names, so their words cannot overrule a rule that matches the change.
    is_free_text = schema_prefix != path or (is_name(before) and is_name(after))
    is_doubtful = is_free_text and any(rule.when(before, after) for rule in rules)
    is_weaker = is_doubtful or is_weakening(leaf)
    if is_safer_text(leaf) or (not is_weaker and is_stricter_by_name(leaf, resource_type)):
        return build_severity(_GENERAL_RULE, SeverityLevel.MEDIUM, reason)
    return None


def _describe_change(leaf: LeafChange, path: Path, schema_prefix: Path) -> str:
    """Return a clause such as "an entry of Rules was added"."""
    # Map keys are the user's own. They could be secret, or chosen to look like a safeguard.
    names = [str(step) for step in schema_prefix if step != "*"]
    subject = ".".join(names[-2:]) or "the resource"
    if schema_prefix != path or path[-1:] == ("*",):
        subject = f"an entry of {subject}"

    for trigger, verb in _VERBS:
        if trigger(leaf.before, leaf.after):
            return f"{subject} was {verb}"
    return f"{subject} was changed"


def _get_schema_prefix(resource_type: str, path: Path) -> Path:
    """Return the leading steps of a path that are list positions or properties in the type's schema."""
    shape = get_root_context(resource_type).shape
    for index, step in enumerate(map(str, path)):
        if step == "*":
            shape = shape.element
        elif step in shape.properties:
            shape = shape.get_field(step)
        else:
            return path[:index]
    return path
