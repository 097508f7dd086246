"""Find undeclared values: live values that a user added outside the template.

AWS returns much that a template omits. A queue's default `VisibilityTimeout` of 30 is not reported, but a
value of 600 is, and so is a `RedrivePolicy`, which AWS never sets.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import chain
from typing import Any, Final

from driftwarden.compare.declared.template import mark_unknown_values
from driftwarden.compare.differ.absence import is_unset
from driftwarden.compare.differ.sibling_values import has_policy_resource
from driftwarden.compare.differ.user_values import is_public_or_cross_account, looks_user_added
from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, UNKNOWN, PropertyPath
from driftwarden.core.pairing import ListIndex
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.canonical.policy import is_policy
from driftwarden.properties.rules import name_rules
from driftwarden.properties.rules.blocks import is_deeply_empty
from driftwarden.properties.rules.explain import Verdict, record_decision, trace_elements
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.siblings import MatchByField, list_or_empty

GENERATED_ID: Final = "Id"
_UNSET_RULE: Final = "The value is undeclared, and is what AWS returns when none is given."
_OPTION_LISTS: Final = (ComparisonKind.AT_LEAST, ComparisonKind.ATTRIBUTES)
"""Lists to which AWS adds the options that a template omits, such as a load balancer's attributes."""


def find_undeclared(differ: ResourceDiffer, live: Mapping[str, Any]) -> Iterator[Difference]:
    """Yield a change for each user-added live value that the baseline does not contain.

    A value is user-added if AWS never sets that property, or if it differs from a known default. A baseline
    that was read from AWS is not searched, because additions inside it are already reported as drift.
    """
    finder = UndeclaredFinder(differ, live)
    declared = differ.record.properties
    alternates = {differ.root.rules.alternate_names.get(key) for key in (*differ.baseline, *declared)}
    for key, actual in live.items():
        prop = differ.root.get_child(key)
        if key in differ.baseline:
            if not differ.baseline_read_from_aws:
                yield from finder.find_inside(prop, differ.baseline[key], actual)
        elif key in declared:
            yield from finder.find_inside(prop, mark_unknown_values(declared[key]), actual)
        elif key not in alternates:
            yield from finder.find_at(prop, live, actual)


def diff_undeclared(
    differ: ResourceDiffer, prop: PropertyContext, expected: Any, actual: Any
) -> tuple[Difference, ...]:
    """Return a change for an undeclared value, unless it is a default or a sibling resource set it."""
    remaining = differ.remove_sibling_values(prop, expected, actual)
    if differ.is_equivalent(prop, expected, remaining) or is_unset(differ.values, prop, remaining):
        return ()
    if is_policy(try_parse_json(remaining)) and has_policy_resource(differ.record, differ.context):
        record_decision(prop.path, actual, Verdict.EXPLAINED, "A policy resource of the stack declares it.")
        return ()
    return (Difference(path=prop.path, expected=expected, live=remaining),)


@dataclass(frozen=True, slots=True)
class UndeclaredFinder:
    """Decides which live values of one resource a user added."""

    differ: ResourceDiffer
    live: Mapping[str, Any]

    def find_at(self, prop: PropertyContext, parent: Mapping[str, Any], actual: Any) -> Iterator[Difference]:
        """Yield the user-added parts of an undeclared value. `parent` is the live object that contains it."""
        _record_if_unset(prop, parent, actual)
        if is_deeply_empty(actual) or self.differ.is_aws_managed(prop, ABSENT):
            return
        is_former_or_inherited_default = prop.spec.may_start_as(actual, self.differ.record.properties)
        if is_former_or_inherited_default:
            return

        default = self._find_default(prop, parent, actual)
        if self._is_set_by_user(prop, default, actual):
            yield from diff_undeclared(self.differ.template_differ, prop, ABSENT, actual)
        elif isinstance(actual, Mapping) and default is not UNKNOWN:
            # AWS filled in the object, but a user may have set one of its fields.
            if default is ABSENT:
                default = {}
            yield from self.find_inside(prop, default, actual)

    def iter_unexplained(
        self, owner: PropertyContext, parent: Mapping[str, Any], key: str
    ) -> Iterator[PropertyPath]:
        """Yield the parts of an undeclared field that are neither a known default nor known to be generated.

        Args:
            owner: The context of `parent`.
            parent: The live object that has the field.
            key: The field's name, with which each path starts.
        """
        prop = owner.get_child(key)
        actual = parent[key]
        if is_deeply_empty(actual) or prop.is_written_by_aws or is_generated_id(owner, key):
            return
        default = prop.get_initial_value(parent, self.live)
        if default is UNKNOWN or prop.spec.may_start_as(actual, self.differ.record.properties):
            return
        if default is not ABSENT and self.differ.is_default(prop, default, actual):
            return
        if isinstance(actual, Mapping) and prop.shape.properties:
            for name in actual:
                yield from ((key, *path) for path in self.iter_unexplained(prop, actual, name))
        else:
            yield (key,)

    def _is_set_by_user(self, prop: PropertyContext, default: Any, actual: Any) -> bool:
        """Compare a value with its default: UNKNOWN if AWS chooses one, and ABSENT if none is known."""
        if default is UNKNOWN:
            return is_public_or_cross_account(actual, self.differ.record, self.differ.context.account_id)
        if default is ABSENT:
            return looks_user_added(self.differ, prop, actual)
        if prop.spec.kind in _OPTION_LISTS:
            return self.has_changed_option(prop, list_or_empty(actual))
        return not self.differ.is_default(prop, default, actual)

    def find_inside(self, prop: PropertyContext, expected: Any, actual: Any) -> Iterator[Difference]:
        """Yield the user-added fields, map entries and list elements of a declared value."""
        if expected == actual or self.differ.values.are_tags(prop, expected, actual):
            return
        if isinstance(expected, list) and isinstance(actual, list):
            if self._has_additions(prop, expected, actual):
                yield Difference(path=prop.path, expected=expected, live=actual)
            return
        if prop.is_free_form or prop.aws_adds_no_keys:
            return
        if isinstance(expected, Mapping) and isinstance(actual, Mapping):
            yield from self._find_in_object(prop, expected, actual)

    def _find_in_object(
        self, prop: PropertyContext, expected: Mapping[str, Any], actual: Mapping[str, Any]
    ) -> Iterator[Difference]:
        for key, value in actual.items():
            child = prop.get_child(key)
            if key in expected:
                yield from self.find_inside(child, expected[key], value)
            elif prop.shape.properties:
                if key in prop.shape.properties and not is_renamed_field(prop, expected, key):
                    yield from self.find_at(child, actual, value)
            elif not is_deeply_empty(value):
                is_user_entry = prop.spec.never_defaulted or name_rules.PASSWORD_KEY.fullmatch(key)
                if is_user_entry:
                    yield Difference(path=child.path, live=value)

    def _find_default(self, prop: PropertyContext, parent: Mapping[str, Any], actual: Any) -> Any:
        """Return the spec's default, or that of the schema if it explains the live value, or ABSENT."""
        default = prop.get_initial_value(parent, self.live)
        if prop.spec.has_default or default is ABSENT:
            return default
        # Schemas omit conditions, so another value proves no edit. For example, a database keeps backups for
        # a day by default, but a read replica keeps none.
        if prop.has_applicable_default and self.differ.is_default(prop, default, actual):
            return default
        return ABSENT

    def _has_additions(self, prop: PropertyContext, expected: list[Any], actual: list[Any]) -> bool:
        """Check for user-added fields in declared elements, and for extra elements that are not drift."""

        def has_added_fields(element_prop: PropertyContext, declared: Any, element: Any) -> bool:
            return any(self.find_inside(element_prop, declared, element))

        has_additions = trace_elements(has_added_fields, prop.path, actual)
        tolerates_extra = prop.spec.kind in _OPTION_LISTS
        declarations = ListIndex(expected, self.differ.build_match_keys(prop))
        always_declared = _list_common_fields(expected)
        extra = []
        for element in actual:
            can_have_additions = tolerates_extra or _has_other_parts(element, always_declared)
            if not can_have_additions or element in declarations:
                continue
            matching = self._iter_declarations(prop, declarations, element)
            first = next(matching, ABSENT)
            if first is ABSENT:
                extra.append(element)
            elif all(has_additions(prop.element, item, element) for item in chain([first], matching)):
                return True
        if not (extra and tolerates_extra and self.differ.matches_template(prop, expected, actual)):
            return False
        if prop.spec.never_defaulted:
            return bool(diff_undeclared(self.differ.template_differ, prop, ABSENT, extra))
        return self.has_changed_option(prop, extra, actual)

    def _iter_declarations(
        self, prop: PropertyContext, declarations: ListIndex, element: Any
    ) -> Iterator[Any]:
        """Yield the declared elements that a live one matches."""
        matches = self.differ.matches_template
        return declarations.iter_matches(element, lambda item: matches(prop.element, item, element))

    def has_changed_option(
        self, prop: PropertyContext, elements: list[Any], live: list[Any] | None = None
    ) -> bool:
        """Return whether an option differs from the value that AWS gives it at creation.

        The first field names an option, as in `{Key: idle_timeout.timeout_seconds, Value: 60}`. `live` is the
        whole list, if `elements` are only a part of it.
        """
        is_default = trace_elements(self.differ.is_default, prop.path, live or elements)
        for initial in list_or_empty(prop.get_initial_value(resource=self.live)):
            name_field, name = next(iter(initial.items()))
            for element in filter(MatchByField(name_field, name), elements):
                if not is_default(prop.element, initial, element):
                    return True
        return False


def _list_common_fields(elements: list[Any]) -> set[str]:
    """Return the fields that all objects of a list have."""
    fields = [set(item) for item in elements if isinstance(item, Mapping)]
    if not fields:
        return set()
    return set.intersection(*fields)


def _has_other_parts(element: Any, fields: set[str]) -> bool:
    """Return whether an element is more than a scalar, or than an object with scalars in these fields."""
    if not isinstance(element, Mapping):
        return isinstance(element, list)
    return any(name not in fields or isinstance(item, Mapping | list) for name, item in element.items())


def _record_if_unset(prop: PropertyContext, parent: Mapping[str, Any], actual: Any) -> None:
    """Record an empty or default value for the `explain` command."""
    if is_deeply_empty(actual) or actual in prop.spec.unconfigured_values or prop.is_default(actual, parent):
        record_decision(prop.path, actual, Verdict.DEFAULT, _UNSET_RULE, "compare/differ/undeclared.py")


def is_generated_id(parent: PropertyContext, name: str) -> bool:
    """Return whether an undeclared field is an element's id, which S3 renews with each write of the list."""
    return name == GENERATED_ID and not parent.is_named_property


def is_renamed_field(prop: PropertyContext, expected: Mapping[str, Any], key: str) -> bool:
    """Return whether AWS returns a declared field under the name `key`."""
    for name, value in expected.items():
        if prop.get_schema_name(name) == key:
            return True
        convert = prop.rules.field_converters.get((*prop.schema_path, name))
        if convert and value and key in convert(value):
            return True
    return False
