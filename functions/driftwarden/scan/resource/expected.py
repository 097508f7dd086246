"""Decide which values a resource should have, from its template and cdkd's capture.

The result is a state record whose `cdkd_capture` has the expected values. Reports, plans and reverts all
compare against that record, so they cannot disagree.

cdkd's capture is expected, except where it contradicts the template. For example, the template says 30, but
an edit to 60 was live during the deploy and was captured. Then 30 is expected. A live 60 is a "template
mismatch", and a live 90 is an ordinary edit.

A CloudFormation resource has no capture, so its template is expected. `record.baseline` is the capture if
there is one, and otherwise the template.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from driftwarden.compare.captured_masks import fill_masks
from driftwarden.compare.declared.lossy_text import restore_text
from driftwarden.compare.declared.stack_tags import add_live_stack_tags
from driftwarden.compare.declared.template_alignment import align_template, locate_in_both
from driftwarden.compare.declared.uncaptured_fields import drop_uncaptured_fields
from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.compare.owners.attachments import drop_ambiguous_attachments, find_captured_attachments
from driftwarden.compare.split import find_differences
from driftwarden.compare.three_way import find_contradictions
from driftwarden.compare.unsafe import add_unsafe_values
from driftwarden.core.difference import Difference
from driftwarden.core.findings import ExpectedFrom, Kind
from driftwarden.core.model import ABSENT, Properties, PropertyPath, ResourceState
from driftwarden.core.property_paths import (
    get_value,
    is_within,
    iter_strings,
    overlaps,
    replace_value,
)
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.elements import get_property, index_elements
from driftwarden.properties.rules.explain import PathDecision, Verdict
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.secrets.by_path.mask import merge_masks
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.text.references import MASK


@dataclass(frozen=True, slots=True, kw_only=True)
class ExpectedState:
    """The expected values of one resource. Contains secrets.

    Attributes:
        record: The resource's state with the expected values in `cdkd_capture`.
        baseline: The same values with references resolved.
        unchanged: The kinds of the differences whose live value cdkd captured, by path.
    """

    record: ResourceState
    baseline: ResolvedBaseline
    unchanged: Mapping[PropertyPath, Kind] = field(default_factory=dict, repr=False)

    def compare(
        self, live: Properties, context: ComparisonContext, decisions: list[PathDecision] | None = None
    ) -> list[Difference]:
        """Return the differences from the live properties, and replace the content of `decisions`.

        A scan, the `compare` command and the check after a revert all use this. A value that another stack
        declares has a `suppression`.
        """
        if decisions is not None:
            rule = (
                "The live value equals the template. Only the value that cdkd recorded after its last "
                "stack update differs."
            )
            paths = self.record.template_paths
            decisions[:] = (
                PathDecision(path, Verdict.EXPLAINED, rule, covers_nested=False) for path in paths
            )
        values = self.baseline.values
        found = find_differences(self.record, values, live, context, decisions, include_foreign=True)
        return [
            replace(
                item,
                kind=self.unchanged.get(item.path, item.kind),
                expected_from=self._get_expected_from(item),
            )
            for item in add_unsafe_values(found, self.record, values, live, context)
        ]

    def _get_expected_from(self, difference: Difference) -> ExpectedFrom:
        record = self.record
        path = difference.path
        if self.unchanged.get(path, difference.kind) is Kind.UNDECLARED and difference.expected is ABSENT:
            return ExpectedFrom.NONE
        is_captured = path[0] in (record.cdkd_capture or ()) and not is_within(path, record.template_paths)
        if is_captured:
            return ExpectedFrom.CAPTURE
        return ExpectedFrom.TEMPLATE


@dataclass(frozen=True, slots=True, kw_only=True)
class ExpectedStateBuilder:
    """Builds the `ExpectedState` of one resource. `resolve` resolves a record's dynamic references."""

    live: Properties = field(repr=False)
    context: ComparisonContext
    resolve: Callable[[ResourceState], ResolvedBaseline]
    accepted: Sequence[PropertyPath] = ()
    """The paths at which the capture overrides the template (see `find_accepted_captures`)."""
    ambiguous: Mapping[str, list[Any]] = field(default_factory=dict)
    """By property, the elements that cdkd captures even if they are not attached (`Prop.read_ambiguous`)."""

    def build(self, record: ResourceState, baseline: ResolvedBaseline) -> ExpectedState:
        """Compute the expected values: the template overrides the capture.

        Args:
            record: The resource's state.
            baseline: `record.baseline` with dynamic references resolved.
        """
        recorded = ExpectedState(record=record, baseline=baseline)
        if record.cdkd_capture is None:
            return self._complete_template(recorded)
        if MASK not in iter_strings(record.cdkd_capture):
            return self._correct_capture(recorded)

        differ = ResourceDiffer.from_record(record, record.baseline, self.context)
        template = align_template(record, record.properties, record.baseline)
        capture = fill_masks(differ, differ.root, record.baseline, template)
        expected = self._correct_capture(self._expect(replace(record, cdkd_capture=capture)))
        # The live value is a secret where cdkd masked it, even if the template has a plain value there.
        mask = merge_masks(expected.baseline.mask, baseline.mask)
        return replace(expected, baseline=replace(expected.baseline, mask=mask))

    def _correct_capture(self, captured: ExpectedState) -> ExpectedState:
        declared = self.resolve(replace(captured.record, cdkd_capture=None)).values
        captured = self._drop_ambiguous_attachments(captured, declared)
        record = captured.record
        baseline = captured.baseline

        # 1. Find where the capture contradicts the template, or contains attachments that nothing declares.
        template = align_template(record, declared, baseline.values)
        comparable = drop_uncaptured_fields(record, template, baseline.values, self.live)
        contradicted = find_contradictions(record, comparable, baseline.values, self.context)
        paths = [path for path in self._locate(record, contradicted) if not overlaps(path, self.accepted)]
        attached = find_captured_attachments(record, baseline.values, self.context)
        attachments = {path: value for path, value in attached if not overlaps(path, self.accepted)}
        if not (paths or attachments):
            return captured

        # 2. Keep the contradictions at which the live value differs from the capture or from the template.
        drift = self._compare(captured)
        differing = [item.path for item in drift if item.kind is Kind.MODIFIED]
        differing += find_contradictions(record, template, self.live, self.context)
        paths = [path for path in paths if overlaps(path, differing)]

        # 3. Correct the capture at those paths.
        for path, value in attachments.items():
            record = replace(record, cdkd_capture=replace_value(record.baseline, path, value))
        expected = self._expect(_substitute(record, paths))
        unchanged = dict(self._find_unchanged(expected, drift, list(attachments)))
        return replace(expected, unchanged={**captured.unchanged, **unchanged})

    def _drop_ambiguous_attachments(self, captured: ExpectedState, declared: Properties) -> ExpectedState:
        record = drop_ambiguous_attachments(
            captured.record,
            template=declared,
            capture=captured.baseline.values,
            live=self.live,
            ambiguous=self.ambiguous,
            context=self.context,
        )
        if record is captured.record:
            return captured

        # A dropped element that is live does not differ from what cdkd captured, so it is only undeclared.
        expected = self._expect(record)
        unchanged = {
            item.path: Kind.UNDECLARED
            for item in self._compare(expected)
            if item.path[0] in self.ambiguous
            and item.live in list_or_empty(captured.baseline.values.get(str(item.path[0])))
        }
        return replace(expected, unchanged=unchanged)

    def _complete_template(self, declared: ExpectedState) -> ExpectedState:
        """Add what was deployed although the template does not show it: non-ASCII text and stack tags."""
        record = declared.record
        if record.has_lossy_text:
            record = replace(record, properties=restore_text(record.properties, self.live))
        properties = add_live_stack_tags(record, self.live)
        is_complete = properties == declared.record.properties
        if is_complete:
            return declared
        return self._expect(replace(record, properties=properties))

    def _find_unchanged(
        self, expected: ExpectedState, drift: Sequence[Difference], attachments: Sequence[PropertyPath]
    ) -> Iterator[tuple[PropertyPath, Kind]]:
        """Yield the differences that `drift`, the comparison with the capture, does not show."""
        for difference in self._compare(expected):
            path = difference.path
            if overlaps(path, (item.path for item in drift)):
                continue
            if overlaps(path, attachments):
                yield path, Kind.UNDECLARED
            else:
                yield path, Kind.TEMPLATE_MISMATCH

    def _locate(self, record: ResourceState, paths: list[PropertyPath]) -> list[PropertyPath]:
        """Shorten the paths to ones that exist in the template and the capture, and keep the outermost."""
        if not paths:
            return []
        template = align_template(record, record.properties, record.baseline)
        located = dict.fromkeys(locate_in_both(path, template, record.baseline) for path in paths)
        return [path for path in located if not is_within(path[:-1], located)]

    def _expect(self, record: ResourceState) -> ExpectedState:
        return ExpectedState(record=record, baseline=self.resolve(record))

    def _compare(self, expected: ExpectedState) -> list[Difference]:
        return find_differences(expected.record, expected.baseline.values, self.live, self.context)


def _substitute(record: ResourceState, paths: list[PropertyPath]) -> ResourceState:
    """Return the record with the template's values in place of the captured ones."""
    capture = record.baseline
    template = align_template(record, record.properties, capture)
    for path in paths:
        prop = get_property(record.resource_type, path)
        value = get_value(template, path)
        if prop.spec.kind is ComparisonKind.ATTRIBUTES:
            declared = index_elements(prop, value)
            if declared:
                # Only the capture has the attributes that the template omits.
                captured = index_elements(prop, get_value(capture, path)) or {}
                value = list((captured | declared).values())
        capture = replace_value(capture, path, value)
    return replace(record, cdkd_capture=capture, template_paths=(*record.template_paths, *paths))
