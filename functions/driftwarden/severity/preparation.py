"""Add the context that a difference needs to be rated: its policy, its list or its default."""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, UNKNOWN, Properties
from driftwarden.core.property_paths import get_value, replace_value
from driftwarden.properties.rules.elements import get_property, is_list_element, to_plain_text, unwrap_pair
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.severity.security_groups import TrafficRuleIndex, has_inline_rules


def expand_to_policy(change: Difference, declared: Properties | None) -> Difference:
    """Return a change of the whole policy. A principal or action means nothing without its statement."""
    path = change.path[: change.path.index("Statement")]
    document = get_value(declared, path)
    inner = change.path[len(path) :]
    before = replace_value(document, inner, change.expected)
    after = replace_value(document, inner, change.live)
    return Difference(path=path, expected=before, live=after)


def expand_to_statement(
    change: Difference, resource_type: str, declared: Properties, others: Iterable[Difference]
) -> Difference | None:
    """Return the change of the whole statement, or None unless the resource is one policy statement.

    All of the resource's differences count. For example, a wildcard principal and a lost condition are public
    only together.
    """
    spec = get_declaration(resource_type)
    if not (spec and spec.to_statement and change.path):
        return None

    before = after = declared
    for item in (*others, change):
        edit = item.unhashed or item
        if edit.path:
            before = replace_value(before, edit.path, edit.expected)
            after = replace_value(after, edit.path, edit.live)
    expected, live = (spec.to_statement(to_plain_text(side)) for side in (before, after))
    return Difference(path=change.path[:1], expected=expected, live=live)


def prepare_change(change: Difference, resource_type: str) -> Difference:
    """Return a difference in the form that the severity rules read, with secrets as plain text.

    An attribute becomes its bare value. Another list element gets its related elements on both sides,
    because a rule or policy is rated by the access that it adds to the others.
    """
    path = change.path
    before = change.expected
    after = change.live
    prop = get_property(resource_type, path[:-1])
    if prop.spec.kind is ComparisonKind.ATTRIBUTES:
        before = unwrap_pair(before)
        after = unwrap_pair(after)
    elif is_list_element(prop, before) or is_list_element(prop, after):
        others = [item for item in list_related_elements(change, resource_type) if item is not before]
        if prop.is_resource_tags:
            others = others[:1]  # Tags are independent. One is enough to show that the list is not empty.
        others = to_plain_text(others)
        before = _add_if_present(others, to_plain_text(before))
        after = _add_if_present(others, to_plain_text(after))
        return replace(change, path=path[:-1], expected=before, live=after)
    if before is UNKNOWN and isinstance(after, list):
        before = [UNKNOWN]  # The rules for a list are about its elements.
    return replace(change, expected=to_plain_text(before), live=to_plain_text(after))


def list_related_elements(change: Difference, resource_type: str) -> list[Any]:
    """Return the elements of the expected list that can affect the rating of one element's change.

    That is all of them, except in a security group, whose 1,000 rules can each be edited.
    """
    if not change.parent:
        return []
    if has_inline_rules(resource_type, change.path[:-1]):
        return change.parent.derive(_index_expected_rules).list_related(change.expected, change.live)
    return list_or_empty(change.parent.expected)


def _index_expected_rules(whole: Difference) -> TrafficRuleIndex:
    return TrafficRuleIndex(list_or_empty(whole.expected))


def _add_if_present(elements: list[Any], element: Any) -> list[Any]:
    if element is ABSENT:
        return elements
    return [*elements, element]


def fill_default(change: Difference, resource_type: str) -> Difference:
    """Compare an undeclared setting with its default, so that turning off a default protection is seen."""
    if change.expected is not ABSENT or not change.path or isinstance(change.live, list):
        return change
    prop = get_property(resource_type, change.path)
    live = replace_value({}, change.path, change.live)
    default = prop.get_initial_value({}, live)
    if isinstance(default, Mapping) and isinstance(change.live, Mapping):
        return replace(change, expected={key: default[key] for key in change.live if key in default})
    if isinstance(default, str | int | float) and default != change.live:
        return replace(change, expected=default)
    return change
