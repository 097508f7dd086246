"""Walk a resource's expected properties (the baseline) beside its live ones, and yield the differences.

For example, `{"Logging": {"Level": "INFO", "Days": "7"}}` and `{"Logging": {"Level": "OFF", "Days": 7}}`
differ only at `Logging.Level`.

ABSENT is a missing value, and UNKNOWN one that could not be resolved. `@trace_rule` records the reason for a
match for the `explain` command, and does not change the result.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

from driftwarden.compare.absence import is_equivalent_to_absent, is_required_scalar, is_unset
from driftwarden.compare.blocks import is_deeply_empty, is_empty
from driftwarden.compare.canonical.document import is_json
from driftwarden.compare.canonical.text import is_version_prefix
from driftwarden.compare.context import ComparisonContext
from driftwarden.compare.documents import parse_documents
from driftwarden.compare.explain import (
    Verdict,
    record_decision,
    record_decisions,
    record_removed,
    trace_elements,
    trace_rule,
)
from driftwarden.compare.lists import ListComparator
from driftwarden.compare.objects import (
    are_both_disabled,
    diff_tags_or_policies,
    flatten_api_fields,
    is_new_field,
    normalize_expected_fields,
    selects_other_variant,
)
from driftwarden.compare.rules import PropertyContext, get_record_context
from driftwarden.compare.siblings.autoscaling import is_in_scaling_range
from driftwarden.compare.siblings.owned import remove_sibling_values
from driftwarden.compare.stored_forms import is_physical_name, matches_normalized, matches_schema_transform
from driftwarden.compare.template import TemplateView, is_declared, mark_unknown_values
from driftwarden.compare.values import ValueComparator, is_inactive_setting
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, UNKNOWN, Properties, ResourceState
from driftwarden.core.property_paths import is_within


@dataclass(frozen=True, slots=True, kw_only=True)
class ResourceDiffer:
    """Finds the differences between one resource's baseline and its live properties.

    With an observed baseline, a nested key that exists only in AWS is a change. With a template baseline,
    only declared values are compared, because AWS fills in the rest.
    """

    record: ResourceState
    baseline: Mapping[str, Any]
    context: ComparisonContext
    root: PropertyContext
    values: ValueComparator
    baseline_read_from_aws: bool
    template: TemplateView
    element: Any = None
    """The baseline list element that is being compared, if any."""

    @classmethod
    def from_record(
        cls, record: ResourceState, baseline: Mapping[str, Any], context: ComparisonContext
    ) -> ResourceDiffer:
        """Create a differ for a resource. `baseline` is `record.baseline` with references resolved."""
        baseline_read_from_aws = record.observed is not None
        return cls(
            record=record,
            baseline=baseline,
            context=context,
            root=get_record_context(record),
            values=ValueComparator(
                record=record, context=context, baseline_read_from_aws=baseline_read_from_aws
            ),
            baseline_read_from_aws=baseline_read_from_aws,
            template=TemplateView(record.properties),
        )

    @record_decisions(None)  # It looks something up by comparing, and so decides nothing about a value.
    def matches_template(self, prop: PropertyContext, template: Any, actual: Any) -> bool:
        """Return whether a live value matches a template value, ignoring fields that AWS filled in."""
        return self.template_differ.is_equivalent(prop, template, actual)

    @property
    def template_differ(self) -> ResourceDiffer:
        """A copy of this differ that applies the rules for a template baseline."""
        if not self.baseline_read_from_aws:
            return self
        return replace(
            self, baseline_read_from_aws=False, values=replace(self.values, baseline_read_from_aws=False)
        )

    def _has_template_value(self, prop: PropertyContext, expected: Any) -> bool:
        """Return whether the scan replaced this captured value with the template's."""
        paths = self.record.template_paths
        return (
            bool(paths)
            and self.baseline_read_from_aws
            and expected is not ABSENT
            and is_within(prop.path, paths)
        )

    def diff_property(self, key: str, expected: Any, actual: Any) -> tuple[Difference, ...]:
        """Diff one top-level property, ignoring values set by other resources of the stack."""
        prop = self.root.get_child(key)
        if self._is_physical_name(prop, expected, actual):
            return ()
        return tuple(self.diff_field(prop, self.baseline, expected, actual))

    @trace_rule("The name is the recorded physical name, or the declared name with the stack's prefix.")
    def _is_physical_name(self, prop: PropertyContext, expected: Any, actual: Any) -> bool:
        if self.baseline_read_from_aws or not (isinstance(expected, str) and isinstance(actual, str)):
            return False
        return is_physical_name(prop, expected, actual, self.record.physical_id, self.context.stack)

    @trace_rule()
    def is_equivalent(self, prop: PropertyContext, expected: Any, actual: Any) -> bool:
        """Return whether there are no differences at or below this property."""
        return next(self.walk(prop, expected, actual), None) is None

    def walk(self, prop: PropertyContext, expected: Any, actual: Any) -> Iterator[Difference]:
        """Yield all differences at or below this property.

        The first case that applies decides:
        1. Equal or unknown values are no difference.
        2. A template value inside a captured baseline is compared by the rules for templates.
        3. A value that AWS manages is no difference.
        4. A live value that was declared but not captured is compared with the template.
        5. A removed, added or changed value is a difference, unless a rule explains it.
        """
        is_unknown = expected is UNKNOWN and not self._is_confirmed_absent(prop, actual)
        if is_unknown or actual is UNKNOWN or expected == actual:
            record_decision(prop.path, (expected, actual))
            return
        if self._has_template_value(prop, expected):
            yield from self.template_differ.walk(prop, expected, actual)
            return
        if self.is_aws_managed(prop, expected):
            return

        if expected is ABSENT and self.baseline_read_from_aws and not _is_omitted(prop, actual):
            declared = self.template.get_value(prop)
            if declared is not ABSENT:
                yield from self._diff_uncaptured_field(prop, declared, actual)
                return
        yield from self._diff_unequal_values(prop, expected, actual)

    def _diff_unequal_values(self, prop: PropertyContext, expected: Any, actual: Any) -> Iterator[Difference]:
        """Yield the differences of a removed, added or changed value, unless a rule explains them."""
        was_removed = _is_omitted(prop, actual) or actual is None
        was_added = expected is ABSENT or expected is None
        if was_removed:
            is_explained = self._may_be_missing(prop, expected)
        elif was_added:
            is_left_to_aws = expected is None and not self.baseline_read_from_aws
            is_explained = is_left_to_aws or self._is_expected_addition(prop, actual)
        else:
            nested_differences = self._diff_present_values(prop, expected, actual)
            if nested_differences is not None:
                yield from nested_differences
                return
            is_set_by_sibling = self._is_set_by_sibling(prop, expected, actual)
            is_explained = is_set_by_sibling or self._is_within_declared_version(prop, actual)
        if not is_explained:
            yield Difference(path=prop.path, expected=expected, live=actual)

    def _diff_uncaptured_field(
        self, prop: PropertyContext, declared: Any, actual: Any
    ) -> Iterator[Difference]:
        if actual is None:
            actual = ABSENT
        return self.template_differ.walk(prop, mark_unknown_values(declared), actual)

    def _may_be_missing(self, prop: PropertyContext, expected: Any) -> bool:
        if is_equivalent_to_absent(self.values, prop, expected):
            return True
        return is_required_scalar(self.values, prop, expected)

    @trace_rule("The value was set by auto scaling or by another resource of the stack.")
    def _is_set_by_sibling(self, prop: PropertyContext, expected: Any, actual: Any) -> bool:
        if is_in_scaling_range(self.record, self.context, prop.schema_path, actual, self.element):
            return True
        # A sibling may fill in a value that was off or empty. Removing its part then gives `expected`.
        return expected in ("", False) and self.remove_sibling_values(prop, expected, actual) is expected

    @trace_rule("AWS upgraded the version within the range that the template declares.")
    def _is_within_declared_version(self, prop: PropertyContext, actual: Any) -> bool:
        if not (self.baseline_read_from_aws and prop.allows_version_prefix):
            return False
        declared = self.template.get_value(prop)
        return isinstance(declared, str) and isinstance(actual, str) and is_version_prefix(declared, actual)

    @trace_rule("AWS manages this property, and the template does not declare it.")
    def is_aws_managed(self, prop: PropertyContext, expected: Any) -> bool:
        if not prop.is_written_by_aws:
            return False
        if self.baseline_read_from_aws:
            return not is_declared(self.record.properties, prop.schema_path)
        return expected is ABSENT

    def _diff_present_values(
        self, prop: PropertyContext, expected: Any, actual: Any
    ) -> Iterable[Difference] | None:
        """Return the nested differences of two values, or None if they differ as a whole."""
        if self.values.is_equivalent(prop, expected, actual):
            return ()
        if expected == [] and not self.baseline_read_from_aws and self.matches_default(prop, actual):
            return ()

        if isinstance(expected, Mapping) and isinstance(actual, Mapping):
            entries = diff_tags_or_policies(self.values, prop, expected, actual)
            if entries is not None:
                return entries
            return self._diff_maps(prop, expected, actual)

        if isinstance(expected, list) and isinstance(actual, list):
            is_same = self._are_lists_equivalent(prop, expected, actual)
        else:
            is_same = self._is_same_document(prop, expected, actual)
        if is_same:
            return ()
        return None

    @trace_rule("Both values hold equivalent JSON documents, as a string or as an object.")
    def _is_same_document(self, prop: PropertyContext, expected: Any, actual: Any) -> bool:
        documents = parse_documents(prop, expected, actual)
        if documents is None:
            return False
        # A service that serializes an object itself may turn its numbers into strings.
        content = prop.content
        both_strings = is_json(expected) and is_json(actual)
        content = replace(content, is_free_form=True, has_exact_types=content.has_exact_types or both_strings)
        return self.is_equivalent(content, *documents)

    @trace_rule()
    def _are_lists_equivalent(self, prop: PropertyContext, expected: list[Any], actual: list[Any]) -> bool:
        is_equivalent = trace_elements(
            self._build_element_comparator(prop, expected), prop.path, expected, actual
        )
        rules = ListComparator(
            prop=prop, baseline_read_from_aws=self.baseline_read_from_aws, is_equivalent=is_equivalent
        )
        declared = self.template.get_value(prop)
        if rules.are_equivalent(expected, actual, declared):
            return True
        remaining = self.remove_sibling_values(prop, expected, actual)
        return remaining is not actual and rules.are_equivalent(expected, remaining, declared)

    def _build_element_comparator(
        self, prop: PropertyContext, expected: list[Any]
    ) -> Callable[[PropertyContext, Any, Any], bool]:
        """Return a comparator that uses each observed element's own template declaration."""
        indexes = {id(item): index for index, item in enumerate(expected)}
        differs: dict[int, ResourceDiffer] = {}

        def is_equivalent(element: PropertyContext, item: Any, actual: Any) -> bool:
            index = indexes.get(id(item))
            if index is None or not isinstance(item, Mapping | list):
                return self.is_equivalent(element, item, actual)
            if index not in differs:
                differs[index] = self.narrow_to_element(prop, index, item)
            return differs[index].is_equivalent(element, item, actual)

        return is_equivalent

    def narrow_to_element(self, prop: PropertyContext, index: int, item: Any) -> ResourceDiffer:
        """Return a differ whose template is the declaration of one observed list element."""
        if not self.baseline_read_from_aws:
            return replace(self, element=item)

        def matches(declared: Any) -> bool:
            return replace(self, element=item).matches_template(prop.element, declared, item)

        template = self.template.narrow_to_element(prop, index, item, matches)
        return replace(self, element=item, template=template)

    def remove_sibling_values(self, prop: PropertyContext, expected: Any, actual: Any) -> Any:
        """Return the live value without the parts that other resources of the stack manage."""
        remaining = remove_sibling_values(
            self.record, self.context, prop, expected, actual, self.matches_template
        )
        record_removed(prop.path, actual, remaining, "Other resources of the stack set the extra values.")
        return remaining

    def _diff_maps(
        self, prop: PropertyContext, expected: Mapping[str, Any], actual: Mapping[str, Any]
    ) -> Iterator[Difference]:
        """Choose which fields of two objects to compare, and return their differences."""
        if selects_other_variant(expected, actual):
            return iter([Difference(path=prop.path, expected=expected, live=actual)])

        live_fields = flatten_api_fields(prop, actual)
        expected_fields = normalize_expected_fields(
            prop, expected, live_fields, baseline_read_from_aws=self.baseline_read_from_aws
        )
        is_disabled = not prop.is_free_form and are_both_disabled(prop, expected_fields, live_fields)
        if is_disabled and not self.baseline_read_from_aws:
            # AWS may omit the declared settings of a disabled feature.
            returned_fields = {key: value for key, value in expected_fields.items() if key in live_fields}
            return self._diff_fields(prop, returned_fields, live_fields, include_added=False)

        # Added live keys count only if the baseline is complete: a capture, or a user-written document.
        include_added = (self.baseline_read_from_aws or prop.aws_adds_no_keys) and not is_disabled
        return self._diff_fields(prop, expected_fields, live_fields, include_added=include_added)

    def _diff_fields(
        self, prop: PropertyContext, expected: Properties, actual: Properties, *, include_added: bool
    ) -> Iterator[Difference]:
        """Diff each expected field and, if `include_added`, each field that only the live object has."""
        compared_keys = set()
        for key, value in expected.items():
            live_key = key
            if key not in actual:
                live_key = prop.get_schema_name(key)
            compared_keys.add(live_key)
            child = prop.get_child(live_key)
            if self.baseline_read_from_aws and live_key != key and live_key not in actual:
                # Report a removed field under its captured spelling, which a restored value has too.
                child = replace(child, path=(*prop.path, key))
            yield from self.diff_field(child, expected, value, actual.get(live_key, ABSENT))

        if include_added:
            for key, value in actual.items():
                if key not in compared_keys and not self._is_new_field(prop.get_child(key), prop):
                    expected_value = expected.get(prop.get_schema_name(key), ABSENT)
                    yield from self.diff_field(prop.get_child(key), expected, expected_value, value)

    @trace_rule(
        "The field is newer than the snapshot or capture, so AWS may have added it.", Verdict.NOT_CHECKED
    )
    def _is_new_field(self, prop: PropertyContext, parent: PropertyContext) -> bool:
        is_new = is_new_field(parent, str(prop.path[-1]), self.record.schema_date)
        return is_new and self.template.get_value(prop) is ABSENT

    def diff_field(
        self, prop: PropertyContext, parent: Mapping[str, Any], expected: Any, actual: Any
    ) -> Iterator[Difference]:
        """Yield the differences in one field. `parent` is the baseline object that contains it."""
        differ = self
        if self._has_template_value(prop, expected):
            differ = self.template_differ
        changes = tuple(differ.walk(prop, expected, actual))
        if changes and not differ._is_normalized_by_service(prop, parent, actual):
            yield from changes

    @trace_rule("The live value is the service's normalized form of the declared value.")
    def _is_normalized_by_service(
        self, prop: PropertyContext, parent: Mapping[str, Any], actual: Any
    ) -> bool:
        if prop.spec.normalize is not None:
            return matches_normalized(
                prop, prop.spec.normalize, parent, actual, baseline_read_from_aws=self.baseline_read_from_aws
            )
        # An observed value has already been transformed.
        return not self.baseline_read_from_aws and matches_schema_transform(
            prop, parent, self.baseline, actual
        )

    def _is_confirmed_absent(self, prop: PropertyContext, actual: Any) -> bool:
        """Return whether a value was removed, although its expected content (a secret, say) is UNKNOWN."""
        # An unknown template value may be `AWS::NoValue` or empty, so its absence proves nothing.
        is_unknown = any(value.path == prop.path for value in self.record.unknown_values)
        is_missing = actual is ABSENT or actual is None
        return is_missing and not prop.never_read_back and not is_unknown

    def matches_default(self, prop: PropertyContext, actual: Any) -> bool:
        """Return whether a live value is the property's default, in any equivalent format."""
        default = prop.get_initial_value()
        return (
            default is not ABSENT and not is_deeply_empty(default) and self.is_default(prop, default, actual)
        )

    @trace_rule("AWS sets this value when none is given.", Verdict.DEFAULT)
    def is_default(self, prop: PropertyContext, default: Any, actual: Any) -> bool:
        """Return whether a live value matches a given default, ignoring fields that AWS filled in."""
        return self.template_differ.is_equivalent(prop, default, actual)

    @trace_rule("The added value is declared, or was set by another resource of the stack.")
    def _is_expected_addition(self, prop: PropertyContext, actual: Any) -> bool:
        if is_unset(self.values, prop, actual) or (
            self.baseline_read_from_aws and is_inactive_setting(prop, actual)
        ):
            return True
        if self.matches_default(prop, actual):
            return True
        if not is_empty(actual) and self.remove_sibling_values(prop, [], actual) in ([], {}):
            return True
        if not self.baseline_read_from_aws:
            return False
        declared = self.template.get_value(prop)
        return declared is not ABSENT and self.matches_template(prop, mark_unknown_values(declared), actual)


def _is_omitted(prop: PropertyContext, actual: Any) -> bool:
    """Return whether AWS gave no value. An empty structure or an empty unreadable property counts as none."""
    is_placeholder = is_empty(actual) and bool(prop.shape.properties or prop.never_read_back)
    return actual is ABSENT or is_placeholder
