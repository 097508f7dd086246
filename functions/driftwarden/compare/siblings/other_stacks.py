"""Recognize the parts of a resource that other stacks declare, such as an ingress rule or inline policy.

Terms:
- Finder: a function in `rules.owned_by`. Given a resource and a stack, it yields *declarations*: the values,
  or predicates for values, that the stack adds to one property.
- Hidden: secret or unresolved.
- Own, foreign: of the scanned stack, of another stack.

For example, stack A has a security group, and stack B adds an ingress rule to it. A scan of A calls
`SharedProperty.exclude`, so that B's rule is not drift. A revert of A calls `preserve`, so that the rule
stays. If the rule's target is hidden in B, `check_additions` answers that the owner is unknown.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from typing import Any

from driftwarden.compare.absence import is_unset
from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.children import list_parent_names
from driftwarden.compare.context import ComparisonContext
from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.foreign_values import check_candidates, check_policy, iter_declarations
from driftwarden.compare.rules import PropertyContext
from driftwarden.compare.siblings.owned import remove_sibling_values
from driftwarden.compare.template import mark_unknown_values
from driftwarden.compare.type_rules import get_type_rules
from driftwarden.core.answer import NO, Answer, combine_any
from driftwarden.core.grouping import group_by
from driftwarden.core.model import (
    ABSENT,
    NO_OTHER_STACKS,
    ForeignResource,
    OtherStacks,
    Path,
    Properties,
    ResourceState,
    StackRef,
)
from driftwarden.core.property_paths import get_value, iter_strings, map_leaves, overlaps, replace_value
from driftwarden.core.unknown_values import is_hidden
from driftwarden.resources.registry import find_parent_type
from driftwarden.resources.spec.children import parse_resource_name
from driftwarden.resources.spec.siblings import MatchByField, MatchOne, SiblingLookup, list_or_empty


def list_shared_properties(differ: ResourceDiffer, paths: Iterable[Path]) -> list[SharedProperty]:
    """Return the properties at, above or below `paths` that another stack could add to."""
    paths = list(paths)
    candidates = (
        SharedProperty(differ, differ.root.get_descendant(pattern))
        for pattern in differ.root.rules.owned_by
        if overlaps(pattern, paths)
    )
    return [shared for shared in candidates if shared.owner_types]


def find_foreign_attachments(
    record: ResourceState, name: str, other_stacks: OtherStacks
) -> list[ForeignResource]:
    """Return the resources of other stacks that can attach rules, policies or children to a resource.

    Args:
        record: The target. Only resources whose properties refer to it are returned.
        name: Its top-level property or child collection, such as `SecurityGroupIngress`.
        other_stacks: The stacks to search. The first lookup may read the whole state bucket.
    """
    recorder = _TypeRecorder()
    for pattern, find_owned in get_type_rules(record.resource_type).owned_by.items():
        if pattern[0] == name:
            # Run the finder only to learn which resource types it asks for.
            list(find_owned(record, recorder))
    parent = find_parent_type(record.resource_type)
    child_types: list[str] = []
    if parent:
        for collection in parent.children:
            if name in (collection.name, collection.unless_reported):
                child_types += (declaration.resource_type for declaration in collection.declared_by)

    names = list_parent_names(record)
    return [
        other
        for other in other_stacks.find_by_type(*recorder.requested, *child_types)
        if not names.isdisjoint(map(parse_resource_name, iter_strings(other.properties)))
    ]


@dataclass(slots=True)
class _TypeRecorder:
    """An empty stack that records which types a finder requests."""

    requested: list[str] = field(default_factory=list)

    def find_by_type(self, *type_names: str) -> Iterator[ResourceState]:
        self.requested.extend(type_names)
        return iter(())


class SharedProperty:
    """A property that other stacks can add to, such as the ingress rules of a security group.

    The `baseline`, `live` and `desired` arguments of its methods hold all properties of the resource.
    """

    def __init__(self, differ: ResourceDiffer, prop: PropertyContext) -> None:
        self.prop = prop
        self._differ = differ
        self._own_template_value = mark_unknown_values(self._get(differ.record.properties))

        # A search of an empty stack shows which types the finder needs, and what it yields without them.
        recorder = _TypeRecorder()
        self._count_in_empty_stack = len(self._find_declarations(recorder))
        self.owner_types = recorder.requested

    @cached_property
    def _contributing_stacks(self) -> dict[StackRef, ComparisonContext]:
        """A context for each other stack that adds to the property, with only its `owner_types`."""
        context = self._differ.context
        stacks = {}
        others = context.other_stacks.find_by_type(*self.owner_types)
        for ref, records in group_by(others, lambda other: other.stack).items():
            siblings = {record.logical_id: record for record in records}
            stack = replace(context, siblings=siblings, other_stacks=NO_OTHER_STACKS)
            declarations = self._find_declarations(stack)
            if self._adds_nothing(declarations):
                continue
            if _has_uncertain(declarations):
                stack = self._drop_uncertain(stack)
            stacks[ref] = stack
        return stacks

    def _adds_nothing(self, declarations: list[Any]) -> bool:
        """Return whether the finder yielded no more for a stack than it does for an empty one."""
        return len(declarations) <= self._count_in_empty_stack

    def _drop_uncertain(self, stack: ComparisonContext) -> ComparisonContext:
        """Return a stack without the resources whose declarations have an unknown part.

        An unknown part matches any value, so such a declaration could hide real drift.
        """
        certain = {
            name: other
            for name, other in stack.siblings.items()
            if not _has_uncertain(self._find_declarations(self._differ.context.isolate(other)))
        }
        return replace(stack, siblings=certain)

    def list_owners(self, live: Properties) -> list[StackRef]:
        """Return the other stacks that declare a part of the live value."""
        value = self._get(live)
        return [
            ref
            for ref, stack in self._contributing_stacks.items()
            if self._remove_declared(value, self._own_template_value, [stack]) != value
        ]

    def exclude(self, baseline: Properties, live: Properties) -> tuple[Properties, Properties]:
        """Return the baseline and live properties without the values that other stacks declare."""
        expected = self._get(baseline)
        actual = self._get(live)
        stacks = self._contributing_stacks.values()
        if not (isinstance(expected, list) or isinstance(actual, list)):
            return baseline, self._set(live, self._remove_declared(actual, expected, stacks))
        own_expected, own_live = (
            self._remove_declared(value, self._own_template_value, stacks) for value in (expected, actual)
        )
        # Inline policies were removed by name alone, so put back those whose document may have been edited.
        for item in list_or_empty(actual):
            if item not in list_or_empty(own_live) and self._is_unexplained_policy(item):
                own_live = [*own_live, item]
                # If the edit was accepted into the baseline, put it back there too, so that it is not drift.
                if item in list_or_empty(expected):
                    own_expected = [*own_expected, item]
        return self._set(baseline, own_expected), self._set(live, own_live)

    def find_policy_resources(self, element: Any) -> dict[StackRef, ResourceState]:
        """Return the resources of other stacks that declare an inline policy of the element's name."""
        owners = {}
        for ref, stack in self._contributing_stacks.items():
            for declaration in self._find_declarations(stack):
                if not isinstance(declaration, MatchByField):
                    continue
                if declaration.policy_resource and declaration(element):
                    owners[ref] = declaration.policy_resource
        return owners

    def check_policy_owners(self, element: Any) -> Answer:
        """Return whether one of `find_policy_resources` declares the element's document too."""
        owners = self.find_policy_resources(element).values()
        context = self._differ.context
        return combine_any(check_policy(owner, element.get("PolicyDocument"), context) for owner in owners)

    def _is_unexplained_policy(self, element: Any) -> bool:
        """Return whether another stack declares this policy's name, but not certainly its document."""
        return bool(self.find_policy_resources(element)) and not self.check_policy_owners(element).is_yes

    def preserve(self, desired: Properties, live: Properties) -> Properties:
        """Return `desired` with everything that other stacks declare exactly as it is in `live`.

        A revert writes the result, so that it does not remove another stack's rule or policy.
        """
        wanted = self._get(desired)
        actual = self._get(live)
        if wanted == actual or not self._contributing_stacks:
            return desired
        if not (isinstance(wanted, list) or isinstance(actual, list)):
            if not self.list_owners(live):
                return desired
            return self._set(desired, actual)
        return self._preserve_elements(desired, live)

    def _preserve_elements(self, desired: Properties, live: Properties) -> Properties:
        """Return `desired` with a list of our desired elements and the live elements of other stacks."""
        wanted = list_or_empty(self._get(desired))
        actual = list_or_empty(self._get(live))
        stacks = self._contributing_stacks.values()
        own_live = self._remove_declared(actual, self._own_template_value, stacks)
        foreign = [item for item in actual if item not in own_live]
        # If both stacks declare an element under one name, writing ours would overwrite theirs.
        kept = own_live if foreign else self._own_template_value
        own = self._remove_declared(wanted, kept, stacks)
        merged = [*own, *foreign]
        if merged == wanted:
            return desired
        # If only the order would change, keep the live list, so that there is nothing to write.
        is_unchanged = len(merged) == len(actual) and all(item in actual for item in merged)
        if is_unchanged:
            return self._set(desired, self._get(live))
        return self._set(desired, merged)

    def check_additions(self, baseline: Properties, live: Properties) -> Answer:
        """Return whether a stack may own an addition that `exclude` left.

        The answer is unknown or no. It is never yes, because `exclude` removed what has a certain owner.
        """
        expected = self._get(baseline)
        actual = self._get(live)
        own = self._remove_declared(actual, self._own_template_value, [self._differ.context])
        if isinstance(own, list):
            known = [*list_or_empty(expected), *list_or_empty(self._own_template_value)]
            matches = self._differ.matches_template
            if all(any(matches(self.prop.element, entry, item) for entry in known) for item in own):
                return NO
        elif own in (ABSENT, expected) or is_unset(self._differ.values, self.prop, own):
            return NO
        return self.check_value(own)

    def check_value(self, value: Any) -> Answer:
        """Return unknown if a hidden, undeployed or unread resource may declare a part of it, or else no."""
        return check_candidates(self._differ.context, self.owner_types, partial(self._may_declare, value))

    def find_undeployed_owners(self, element: Any) -> list[ResourceState]:
        """Return the failed and unfinished resources that may declare an element."""
        others = iter_declarations(self._differ.context, *self.owner_types)
        return [
            other for other in others if other.is_deployed.is_unknown and self._may_declare([element], other)
        ]

    def _may_declare(self, value: Any, other: ResourceState) -> bool:
        """Return whether a resource would declare a part of `value` once it is deployed and fully known."""
        if other.is_deployed.is_yes and not is_hidden([other.properties, other.physical_id]):
            return False
        for properties in _iter_possible_properties(other.properties, self._differ.record.physical_id):
            stack = self._differ.context.isolate(replace(other, properties=properties))
            declarations = self._find_declarations(stack)
            if self._adds_nothing(declarations):
                continue
            if (
                is_hidden(repr(declarations))
                or self._remove_declared(value, self._own_template_value, [stack]) != value
            ):
                return True
        return False

    def _find_declarations(self, stack: SiblingLookup) -> list[Any]:
        return list(self.prop.rules.owned_by[self.prop.schema_path](self._differ.record, stack))

    def _remove_declared(self, value: Any, own: Any, stacks: Iterable[ComparisonContext]) -> Any:
        """Return `value` without what `stacks` declare.

        A list loses the declared elements, except those that are also in `own`. A single value that a
        stack declares is replaced by `own`.
        """
        if value is ABSENT:
            return value
        differ = self._differ
        if isinstance(value, list):
            own = list_or_empty(own)
        for stack in stacks:
            value = remove_sibling_values(
                differ.record, stack, self.prop, own, value, differ.matches_template
            )
        return value

    def _get(self, value: Any) -> Any:
        return get_value(value, self.prop.schema_path)

    def _set(self, properties: Properties, value: Any) -> Properties:
        if self._get(properties) != value:
            properties = replace_value(properties, self.prop.schema_path, value)
        return properties


def _has_uncertain(declarations: Iterable[Any]) -> bool:
    """Return whether an unknown part of a declaration would match any value."""
    return any(isinstance(declaration, MatchOne) for declaration in declarations)


def _iter_possible_properties(properties: Properties, target: str) -> Iterator[Properties]:
    """Yield the properties, and then each variant in which one hidden property refers to `target`."""

    def replace_hidden(leaf: Any) -> Any:
        if is_hidden(leaf):
            return target
        return leaf

    yield properties
    for name, value in properties.items():
        if is_hidden(value):
            yield {**properties, name: map_leaves(try_parse_json(value), replace_hidden)}
            # A whole list, such as `Roles`, can be unknown.
            if isinstance(value, str) and name.endswith("s"):
                yield {**properties, name: [target]}
