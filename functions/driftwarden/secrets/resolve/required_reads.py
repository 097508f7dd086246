"""Determine which secrets and parameters a scan must read. This module makes no AWS calls.

A token such as `{{resolve:secretsmanager:db}}` needs no read if it is used only where AWS returns nothing to
compare it with, as in a database's `MasterUserPassword`.
"""

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from driftwarden.compare.coverage import list_unneeded_paths
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.model import NotComparedCause, Properties, ResourceState, StackState
from driftwarden.secrets.by_path.mask import get_nested_value
from driftwarden.secrets.resolve.fetch import (
    SecretLocation,
    UnresolvedReference,
)
from driftwarden.secrets.text.references import (
    DynamicReference,
    RegionProblem,
    get_reference_region,
    iter_tokens,
    list_references,
    may_contain_secrets,
)

NOT_READ_YET: Final[Properties] = {}
"""The live properties to assume before a read: no write-only value was returned."""


def get_record_tokens(record: ResourceState) -> tuple[str, ...]:
    """Return the distinct dynamic references in a resource's template and capture."""
    if not may_contain_secrets(record):
        return ()
    property_maps = (record.properties, record.cdkd_capture or {})
    return tuple(dict.fromkeys(token for properties in property_maps for token in iter_tokens(properties)))


def get_needed_tokens(record: ResourceState, live: Properties) -> tuple[str, ...]:
    """Return a resource's references, except those used only at write-only paths that `live` lacks."""
    tokens = get_record_tokens(record)
    if not tokens:
        return tokens

    unneeded: Counter[str] = Counter()
    for path in list_unneeded_paths(record, live):
        unneeded.update(iter_tokens(get_nested_value(record.properties, path)))

    elsewhere = Counter(iter_tokens(record.properties)) - unneeded
    return tuple(token for token in tokens if token in elsewhere or token not in unneeded)


def get_required_reads(state: StackState) -> tuple[SecretLocation, ...]:
    """Return the secrets and parameters that a scan of a stack needs, sorted and deduplicated.

    The batch actions are optional: without them, secrets are read individually. `kms:Decrypt` is needed only
    for values encrypted with a customer managed key.
    """
    locations = (locate_secret(item, state) for item in iter_stack_references(state, only_needed=True))
    reads = {
        replace(location, stage="", version="")
        for location in locations
        if isinstance(location, SecretLocation)
    }
    return tuple(sorted(reads))


def iter_stack_references(state: StackState, *, only_needed: bool) -> Iterator[DynamicReference]:
    """Yield the references of a stack's resources, with duplicates."""
    for record in state.records.values():
        if only_needed:
            tokens = get_needed_tokens(record, NOT_READ_YET)
        else:
            tokens = get_record_tokens(record)
        yield from list_references(record, tokens)


def locate_secret(reference: DynamicReference, state: StackState) -> SecretLocation | UnresolvedReference:
    """Return the secret or parameter to fetch for a reference, or why there is none."""
    if not reference.resolvable:
        return UnresolvedReference(
            cause=NotComparedCause.UNRESOLVED_TOKEN,
            reason=(
                f"{escape_controls(reference.text)} is never resolved by Driftwarden. To have the value "
                "compared, use a secretsmanager or ssm reference. A revert keeps the live value"
            ),
        )
    region = get_reference_region(reference, state)
    if isinstance(region, RegionProblem):
        return build_refusal(reference, region.value)

    stage = reference.stage
    if stage == "AWSCURRENT" and not reference.version:
        stage = ""  # This is the default, and a location without a stage can be fetched in a batch.
    return SecretLocation(reference.service, region, reference.name, stage, reference.version)


def build_refusal(reference: DynamicReference, reason: str) -> UnresolvedReference:
    """Return a failure. `reason` completes a sentence that starts with the reference."""
    return UnresolvedReference(reason=f"{escape_controls(reference.text)} {reason}")
