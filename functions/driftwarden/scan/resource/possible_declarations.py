"""Tells whether a stack may declare a child for which no declaration was found.

For example, a topic's subscription can belong to a stack that we cannot read, or whose deploy is running.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from driftwarden.compare import ComparisonContext
from driftwarden.compare.child_contents import HIDDEN_DECLARATION
from driftwarden.compare.children import ChildMatcher
from driftwarden.compare.foreign_values import DeclarationLookup, is_being_removed, iter_declarations
from driftwarden.compare.uncertain_children import find_uncertain_children
from driftwarden.core.answer import Answer, combine_any
from driftwarden.core.unknown_values import has_masked
from driftwarden.resources.spec.children import Child, ChildCollection
from driftwarden.resources.spec.sdk_calls import SDK_CALL_TYPE
from driftwarden.scan.read.children import ChildReadContext


class PossibleDeclaration(NamedTuple):
    """Whether a stack may declare a child that has no known owner.

    Attributes:
        answer: Unknown if, for example, a stack that could declare the child cannot be read.
        has_secret: Whether the declaration contains a secret, so that the child's values must be hidden.
    """

    answer: Answer
    has_secret: bool = False


def find_possible_declarations(
    collection: ChildCollection, children: Sequence[Child], read: ChildReadContext, context: ComparisonContext
) -> list[PossibleDeclaration]:
    """Check the stacks that are unreadable, and the resources that are hidden, failed or unfinished."""
    if not children:
        return []
    types = [declaration.resource_type for declaration in collection.declared_by]
    if collection.created_by:
        others = list(iter_declarations(context, *types, SDK_CALL_TYPE))
    else:
        others = list(iter_declarations(context, *types))

    # An unread stack, or a resource that is being removed, may explain any child.
    removed = [other.is_deployed for other in others if is_being_removed(other)]
    common_answer = combine_any([*removed, context.other_stacks.check_unread(*types)])
    found = [PossibleDeclaration(common_answer) for _ in children]

    # The other resources explain only the children that they may match.
    for is_deployed in dict.fromkeys(other.is_deployed for other in others):
        matcher = ChildMatcher(collection, read.record, DeclarationLookup(context, is_deployed), read.region)
        for index, match in _match_children(matcher, children, is_deployed).items():
            earlier = found[index]
            answer = combine_any([earlier.answer, match.answer])
            found[index] = PossibleDeclaration(answer, earlier.has_secret or match.has_secret)
    return found


def _match_children(
    matcher: ChildMatcher, children: Sequence[Child], is_deployed: Answer
) -> dict[int, PossibleDeclaration]:
    """Return the possible matches with the resources that have one value of `is_deployed`, by child index."""
    answer = HIDDEN_DECLARATION
    owners = {}
    if is_deployed.is_unknown:
        answer = is_deployed
        owners = dict(enumerate(matcher.find_declarations(children)))

    matches = {}
    for index, is_uncertain in enumerate(find_uncertain_children(matcher, children)):
        if owner := owners.get(index):
            matches[index] = PossibleDeclaration(answer, has_secret=has_masked(owner.properties))
        elif is_uncertain:
            matches[index] = PossibleDeclaration(answer)
    return matches
