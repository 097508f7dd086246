"""Recognize the parts of a resource that other stacks declare, such as an ingress rule or inline policy.

The `owned_by` finders that recognize a stack's own siblings are applied to each of the other stacks.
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
            list(find_owned(record, recorder))
    parent = find_parent_type(record.resource_type)
    child_types = [
        declaration.resource_type
        for collection in (parent.children if parent else ())
        if name in (collection.name, collection.unless_reported)
        for declaration in collection.declared_by
    ]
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
        self._declared = mark_unknown_values(self._get(differ.record.properties))
        recorder = _TypeRecorder()
        self._unconditional_count = len(self._find_declarations(recorder))
        self.owner_types = recorder.requested

    @cached_property
    def _stacks(self) -> dict[StackRef, ComparisonContext]:
        """A context for each other stack that adds to the property, with only its `owner_types`."""
        context, stacks = self._differ.context, {}
        others = context.other_stacks.find_by_type(*self.owner_types)
        for ref, records in group_by(others, lambda other: other.stack).items():
            stack = replace(
                context, siblings={r.logical_id: r for r in records}, other_stacks=NO_OTHER_STACKS
            )
            if len(declarations := self._find_declarations(stack)) > self._unconditional_count:
                stacks[ref] = self._drop_guesses(stack) if _has_guess(declarations) else stack
        return stacks

    def _drop_guesses(self, stack: ComparisonContext) -> ComparisonContext:
        certain = {
            name: other
            for name, other in stack.siblings.items()
            if not _has_guess(self._find_declarations(self._differ.context.isolate(other)))
        }
        return replace(stack, siblings=certain)

    def list_owners(self, live: Properties) -> list[StackRef]:
        """Return the other stacks that declare a part of the live value."""
        value = self._get(live)
        return [
            ref for ref, stack in self._stacks.items() if self._strip(value, self._declared, [stack]) != value
        ]

    def exclude(self, baseline: Properties, live: Properties) -> tuple[Properties, Properties]:
        """Return the baseline and live properties without the values that other stacks declare."""
        state, aws = self._get(baseline), self._get(live)
        stacks = self._stacks.values()
        if not (isinstance(state, list) or isinstance(aws, list)):
            return baseline, self._set(live, self._strip(aws, state, stacks))
        own_state, own_live = (self._strip(value, self._declared, stacks) for value in (state, aws))
        for item in list_or_empty(aws):
            if item not in list_or_empty(own_live) and self._is_unexplained_policy(item):
                own_live = [*own_live, item]
                # The edited value may have been accepted.
                own_state = [*own_state, item] if item in list_or_empty(state) else own_state
        return self._set(baseline, own_state), self._set(live, own_live)

    def find_policy_resources(self, element: Any) -> dict[StackRef, ResourceState]:
        """Return the resources of other stacks that declare an inline policy of the element's name."""
        return {
            ref: declaration.policy_resource
            for ref, stack in self._stacks.items()
            for declaration in self._find_declarations(stack)
            if isinstance(declaration, MatchByField) and declaration.policy_resource and declaration(element)
        }

    def check_policy_owners(self, element: Any) -> Answer:
        """Return whether one of `find_policy_resources` declares the element's document too."""
        owners, context = self.find_policy_resources(element).values(), self._differ.context
        return combine_any(check_policy(owner, element.get("PolicyDocument"), context) for owner in owners)

    def _is_unexplained_policy(self, element: Any) -> bool:
        return bool(self.find_policy_resources(element)) and not self.check_policy_owners(element).is_yes

    def preserve(self, desired: Properties, live: Properties) -> Properties:
        """Return `desired` with everything that other stacks declare exactly as it is in `live`."""
        wanted, aws = self._get(desired), self._get(live)
        if wanted == aws or not self._stacks:
            return desired
        if not (isinstance(wanted, list) or isinstance(aws, list)):
            return self._set(desired, aws) if self.list_owners(live) else desired
        wanted, aws, stacks = list_or_empty(wanted), list_or_empty(aws), self._stacks.values()
        own_live = self._strip(aws, self._declared, stacks)
        foreign = [item for item in aws if item not in own_live]
        # If both stacks declare an element under one name, writing ours would overwrite theirs.
        own = self._strip(wanted, own_live if foreign else self._declared, stacks)
        merged = [*own, *foreign]
        if merged == wanted:
            return desired
        is_unchanged = len(merged) == len(aws) and all(item in aws for item in merged)
        return self._set(desired, self._get(live) if is_unchanged else merged)

    def check_additions(self, baseline: Properties, live: Properties) -> Answer:
        """Return whether a stack declares an addition that `exclude` left. The answer is never yes."""
        state, aws = self._get(baseline), self._get(live)
        own = self._strip(aws, self._declared, [self._differ.context])
        if isinstance(own, list):
            known = [*list_or_empty(state), *list_or_empty(self._declared)]
            matches = self._differ.matches_template
            if all(any(matches(self.prop.element, entry, item) for entry in known) for item in own):
                return NO
        elif own in (ABSENT, state) or is_unset(self._differ.values, self.prop, own):
            return NO
        return self.check_value(own)

    def check_value(self, value: Any) -> Answer:
        """Return whether a stack declares a part of an unexplained value. The answer is never yes."""
        return check_candidates(self._differ.context, self.owner_types, partial(self._may_declare, value))

    def find_undeployed_owners(self, element: Any) -> list[ResourceState]:
        """Return the failed and unfinished resources that may declare an element."""
        others = iter_declarations(self._differ.context, *self.owner_types)
        return [r for r in others if r.is_deployed.is_unknown and self._may_declare([element], r)]

    def _may_declare(self, value: Any, other: ResourceState) -> bool:
        """Return whether a resource would declare a part of `value` once it is deployed and fully known."""
        if other.is_deployed.is_yes and not is_hidden([other.properties, other.physical_id]):
            return False
        for properties in _iter_possible_properties(other.properties, self._differ.record.physical_id):
            stack = self._differ.context.isolate(replace(other, properties=properties))
            declarations = self._find_declarations(stack)
            if len(declarations) > self._unconditional_count and (
                is_hidden(repr(declarations)) or self._strip(value, self._declared, [stack]) != value
            ):
                return True
        return False

    def _find_declarations(self, stack: SiblingLookup) -> list[Any]:
        return list(self.prop.rules.owned_by[self.prop.pattern](self._differ.record, stack))

    def _strip(self, value: Any, own: Any, stacks: Iterable[ComparisonContext]) -> Any:
        """Remove what `stacks` declare, except list elements in `own`. Other values are replaced by `own`."""
        differ, own = self._differ, list_or_empty(own) if isinstance(value, list) else own
        for stack in stacks if value is not ABSENT else ():
            value = remove_sibling_values(
                differ.record, stack, self.prop, own, value, differ.matches_template
            )
        return value

    def _get(self, value: Any) -> Any:
        return get_value(value, self.prop.pattern)

    def _set(self, properties: Properties, value: Any) -> Properties:
        is_unchanged = self._get(properties) == value
        return properties if is_unchanged else replace_value(properties, self.prop.pattern, value)


def _has_guess(declarations: Iterable[Any]) -> bool:
    """Return whether an unknown part of a declaration would match any value."""
    return any(isinstance(declaration, MatchOne) for declaration in declarations)


def _iter_possible_properties(properties: Properties, target: str) -> Iterator[Properties]:
    """Yield the properties, and then each variant in which one hidden property refers to `target`."""
    yield properties
    for name, value in properties.items():
        if is_hidden(value):
            yield {
                **properties,
                name: map_leaves(try_parse_json(value), lambda v: target if is_hidden(v) else v),
            }
            # A whole list, such as `Roles`, can be unknown.
            if isinstance(value, str) and name.endswith("s"):
                yield {**properties, name: [target]}
