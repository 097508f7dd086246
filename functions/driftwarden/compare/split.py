"""Compare a resource, and report its lists element by element, each with the stack that may own it.

An element's difference, such as `Tags.team`, has the difference of the whole list as its `parent`.
"""

from collections.abc import Iterator
from dataclasses import replace

from driftwarden.compare.changed_fields import add_fields
from driftwarden.compare.comparison import compare
from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.compare.element_differences import split_difference
from driftwarden.compare.owners.ownership import OwnerFinder
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Kind, Suppression, SuppressionKind
from driftwarden.core.model import Properties, PropertyPath, ResourceState
from driftwarden.core.property_paths import overlaps
from driftwarden.properties.rules.context import ComparisonContext, ComparisonResult
from driftwarden.properties.rules.explain import PathDecision


def find_differences(
    record: ResourceState,
    baseline: Properties,
    live: Properties,
    context: ComparisonContext,
    decisions: list[PathDecision] | None = None,
    *,
    include_foreign: bool = False,
) -> list[Difference]:
    """Compare like `compare`, with the same arguments, but element by element.

    With `include_foreign`, the values that other stacks declare follow as suppressed differences.

    Returns:
        The modified and undeclared values, with unique paths and their changed fields. A list stays whole if
        its elements have no keys, or if a masked key makes it unclear which element differs.
    """
    result = compare(record, baseline, live, context, decisions)
    if result == ComparisonResult() and not result.with_foreign_values:
        return []
    differ = ResourceDiffer.from_record(record, baseline, context)
    owners = OwnerFinder(differ)
    found = [owners.add_element_owner(item) for item in _split_all(differ, live, result)]
    if include_foreign and result.with_foreign_values:
        reported = [item.path for item in found]
        found += _iter_foreign(differ, owners, live, result.with_foreign_values, reported)
    return _hide_secret_parents(found)


def _iter_foreign(
    differ: ResourceDiffer,
    owners: OwnerFinder,
    live: Properties,
    with_foreign_values: ComparisonResult,
    reported: list[PropertyPath],
) -> Iterator[Difference]:
    """Yield the values that other stacks declare, as suppressed differences."""
    for item in _split_all(differ, live, with_foreign_values):
        if overlaps(item.path, reported):
            continue
        if differ.context.ignore_undeclared and item.kind is Kind.UNDECLARED:
            continue
        if names := owners.describe_owners(item, live):
            suppression = Suppression(kind=SuppressionKind.OTHER_STACK, by=f"stack {names}")
            yield replace(item, hides_values=owners.has_secret_declaration(item), suppression=suppression)


def _hide_secret_parents(differences: list[Difference]) -> list[Difference]:
    """Hide each list that has a secret element, because the `parent` of every element holds all of them."""
    secret_lists = set()
    for item in differences:
        if item.parent and item.hides_values and not item.suppression:
            secret_lists.add(item.parent.path)

    result = []
    for item in differences:
        if item.parent and item.parent.path in secret_lists:
            result.append(replace(item, parent=replace(item.parent, hides_values=True)))
        else:
            result.append(item)
    return result


def _split_all(differ: ResourceDiffer, live: Properties, result: ComparisonResult) -> list[Difference]:
    found: dict[PropertyPath, Difference] = {}
    undeclared = [replace(item, kind=Kind.UNDECLARED) for item in result.undeclared]
    for whole in (*result.changes, *undeclared):
        for difference in split_difference(differ, live, whole):
            found.setdefault(difference.path, difference)
    return [add_fields(differ, live, item) for item in found.values()]
