"""Find out whether another resource of the new template declares something that was added by hand.

For example, someone adds a rule to a security group, and the new template has a separate
`AWS::EC2::SecurityGroupIngress` for that rule.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from enum import Enum, auto

from driftwarden.compare.owners.children import ChildMatcher
from driftwarden.compare.owners.foreign_values import check_child
from driftwarden.compare.split import find_differences
from driftwarden.core.difference import Difference
from driftwarden.core.findings import SuppressionKind
from driftwarden.core.model import ForeignResource, OtherStacks, ResourceState
from driftwarden.core.stacks import StackRef
from driftwarden.core.unknown_values import has_unknown
from driftwarden.keep.template.changes import Action, ResourceChange
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.resources.registry import needs_import
from driftwarden.resources.spec.children import Child, ChildCollection
from driftwarden.resources.spec.sdk_calls import get_lookup_type
from driftwarden.scan.resource.result import ComparedResource


class OtherDeclaration(Enum):
    """Whether another resource declares an added value."""

    NONE = auto()
    SAME_VALUE = auto()
    DIFFERENT_VALUE = auto()
    """It declares another value, or one that cannot be confirmed to match."""
    NOT_IMPORTED = auto()
    """The deploy would create what exists already, such as a route, which fails whatever the values are."""


class WrittenResources(OtherStacks):
    """Presents the resources that a deploy writes as if another stack declared them.

    A scan already checks whether another stack's resource explains a live value, such as an added ingress
    rule. This lets `match_other_declaration` use that check for the new template's own resources.
    """

    def __init__(self, changes: Mapping[str, ResourceChange], ref: StackRef) -> None:
        self._changes = changes
        self._resources: list[ForeignResource] = []
        for logical_id, change in changes.items():
            if change.record is None or change.is_untouched:
                continue
            resource = ForeignResource(
                stack=ref,
                logical_id=logical_id,
                resource_type=change.record.resource_type,
                physical_id=change.record.physical_id,
                properties=change.record.properties,
            )
            self._resources.append(resource)

    def find_by_type(self, *type_names: str) -> Iterator[ForeignResource]:
        return (record for record in self._resources if get_lookup_type(record) in type_names)

    def is_created(self, logical_id: str) -> bool:
        """Return whether the deploy creates a resource in AWS, as opposed to updating or importing it."""
        change = self._changes[logical_id]
        return change.action in (Action.CREATE, Action.REPLACE) and not change.is_imported


def match_other_declaration(
    compared: ComparedResource,
    difference: Difference,
    written: WrittenResources,
    stack_context: ComparisonContext,
) -> OtherDeclaration:
    """Compare an added rule, policy or child with the written resource that declares it."""
    if compared.live is None or compared.resolved_baseline is None:
        return OtherDeclaration.NONE
    context = replace(stack_context, other_stacks=written)

    addition = None
    if compared.children:
        addition = compared.children.additions.get(difference.path)
    if addition and addition.child:
        return _match_child(addition.collection, addition.child, compared.record, written, context)

    values = compared.resolved_baseline.values
    for item in find_differences(compared.record, values, compared.live, context, include_foreign=True):
        if item.path != difference.path:
            continue
        # A matching declaration suppresses the difference. One that differs is only named as its owner.
        if item.suppression and item.suppression.kind is SuppressionKind.OTHER_STACK:
            return OtherDeclaration.SAME_VALUE
        if item.owner_stack:
            return OtherDeclaration.DIFFERENT_VALUE
    return OtherDeclaration.NONE


def _match_child(
    collection: ChildCollection,
    child: Child,
    parent: ResourceState,
    written: WrittenResources,
    context: ComparisonContext,
) -> OtherDeclaration:
    matcher = ChildMatcher(collection, parent, written, context.region)
    (owner,) = matcher.find_declarations([child])
    if owner is None:
        return OtherDeclaration.NONE
    imported_types = [item.resource_type for item in collection.declared_by if needs_import(item)]
    if owner.resource_type in imported_types and written.is_created(owner.logical_id):
        return OtherDeclaration.NOT_IMPORTED
    if not has_unknown(owner.properties) and check_child(collection, child, owner, context).is_yes:
        return OtherDeclaration.SAME_VALUE
    return OtherDeclaration.DIFFERENT_VALUE
