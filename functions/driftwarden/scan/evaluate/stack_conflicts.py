"""Finds the differences whose revert would damage another stack, so that none is offered or planned.

For example, the stack App declares a rule of Network's security group, and someone edits that rule in place.
Network then sees an undeclared rule. To remove it would delete App's rule instead of restoring it.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property

from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.compare.owners.duplicate_declarations import declares_value, find_duplicate_policies
from driftwarden.compare.owners.foreign_values import check_policy
from driftwarden.compare.owners.other_stacks import find_foreign_attachments
from driftwarden.compare.owners.shared_property import list_shared_properties
from driftwarden.core.difference import Difference
from driftwarden.core.errors import ReadError
from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.core.formatting.names import format_stack_name, format_untrusted
from driftwarden.core.model import (
    ABSENT,
    ForeignResource,
    LiveResource,
    Properties,
    PropertyPath,
    ReadFailure,
)
from driftwarden.core.policy_copies import DOCUMENT, is_in_document
from driftwarden.core.stacks import StackId, StackRef
from driftwarden.core.unknown_values import has_masked, has_unknown_or_masked
from driftwarden.properties.canonical.policy import has_statements
from driftwarden.properties.rules.elements import get_element
from driftwarden.read.api import create_read_context, run_read
from driftwarden.read.context import ReadContext
from driftwarden.resources.registry import get_compound, locate_in_parent
from driftwarden.resources.spec.compound import Compound
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.scanner import ResourceScanner


class ConflictFinder:
    """Checks the differences of one resource against what other stacks declare."""

    def __init__(self, result: ComparedResource, scanner: ResourceScanner) -> None:
        self._result = result
        self._scanner = scanner
        self._edited_elements: dict[str, dict[PropertyPath, str]] = {}

    def add_conflict(self, difference: Difference) -> Difference:
        """Return the difference with its `stack_conflict`. It may read another stack's resource from AWS."""
        if difference.suppression or difference.owner_stack or difference.stack_conflict:
            return difference
        conflict = ""
        if writers := dict(self._iter_policy_writers(difference)):
            stack = min(writers)
            verb = "may declare" if has_unknown_or_masked(writers[stack]) else "declares"
            if has_masked(list(writers.values())):  # This scan cannot redact another stack's secret.
                difference = replace(difference, hides_values=True)
            conflict = (
                f"stack {format_stack_name(stack)} {verb} the live value of this policy, so the two "
                "stacks overwrite each other. Give the policy a new name in each stack, because renaming or "
                "removing it in one stack also deletes it for the other stack"
            )
        elif difference.expected is ABSENT and difference.path[:-1] in self._differ.root.rules.owned_by:
            name = str(difference.path[0])
            if name not in self._edited_elements:
                self._edited_elements[name] = dict(self._iter_edited_elements(name))
            edited = self._edited_elements[name]
            conflict = edited.get(difference.path) or edited.get((name,), "")
        return replace(difference, stack_conflict=self._scanner.resolver.redactor.redact_text(conflict))

    @cached_property
    def _differ(self) -> ResourceDiffer:
        return ResourceDiffer.from_record(self._result.record, self._result.live or {}, self._scanner.context)

    def _iter_policy_writers(self, difference: Difference) -> Iterator[tuple[StackRef, object]]:
        """Yield each other stack whose policy of the same name has the live document, with its own."""
        if is_in_document(difference.path):
            live = self._result.select_copy(difference.target).live or {}
            for other in find_duplicate_policies(self._differ, difference.target):
                agrees = declares_value(self._differ, other, DOCUMENT, self._result.record.properties)
                if not agrees and self._may_declare(other, live):
                    yield other.stack, other.properties[DOCUMENT]
        elif difference.parent and has_statements(difference.expected):  # One of a role's own `Policies`.
            # The difference lacks the live policy, because the comparison leaves out those of other stacks.
            policy = get_element(self._result.record.resource_type, self._result.live, difference.path)
            for shared in list_shared_properties(self._differ, [difference.path]):
                if shared.check_policy_owners(policy).is_yes:
                    for stack, owner in shared.find_policy_resources(policy).items():
                        yield stack, owner.properties.get(DOCUMENT)

    def _may_declare(self, other: ForeignResource, live: Properties) -> bool:
        """A secret or unresolved part of the other stack's document matches any value."""
        if has_unknown_or_masked(other.properties.get(DOCUMENT)):
            return not check_policy(other, live.get(DOCUMENT), self._scanner.context).is_no
        return declares_value(self._differ, other, DOCUMENT, live)

    def _iter_edited_elements(self, name: str) -> Iterator[tuple[PropertyPath, str]]:
        """Yield the path and conflict of each element of a list that is another stack's edited resource."""
        record = self._result.record
        for other in find_foreign_attachments(record, name, self._scanner.context.other_stacks):
            declared = locate_in_parent(other.resource_type, other.properties)
            if declared is None or declared.physical_id != record.physical_id:
                continue
            if get_element(record.resource_type, self._result.live, declared.path) is ABSENT:
                yield from self._read_element(other, name)

    def _read_element(self, other: ForeignResource, name: str) -> Iterator[tuple[PropertyPath, str]]:
        """Find a resource in its parent's list by its id. If that fails, the path is the whole list's."""
        compound = get_compound(other.resource_type)
        if compound is None:
            return
        owner = f"{format_untrusted(other.logical_id)} of stack {format_stack_name(other.stack)}"
        doubt = f"this may be {owner} after an edit, but that resource"
        context = create_read_context(other, self._scanner.access, {})
        read = None
        if compound.applies_to(other):
            read = run_read(context)
        if isinstance(read, ReadFailure):
            yield (name,), f"{doubt} could not be read. Try again"
        elif isinstance(read, LiveResource) and (element := compound.locate(read.properties)):
            stack = StackId.from_ref(other.stack, self._scanner.context.account_id or "")
            finding_id = compute_finding_id(stack, other.logical_id, compound.name)
            advice = f"Revert that stack's finding {finding_id} instead"
            yield element.path, f"this is {owner} after an edit, which a revert here would delete. {advice}"
        elif not _has_readable_id(compound, context):
            advice = "Revert that stack first, which restores the resource"
            yield (name,), f"{doubt} cannot be looked up by its id. {advice}"


def _has_readable_id(compound: Compound, context: ReadContext) -> bool:
    try:
        return compound.has_readable_id(context)
    except ReadError:
        return False
