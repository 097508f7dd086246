"""Follows the policies that another stack declares with a secret or unknown part.

The comparison has checked their known parts. The others are expected as first read after that stack's
deployment, unless they hold a wildcard, the policy is already a finding, or it changed and is critical.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.compare import ComparisonContext
from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.children import HIDDEN_DECLARATION
from driftwarden.compare.siblings.other_stacks import find_foreign_attachments
from driftwarden.core.answer import NO
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Suppression, SuppressionKind
from driftwarden.core.formatting.names import format_stack_name
from driftwarden.core.property_paths import iter_nodes, iter_strings
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.scan.resource.hashing import ValueEncoder
from driftwarden.scan.resource.rating import DifferenceRater
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.snapshots.document import ForeignPolicySnapshot
from driftwarden.secrets.digests import digest_value

_DEPLOYING: Final = "deploying"
_REASON: Final = "its secret or unknown parts were compared only with an earlier read"


def check_hidden_policies(
    result: ResourceScanResult,
    stored: Mapping[str, ForeignPolicySnapshot],
    encoder: ValueEncoder,
    scanner: ResourceScanner,
) -> tuple[ResourceScanResult, dict[str, ForeignPolicySnapshot]]:
    """Return the result with the unchanged policies suppressed, and the entries to store."""
    # A hash outlives its policy, so that deleting the policy does not make its next document the first.
    differences = list(result.differences)
    entries = {key: old for key, old in stored.items() if old.expected}
    for index, item in enumerate(differences):
        if item.is_expected or not (statements := _list_statements(item.live)):
            continue
        old = stored.get(key := digest_value(result.mask_path(item)))
        revision = _find_revision(item, result, scanner.context)
        current = encoder.hash(statements, is_secret=True) if revision else None
        if old and old.revision and revision == _DEPLOYING:
            revision = old.revision
        is_expected = old is None or old.expected == current
        is_updated = old and old.revision not in ("", revision)
        if current and (
            is_expected or (is_updated and not DifferenceRater(scanner).is_critical(result, item))
        ):
            entries[key] = ForeignPolicySnapshot(expected=current, revision=revision)
            suppression = Suppression(
                kind=SuppressionKind.OTHER_STACK, by=f"stack {item.owner_stack}", reason=_REASON
            )
            differences[index] = replace(item, suppression=suppression, is_foreign=NO, owner_stack="")
        elif not item.is_foreign.awaits_deployment:
            entries[key] = ForeignPolicySnapshot(expected=old.expected if old else "")
        elif old:
            entries[key] = old
    return replace(result, differences=tuple(differences)), entries


def _find_revision(item: Difference, result: ResourceScanResult, context: ComparisonContext) -> str:
    """Return the revision of the stack that declares the policy's known parts and wildcards, or ""."""
    if item.is_foreign != HIDDEN_DECLARATION:
        return ""
    for other in find_foreign_attachments(result.record, str(item.path[0]), context.other_stacks):
        declared = _list_statements(other.properties)
        is_owner = format_stack_name(other.stack) == item.owner_stack
        if (
            is_owner
            and declared
            and _count_wildcards(_list_statements(item.live)) <= _count_wildcards(declared)
        ):
            return other.stack_revision or _DEPLOYING
    return ""


def _list_statements(value: Any) -> list[Any]:
    documents = filter(is_policy, map(try_parse_json, iter_nodes(value)))
    return [item for found in documents for item in list_or_empty(found["Statement"]) or [found["Statement"]]]


def _count_wildcards(statements: list[Any]) -> Counter[tuple[str, str]]:
    """Count the values that stand for all actions of a service, all resources or all principals."""
    return Counter(
        (name, text)
        for statement in statements
        for name, value in (statement.items() if isinstance(statement, Mapping) else ())
        for text in iter_strings(value)
        if text.rpartition(":")[2] == "*"
    )
