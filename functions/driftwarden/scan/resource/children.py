"""Add a resource's undeclared children to the result of comparing its properties.

A child is something attached to a resource, such as a role's inline policy, and a collection is one kind of
child. An addition is a child that no stack declares. Some children also appear in a property of their parent,
so this module avoids reporting one edit twice.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from driftwarden.compare import ComparisonContext
from driftwarden.core.findings import Gap, GapCause, Kind, ResourceResult
from driftwarden.core.model import NotComparedCause, Outcome, Path
from driftwarden.resources.spec.children import ChildCollection, ParentType
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.scan.resource.additions import ScannedChildren
from driftwarden.scan.resource.collection_scan import CollectionScan
from driftwarden.scan.resource.result import ResourceScanResult


def scan_children(
    result: ResourceScanResult,
    children: ScannedChildren,
    parent_type: ParentType,
    context: ComparisonContext,
    *,
    keeps_lists: bool,
) -> ResourceScanResult:
    """List the children of a resource, and return its result with their additions and gaps.

    Args:
        result: The comparison of the resource's own properties.
        children: An empty record, which this function fills.
        parent_type: The declaration of the resource's type.
        context: The resource's stack.
        keeps_lists: Whether to also report a list property that differs only by the additions.
    """
    # Skip a collection if the property that also holds it has a finding, or if it cannot be compared.
    reported = {item.path[0] for item in result.differences if not item.suppression}
    skipped = {gap.path for gap in result.resource.gaps}
    for collection in parent_type.children:
        if collection.is_costly and children.read.omits_costly_reads:
            children.abridged.add(collection.name)
        elif collection.unless_reported not in reported and (collection.name,) not in skipped:
            CollectionScan(collection, children, context).run()

    # A list such as a role's `Policies` can show the same edit as the additions do.
    duplicates = _find_duplicates(children, parent_type.children)
    keeps_duplicates = keeps_lists and (children.failures or children.additions)
    differences = []
    for item in result.differences:
        is_reported_change = item.kind is Kind.MODIFIED and not item.suppression
        if item.path not in duplicates or (keeps_duplicates and is_reported_change):
            differences.append(item)
    differences += (addition.difference for addition in children.additions.values())
    differences += children.foreign

    if children.failures:
        duplicates = frozenset()  # The list may have an addition that was not listed.
    return replace(
        result,
        resource=_add_gaps(children, result.resource),
        differences=tuple(differences),
        children=children,
        duplicate_paths=duplicates,
    )


def _find_duplicates(children: ScannedChildren, collections: Sequence[ChildCollection]) -> frozenset[Path]:
    """Return the parent's inline lists that lack no expected element, so differ only by additions."""
    expected = {**children.read.properties, **children.baseline.values}
    duplicates: set[Path] = set()
    for collection in collections:
        name = collection.inline_list
        if not name:
            continue
        live = children.read.get(f"live.{name}", [])
        if isinstance(live, list) and all(item in live for item in list_or_empty(expected.get(name))):
            duplicates.add((name,))
    return frozenset(duplicates)


def _add_gaps(children: ScannedChildren, resource: ResourceResult) -> ResourceResult:
    """Return the parent's result with the collections that were not compared."""
    unlisted = [Gap(path=(name,), cause=GapCause.UNLISTED, fixable=True) for name in children.failures]
    resource = replace(resource, gaps=(*resource.gaps, *children.gaps, *unlisted))
    if not children.failures:
        return resource

    reasons = [f"{name} not compared: {reason}" for name, reason in children.failures.items()]
    if resource.reason:
        reasons.insert(0, resource.reason)
    cause = NotComparedCause.READ_FAILED
    if resource.cause is NotComparedCause.REFUSED:
        cause = NotComparedCause.REFUSED
    return replace(resource, outcome=Outcome.NOT_COMPARED, cause=cause, reason=" ".join(reasons))
