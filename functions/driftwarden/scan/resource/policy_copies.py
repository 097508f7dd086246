"""Combine and separate the scan results for the copies of a policy that has several targets.

An `AWS::IAM::Policy` with two roles becomes an inline policy in each. Each role is a target, and its inline
policy is a copy. Someone can edit one copy alone, so each is compared separately.
"""

from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from driftwarden.core.difference import Difference
from driftwarden.core.model import PropertyPath
from driftwarden.core.policy_copies import DOCUMENT, get_target, is_in_document
from driftwarden.scan.resource.result import ComparedResource

NO_TARGET: Final = ""
"""The target of a difference outside the policy's document, such as one in its list of roles."""


def merge_copies(result: ComparedResource, copies: dict[str, ComparedResource]) -> ComparedResource:
    """Return a resource's result with the differences of each copy, in place of those of its one document."""
    differences = [item for item in result.differences if not is_in_document(item.path)]
    secret_values = dict.fromkeys(result.secret_values)
    for target, copy in copies.items():
        differences += assign_target(copy.differences, target)
        secret_values |= dict.fromkeys(copy.secret_values)
    return replace(result, differences=tuple(differences), secret_values=tuple(secret_values), copies=copies)


def assign_target(differences: Iterable[Difference], target: str) -> list[Difference]:
    """Return the differences in the document, as those of one target's copy."""
    return [replace(item, target=target) for item in differences if is_in_document(item.path)]


def isolate_copy(result: ComparedResource, target: str) -> ComparedResource:
    """Return the result as if the policy had only this target."""
    own = tuple(replace(item, target=NO_TARGET) for item in result.differences if item.target == target)
    return replace(result.select_copy(target), differences=own, copies={})


def has_unequal_copies(result: ComparedResource) -> bool:
    """Return whether no single document in a template or in cdkd's state could describe all copies."""
    return len(_list_equal_copies(result)) < len(result.copies)


def _list_equal_copies(result: ComparedResource) -> list[str]:
    """Return the targets whose copy equals the document in `result.live`."""
    document = (result.live or {}).get(DOCUMENT)
    return [target for target, copy in result.copies.items() if copy.live and copy.live[DOCUMENT] == document]


def find_target(result: ComparedResource, path: PropertyPath) -> str:
    """Return the target of an earlier finding from its redacted path."""
    if not is_in_document(path):
        return NO_TARGET
    printed = get_target(path)
    if not printed:
        # The policy had only one target when the finding opened.
        return next(iter(_list_equal_copies(result)), NO_TARGET)
    for target in result.copies:
        if get_target(result.mask_path(Difference(path=(DOCUMENT,), target=target))) == printed:
            return target
    return printed
