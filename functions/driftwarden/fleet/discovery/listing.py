"""Lists the stacks of a state source.

A state source is an account's CloudFormation, or a cdkd state bucket. A stack's revision is a text that
changes with each deploy.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase
from functools import partial
from itertools import filterfalse
from typing import Final, Self

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error, is_denied
from driftwarden.aws.errors import is_server_error
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.deployment_settings import advise_change
from driftwarden.core.errors import DriftwardenError, StateBucketNotFound, StateError
from driftwarden.core.formatting.names import format_count
from driftwarden.core.model import REGION_PATTERN
from driftwarden.core.stack_query import is_pattern
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.fleet.discovery.sources import StateSource
from driftwarden.scan.sources import open_source
from driftwarden.state.cloudformation.source import CloudFormationSource
from driftwarden.state.source import StackSource
from driftwarden.storage.keys import encode_segment

_DENIED_REGION: Final = "A service control policy denies cloudformation:ListStacks there."
WHOLE_SOURCE: Final = ""
"""Takes the place of the region in a problem that affects all regions."""
_MAX_CONCURRENT_REGIONS: Final = 8
_MAX_KEY_BYTES: Final = 512


@dataclass(frozen=True, slots=True)
class StackListing:
    """The stacks that were found.

    Attributes:
        problems: Why there may be more stacks, by region or under `WHOLE_SOURCE`.
        denied: The keys of the problems that are denials.
        blocked_regions: The regions that a service control policy denies.
        revisions: The revision of each stack, by region and name.
        invalid: Describes the stacks that were left out for their name or region.
        nested: In a listing of root stacks, the others under their names in CloudFormation.
    """

    refs: Sequence[StackRef]
    problems: Mapping[str, str] = field(default_factory=dict)
    revisions: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    invalid: str = ""
    nested: Sequence[StackRef] = ()
    denied: Sequence[str] = ()
    blocked_regions: Sequence[str] = ()

    @classmethod
    def from_error(cls, error: Exception, reason: str, region: str = WHOLE_SOURCE) -> Self:
        """Return the empty listing of a source or region that could not be read."""
        if is_denied(error):
            return cls((), {region: reason}, denied=[region])
        return cls((), {region: reason})

    @property
    def has_failed(self) -> bool:
        """Whether there is a problem with the whole source, such as a role that cannot be assumed."""
        return WHOLE_SOURCE in self.problems


def list_source_stacks(source: StateSource, clients: Clients, *, only_roots: bool = False) -> StackListing:
    """List a state bucket, or CloudFormation in each selected region. Stack names are not filtered.

    A missing default bucket has no stacks, unless the source is required. With `only_roots`, CloudFormation
    needs only `ListStacks`, and the listing has no revisions.

    Raises:
        DriftwardenError: The account, the state bucket or the list of regions is inaccessible.
    """
    if source.kind == SourceKind.CDKD:
        store = open_source(
            source.kind, clients, state_bucket=source.state_bucket, state_prefix=source.state_prefix
        )
        try:
            return _list_store(store)
        except StateBucketNotFound:
            if source.is_required or source.state_bucket:
                raise
            return StackListing(())
    regions = _select_regions(source, clients)
    listings = map_concurrently(
        partial(_list_region, clients, only_roots=only_roots), regions, _MAX_CONCURRENT_REGIONS
    )
    return StackListing(
        sorted(ref for listing in listings for ref in listing.refs),
        {region: text for listing in listings for region, text in listing.problems.items()},
        {region: found for listing in listings for region, found in listing.revisions.items()},
        nested=[ref for listing in listings for ref in listing.nested],
        denied=[region for listing in listings for region in listing.denied],
        blocked_regions=[region for listing in listings for region in listing.blocked_regions],
    )


def is_valid_ref(ref: StackRef) -> bool:
    """Return whether a stack fits a scan request and the keys of its reports. Its region may be missing."""
    is_region = not ref.region or re.fullmatch(REGION_PATTERN, ref.region)
    is_short = len(encode_segment(ref.region + ref.name)) <= _MAX_KEY_BYTES
    return bool(is_region) and is_short and ref.has_unique_key


def omit_invalid(source: StateSource, listing: StackListing) -> StackListing:
    """Keep the stacks that the source selects and that can be scanned. Anyone can name a state file."""
    selected = list(filter(source.includes, listing.refs))
    refs = list(filter(is_valid_ref, selected))
    invalid = list(filterfalse(is_valid_ref, selected))
    regions = {ref.region for ref in refs}
    text = ""
    if invalid:
        text = (
            f"{format_count(len(invalid), 'stack')} with an invalid region or name, such as "
            f"{invalid[0].name[:80]!a} in {invalid[0].region[:40]!a}. Delete them, or narrow `include`."
        )
    revisions = {region: found for region, found in listing.revisions.items() if region in regions}
    return replace(listing, refs=refs, revisions=revisions, invalid=text)


def list_readable_stacks(source: StateSource, clients: Clients, *, only_roots: bool = False) -> StackListing:
    """Like `list_source_stacks`, but an inaccessible source is a problem of the listing."""
    try:
        return list_source_stacks(source, clients, only_roots=only_roots)
    except DriftwardenError as error:
        return StackListing((), {WHOLE_SOURCE: str(error)})


def _list_store(store: StackSource) -> StackListing:
    stacks = store.list_revisions()
    revisions: dict[str, dict[str, str]] = {}
    for ref, revision in stacks.items():
        revisions.setdefault(ref.region, {})[ref.name] = revision
    return StackListing(tuple(stacks), revisions=revisions)


def _list_roots(store: CloudFormationSource, region: str) -> StackListing:
    stacks = store.get_catalog(region).list_by_arn()
    roots = []
    nested = []
    for stack in stacks.values():
        ref = StackRef(stack.name, region, store.kind)
        if stack.parent_arn in stacks:
            nested.append(ref)
        else:
            roots.append(ref)
    return StackListing(roots, nested=nested)


def _list_region(clients: Clients, region: str, *, only_roots: bool) -> StackListing:
    store = open_source(SourceKind.CLOUDFORMATION, clients, regions=[region])
    try:
        if only_roots and isinstance(store, CloudFormationSource):
            return _list_roots(store, region)
        listing = _list_store(store)
    except DriftwardenError as error:  # Includes the time limit of `clients`.
        if is_server_error(error):
            return StackListing((), {region: str(error)})
        advice = f"To skip a region, {_advise_on_regions()}."
        if "service control policy" in str(error.__cause__):
            return StackListing((), {region: f"{_DENIED_REGION} {advice}"}, blocked_regions=[region])
        return StackListing.from_error(error, f"{error} {advice}", region)
    if store.warnings:
        listing = replace(listing, problems={region: " ".join(store.warnings)})
    if isinstance(store, CloudFormationSource) and store.denial:
        listing = replace(listing, denied=[region])
    return listing


def _advise_on_regions() -> str:
    return advise_change("set `regions` to the regions that you use")


def _select_regions(source: StateSource, clients: Clients) -> list[str]:
    patterns = {region for _, region in source.include}
    if not any(map(is_pattern, patterns)):
        return sorted(patterns)
    try:
        # Without AllRegions, the response has only the regions that the account has enabled.
        enabled = [
            item["RegionName"] for item in clients.retrying_client("ec2").describe_regions()["Regions"]
        ]
    except (BotoCoreError, ClientError) as error:
        advice = f"Allow that action, or {_advise_on_regions()}."
        if is_server_error(error):
            advice = "Try again later."
        raise StateError(f"ec2:DescribeRegions failed ({format_aws_error(error)}). {advice}") from error
    return sorted(name for name in enabled if any(fnmatchcase(name, pattern) for pattern in patterns))
