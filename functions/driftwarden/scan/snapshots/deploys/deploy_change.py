"""Decides which undeclared values to expect after a stack update, so that the update covers up no edit.

Suppose that someone changes a queue's undeclared `MaximumMessageSize`, and a stack update then changes only
its `DelaySeconds`. The read after the update has the edited size. No change to the template explains why the
size differs between the two reads, so the earlier size stays expected and the edit is reported.

In short: trust the new read only where the update explains it, and never expect the value of an open finding.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any, NamedTuple

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, Properties, PropertyPath, ResourceState
from driftwarden.core.property_paths import get_value, overlaps, replace_value
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.elements import get_element, get_property, has_elements, replace_element
from driftwarden.properties.rules.type_rules import get_type_rules
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.scan.resource.hashing import ValueEncoder
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.snapshots.deploys.unexplained_values import UnexplainedValueFinder
from driftwarden.scan.snapshots.origin import OriginFinder
from driftwarden.scan.snapshots.storage.document import DeploySnapshot, OpenFinding
from driftwarden.scan.snapshots.values.edited_fields import undo_edited_fields
from driftwarden.scan.snapshots.values.redeclared import exclude_open_finding, restore_open_elements
from driftwarden.scan.snapshots.values.template_change import TemplateChange
from driftwarden.scan.snapshots.values.undeclared_values import is_declared, is_outside_capture


class _CorrectedValues(NamedTuple):
    undeclared_values: Any
    corrected_paths: list[PropertyPath]


@dataclass(frozen=True)
class DeployChange:
    """Decides which undeclared values to expect after a stack update, so that the update hides no edit.

    `old` and `new` describe the resource `encoder.record` before and after the update. A changed value
    becomes expected only if the update explains it and none of the `open_findings` reports it.
    """

    open_findings: Sequence[OpenFinding]
    old: DeploySnapshot
    new: DeploySnapshot
    encoder: ValueEncoder

    def apply(
        self, result: ComparedResource, context: ComparisonContext, origins: OriginFinder
    ) -> DeploySnapshot:
        """Return `new`, with the earlier value wherever the stack update does not explain a change.

        Args:
            result: The scan of the resource after the update.
            context: The resource's stack.
            origins: Decides which values the update explains.
        """
        record = self.encoder.record
        template = self._template
        open_paths = [finding.path for finding in self.open_findings]
        template_paths = _list_template_paths(record, result, open_paths)

        # 1. Keep the earlier values that the stack update did not set.
        finder = UnexplainedValueFinder(
            old=self.old,
            new=self.new,
            template=template,
            open_paths=open_paths,
            encoder=self.encoder,
            result=result,
            context=context,
            origins=origins,
        )
        earlier = finder.find(template_paths)
        undeclared_values = self.new.undeclared_values
        for path, value in (earlier.outside_capture | earlier.in_capture).items():
            undeclared_values = replace_value(undeclared_values, path, value)

        # 2. Remove the values of open findings that the new read still has.
        reported = [item.path for item in result.differences if is_outside_capture(record, item.path)]
        corrected = self._remove_open_edits(undeclared_values, result, skipped=[*template_paths, *reported])

        # 3. A scan cannot correct cdkd's state file, so tell later scans where to override its values.
        absorbed_paths = list(earlier.in_capture)
        absorbed_paths += [path for path in corrected.corrected_paths if not is_outside_capture(record, path)]

        # A field that AWS introduced after this date is no edit. The date moves only with an update.
        schema_date = self.old.schema_date
        if template.changed_properties or self.new.is_updated_since(self.old):
            schema_date = self.new.schema_date
        return self.new.model_copy(
            update={
                "undeclared_values": corrected.undeclared_values,
                "schema_date": schema_date,
                "absorbed_paths": tuple(dict.fromkeys(absorbed_paths)),
                "ended_acceptances": self.old.ended_acceptances,
            }
        )

    def _remove_open_edits(
        self, undeclared_values: Any, result: ComparedResource, skipped: Sequence[PropertyPath]
    ) -> _CorrectedValues:
        """Take the edits of open findings out of `undeclared_values`, so that they are still reported."""
        record = self.encoder.record
        resource_type = record.resource_type
        unhashed_values = {**(result.live or {}), **(record.cdkd_capture or {})}
        encoder = replace(self.encoder, record=replace(record, cdkd_capture=unhashed_values))

        corrected_paths = []
        for finding in self.open_findings:
            path = finding.path
            after_deploy = get_element(resource_type, self.new.undeclared_values, path)
            current = get_element(resource_type, undeclared_values, path)
            unedited = self._undo_fields(finding, current, unhashed_values)
            if after_deploy is not ABSENT and unedited == after_deploy and not overlaps(path, skipped):
                unedited = self._undo_edit(finding, after_deploy, encoder)
            if unedited != current:
                undeclared_values = replace_element(resource_type, undeclared_values, path, unedited)
                corrected_paths.append(_remove_element_key(resource_type, path))
        return _CorrectedValues(undeclared_values, corrected_paths)

    def _undo_edit(self, finding: OpenFinding, after_deploy: Any, encoder: ValueEncoder) -> Any:
        """Return the value to expect at a finding's path: `after_deploy`, with the reported edit undone.

        `after_deploy` was read after a stack update, and may still contain the edit. If it were expected as
        it is, the edit would no longer be reported.
        """
        record = self.encoder.record
        path = finding.path
        if not is_declared(record, path):
            return exclude_open_finding(finding, after_deploy, encoder)
        if not is_outside_capture(record, path):
            return after_deploy  # The scan checks cdkd's capture of a declared value against the template.

        return restore_open_elements(finding, after_deploy, self._get_earlier(path), encoder)

    def _undo_fields(self, finding: OpenFinding, stored: Any, live: Properties) -> Any:
        """Return the list or element to expect: `stored`, with the fields that a finding reported set back.

        Each field that still has its edited value gets the value from before the stack update. `stored` is
        returned unchanged if the path is undeclared, or if the new template explains those values by omitting
        the fields.
        """
        path = finding.path
        if not (finding.fields and is_declared(self.encoder.record, path)):
            return stored
        declared = self._get_declared(path)
        value = stored
        if stored is ABSENT and isinstance(declared, list):
            value = declared
        unedited = undo_edited_fields(set(finding.fields), value, self._get_earlier(path), declared)
        edit = Difference(path=path, expected=unedited, live=value)
        if value is ABSENT or unedited == value or self._template.implies(edit, live):
            return stored
        return unedited

    @cached_property
    def _template(self) -> TemplateChange:
        return TemplateChange(self.encoder.record.resource_type, self.old, self.new)

    def _get_earlier(self, path: PropertyPath) -> Any:
        """Return the value before the update, or the template's value if the snapshot omits it."""
        earlier = get_element(self.encoder.record.resource_type, self.old.undeclared_values, path)
        if earlier is ABSENT:
            return self._get_declared(path)
        return earlier

    def _get_declared(self, path: PropertyPath) -> Any:
        record = self.encoder.record
        return self.encoder.encode_value(path, get_element(record.resource_type, record.properties, path))


def _list_template_paths(
    record: ResourceState, result: ComparedResource, open_paths: Sequence[PropertyPath]
) -> list[PropertyPath]:
    """List the paths whose expected value comes from the template, and not from an earlier read.

    After a stack update, cdkd's recorded values at these paths need no correction from the snapshot.
    """
    # A list of attributes, such as a load balancer's, declares only some of them. An open finding at
    # another attribute needs the value that was read, so leave out its list.
    parents = {path[:-1] for path in open_paths if not is_declared(record, path)}
    attribute_lists = {
        path
        for path in parents
        if get_property(record.resource_type, path).spec.kind is ComparisonKind.ATTRIBUTES
    }
    paths = [path for path in result.record.template_paths if path not in attribute_lists]

    # An omitted list of attachments, such as a role's policies, means that the template attaches none.
    attachments = get_type_rules(record.resource_type).detachable
    paths += [path for path in attachments if get_value(record.properties, path) is ABSENT]
    return paths


def _remove_element_key(resource_type: str, path: PropertyPath) -> PropertyPath:
    """Drop the last step of a path if it is the key of a list element, which gives the list's path."""
    if has_elements(get_property(resource_type, path[:-1])):
        return path[:-1]
    return path
