"""Detects edits of a policy that another stack attaches, if its template has a secret or unknown part.

Suppose that another stack gives our role a policy whose `Resource` is a `NoEcho` parameter. The comparison
has checked the known parts, but reports the policy because it cannot check the `Resource`. To avoid a
permanent false finding, we store a hash of the live policy, and suppress the difference if one of these
holds:

- This is the first read of the policy.
- The policy still has the stored hash.
- The other stack was updated since the last scan, and `find_origin` takes that as the explanation.

A policy with more wildcards than its template is never suppressed.

A *revision* identifies one update of the other stack. An entry is stored without a revision while its policy
is a finding, so that no later update can explain the edit.
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.compare.owners.child_contents import PARTLY_UNKNOWN_DECLARATION
from driftwarden.compare.owners.other_stacks import find_foreign_attachments
from driftwarden.core.answer import NO
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Suppression, SuppressionKind
from driftwarden.core.formatting.names import format_stack_name
from driftwarden.core.property_paths import iter_nodes, iter_strings
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.canonical.policy import is_policy
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.scan.resource.hashing import ValueEncoder
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.snapshots.origin import DeploySignal, OriginFinder
from driftwarden.scan.snapshots.storage.document import ForeignPolicySnapshot
from driftwarden.secrets.output.declaration_hashes import hash_value

_DEPLOYING: Final = "deploying"
_REASON: Final = "the policy's secret or unknown parts were compared only with an earlier scan"


def check_partly_unknown_policies(
    result: ComparedResource,
    stored: Mapping[str, ForeignPolicySnapshot],
    encoder: ValueEncoder,
    context: ComparisonContext,
    origins: OriginFinder,
) -> tuple[ComparedResource, dict[str, ForeignPolicySnapshot]]:
    """Suppress the differences for policies that another stack declares with secret or unknown parts.

    Such a policy cannot be fully checked against that stack's template, so its hash is compared between
    scans. It stays a finding if it changed without an update of that stack, or has more wildcards than
    declared.

    Returns:
        The result with those differences suppressed, and the hashes to store, by the hash of their path.
    """
    differences = list(result.differences)
    # Keep the hash of a deleted policy. Otherwise a recreated policy would be trusted as a first read.
    entries = {key: old for key, old in stored.items() if old.expected}
    for index, item in enumerate(differences):
        if item.is_expected or not _list_statements(item.live):
            continue
        key = hash_value(result.mask_path(item))
        old = stored.get(key)
        if trusted := _build_trusted_entry(item, old, result, encoder, context, origins):
            entries[key] = trusted
            suppression = Suppression(
                kind=SuppressionKind.OTHER_STACK, by=f"stack {item.owner_stack}", reason=_REASON
            )
            differences[index] = replace(item, suppression=suppression, is_foreign=NO, owner_stack="")
        elif not item.is_foreign.awaits_deployment:
            # The policy is a finding. Without a revision, no later stack update can explain it.
            earlier = old or ForeignPolicySnapshot()
            entries[key] = ForeignPolicySnapshot(expected=earlier.expected)
        elif old:
            entries[key] = old  # Decide after the other stack's deploy.
    return replace(result, differences=tuple(differences)), entries


def _build_trusted_entry(
    item: Difference,
    old: ForeignPolicySnapshot | None,
    result: ComparedResource,
    encoder: ValueEncoder,
    context: ComparisonContext,
    origins: OriginFinder,
) -> ForeignPolicySnapshot | None:
    """Return the hash to store if a live policy counts as deployed by another stack, or None to report it.

    That stack must declare the policy's known parts, and no fewer wildcards. The policy must also be read for
    the first time, be unchanged, or have changed with an update of that stack without being critical.
    """
    revision = _find_revision(item, result, context)
    if not revision:
        return None
    live_hash = encoder.hash(_list_statements(item.live), is_secret=True)
    if not live_hash:
        return None
    # An unfinished stack update explains no change yet, so keep the last revision.
    if old and old.revision and revision == _DEPLOYING:
        revision = old.revision

    entry = ForeignPolicySnapshot(expected=live_hash, revision=revision)
    if old is None or old.expected == live_hash:
        return entry
    signal = DeploySignal.NONE
    if old.revision not in ("", revision):
        signal = DeploySignal.OWNER_DEPLOYED
    if origins.find(result, [item], signal).is_deploy:
        return entry
    return None


def _find_revision(item: Difference, result: ComparedResource, context: ComparisonContext) -> str:
    """Return an id of the last update of the stack that declares a policy, unless wildcards were added.

    Returns:
        `_DEPLOYING` if that stack has no revision at the moment. "" if no stack declares the policy's known
            parts, or if the live policy has more wildcards than the declaration.
    """
    if item.is_foreign != PARTLY_UNKNOWN_DECLARATION:
        return ""
    for other in find_foreign_attachments(result.record, str(item.path[0]), context.other_stacks):
        declared = _list_statements(other.properties)
        is_owner = format_stack_name(other.stack) == item.owner_stack
        if not (is_owner and declared):
            continue
        if _count_wildcards(_list_statements(item.live)) <= _count_wildcards(declared):
            return other.stack_revision or _DEPLOYING
    return ""


def _list_statements(value: Any) -> list[Any]:
    """List the statements of all policy documents in a value."""
    statements: list[Any] = []
    for node in iter_nodes(value):
        document = try_parse_json(node)
        if is_policy(document):
            statements += list_or_empty(document["Statement"]) or [document["Statement"]]
    return statements


def _count_wildcards(statements: list[Any]) -> Counter[tuple[str, str]]:
    """Count the values that stand for all actions of a service, all resources or all principals."""
    counts: Counter[tuple[str, str]] = Counter()
    for statement in statements:
        if not isinstance(statement, Mapping):
            continue
        for name, value in statement.items():
            for text in iter_strings(value):
                if text == "*" or text.endswith(":*"):
                    counts[name, text] += 1
    return counts
