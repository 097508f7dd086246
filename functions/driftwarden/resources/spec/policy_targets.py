"""Read a policy resource that puts a copy of its document on several targets.

For example, an `AWS::SQS::QueuePolicy` can name two queues, and someone can edit either queue's copy.
"""

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.core.arns import get_root_account
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate

EMPTY_POLICY: Final[Mapping[str, Any]] = {"Statement": []}
"""The document of a target whose policy was removed."""


def format_target(kind: str, identifier: str) -> str:
    """Return a target's name in findings, such as `queue/orders`, from its name, URL or ARN."""
    return f"{kind.lower()}/" + re.split("[/:]", identifier)[-1]


def record_copies(context: ResourceRead, copies: Mapping[str, Any], target_count: int) -> Any:
    """Record the copies of a policy with several targets, so that a scan compares each of them.

    Args:
        context: The read of the policy resource.
        copies: The live documents by `format_target`.
        target_count: The number of declared targets, including those without a copy.

    Returns:
        The resource's `PolicyDocument`: the copy that differs most from the declared one. Equality is not
        enough, because AWS normalizes documents.
    """
    if target_count > 1:
        context.policy_copies = copies
    declared = context.properties.get("PolicyDocument") or context.record.baseline.get("PolicyDocument")
    documents = [document for target, document in copies.items() if target not in context.skipped_targets]
    return max(documents or copies.values(), key=lambda document: _count_differences(document, declared))


def is_skipped_target(update: ResourceUpdate, kind: str, identifier: str) -> bool:
    """Return whether a revert must leave a target's copy alone, for example because it was accepted."""
    return format_target(kind, identifier) in update.read_context.skipped_targets


def _count_differences(first: Any, second: Any) -> int:
    leaves = Counter(_iter_leaves(first, ()))
    leaves.subtract(_iter_leaves(second, ()))
    return sum(map(abs, leaves.values()))


def _normalize_scalar(value: Any) -> str:
    """AWS rewrites an account id principal as the account's root ARN, and booleans as strings."""
    text = str(value)
    if isinstance(value, bool):
        return text.lower()
    return get_root_account(text) or text


def _iter_leaves(value: Any, path: tuple[str, ...]) -> Iterator[tuple[str, ...]]:
    """Yield each scalar with its path. Only statements keep their index; other lists are unordered."""
    if isinstance(value, Mapping):
        for key, item in value.items():
            yield from _iter_leaves(item, (*path, key))
    elif isinstance(value, list):
        for index, item in enumerate(value):
            # The first statement has no index, so that it equals one that is not in a list.
            if index > 0 and isinstance(item, Mapping):
                yield from _iter_leaves(item, (*path, str(index)))
            else:
                yield from _iter_leaves(item, path)
    else:
        yield (*path, _normalize_scalar(value))
