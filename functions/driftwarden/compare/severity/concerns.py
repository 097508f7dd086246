"""Decide whether a revert's write could undo containment, such as a closed port or a disabled key.

An `edit` is the drift, from the expected to the live value. The `write` is its reverse. The write is rated as
if it were an edit. It has no concern only if the rating shows that it is stricter, or if it changes a tag, a
description or a plain setting.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Final, NamedTuple

from driftwarden.compare.severity import triggers
from driftwarden.compare.severity.access_changes import classify_access_change
from driftwarden.compare.severity.inference import is_security_setting
from driftwarden.compare.severity.leaf_changes import LeafChange, split_change, split_document
from driftwarden.compare.severity.leaf_ratings import classify_leaf
from driftwarden.compare.severity.policies import extract_statements, find_uncovered, is_allow
from driftwarden.compare.severity.preparation import fill_default, prepare_change
from driftwarden.compare.severity.risks import rate_leaf
from driftwarden.compare.severity.rules import get_rules_for_path
from driftwarden.compare.severity.size import ZERO
from driftwarden.compare.severity.tightening import classify_tightening
from driftwarden.compare.severity.values import is_unset, parse_number
from driftwarden.compare.severity.words import compile_words, is_name, is_off, to_snake_case
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, Properties, Severity, SeverityLevel
from driftwarden.resources.spec.siblings import list_or_empty

_ACCESS_RULE: Final = re.compile(
    r"[API]-(?!LOCKOUT|DNS|CF-ORIGIN)|G-(?:PUBLIC|EXPOSE|ACCESS)|B-(?:LAMROLE|VPC|EXEC)"
)
"""Ids of the rules about who or what can reach a resource, such as `A-ADMIN` or `G-PUBLIC`."""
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


class Concern(NamedTuple):
    """Why a write needs its finding's id. `reason` is a lower-case clause without a property value."""

    reason: str
    reopens_access: bool = False


UNKNOWN_EFFECT: Final = Concern("its effect on access and data is not known")
UNREAD_GROUP: Final = Concern("the group's policies may deny access")
_REPLACES_ACCESS: Final = Concern(
    "it replaces a role, a network or another access control", reopens_access=True
)
_SWITCHES_ON: Final = Concern("it switches something back on", reopens_access=True)


def iter_concerns(edit: Difference, resource_type: str, live: Properties) -> Iterator[Concern]:
    """Yield the concerns about writing `edit.expected` to a resource that has the properties `live`."""
    write = prepare_change(_reverse(_drop_other_additions(edit)), resource_type)
    severities = classify_access_change(write, resource_type, live)
    if severities is None:
        yield from _check_leaves(write, resource_type)
        return
    yield from (_describe(item) for item in severities if item.level is not SeverityLevel.LOW)
    # A REST API without a policy admits every caller, and an absent list of rules can mean AWS's default.
    is_open = resource_type == "AWS::ApiGateway::RestApi" and not extract_statements(write.live)
    if is_open or (is_unset(edit.expected) and is_unset(edit.live)):
        yield UNKNOWN_EFFECT
    # Removing the narrower of two elements, while the wider one is left out, would leave neither.
    if edit.expected is ABSENT and _is_narrower_replacement(edit, resource_type, live):
        yield Concern("it may be the narrower replacement of a declared value")
    # An intruder's wide statement can hide that a declared one was narrowed.
    if _widens_narrowed_statement(write):
        yield Concern("it widens a statement that was narrowed", reopens_access=True)


def _check_leaves(write: Difference, resource_type: str) -> Iterator[Concern]:
    # Removing an undeclared value restores its default.
    edit = fill_default(_reverse(write), resource_type)
    for leaf in split_change(_reverse(edit)):
        for part in split_document(leaf) or [leaf]:
            if concern := _check_leaf(part, resource_type):
                yield concern


def _widens_narrowed_statement(write: Difference) -> bool:
    """Return whether a write allows more than the live policy does without its added grants."""
    current = list(filter(is_allow, extract_statements(write.expected)))
    restored = list(filter(is_allow, extract_statements(write.live)))
    without_additions = [item for item in current if not find_uncovered([item], restored)]
    if without_additions == current:
        return False
    has_edited_statement = any(item not in restored for item in without_additions)
    return has_edited_statement and bool(find_uncovered(restored, without_additions))


def _drop_other_additions(edit: Difference) -> Difference:
    """Keep an intruder's wide rule from making a closed one look harmless.

    If only one added element differs in one field, such as its address range, it is the same element after
    an edit.
    """
    whole = edit.parent
    if not (whole and isinstance(whole.live, list)):
        return edit
    known = [edit.live, *list_or_empty(whole.expected)]
    edited = [item for item in whole.live if item not in known and _differs_in_one_field(item, edit.expected)]
    kept = [item for item in whole.live if item in known or edited == [item]]
    return replace(edit, parent=replace(whole, live=kept))


def _differs_in_one_field(first: object, second: object) -> bool:
    if not (isinstance(first, Mapping) and isinstance(second, Mapping)):
        return False
    changed = {name for name in {*first, *second} if first.get(name) != second.get(name)} - {"Description"}
    return len(changed) <= 1 and "PolicyName" not in changed


def _is_narrower_replacement(edit: Difference, resource_type: str, live: Properties) -> bool:
    whole = edit.parent or edit
    severities = classify_access_change(prepare_change(edit, resource_type), resource_type, live) or ()
    is_covered = all(item.level is SeverityLevel.LOW for item in severities)
    return is_covered and any(item not in list_or_empty(whole.live) for item in list_or_empty(whole.expected))


def _reverse(change: Difference) -> Difference:
    parent = None
    if change.parent:
        parent = _reverse(change.parent)
    return replace(change, expected=change.live, live=change.expected, parent=parent)


def _describe(severity: Severity) -> Concern:
    return Concern(f"afterwards {severity.reason}", bool(_ACCESS_RULE.match(severity.rule)))


def _check_leaf(leaf: LeafChange, resource_type: str) -> Concern | None:
    if risk := rate_leaf(leaf, resource_type):
        return _describe(risk)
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
    # `_check_leaf` has already applied the rules that have a direction.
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
        if any(map(_ACCESS_RULE.match, undirected)):
            return _REPLACES_ACCESS
        return UNKNOWN_EFFECT
    if rating.level.is_at_least(SeverityLevel.HIGH):
        return _describe(rating)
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
