"""Add a resource's undeclared children to the result of comparing its properties.

A child is something attached to a resource, such as a role's inline policy, and a collection is one kind of
child. An addition is a child that no stack declares. Some children also appear in a property of their parent,
so this module avoids reporting one edit twice.
"""

from __future__ import annotations

from dataclasses import replace

from driftwarden.core.findings import Kind
from driftwarden.resources.spec.children import ParentType
from driftwarden.scan.resource.additions import AdditionScan
from driftwarden.scan.resource.result import ResourceScanResult


def scan_children(
    result: ResourceScanResult, children: AdditionScan, parent_type: ParentType, *, keeps_lists: bool
) -> ResourceScanResult:
    """List the children of a resource, and return its result with their additions and gaps.

    Args:
        result: The comparison of the resource's own properties.
        children: The scan to run.
        parent_type: The declaration of the resource's type.
        keeps_lists: Whether to also report a list property that differs only by the additions.
    """
    # Skip a collection if the property that also holds it has a finding, or if it cannot be compared.
    reported = {item.path[0] for item in result.differences if not item.suppression}
    skipped = {gap.path for gap in result.resource.gaps}
    collections = [
        collection
        for collection in parent_type.children
        if collection.unless_reported not in reported and (collection.name,) not in skipped
    ]
    children.run(collections)

    # A list such as a role's `Policies` can show the same edit as the additions do.
    duplicates = children.find_duplicates(parent_type.children)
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
        resource=children.add_gaps(result.resource),
        differences=tuple(differences),
        children=children,
        duplicate_paths=duplicates,
    )
