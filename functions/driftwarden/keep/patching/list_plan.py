"""Plan the change of a list in a template, so that most of its elements keep their text.

To turn `[a, b]` into `[b, a]`, `a` is kept, `b` is removed, and `b` is inserted again before `a`.
"""

from collections.abc import Sequence
from typing import Any, NamedTuple

from driftwarden.keep.text.editing import TemplateOperation
from driftwarden.keep.values.pairing import pair_elements


class Element(NamedTuple):
    """An element of the list in the file, and the value to which its expression resolves."""

    position: int
    expression: Any
    value: Any


class KeptElement(NamedTuple):
    """An element that stays in its place. Its value may change."""

    element: Element
    new_value: Any


class Insertion(NamedTuple):
    """A value that goes before the file's element at `position`. One that has moved has `old_expression`."""

    position: int
    value: Any
    old_expression: Any


class ListPlan(NamedTuple):
    """The changes of one list. All positions are those of the unchanged file."""

    kept: list[KeptElement]
    inserted: list[Insertion]
    removed: list[Element]


def plan_list_change(elements: Sequence[Element], new: Sequence[Any], end_position: int) -> ListPlan:
    """Plan the changes that give a list the values `new`.

    Args:
        elements: The list in the file, without the elements that resolve to `AWS::NoValue`.
        new: The values that it must have.
        end_position: The length of the list in the file, with those elements.
    """
    old_expressions = {}  # By index in `new`.
    kept: dict[int, Element] = {}  # By index in `new`.
    for old_index, new_index in pair_elements([element.value for element in elements], new).items():
        old_expressions[new_index] = elements[old_index].expression
        stays_in_order = new_index > max(kept, default=-1)
        if stays_in_order:
            kept[new_index] = elements[old_index]

    inserted = []
    for new_index, value in enumerate(new):
        if new_index not in kept:
            following = [element.position for index, element in kept.items() if index > new_index]
            position = min(following, default=end_position)
            inserted.append(Insertion(position, value, old_expressions.get(new_index)))

    return ListPlan(
        kept=[KeptElement(element, new[index]) for index, element in kept.items()],
        inserted=inserted,
        removed=[element for element in elements if element not in kept.values()],
    )


def order_list_operations(
    removals: Sequence[TemplateOperation], insertions: Sequence[TemplateOperation]
) -> list[TemplateOperation]:
    """Return the operations from the list's end to its start, so that none shifts the next one's position."""
    # The sort is stable. At one position, the removal comes first, or it would hit an inserted element.
    # The insertions follow from last to first, because each goes before the previous one.
    return sorted([*removals, *reversed(insertions)], key=lambda operation: operation.path[-1], reverse=True)
