"""Find signs that a live value is needed, so that a revert of a whole stack or resource should keep it.

The value may deny access, belong to another stack or to automation, replace a missing resource, or carry
traffic. For example, a role's declared policy was deleted, and Alice attached another policy to keep the
application running. Detaching her policy would cause an outage, so that removal gets a `Safeguard`.
As in `plan/halves.py`, a critical value does not count as a replacement.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.compare.differ.sibling_values import list_owning_siblings, list_shared_lists
from driftwarden.compare.owners.children import ChildMatcher
from driftwarden.compare.owners.other_stacks import find_foreign_attachments
from driftwarden.core.arns import is_customer_policy
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Kind
from driftwarden.core.managed_stacks import find_managing_tool
from driftwarden.core.model import ABSENT, ForeignResource, PropertyPath, ResourceState
from driftwarden.core.selector import ResourceSelector
from driftwarden.core.severity import SeverityLevel
from driftwarden.properties.rules.elements import get_element, get_property, replace_element
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.read.children import ChildReadContext
from driftwarden.remediation.safeguards.deleted_resources import DeletionChecker
from driftwarden.remediation.safeguards.model import Safeguard
from driftwarden.remediation.safeguards.patterns import (
    list_denials,
    loses_automation_marker,
    loses_blocking_field,
    loses_deny_statement,
)
from driftwarden.remediation.safeguards.stand_in_rules import RULE_LISTS, match_rules
from driftwarden.resources.registry import can_recreate, get_declared_properties, locate_in_parent
from driftwarden.resources.skipped import is_skipped
from driftwarden.resources.spec.children import ChildCollection
from driftwarden.resources.spec.warnings import list_cases, select_case
from driftwarden.scan.resource.result import EvaluatedResource
from driftwarden.scan.resource.scanner import ResourceScanner

_DENIES: Final = Safeguard(
    "denial",
    "the revert removes a block on access",
    SeverityLevel.HIGH,
    "blocked access is possible again. Check that nobody added the block to contain an incident",
    reopens_access=True,
    restates=("A-BOUND", "A-DENY", "P-PAB", "P-WAF-RULE"),
)
_REPLACES: Final = Safeguard(
    "replacement",
    "the live value may replace a declared resource that is missing",
    SeverityLevel.HIGH,
    "the stack may be left with neither the live value nor the missing resource that it may have replaced. "
    "Find out why the declared resource is missing, and restore it first unless it was removed on purpose",
)
_RELEASED: Final = Safeguard(
    "release",
    "the template has the service's first revision, and later releases do not update it",
    SeverityLevel.HIGH,
    "every release since the stack was deployed is rolled back. To keep them, release the last good revision "
    "instead",
)
_HAS_AUTOMATION_MARKER: Final = Safeguard(
    "toolMarker",
    "the live value contains text which suggests that other automation manages it",
    SeverityLevel.MEDIUM,
    "automation that may have added the value may fail or add the value again. Check what manages the value "
    "before you revert",
)


def _is_critical(difference: Difference) -> bool:
    return difference.severity is not None and difference.severity.level is SeverityLevel.CRITICAL


def _may_replace(added: Difference, deleted: ResourceState) -> bool:
    """Return whether an added list element may do the job of a deleted resource that declared an element."""
    if _is_critical(added):
        return False
    if added.path[:1] not in RULE_LISTS:
        return True
    level = added.severity.level if added.severity else None
    stand_ins, _ = match_rules({"": (added.live, level)}, {"": deleted.properties})
    return bool(stand_ins)


class LiveValueChecker:
    """Checks whether the live values that a revert would take away from one resource may be needed.

    `only` is the revert's selection. It shows whether the same revert also recreates a deleted resource.
    """

    def __init__(
        self,
        result: EvaluatedResource,
        scanner: ResourceScanner,
        deletions: DeletionChecker,
        only: ResourceSelector,
    ) -> None:
        self._only = only
        self._result = result
        self._scanner = scanner
        self._deletions = deletions
        self._missing_child_cache: dict[ChildCollection, bool] = {}
        self._deleted_target_cache: dict[str | int, bool] = {}

    def iter_safeguards(self, difference: Difference) -> Iterator[Safeguard]:
        """Yield each reason to keep a difference's live value, most important first.

        A plan shows only the first reason, but stores the kinds of all of them.
        """
        name = ".".join(map(str, difference.path))
        live = difference.live
        expected = difference.expected
        is_removal = expected is ABSENT

        if loses_deny_statement(live, expected) or loses_blocking_field(name, live, expected):
            yield _DENIES
        if difference.kind is Kind.ADDITION:
            yield from self._check_added_child(difference)
        elif is_removal:
            yield from self._check_extra_value(difference)
        if is_removal and not _is_critical(difference) and self._replaces_deleted_target(difference):
            yield _REPLACES
        tool = find_managing_tool(self._scanner.state.ref)
        if tool and tool.is_release(self._result.record.resource_type, difference.path):
            yield _RELEASED
        yield from self._check_declared_warning(difference)
        if loses_automation_marker(name, live, expected):
            yield _HAS_AUTOMATION_MARKER

    def _check_declared_warning(self, difference: Difference) -> Iterator[Safeguard]:
        """Yield a safeguard if the resource type declares that this change of the property is dangerous.

        The change is then reverted only if the user selects it by its own path.
        """
        resource_type = self._result.record.resource_type
        live = self._result.compared.live or {}
        name = str(difference.path[0])
        prop = get_declared_properties(resource_type).get(name)
        if prop is None or not any(item.safeguard for item in list_cases(prop.warn)):
            return
        after = replace_element(resource_type, live, difference.path, difference.expected)
        warning = select_case(prop.warn, after.get(name, ABSENT), live.get(name, ABSENT))
        if warning and warning.safeguard:
            yield Safeguard(
                "typeWarning", warning.safeguard, SeverityLevel.HIGH, warning.text, warning.reopens_access
            )

    def _check_added_child(self, difference: Difference) -> Iterator[Safeguard]:
        """Yield the safeguards against deleting an added child, such as a subscription."""
        if (children := self._result.compared.children) is None:
            return
        collection = children.additions[difference.path].collection
        if list_denials((self._result.compared.live or {}).get("Policies")) and collection.name == "Members":
            yield _DENIES  # A group's denials apply to its members.
        if not _is_critical(difference) and self._has_missing_child(children.read, collection):
            yield _REPLACES
        if isinstance(collection.removal, str):
            return  # The text says why such a child is never deleted.
        if not collection.removal.allows_bulk_revert:
            reason = "the live value may carry traffic or cannot be recreated identically"
            yield Safeguard("child", reason, SeverityLevel.HIGH, collection.removal.warning)

    def _has_missing_child(self, read: ChildReadContext, collection: ChildCollection) -> bool:
        """Return whether `collection` lacks a child resource that this stack or another one declares.

        An added child, such as a subscription, may then be the replacement of the missing child.
        """
        if collection not in self._missing_child_cache:
            context = self._scanner.context
            listed = read.list_children(collection)
            self._missing_child_cache[collection] = any(
                ChildMatcher(collection, self._result.record, resources, context.region).find_missing(listed)
                for resources in (context, context.other_stacks)
            )
        return self._missing_child_cache[collection]

    def _check_extra_value(self, difference: Difference) -> Iterator[Safeguard]:
        """Yield the safeguards against removing an extra value, such as a policy attached to a role."""
        record = self._result.record
        live = self._result.compared.live or {}
        prop = get_property(record.resource_type, (difference.parent or difference).path)
        is_detachment = prop.schema_path in prop.rules.detachable
        if is_detachment and list_denials(live.get("PolicyDocument")):
            yield _DENIES  # The resource is a policy, whose denials would no longer apply to the principal.
        if isinstance(difference.live, str) and is_customer_policy(difference.live):
            yield from self._check_managed_policy(difference.live)

        other_resources_add_elements = prop.schema_path in prop.rules.owned_by
        if other_resources_add_elements:
            if any(_may_replace(difference, other) for other in self._iter_deleted_attachments(prop)):
                yield _REPLACES
            yield from self._check_declared_elements(prop, difference.path)

    def _check_declared_elements(self, prop: PropertyContext, path: PropertyPath) -> Iterator[Safeguard]:
        """Yield a safeguard for each separately declared element of this list that is missing in AWS.

        For example, a stack declares an `AWS::EC2::SecurityGroupIngress` whose rule the group no longer has.
        The extra rule at `path` may be that rule after an edit, so removing it would delete the resource.
        It is another rule if the resource's id no longer exists.
        """
        record = self._result.record
        context = self._scanner.context
        siblings = list_owning_siblings(record, context, prop)
        for other in (*siblings, *find_foreign_attachments(record, prop.name, context.other_stacks)):
            element = locate_in_parent(other.resource_type, other.properties)
            if element is None or element.physical_id != record.physical_id:
                continue
            if get_element(record.resource_type, self._result.compared.live, element.path) is not ABSENT:
                continue
            name = other.logical_id
            if isinstance(other, ForeignResource):
                name += f" of stack {other.stack.name}"
            elif self._deletions.is_deleted(name) or self._is_other_element(other, path):
                continue
            consequence = (
                f"the removed value may be an edited form of {name}, and the revert would then delete that "
                "resource. Revert that resource instead"
            )
            yield replace(_REPLACES, consequence=consequence)

    def _is_other_element(self, sibling: ResourceState, path: PropertyPath) -> bool:
        """Return whether `sibling` still exists in AWS as a list element other than the element at `path`.

        `sibling` is a resource that declares one element, such as an `AWS::EC2::SecurityGroupIngress`. If it
        exists elsewhere in the list, removing the element at `path` does not delete it.
        """
        element = locate_in_parent(sibling.resource_type, self._deletions.read_live(sibling) or {})
        return element is not None and element.path != path

    def _is_put_back(self, sibling: ResourceState) -> bool:
        """Return whether `sibling` was deleted and this revert recreates it, before it removes anything."""
        name = sibling.logical_id
        return self._only.names(name, ()) and can_recreate(sibling) and self._deletions.is_deleted(name)

    def _iter_deleted_attachments(self, prop: PropertyContext) -> Iterator[ResourceState]:
        """Yield the resources attached to this one that were deleted, and that this revert does not recreate.

        An example is a role's `AWS::IAM::Policy`. An extra element of the list `prop` may be its replacement.
        """
        record = self._result.record
        # An inline policy can replace a managed one, and the reverse, so check all such lists.
        for shared_list in (prop, *list_shared_lists(record)):
            for sibling in list_owning_siblings(record, self._scanner.context, shared_list):
                if is_skipped(sibling.resource_type) or self._is_put_back(sibling):
                    continue
                if self._deletions.is_deleted(sibling.logical_id):
                    yield sibling

    def _replaces_deleted_target(self, difference: Difference) -> bool:
        """Return whether the live value may stand in for a declared value that refers to a deleted resource.

        For example, a role's managed policy was deleted, so a revert cannot attach it again, and an added
        inline policy may be its replacement. All lists to which other resources can add elements, such as a
        role's `Policies` and `ManagedPolicyArns`, are therefore checked together.
        """
        record = self._result.record
        shared = {prop.name for prop in list_shared_lists(record)}
        name = difference.path[0]
        related = {name}
        if name in shared or difference.kind is Kind.ADDITION:
            related.update(shared)
        return any(map(self._refers_to_deleted, sorted(related, key=str)))

    def _refers_to_deleted(self, name: str | int) -> bool:
        """Return whether a revertible expected value of a property refers to a deleted resource."""
        if name not in self._deleted_target_cache:
            self._deleted_target_cache[name] = any(
                self._deletions.find_refusal(self._result.record, other)
                for other in self._result.differences
                if other.path[0] == name and other.revertible
            )
        return self._deleted_target_cache[name]

    def _check_managed_policy(self, arn: str) -> Iterator[Safeguard]:
        try:
            iam = self._scanner.access.clients.retrying_client("iam")
            version = iam.get_policy(PolicyArn=arn)["Policy"]["DefaultVersionId"]
            document = iam.get_policy_version(PolicyArn=arn, VersionId=version)["PolicyVersion"]["Document"]
        except BotoCoreError, ClientError:
            # The error names the caller, so it would differ between the planner's and the executor's plan.
            reason = (
                "the revert may remove a block on access (the policy could not be checked, because "
                "iam:GetPolicy or iam:GetPolicyVersion failed)"
            )
            consequence = (
                "any Deny statement in the policy no longer applies. The policy could not be read, so check "
                "it before you revert"
            )
            yield Safeguard("unreadPolicy", reason, SeverityLevel.MEDIUM, consequence)
        else:
            if list_denials(document):
                yield _DENIES
