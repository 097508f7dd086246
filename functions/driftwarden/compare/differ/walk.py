"""Walk a resource's expected properties (the baseline) beside its live ones, and yield the differences.

For example, `{"Logging": {"Level": "INFO", "Days": "7"}}` and `{"Logging": {"Level": "OFF", "Days": 7}}`
differ only at `Logging.Level`.

ABSENT is a missing value, and UNKNOWN one that could not be resolved. `@trace_rule` records the reason for a
match for the `explain` command, and does not change the result.

Every expected field is paired, with ABSENT if AWS lacks it. A field that is only live is paired if the
expected object is complete: it was read from AWS, or is a document to which AWS adds nothing.

Lists are compared as sequences, sets, keyed collections or subsets. A rule that lets two different values
match must also keep `match_keys` from telling them apart.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from driftwarden.compare.declared.template import TemplateView, is_declared, mark_unknown_values
from driftwarden.compare.differ.absence import is_confirmed_absent, is_omitted, is_unset, may_be_missing
from driftwarden.compare.differ.autoscaling import is_in_scaling_range
from driftwarden.compare.differ.list_order import index_by_key, is_unordered
from driftwarden.compare.differ.match_keys import build_match_keys
from driftwarden.compare.differ.objects import (
    are_both_disabled,
    diff_policies,
    diff_tag_maps,
    flatten_api_fields,
    is_new_field,
    replace_deprecated_fields,
    selects_other_variant,
)
from driftwarden.compare.differ.repeats import drop_repeats
from driftwarden.compare.differ.sibling_values import remove_sibling_values
from driftwarden.compare.differ.stored_forms import (
    is_normalized_by_service,
    is_physical_name,
    is_within_declared_version,
)
from driftwarden.compare.values.documents import parse_documents
from driftwarden.compare.values.equivalence import ValueComparator, is_inactive_setting
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, UNKNOWN, Properties, ResourceState
from driftwarden.core.pairing import MatchKeys, find_unmatched, has_partners, match_in_any_order
from driftwarden.core.property_paths import is_within
from driftwarden.properties.canonical.document import is_json
from driftwarden.properties.canonical.policy import is_policy
from driftwarden.properties.rules.blocks import is_deeply_empty, is_disabled, is_empty
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.explain import (
    ElementCheck,
    Verdict,
    discard_decisions_if_false,
    record_decision,
    record_decisions,
    record_equal_elements,
    record_removed,
    trace_elements,
    trace_rule,
)
from driftwarden.properties.rules.properties import PropertyContext, get_record_context
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList
from driftwarden.resources.spec.siblings import list_or_empty


class _FieldPair(NamedTuple):
    """The expected and the live value of one field."""

    prop: PropertyContext
    expected: Any
    actual: Any
    expected_parent: Properties


@dataclass(frozen=True, slots=True, kw_only=True)
class ResourceDiffer:
    """Finds the differences between one resource's baseline and its live properties.

    If the baseline was read from AWS after a deploy, a nested key that is only live is a change. If it is the
    template, only declared values are compared, because AWS fills in the rest.
    """

    record: ResourceState
    baseline: Mapping[str, Any]
    context: ComparisonContext
    root: PropertyContext
    values: ValueComparator
    template: TemplateView
    current_element: Any = None
    """The baseline list element that is being compared, if any."""

    @classmethod
    def from_record(
        cls, record: ResourceState, baseline: Mapping[str, Any], context: ComparisonContext
    ) -> ResourceDiffer:
        """Create a differ for a resource. `baseline` is `record.baseline` with references resolved."""
        baseline_read_from_aws = record.cdkd_capture is not None
        return cls(
            record=record,
            baseline=baseline,
            context=context,
            root=get_record_context(record),
            values=ValueComparator(
                record=record, context=context, baseline_read_from_aws=baseline_read_from_aws
            ),
            template=TemplateView(record.properties),
        )

    @property
    def baseline_read_from_aws(self) -> bool:
        return self.values.baseline_read_from_aws

    @property
    def template_differ(self) -> ResourceDiffer:
        """A copy of this differ that applies the rules for a template baseline."""
        if not self.baseline_read_from_aws:
            return self
        return replace(self, values=replace(self.values, baseline_read_from_aws=False))

    def diff_property(self, key: str, expected: Any, actual: Any) -> tuple[Difference, ...]:
        """Diff one top-level property, ignoring values set by other resources of the stack."""
        prop = self.root.get_child(key)
        if is_physical_name(self.values, prop, expected, actual):
            return ()
        return self._diff_field(_FieldPair(prop, expected, actual, expected_parent=self.baseline))

    @discard_decisions_if_false
    def is_equivalent(self, prop: PropertyContext, expected: Any, actual: Any) -> bool:
        """Return whether there are no differences at or below this property."""
        return next(self.diff(prop, expected, actual), None) is None

    @record_decisions(None)  # Callers use this to search, so its matches are left out of `explain`.
    def matches_template(self, prop: PropertyContext, template: Any, actual: Any) -> bool:
        """Return whether a live value matches a template value, ignoring fields that AWS filled in."""
        return self.template_differ.is_equivalent(prop, template, actual)

    def build_match_keys(self, prop: PropertyContext) -> MatchKeys:
        """Return the keys of a list's expected and live elements, for any test of their equivalence."""
        return build_match_keys(self.template_differ.values, prop.element)

    @trace_rule("AWS sets this value when none is given.", Verdict.DEFAULT)
    def is_default(self, prop: PropertyContext, default: Any, actual: Any) -> bool:
        """Return whether a live value matches a given default, ignoring fields that AWS filled in."""
        return self.template_differ.is_equivalent(prop, default, actual)

    @trace_rule("AWS manages this property, and the template does not declare it.")
    def is_aws_managed(self, prop: PropertyContext, expected: Any) -> bool:
        if not prop.is_written_by_aws:
            return False
        if self.baseline_read_from_aws:
            return not is_declared(self.record.properties, prop.schema_path)
        return expected is ABSENT

    def remove_sibling_values(self, prop: PropertyContext, expected: Any, actual: Any) -> Any:
        """Return the live value without the parts that other resources of the stack manage."""
        remaining = remove_sibling_values(self.record, self.context, prop, expected, actual, self)
        record_removed(prop.path, actual, remaining, "Other resources of the stack set the extra values.")
        return remaining

    def narrow_to_element(self, prop: PropertyContext, index: int, item: Any) -> ResourceDiffer:
        """Return a differ whose template is the declaration of one expected list element."""
        if not self.baseline_read_from_aws:
            return replace(self, current_element=item)

        def matches(declared: Any) -> bool:
            return replace(self, current_element=item).matches_template(prop.element, declared, item)

        template = self.template.narrow_to_element(prop, index, item, matches)
        return replace(self, current_element=item, template=template)

    def _diff_field(self, field: _FieldPair) -> tuple[Difference, ...]:
        """Return the differences in one field, unless the service only normalized its value."""
        if self._was_copied_from_template(field.prop, field.expected):
            return self.template_differ._diff_field(field)

        changes = tuple(self.diff(field.prop, field.expected, field.actual))
        if changes and is_normalized_by_service(
            self.values, field.prop, field.expected_parent, field.actual, baseline=self.baseline
        ):
            return ()
        return changes

    def diff(self, prop: PropertyContext, expected: Any, actual: Any) -> Iterator[Difference]:
        """Yield all differences at or below this property."""
        is_unknown = expected is UNKNOWN and not is_confirmed_absent(self.record, prop, actual)
        if is_unknown or actual is UNKNOWN or expected == actual:
            record_decision(prop.path, (expected, actual))
        elif self._was_copied_from_template(prop, expected):
            yield from self.template_differ.diff(prop, expected, actual)
        elif self.is_aws_managed(prop, expected):
            return
        elif self._is_declared_but_not_in_baseline(prop, expected) and not is_omitted(prop, actual):
            yield from self._diff_with_template(prop, actual)
        elif actual is None or is_omitted(prop, actual):
            if not may_be_missing(self.values, prop, expected):
                yield Difference(path=prop.path, expected=expected, live=actual)
        elif expected is None or expected is ABSENT:
            is_null_in_template = expected is None and not self.baseline_read_from_aws
            if not is_null_in_template and not self._is_expected_addition(prop, actual):
                yield Difference(path=prop.path, expected=expected, live=actual)
        else:
            yield from self._diff_changed_value(prop, expected, actual)

    def _was_copied_from_template(self, prop: PropertyContext, expected: Any) -> bool:
        """Return whether the scan put a template value into a baseline that was otherwise read from AWS."""
        paths = self.record.template_paths
        if not paths or not self.baseline_read_from_aws:
            return False
        return expected is not ABSENT and is_within(prop.path, paths)

    def _is_declared_but_not_in_baseline(self, prop: PropertyContext, expected: Any) -> bool:
        if expected is not ABSENT or not self.baseline_read_from_aws:
            return False
        return self.template.get_value(prop) is not ABSENT

    def _diff_with_template(self, prop: PropertyContext, actual: Any) -> Iterator[Difference]:
        declared = mark_unknown_values(self.template.get_value(prop))
        if actual is None:
            actual = ABSENT
        return self.template_differ.diff(prop, declared, actual)

    def _diff_changed_value(self, prop: PropertyContext, expected: Any, actual: Any) -> Iterator[Difference]:
        """Diff a value that both sides have. Objects differ field by field, and anything else as a whole."""
        if self.values.is_equivalent(prop, expected, actual):
            return
        is_empty_in_template = expected == [] and not self.baseline_read_from_aws
        if is_empty_in_template and self._matches_initial_value(prop, actual):
            return

        if isinstance(expected, Mapping) and isinstance(actual, Mapping):
            yield from self._diff_objects(prop, expected, actual)
        elif not self._is_expected_change(prop, expected, actual):
            yield Difference(path=prop.path, expected=expected, live=actual)

    def _diff_objects(
        self, prop: PropertyContext, expected: Properties, actual: Properties
    ) -> Iterator[Difference]:
        if self.values.are_tags(prop, expected, actual):
            yield from diff_tag_maps(self.values, prop, expected, actual)
        elif is_policy(expected) and is_policy(actual):
            yield from diff_policies(self.values, prop, expected, actual)
        elif selects_other_variant(expected, actual):
            yield Difference(path=prop.path, expected=expected, live=actual)
        else:
            for field in _pair_fields(self.values, self.template, prop, expected, actual):
                yield from self._diff_field(field)

    @trace_rule("The added value is declared, or was set by another resource of the stack.")
    def _is_expected_addition(self, prop: PropertyContext, actual: Any) -> bool:
        if is_unset(self.values, prop, actual):
            return True
        if self.baseline_read_from_aws and is_inactive_setting(prop, actual):
            return True
        if self._matches_initial_value(prop, actual):
            return True
        is_all_from_siblings = not is_empty(actual) and self.remove_sibling_values(prop, [], actual) in (
            [],
            {},
        )
        if is_all_from_siblings:
            return True
        if not self.baseline_read_from_aws:
            return False
        declared = self.template.get_value(prop)
        return declared is not ABSENT and self.matches_template(prop, mark_unknown_values(declared), actual)

    def _matches_initial_value(self, prop: PropertyContext, actual: Any) -> bool:
        default = prop.get_initial_value()
        return (
            default is not ABSENT and not is_deeply_empty(default) and self.is_default(prop, default, actual)
        )

    def _is_expected_change(self, prop: PropertyContext, expected: Any, actual: Any) -> bool:
        if isinstance(expected, list) and isinstance(actual, list):
            is_equivalent = self._are_lists_equivalent(prop, expected, actual)
        else:
            is_equivalent = self._is_same_document(prop, expected, actual)
        return (
            is_equivalent
            or self._is_set_by_sibling(prop, expected, actual)
            or is_within_declared_version(self.values, self.template, prop, actual)
        )

    @discard_decisions_if_false
    def _are_lists_equivalent(self, prop: PropertyContext, expected: list[Any], actual: list[Any]) -> bool:
        """Compare two lists as they are, and then without the elements that AWS or other resources added."""
        if not self.baseline_read_from_aws:
            expected = drop_repeats(prop, expected, actual, self.matches_template)
        record_equal_elements(prop.path, expected, actual)
        compare_elements = self._build_element_comparator(prop, expected)
        lists = _ListComparator(
            prop=prop,
            baseline_read_from_aws=self.baseline_read_from_aws,
            is_equivalent=trace_elements(compare_elements, prop.path, actual),
            build_keys=self.build_match_keys,
        )
        declared = self.template.get_value(prop)
        if lists.are_equivalent(expected, actual, declared):
            return True
        # Tags are compared as a plain list if a declared key is unknown.
        own_elements = self.remove_sibling_values(prop, expected, self.values.drop_aws_tags(prop, actual))
        return own_elements is not actual and lists.are_equivalent(expected, own_elements, declared)

    def _build_element_comparator(self, prop: PropertyContext, expected: list[Any]) -> ElementCheck:
        """Return `is_equivalent` for the elements of a list, each with its own part of the template."""
        # Elements are not hashable. Each can be tried against many live ones, so its differ is cached.
        index_by_id = {id(item): index for index, item in enumerate(expected)}
        differs: dict[int, ResourceDiffer] = {}

        def is_equivalent(element: PropertyContext, item: Any, actual: Any) -> bool:
            index = index_by_id.get(id(item))
            if index is None or item == actual or not isinstance(item, Mapping | list):
                return self.is_equivalent(element, item, actual)
            if index not in differs:
                differs[index] = self.narrow_to_element(prop, index, item)
            return differs[index].is_equivalent(element, item, actual)

        return is_equivalent

    @trace_rule("Both values hold equivalent JSON documents, as a string or as an object.")
    def _is_same_document(self, prop: PropertyContext, expected: Any, actual: Any) -> bool:
        documents = parse_documents(prop, expected, actual)
        if documents is None:
            return False
        return self.is_equivalent(get_document_context(prop, expected, actual), *documents)

    @trace_rule("The value was set by auto scaling or by another resource of the stack.")
    def _is_set_by_sibling(self, prop: PropertyContext, expected: Any, actual: Any) -> bool:
        expects_scaling = prop.spec.survives_deploy is True or not self.context.reports_operation
        if expects_scaling and is_in_scaling_range(
            self.record, self.context, prop.schema_path, actual, self.current_element
        ):
            return True
        # A sibling may fill in a value that was off or empty. Removing its part then gives `expected`.
        return expected in ("", False) and self.remove_sibling_values(prop, expected, actual) is expected


def get_document_context(prop: PropertyContext, expected: Any, actual: Any) -> PropertyContext:
    """Return the context in which the contents of two documents are compared."""
    # A service that serializes an object itself may turn its numbers into strings.
    content = prop.content
    both_strings = is_json(expected) and is_json(actual)
    return replace(content, is_free_form=True, has_exact_types=content.has_exact_types or both_strings)


def _pair_fields(
    comparator: ValueComparator,
    template: TemplateView,
    prop: PropertyContext,
    expected: Properties,
    actual: Properties,
) -> Iterator[_FieldPair]:
    """Yield the expected fields, and then the added ones that count."""
    is_template = not comparator.baseline_read_from_aws
    live_fields = flatten_api_fields(prop, actual)
    expected_fields = flatten_api_fields(prop, expected)
    if is_template:
        expected_fields = replace_deprecated_fields(prop, expected_fields, live_fields)

    is_disabled = not prop.is_free_form and are_both_disabled(prop, expected_fields, live_fields)
    if is_disabled and is_template:
        # AWS may omit the declared settings of a disabled feature.
        expected_fields = {key: value for key, value in expected_fields.items() if key in live_fields}
    yield from _pair_expected_fields(comparator, prop, expected_fields, live_fields)

    is_complete = comparator.baseline_read_from_aws or prop.aws_adds_no_keys
    if is_complete and not is_disabled:
        for field in _pair_added_fields(prop, expected_fields, live_fields):
            if not _is_newer_than_baseline(field.prop, prop, comparator.record, template):
                yield field


def _pair_expected_fields(
    comparator: ValueComparator, prop: PropertyContext, expected: Properties, actual: Properties
) -> Iterator[_FieldPair]:
    for key, value in expected.items():
        live_key = _get_live_key(prop, key, actual)
        child = prop.get_child(live_key)
        if comparator.baseline_read_from_aws and live_key != key and live_key not in actual:
            # Report a removed field under the spelling that AWS used, which a restored value has too.
            child = replace(child, path=(*prop.path, key))
        yield _FieldPair(child, value, actual.get(live_key, ABSENT), expected_parent=expected)


def _pair_added_fields(
    prop: PropertyContext, expected: Properties, actual: Properties
) -> Iterator[_FieldPair]:
    paired_keys = {_get_live_key(prop, key, actual) for key in expected}
    for key, value in actual.items():
        if key not in paired_keys:
            # The baseline may have the field under the schema's spelling.
            expected_value = expected.get(prop.get_schema_name(key), ABSENT)
            yield _FieldPair(prop.get_child(key), expected_value, value, expected_parent=expected)


def _get_live_key(prop: PropertyContext, expected_key: str, actual: Properties) -> str:
    if expected_key in actual:
        return expected_key
    return prop.get_schema_name(expected_key)


@trace_rule(
    "The field is newer than the recorded expected values, so AWS may have added it.", Verdict.NOT_CHECKED
)
def _is_newer_than_baseline(
    prop: PropertyContext, parent: PropertyContext, record: ResourceState, template: TemplateView
) -> bool:
    is_new = is_new_field(parent, str(prop.path[-1]), record.schema_date)
    return is_new and template.get_value(prop) is ABSENT


@dataclass(frozen=True, slots=True, kw_only=True)
class _ListComparator:
    """Compares two lists of one property, using `is_equivalent` for their elements."""

    prop: PropertyContext
    baseline_read_from_aws: bool
    is_equivalent: Callable[[PropertyContext, Any, Any], bool]
    build_keys: Callable[[PropertyContext], MatchKeys]

    @trace_rule("Each expected element matches a live one.", covers_nested=False)
    def are_equivalent(self, expected: list[Any], actual: list[Any], declared: Any) -> bool:
        """Compare two lists. `declared` is the template's value for this property."""
        expected = [item for item in expected if item is not None]
        actual = [item for item in actual if item is not None]

        rule = self.prop.spec.kind
        if rule is ComparisonKind.ATTRIBUTES:
            return self._match_attributes(expected, actual, declared)
        if isinstance(rule, KeyedList):
            return self._match_by_key(expected, actual, rule)
        if rule is ComparisonKind.AT_LEAST:
            return self._match_at_least(expected, actual)
        if self.prop.is_header_list:
            return self._match_headers(expected, actual)
        if is_unordered(self.prop, expected, actual):
            return self._match_in_any_order(expected, actual)
        return len(expected) == len(actual) and all(map(self._is_same_element, expected, actual))

    @trace_rule("The header names are equal, ignoring order and case.")
    def _match_headers(self, expected: list[Any], actual: list[Any]) -> bool:
        return sorted(map(_lower, expected), key=repr) == sorted(map(_lower, actual), key=repr)

    def _match_in_any_order(self, expected: list[Any], actual: list[Any]) -> bool:
        return match_in_any_order(expected, actual, self._is_same_element)

    def _match_at_least(self, expected: list[Any], actual: list[Any]) -> bool:
        """AWS adds elements to a template's list. A capture has those, so it allows only disabled extras."""
        if not self.baseline_read_from_aws:
            return has_partners(expected, actual, self._is_same_element)
        missing, extra = find_unmatched(expected, actual, self._is_same_element, self.build_keys(self.prop))
        return not missing and all(map(_is_disabled_element, extra))

    def _is_same_element(self, expected: Any, actual: Any) -> bool:
        return self.is_equivalent(self.prop.element, expected, actual)

    def _match_by_key(self, expected: list[Any], actual: list[Any], rule: KeyedList) -> bool:
        if len(expected) != len(actual):
            return False
        expected_by_key, live_by_key = (index_by_key(side, rule.key_fields) for side in (expected, actual))
        if expected_by_key is None or live_by_key is None:
            return self._match_in_any_order(expected, actual)
        return expected_by_key.keys() == live_by_key.keys() and all(
            self._is_same_element(item, live_by_key[key]) for key, item in expected_by_key.items()
        )

    def _match_attributes(self, expected: list[Any], actual: list[Any], declared: Any) -> bool:
        """Compare key-value attributes. AWS may add any attribute, and drop one that is not declared."""
        expected_by_key = index_by_key(expected, ("Key",))
        live_by_key = index_by_key(actual, ("Key",))
        if expected_by_key is None or live_by_key is None:
            return self._match_in_any_order(expected, actual)

        declared_by_key = index_by_key(list_or_empty(declared), ("Key",)) or {}
        # The template supplies the attributes that the baseline lacks. If both have one, the baseline wins.
        from_template = {
            key: mark_unknown_values(item) for key, item in declared_by_key.items() if key in live_by_key
        }
        for key, item in (from_template | expected_by_key).items():
            if key not in live_by_key:
                if key in declared_by_key:
                    return False
            elif not self._is_same_element(item, live_by_key[key]):
                return False
        return True


def _is_disabled_element(item: Any) -> bool:
    """Match a disabled element. Services append these when they launch new features."""
    return isinstance(item, Mapping) and is_disabled(item)


def _lower(item: Any) -> Any:
    if type(item) is not str:
        return item
    return item.lower()
