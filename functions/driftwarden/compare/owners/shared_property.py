"""Recognize the parts of a property that other stacks declare.

For example, stack A has a security group, and stack B adds an ingress rule to it. A scan of A calls
`SharedProperty.exclude`, so that B's rule is not drift.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import product
from typing import Any

from driftwarden.compare.declared.template import mark_unknown_values
from driftwarden.compare.differ.sibling_values import remove_owned_values
from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.compare.owners.foreign_values import check_policy
from driftwarden.core.answer import Answer, combine_any
from driftwarden.core.grouping import group_by
from driftwarden.core.model import ABSENT, NO_OTHER_STACKS, Properties, PropertyPath, ResourceState
from driftwarden.core.pairing import ListIndex
from driftwarden.core.property_paths import get_value, overlaps, replace_value
from driftwarden.core.stacks import StackRef
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.resources.spec.siblings import (
    MatchByField,
    MatchByKey,
    MatchOne,
    SiblingLookup,
    list_or_empty,
)


def list_shared_properties(differ: ResourceDiffer, paths: Iterable[PropertyPath]) -> list[SharedProperty]:
    """Return the properties at, above or below `paths` that another stack could add to."""
    paths = list(paths)
    candidates = (
        SharedProperty(differ, differ.root.get_descendant(pattern))
        for pattern in differ.root.rules.owned_by
        if overlaps(pattern, paths)
    )
    return [shared for shared in candidates if shared.owner_types]


@dataclass(slots=True)
class EmptyStack:
    """A stack without resources. Searching it shows which resource types can add to a property."""

    requested_types: list[str] = field(default_factory=list)

    def find_by_type(self, *type_names: str) -> Iterator[ResourceState]:
        self.requested_types.extend(type_names)
        return iter(())


class _DeclarationIndex:
    """What each other stack adds to a property. `unkeyed` has the declarations that are no `MatchByKey`."""

    def __init__(self, declarations: Mapping[StackRef, list[Any]]) -> None:
        self.unkeyed: list[tuple[StackRef, Any]] = []
        self._stacks_by_key: dict[MatchByKey, list[StackRef]] = {}
        for ref, items in declarations.items():
            for item in items:
                if isinstance(item, MatchByKey):
                    self._stacks_by_key.setdefault(item, []).append(ref)
                else:
                    self.unkeyed.append((ref, item))
        self._key_functions = {match.get_key for match in self._stacks_by_key}

    def find_candidates(self, value: Any) -> dict[StackRef, Any]:
        """Return the stacks that may declare a part of a live value, each with that part."""
        parts: dict[StackRef, Any] = {}
        for element, get_key in product(list_or_empty(value), self._key_functions):
            for ref in self._stacks_by_key.get(MatchByKey(get_key, get_key(element)), ()):
                parts.setdefault(ref, []).append(element)
        return parts | {ref: value for ref, _ in self.unkeyed}


class SharedProperty:
    """A property that other stacks can add to, such as the ingress rules of a security group.

    The `baseline` and `live` arguments of its methods hold all properties of the resource.
    """

    def __init__(self, differ: ResourceDiffer, prop: PropertyContext) -> None:
        self.prop = prop
        self.differ = differ
        self.own_template_value = mark_unknown_values(self.get_value(differ.record.properties))

        # What is found even in an empty stack comes from AWS, not from a resource.
        empty_stack = EmptyStack()
        self._count_in_empty_stack = len(self.find_declarations(empty_stack))
        self.owner_types = empty_stack.requested_types

    @cached_property
    def contributing_stacks(self) -> dict[StackRef, ComparisonContext]:
        """A context for each other stack that adds to the property, with only its `owner_types`."""
        context = self.differ.context
        stacks = {}
        others = context.other_stacks.find_by_type(*self.owner_types)
        for ref, records in group_by(others, lambda other: other.stack).items():
            siblings = {record.logical_id: record for record in records}
            stack = replace(context, siblings=siblings, other_stacks=NO_OTHER_STACKS)
            declarations = self.find_declarations(stack)
            if self.adds_nothing(declarations):
                continue
            if _has_uncertain(declarations):
                stack = self._drop_uncertain(stack)
            stacks[ref] = stack
        return stacks

    def adds_nothing(self, declarations: list[Any]) -> bool:
        """Return whether no more declarations were found in a stack than in an empty one."""
        return len(declarations) <= self._count_in_empty_stack

    def _drop_uncertain(self, stack: ComparisonContext) -> ComparisonContext:
        """Return a stack without the resources whose declarations have an unknown part.

        An unknown part matches any value, so such a declaration could hide real drift.
        """
        certain = {
            name: other
            for name, other in stack.siblings.items()
            if not _has_uncertain(self.find_declarations(self.differ.context.isolate(other)))
        }
        return replace(stack, siblings=certain)

    def list_owners(self, live: Properties) -> list[StackRef]:
        """Return the other stacks that declare a part of the live value."""
        value = self.get_value(live)
        return [
            ref
            for ref, part in self._declarations.find_candidates(value).items()
            if self.remove_declared(part, self.own_template_value, [self.contributing_stacks[ref]]) != part
        ]

    @cached_property
    def _declarations(self) -> _DeclarationIndex:
        stacks = self.contributing_stacks
        return _DeclarationIndex({ref: self.find_declarations(stack) for ref, stack in stacks.items()})

    def exclude(self, baseline: Properties, live: Properties) -> tuple[Properties, Properties]:
        """Return the baseline and live properties without the values that other stacks declare."""
        expected = self.get_value(baseline)
        actual = self.get_value(live)
        stacks = self.contributing_stacks.values()
        if not (isinstance(expected, list) or isinstance(actual, list)):
            return baseline, self.replace_value(live, self.remove_declared(actual, expected, stacks))
        own_expected, own_live = (
            self.remove_declared(value, self.own_template_value, stacks) for value in (expected, actual)
        )
        # Inline policies were removed by name alone, so put back those whose document may have been edited.
        kept = ListIndex(list_or_empty(own_live))
        for item in list_or_empty(actual):
            if item not in kept and self._is_unexplained_policy(item):
                own_live = [*own_live, item]
                # If the edit was accepted into the baseline, put it back there too, so that it is not drift.
                if item in list_or_empty(expected):
                    own_expected = [*own_expected, item]
        return self.replace_value(baseline, own_expected), self.replace_value(live, own_live)

    def find_policy_resources(self, element: Any) -> dict[StackRef, ResourceState]:
        """Return the resources of other stacks that declare an inline policy of the element's name."""
        return {
            ref: match.policy_resource
            for ref, match in self._declarations.unkeyed
            if isinstance(match, MatchByField) and match.policy_resource and match(element)
        }

    def check_policy_owners(self, element: Any) -> Answer:
        """Return whether one of `find_policy_resources` declares the element's document too."""
        owners = self.find_policy_resources(element).values()
        context = self.differ.context
        return combine_any(check_policy(owner, element.get("PolicyDocument"), context) for owner in owners)

    def _is_unexplained_policy(self, element: Any) -> bool:
        """Return whether another stack declares this policy's name, but not certainly its document."""
        return bool(self.find_policy_resources(element)) and not self.check_policy_owners(element).is_yes

    def find_declarations(self, stack: SiblingLookup) -> list[Any]:
        """Return the values, or predicates for values, that a stack adds to the property."""
        find_owned = self.prop.rules.owned_by[self.prop.schema_path]
        return list(find_owned(self.differ.record, stack))

    def remove_declared(self, value: Any, own: Any, stacks: Iterable[ComparisonContext]) -> Any:
        """Return `value` without what `stacks` declare.

        A list loses the declared elements, except those that are also in `own`. A single value that a
        stack declares is replaced by `own`.
        """
        if value is ABSENT:
            return value
        differ = self.differ
        if isinstance(value, list):
            own = list_or_empty(own)
        owned = [declaration for stack in stacks for declaration in self.find_declarations(stack)]
        return remove_owned_values(differ.record, owned, self.prop, own, value, differ)

    def get_value(self, properties: Properties) -> Any:
        return get_value(properties, self.prop.schema_path)

    def replace_value(self, properties: Properties, value: Any) -> Properties:
        if self.get_value(properties) != value:
            properties = replace_value(properties, self.prop.schema_path, value)
        return properties


def _has_uncertain(declarations: Iterable[Any]) -> bool:
    """Return whether an unknown part of a declaration would match any value."""
    return any(isinstance(declaration, MatchOne) for declaration in declarations)
