"""Recursive diff of a resource's baseline and live properties."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from driftwarden.compare import siblings
from driftwarden.compare.canonical.bag import leftovers
from driftwarden.compare.canonical.document import is_json, parsed
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.canonical.text import version_covers
from driftwarden.compare.canonical.transform import reproduces
from driftwarden.compare.cloud_control import MANAGED
from driftwarden.compare.context import Context
from driftwarden.compare.lists import ListRules
from driftwarden.compare.rules import Place, root
from driftwarden.compare.template import Template, known, stands
from driftwarden.compare.values import (
    Values,
    alike,
    does_nothing,
    has_switch_off,
    is_empty,
    is_off,
)
from driftwarden.compare.why import rule
from driftwarden.frozen import dataclass
from driftwarden.model import ABSENT, UNKNOWN, Change, Record, SecretText
from driftwarden.resources.tagging import authored_by_aws


@dataclass(frozen=True, slots=True, kw_only=True)
class Differ:
    """Finds the differences between one resource's baseline and its live properties.

    With an observed baseline, a nested key that exists only in AWS is a change. With a template baseline,
    only declared values are compared, because AWS fills in the rest.
    """

    record: Record
    baseline: Mapping[str, Any]
    context: Context
    root: Place
    values: Values
    observed: bool
    template: Template

    @classmethod
    def of(cls, record: Record, baseline: Mapping[str, Any], context: Context) -> Differ:
        observed = record.observed is not None
        return cls(
            record=record,
            baseline=baseline,
            context=context,
            root=root(record.resource_type, by_service=record.provisioned_by != "cc-api"),
            values=Values(subject=record, context=context, observed=observed),
            observed=observed,
            template=Template(record.properties),
        )

    def covers(self, place: Place, template: Any, aws: Any) -> bool:
        """Return whether a live value matches a template value, ignoring fields that AWS filled in."""
        return self.by_template.same(place, template, aws)

    @property
    def by_template(self) -> Differ:
        """A copy of this differ that applies the rules for a template baseline."""
        if not self.observed:
            return self
        return replace(self, observed=False, values=replace(self.values, observed=False))

    def uncaptured(self, key: str, aws: Any) -> tuple[Change, ...]:
        """Diff a property that the observed baseline lacks against its template value."""
        template = known(self.record.properties)
        return replace(self.by_template, baseline=template).changes(key, template[key], aws)

    def answered_otherwise(self, key: str, state: Any, live: Mapping[str, Any]) -> Any:
        """Return the live value of a property that AWS reports under another name, or ABSENT.

        Returns `state` if AWS lists just the names of the objects in `state`.
        """
        aws = live.get(self.root.rules.alternates.get(key, ""), ABSENT)
        lists = isinstance(state, list) and isinstance(aws, list)
        return state if lists and state and leftovers(state, aws, _is_named_by) == ([], []) else aws

    def changes(self, key: str, state: Any, aws: Any) -> tuple[Change, ...]:
        """Diff one top-level property, ignoring values set by other resources of the stack."""
        place = self.root.member(key)
        if self._is_its_own_name(place, state, aws):
            return ()
        return tuple(self.member(place, self.baseline, state, aws))

    @rule
    def _is_its_own_name(self, place: Place, state: Any, aws: Any) -> bool:
        """The name is the recorded physical name, or the declared name with cdkd's stack prefix."""
        if self.observed or not (isinstance(state, str) and isinstance(aws, str)):
            return False
        recorded = self.record.physical_id
        parts = {recorded, *recorded.split("|"), recorded.rsplit("/", 1)[-1], recorded.rsplit(":", 1)[-1]}
        if place.create_only and aws in parts:
            return True
        prefixed = f"{self.context.stack}-{state}".lower() == aws.lower()
        return bool(self.context.stack) and prefixed and (place.create_only or place.name.endswith("Name"))

    def appeared(self, place: Place, state: Any, aws: Any) -> tuple[Change, ...]:
        """Return a change for an undeclared value, unless it is a default or a sibling resource set it."""
        rest = self._unexplained(place, state, aws)
        if self.same(place, state, rest) or self.is_nothing(place, rest):
            return ()
        if is_policy(parsed(rest)) and siblings.has_policy_of_its_own(self.record, self.context):
            return ()
        return (Change(path=place.path, state=state, aws=rest),)

    def same(self, place: Place, state: Any, aws: Any) -> bool:
        """Return whether there are no differences at or below this property."""
        return next(self.walk(place, state, aws), None) is None

    def walk(self, place: Place, state: Any, aws: Any) -> Iterator[Change]:
        """Yield all differences at or below this property."""
        if (state is UNKNOWN and not self._is_told_absent(place, aws)) or aws is UNKNOWN or state == aws:
            return
        if self.is_aws_business(place, state):
            return
        lacks = aws is ABSENT or (is_empty(aws) and (place.shape.properties or place.never_read_back))
        declared = self.template.at(place) if state is ABSENT and self.observed and not lacks else ABSENT
        if declared is not ABSENT:
            yield from self.by_template.walk(place, known(declared), ABSENT if aws is None else aws)
            return
        if lacks or aws is None:
            differs = not (self._absent_is_same(place, state) or self._cannot_be_removed(place, state))
        elif state is ABSENT or state is None:
            differs = (self.observed or state is ABSENT) and not self._addition_is_same(place, aws)
        else:
            if (found := self._inside(place, state, aws)) is not None:
                yield from found
                return
            differs = not (self._is_siblings_doing(place, state, aws) or self._is_as_declared(place, aws))
        if differs:
            yield Change(path=place.path, state=state, aws=aws)

    @rule
    def _is_siblings_doing(self, place: Place, state: Any, aws: Any) -> bool:
        """The value was set by auto scaling or by another resource of the stack."""
        if siblings.in_band(self.record, self.context, place.pattern, aws):
            return True
        return state == "" and bool(self._unexplained(place, state, aws) == "")

    @rule
    def _is_as_declared(self, place: Place, aws: Any) -> bool:
        """AWS upgraded the version within the range that the template declares."""
        declared = self.template.at(place)
        return (
            self.observed
            and place.versioned
            and isinstance(declared, str)
            and isinstance(aws, str)
            and version_covers(declared, aws)
        )

    @rule
    def is_aws_business(self, place: Place, state: Any) -> bool:
        """AWS manages this property, and the template does not declare it."""
        alone = (
            place.read_only
            or place.pattern in place.rules.service_written
            or (place.name in MANAGED and not place.free)
        )
        if not alone:
            return False
        if self.observed:
            return not stands(self.record.properties, place.pattern)
        return state is ABSENT

    def _inside(self, place: Place, state: Any, aws: Any) -> Iterator[Change] | None:
        """Return the nested differences of two values, or None if they differ as a whole."""
        if self.values.same(place, state, aws):
            return iter(())
        if isinstance(state, Mapping) and isinstance(aws, Mapping):
            if self.values.are_tags(place, state, aws):
                return self._tag_maps(place, state, aws)
            documents = self.values.policies(state, aws)
            if documents is not None:
                return self._policies(place, state, aws, documents)
            return self._maps(place, state, aws)
        if isinstance(state, list) and isinstance(aws, list):
            return iter(()) if self._same_lists(place, state, aws) else None
        return iter(()) if self._same_content(place, state, aws) else None

    @rule
    def _same_content(self, place: Place, state: Any, aws: Any) -> bool:
        """Both values contain the same JSON document, as a string or as an object."""
        documents = self.values.documents(place, state, aws)
        if documents is None:
            return False
        # A service that serializes an object itself may turn its numbers into strings.
        inside, kept = place.content, is_json(state) and is_json(aws)
        return self.same(replace(inside, free=True, literal=inside.literal or kept), *documents)

    def _same_lists(self, place: Place, state: list[Any], aws: list[Any]) -> bool:
        rules = ListRules(place=place, observed=self.observed, same=self._element_of(place, state))
        declared = self.template.at(place)
        if rules.same_lists(state, aws, declared):
            return True
        rest = self._unexplained(place, state, aws)
        return self._siblings_put_in(place, aws, rest) and rules.same_lists(state, rest, declared)

    @rule
    def _siblings_put_in(self, place: Place, aws: Any, rest: Any) -> bool:
        """Other resources of the stack added the extra list elements."""
        return rest is not aws

    def _element_of(self, place: Place, state: list[Any]) -> Callable[[Place, Any, Any], bool]:
        """Return a comparator that uses each observed element's own template declaration."""
        numbers = {id(item): number for number, item in enumerate(state)}
        differs: dict[int, Differ] = {}

        def same(element: Place, item: Any, aws: Any) -> bool:
            number = numbers.get(id(item))
            if number is None or not isinstance(item, Mapping | list):
                return self.same(element, item, aws)
            if number not in differs:
                differs[number] = self.of_element(place, number, item)
            return differs[number].same(element, item, aws)

        return same if self.observed else self.same

    def of_element(self, place: Place, number: int, item: Any) -> Differ:
        """Return a differ whose template is the declaration of one observed list element."""
        if not self.observed:
            return self

        def covers(declared: Any) -> bool:
            return self.covers(place.element, declared, item)

        return replace(self, template=self.template.of_element(place, number, item, covers))

    def _unexplained(self, place: Place, state: Any, aws: Any) -> Any:
        return siblings.unexplained(self.record, self.context, place, state, aws, self.covers)

    def _policies(
        self, place: Place, state: Mapping[str, Any], aws: Mapping[str, Any], canonical: tuple[Any, Any]
    ) -> Iterator[Change]:
        ours, theirs = canonical
        for key in {**ours, **theirs}:
            if not alike(ours.get(key, ABSENT), theirs.get(key, ABSENT)):
                path = (*place.path, key)
                yield Change(path=path, state=state.get(key, ABSENT), aws=aws.get(key, ABSENT))

    def _tag_maps(self, place: Place, state: Mapping[str, Any], aws: Mapping[str, Any]) -> Iterator[Change]:
        for key in {**state, **aws}:
            ours, theirs = state.get(key, ABSENT), aws.get(key, ABSENT)
            if not authored_by_aws(key) and not alike(ours, theirs):
                yield Change(path=(*place.path, key), state=ours, aws=theirs)

    def _maps(self, place: Place, state: Mapping[str, Any], aws: Mapping[str, Any]) -> Iterator[Change]:
        if _chooses_otherwise(state, aws):
            yield Change(path=place.path, state=state, aws=aws)
            return
        seen = set()
        state = self._succeeded(place, state, aws)
        off = not place.free and _are_both_off(state, aws)
        if off and not self.observed:
            state = {key: value for key, value in state.items() if key in aws}
        for key, value in state.items():
            theirs = key if key in aws else place.spelled(key)
            seen.add(theirs)
            yield from self.member(place.member(theirs), state, value, aws.get(theirs, ABSENT))
        if (self.observed or place.closed) and not off:
            for key, value in aws.items():
                if key not in seen:
                    ours = state.get(place.spelled(key), ABSENT)
                    yield from self.member(place.member(key), state, ours, value)

    def _succeeded(self, place: Place, state: Mapping[str, Any], aws: Mapping[str, Any]) -> Mapping[str, Any]:
        """Replace deprecated template fields with the fields that the service returns instead."""
        old = {
            key: form
            for key in state
            if (form := place.rules.successors.get((*place.pattern, key))) and is_empty(aws.get(key))
        }
        if self.observed or not old:
            return state
        new = {key: value for name, form in old.items() for key, value in form(state[name]).items()}
        return new | {key: value for key, value in state.items() if key not in old}

    def member(self, place: Place, around: Mapping[str, Any], state: Any, aws: Any) -> Iterator[Change]:
        """Yield the differences in one field. `parent` is the baseline object that contains it."""
        found = tuple(self.walk(place, state, aws))
        if found and not self._is_stored_so(place, around, aws):
            yield from found

    @rule
    def _is_stored_so(self, place: Place, around: Mapping[str, Any], aws: Any) -> bool:
        """The live value is the service's normalized form of the declared value."""
        if (form := place.rules.stores.get(place.pattern)) is not None:
            return aws is not ABSENT and bool(form(around) == (aws.strip() if type(aws) is str else aws))
        expressions = place.rules.transforms.get(place.pattern)
        # An observed value has already been transformed.
        if self.observed or (isinstance(aws, bool) and isinstance(around.get(place.name), bool)):
            return False
        if expressions is None:
            return False
        # Transforms are relative to the parent or to the root; the latter name the top-level property.
        from_top = [expression for expression in expressions if place.pattern[0] in expression]
        return reproduces(expressions, around, aws) or reproduces(from_top, self.baseline, aws)

    def _is_told_absent(self, place: Place, aws: Any) -> bool:
        return (aws is ABSENT or aws is None) and not place.never_read_back

    @rule
    def _absent_is_same(self, place: Place, state: Any) -> bool:
        """The recorded value is equivalent to an unset property."""
        if self.is_nothing(place, state) or (isinstance(state, SecretText) and place.never_read_back):
            return True
        if not self.observed and self._cannot_be_gone(place, state):
            return True
        if isinstance(state, Mapping) and not place.shape.free_map and not place.free:
            return self._only_defaults(place, state)
        return False

    @rule
    def _cannot_be_gone(self, place: Place, state: Any) -> bool:
        """AWS may omit write-only, create-only and deprecated properties, and flags that are false."""
        if place.never_read_back or place.create_only or place.deprecated:
            return True
        if isinstance(state, Mapping | list) or place.free:
            return False
        off = state is False or (place.shape.kinds == ("boolean",) and str(state).lower() == "false")
        return off and not place.shape.default

    @rule
    def _cannot_be_removed(self, place: Place, state: Any) -> bool:
        """A required field cannot have been removed, so AWS omitted it from the response."""
        alone = not isinstance(state, Mapping | list)
        return alone and not self.observed and not place.free and place.shape.required

    @rule
    def _only_defaults(self, place: Place, state: Mapping[str, Any]) -> bool:
        """The object is disabled, or contains only defaults and write-only values."""
        if is_off(state) and not place.shape.required:
            return True
        for key, value in state.items():
            inner = place.member(key)
            if isinstance(value, SecretText) or value is UNKNOWN:
                return False
            switched_off = value is False and key.endswith("Enabled")
            if not switched_off and not self._absent_is_same(inner, value):
                return False
        return True

    @rule
    def _addition_is_same(self, place: Place, aws: Any) -> bool:
        """The added value is a default, is declared, or was set by another resource of the stack."""
        if self.is_nothing(place, aws) or (self.observed and does_nothing(place, aws)):
            return True
        if not is_empty(aws) and self._unexplained(place, [], aws) in ([], {}):
            return True
        declared = self.template.at(place) if self.observed else ABSENT
        return declared is not ABSENT and self.covers(place, known(declared), aws)

    def is_nothing(self, place: Place, value: Any) -> bool:
        """Return whether a value is empty, is the default, or contains only AWS-generated tags."""
        if value is None or (is_empty(value) and not place.closed) or place.holds_by_default(value):
            return True
        return (value == "" and not place.free) or self.values.no_tags(place, value)


def _chooses_otherwise(state: Mapping[str, Any], aws: Mapping[str, Any]) -> bool:
    """Return whether two single-key objects select different variants, such as `Allow: {}` and `Block: {}`.

    Everywhere else, an empty object is equivalent to a missing one.
    """
    both = (*state.values(), *aws.values())
    alone = len(state) == len(aws) == 1 and all(isinstance(value, Mapping) for value in both)
    return alone and state.keys() != aws.keys() and {} in both


def _are_both_off(state: Mapping[str, Any], aws: Mapping[str, Any]) -> bool:
    """Return whether both objects are disabled. AWS then returns their other fields inconsistently."""
    alone = not any(isinstance(value, Mapping | list) for value in state.values())
    return alone and has_switch_off(state) and has_switch_off(aws)


def _is_named_by(block: Any, name: Any) -> bool:
    return isinstance(block, Mapping) and name in block.values()
