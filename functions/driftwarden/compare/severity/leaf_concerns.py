"""Decide whether reverting a single value could undo containment.

For example, a responder sets a function's concurrency to 0, and a revert would switch it back on. A write has
no concern only if it is stricter, or if it changes a tag, a description or a plain setting.
"""

from __future__ import annotations

import re
from typing import Final

from driftwarden.compare.severity import triggers
from driftwarden.compare.severity.concerns import (
    ACCESS_RULE,
    UNKNOWN_EFFECT,
    UNREAD_GROUP,
    Concern,
    build_concern,
)
from driftwarden.compare.severity.inference import is_security_setting
from driftwarden.compare.severity.leaf_changes import LeafChange
from driftwarden.compare.severity.leaf_ratings import classify_leaf
from driftwarden.compare.severity.risks import rate_leaf
from driftwarden.compare.severity.rules import get_rules_for_path
from driftwarden.compare.severity.size import ZERO
from driftwarden.compare.severity.tightening import classify_tightening
from driftwarden.compare.severity.values import is_unset, parse_number
from driftwarden.compare.severity.words import compile_words, is_name, is_off, to_snake_case
from driftwarden.core.model import SeverityLevel

_OFF_RULES: Final = ("B-SCHED", "E-KMS-OFF", "G-OFF")
"""Ids of the rules that match when a resource is switched off."""
_LIMIT: Final = compile_words(
    "throttl[a-z]* limit concurren[a-z]* quota weight validity expir[a-z]* session max_(?:size|connections)"
)
"""Limits that a responder may lower, such as `reserved_concurrent_executions`."""
_TUNING: Final = compile_words(
    "seconds delay timeout ttl threshold retry retries window class operator health_check insights tracing "
    "schedule_expression$ missing_data log_level$"
)
"""Plain settings, such as `visibility_timeout`."""
_SELECTION: Final = compile_words(
    "filters? filtering conditions? patterns? (?<!check_)ports? suspended paused? require[a-z]* versions? "
    "(?<!element_)(?:status|state) headers? statement mitigation maintenance(?!_window) read_?only "
    "(?<!element_)id$"
)
"""Names that select which requests, events or versions are served, such as `filter_policy`."""
_PLAIN_TEXT: Final = re.compile(
    r"(?!.*(?i:secret|pass|token|key))(?:[A-Z]?[a-z]+(?:[-_ ][a-z]+)?\d?|[A-Z_]+)"
)
"""Words (`read-only`) or a keyword (`DEBUG`). Other text may be a credential, an address or a program."""
_INCIDENT: Final = re.compile(r"(?i)quarantin|isolat|incident|forensic|compromis|lock.?down|legal.?hold")
_REPLACES_ACCESS: Final = Concern(
    "it replaces a role, a network or another access control", reopens_access=True
)
_SWITCHES_ON: Final = Concern("it switches something back on", reopens_access=True)


def find_leaf_concern(leaf: LeafChange, resource_type: str) -> Concern | None:
    """Return the first concern about replacing the live value (`before`) with the expected one (`after`)."""
    if risk := rate_leaf(leaf, resource_type):
        return build_concern(risk)
    if _INCIDENT.search(f"{leaf.path[1:]}{leaf.before}") and not _INCIDENT.search(str(leaf.after)):
        return Concern("it marks an incident")
    reverse = LeafChange(leaf.path, leaf.after, leaf.before)
    edit = classify_leaf(reverse, resource_type)
    is_zeroed = rate_leaf(reverse, resource_type) is ZERO
    if is_zeroed or (edit.rule in _OFF_RULES and edit.level is SeverityLevel.HIGH):
        return _SWITCHES_ON

    is_cosmetic = edit.rule == "C-TEXT"
    if not is_cosmetic:
        concern = _check_rating(leaf, resource_type)
        if concern:
            return concern

    removes_unsafe_value = is_unset(leaf.after) and edit.level.is_at_least(SeverityLevel.HIGH)
    if _is_read_by_application(leaf, resource_type) and not removes_unsafe_value:
        return UNKNOWN_EFFECT
    return None


def _is_read_by_application(leaf: LeafChange, resource_type: str) -> bool:
    """Match a variable or parameter that is not named for tuning. It can be a kill switch or a credential."""
    is_variable = any(str(step).endswith("Variables") for step in leaf.path[:-1])
    is_parameter = (resource_type, leaf.path) == ("AWS::SSM::Parameter", ("Value",))
    is_tuning = _TUNING.search(to_snake_case(map(str, leaf.path))) and not _switches_on(leaf)
    return (is_variable or is_parameter) and not is_tuning


def _check_rating(leaf: LeafChange, resource_type: str) -> Concern | None:
    rating = classify_leaf(leaf, resource_type)
    rules = get_rules_for_path(resource_type, leaf.path)
    if rating.rule == "A-GROUP":
        return UNREAD_GROUP
    stricter = classify_tightening(leaf, resource_type)
    # `find_leaf_concern` has already applied the rules that have a direction.
    undirected = []
    for rule in rules:
        if rule.level.is_at_least(SeverityLevel.HIGH) and rule.when(leaf.before, leaf.after):
            undirected.append(rule.id)

    if stricter and stricter.level is SeverityLevel.LOW:
        return None
    # Medium means that only the names say so. Turning on `PasswordAuthentication` is rated that way too.
    if stricter and not undirected and not _switches_on(leaf):
        return None
    if undirected:
        if any(map(ACCESS_RULE.match, undirected)):
            return _REPLACES_ACCESS
        return UNKNOWN_EFFECT
    if rating.level.is_at_least(SeverityLevel.HIGH):
        return build_concern(rating)
    return _check_setting(leaf)


def _switches_on(leaf: LeafChange) -> bool:
    return (is_off(leaf.before) or parse_number(leaf.before) == 0) and not is_off(leaf.after)


def _check_setting(leaf: LeafChange) -> Concern | None:
    """Check a change that is rated neither stricter nor unsafe."""
    before = leaf.before
    after = leaf.after
    name = to_snake_case(map(str, leaf.path))
    is_limit = bool(_LIMIT.search(name))
    is_unclear = is_security_setting(leaf, _SELECTION)
    if _TUNING.search(name) and not (is_limit or is_unclear):
        return None
    if _switches_on(leaf):
        return _SWITCHES_ON._replace(reopens_access=is_limit)
    if is_limit and not (triggers.decreases | triggers.becomes_set)(before, after):
        return Concern("it raises or removes a limit")

    is_text = is_name(after)
    # A list element or a keyword that is put back can enable a feature, such as a table's stream.
    is_keyword = is_text and "Variables" not in leaf.path
    is_put_back = is_unset(before) and ("*" in leaf.path or is_keyword)
    is_opaque = is_text and not _PLAIN_TEXT.fullmatch(after)
    if is_unclear or is_put_back or is_opaque:
        return UNKNOWN_EFFECT
    return None
