"""Look up what other stacks declare, in both cdkd and CloudFormation, whichever of them is watched.

cdkd's state bucket has one `StackIndex`, and CloudFormation has one for each region. Other regions are read
only for the types that can reach across regions, such as an IAM policy.
"""

import threading
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass
from functools import cache, partial
from typing import Any, Final, NamedTuple

from driftwarden.aws.clients import Clients
from driftwarden.aws.errors import is_aws_unavailable
from driftwarden.aws.fail_fast import suggests_outage
from driftwarden.aws.regions import list_enabled_regions
from driftwarden.core.answer import NO, Answer
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import DeadlineExceededError, StateError, ValueUnavailable
from driftwarden.core.formatting.names import format_count, format_stack_name, format_untrusted, truncate_list
from driftwarden.core.model import ForeignResource, OtherStacks, ResourceState
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.resources.spec.sdk_calls import SDK_CALL_TYPE
from driftwarden.state.bucket import StateBucket
from driftwarden.state.keys import StateKeys
from driftwarden.state.ownership.cdkd import CdkdDeclarations
from driftwarden.state.ownership.declarations import build_deploying_answer
from driftwarden.state.ownership.index import LISTING_KEY, StackIndex
from driftwarden.state.ownership.summaries import TIMED_OUT, IndexOptions

FUNCTION_TIMEOUT: Final = 240.0
"""Seconds per source that a Lambda function may spend on loading other stacks, out of its 15 minutes."""

_MAX_NAMED_FAILURES: Final = 10

_CROSS_REGION_TYPES: Final = (
    "AWS::Chatbot::",
    "AWS::CloudFront::",
    "AWS::EC2::VPCPeeringConnection",
    "AWS::IAM::",
    "AWS::Route53::",
    "AWS::S3::BucketPolicy",
    "AWS::SNS::Subscription",
    "Custom::CrossAccountZoneDelegation",
    "Custom::S3BucketNotifications",
)
"""Prefixes of the types that can attach something to a resource of a stack in another region."""

_OUT_OF_TIME: Final = (
    "Time ran out. Request the revert again now, or use `driftwarden drift --revert`, which has no time "
    "limit."
)
_EMPTY_LISTING: Final = "The listing of stacks is empty, although it must contain this one. Try again."


def _read_no_attribute(region: str, record: ResourceState, name: str) -> Any:
    raise ValueUnavailable("the attribute was not read")


@dataclass(frozen=True, slots=True, kw_only=True)
class OwnershipOptions(IndexOptions):
    """How other stacks are read.

    Attributes:
        read_attribute: Reads a live attribute that a template refers to, given (region, resource, name).
        wait_for_quota: Called with (operation, region) before each request to CloudFormation.
    """

    read_attribute: Callable[[str, ResourceState, str], Any] = _read_no_attribute
    wait_for_quota: Callable[[str, str], None] | None = None


class RegionIndexes(NamedTuple):
    """The indexes with the stacks of a region. `cdkd` is empty if the account has no state bucket."""

    cdkd: list[StackIndex]
    cloudformation: StackIndex

    def list_all(self) -> list[StackIndex]:
        """Return the indexes of both sources."""
        return [*self.cdkd, self.cloudformation]

    def select(self, source: SourceKind) -> list[StackIndex]:
        """Return the indexes of one source."""
        if source is SourceKind.CDKD:
            return self.cdkd
        return [self.cloudformation]


class OwnershipLookup:
    """The stacks of one account as of the first query. Thread-safe. Create a new one to check again.

    Args:
        clients: AWS client factory for the account.
        get_bucket: Returns cdkd's state bucket, or None if the account has none.
        keys: The key layout of that bucket.
        options: How stacks are read and cached.
    """

    def __init__(
        self,
        clients: Clients,
        get_bucket: Callable[[], StateBucket | None],
        keys: StateKeys,
        options: OwnershipOptions,
    ) -> None:
        self.bucket_error: StateError | None = None
        self._clients = clients
        self._get_bucket = get_bucket
        self._keys = keys
        self._options = options
        self._lock = threading.Lock()
        self._cdkd: list[StackIndex] = []
        self._regions: dict[str, StackIndex] = {}
        self._list_regions = cache(partial(list_enabled_regions, clients))

    def renew(self) -> OwnershipLookup:
        """Return a lookup that has yet to list the stacks. Reverts that start together thus share one."""
        with self._lock:
            if not self._regions:
                return self
        lookup = OwnershipLookup(self._clients, self._get_bucket, self._keys, self._options)
        lookup._list_regions = self._list_regions
        return lookup

    def exclude(self, ref: StackRef) -> OtherStacks:
        """Return a view of all stacks except `ref`. Makes no request."""
        return _IndexedStacks(self, ref)

    def get_indexes(self, region: str, *, may_be_down: bool = False) -> RegionIndexes:
        """Return the indexes of the state bucket, if there is one, and of CloudFormation in a region.

        With `may_be_down`, the listing gives up early during an outage. It counts as failed like any other.
        """
        with self._lock:
            is_first_query = not self._regions
            if is_first_query:
                self._open_bucket()
            if region not in self._regions:
                # Imported lazily: most scans of cdkd stacks check no ownership.
                from driftwarden.state.cloudformation.api import StackApi
                from driftwarden.state.ownership.cloudformation import CloudFormationDeclarations

                api = StackApi(self._clients, region, self._options.wait_for_quota, may_be_down)
                source = CloudFormationDeclarations(api, self._options.read_attribute)
                self._regions[region] = StackIndex(source, self._options)
            return RegionIndexes(self._cdkd, self._regions[region])

    def load_remote_indexes(
        self, ref: StackRef, type_names: Collection[str], wanted_id: str
    ) -> list[StackIndex]:
        """Return the indexes of CloudFormation in the other readable regions, with these types loaded."""
        with self._lock:
            regions = [region for region in self._list_regions() if region != ref.region]
        indexes = [self.get_indexes(region, may_be_down=True).cloudformation for region in regions]
        if pending := [index for index in indexes if not index.has_loaded(type_names, ref, wanted_id)]:
            map_concurrently(
                lambda index: index.list_resources(type_names, ref, wanted_id), pending, len(pending)
            )
        return [index for index in indexes if not index.is_denied]

    def list_opened(self, region: str) -> tuple[list[StackIndex], list[StackIndex]]:
        """Return the indexes used so far: those with a region's stacks, and those of other regions."""
        with self._lock:
            remote = dict(self._regions)
            own = [*self._cdkd, remote.pop(region)] if region in remote else [*self._cdkd]
        return own, [index for index in remote.values() if not index.is_denied]

    def _open_bucket(self) -> None:
        try:
            if bucket := self._get_bucket():
                self._cdkd = [StackIndex(CdkdDeclarations(bucket, self._keys), self._options)]
        except StateError as error:
            self.bucket_error = error


@dataclass(frozen=True, slots=True)
class _IndexedStacks(OtherStacks):
    """All stacks except `ref`, which is the one being scanned."""

    lookup: OwnershipLookup
    ref: StackRef

    def find_by_type(self, *type_names: str) -> Iterator[ForeignResource]:
        return self._find(type_names)

    def find_by_id(self, type_name: str, physical_id: str) -> Iterator[ForeignResource]:
        wanted_id = _select_listed_id([type_name], physical_id)
        return (other for other in self._find([type_name], wanted_id) if other.physical_id == physical_id)

    def require_finished(self) -> None:
        own, remote = self.lookup.list_opened(self.ref.region)
        errors = [self.lookup.bucket_error, *(index.listing_error for index in own)]
        # Another region's outage can last for hours, and must not hold up the revert of a role.
        errors += (index.listing_error for index in remote if not suggests_outage(index.listing_error))
        if error := next(filter(is_aws_unavailable, errors), None):
            problem = f"the other stacks could not be listed. {error}"
        elif reasons := [reason for index in own + remote for reason in index.list_postponed()]:
            problem = f"the search ended with {format_count(len(reasons), 'other stack')} left to check. "
            problem += reasons[0].replace(TIMED_OUT, _OUT_OF_TIME)
        else:
            return
        raise DeadlineExceededError(
            f"Another stack may declare what this revert of {self.ref.name} would change, and {problem}"
        )

    def list_unchecked(self, type_names: Collection[str], physical_id: str = "") -> list[str]:
        own, remote = self.lookup.list_opened(self.ref.region)
        is_global = bool(_select_cross_region(type_names))
        wanted_id = _select_listed_id(type_names, physical_id)
        names = ["the stacks in cdkd's state bucket"] if self.lookup.bucket_error else []
        indexes = own + remote if is_global else own
        for index in indexes:
            if index.listing_error:
                names.append(f"the stacks in {index.loader.description}")
            names += (
                f"stack {format_stack_name(ref)}"
                for ref in index.list_unchecked(type_names, wanted_id, self.ref)
                if is_global or self._may_share_region(ref)
            )
        return sorted(set(names))

    def _find(self, type_names: Collection[str], wanted_id: str = "") -> Iterator[ForeignResource]:
        if not type_names:
            return
        for index in self.lookup.get_indexes(self.ref.region).list_all():
            for resource in index.list_resources(type_names, self.ref, wanted_id):
                any_region = resource.resource_type.startswith((*_CROSS_REGION_TYPES, SDK_CALL_TYPE))
                if any_region or self._may_share_region(resource.stack):
                    yield resource

        cross_region_types = _select_cross_region(type_names)
        for index in self._load_remote(cross_region_types, wanted_id):
            yield from index.list_resources(cross_region_types, self.ref, wanted_id)

    def check_unread(self, *type_names: str) -> Answer:
        """Return NO if `find_by_type` misses no resource of these types, or else why that is unknown.

        It can miss one if a stack is unreadable, or while cdkd deploys: cdkd records a resource afterwards.
        """
        indexes = self.lookup.get_indexes(self.ref.region)
        cross_region_types = _select_cross_region(type_names)
        for index in indexes.cdkd:
            for ref in index.list_deploying():
                if ref != self.ref and (cross_region_types or self._may_share_region(ref)):
                    return build_deploying_answer(ref)

        problems = []
        if self.lookup.bucket_error:
            problems.append(str(self.lookup.bucket_error))
        for index in indexes.list_all() + self._load_remote(cross_region_types):
            if failures := index.list_failures(self.ref, type_names):
                problems.append(_format_failures(failures))
        if problems:
            return Answer.unknown(" ".join(problems))

        if any(index.is_empty() for index in indexes.select(self.ref.source)):
            return Answer.unknown(_EMPTY_LISTING)
        return NO

    def check_changing(self, stack: StackRef) -> Answer:
        """Return an unknown answer while the stack or one of its ancestors is being deployed, or else NO."""
        indexes = self.lookup.get_indexes(stack.region or self.ref.region)
        for index in indexes.select(stack.source):
            if any(stack == ref or stack.is_nested_in(ref) for ref in index.list_deploying()):
                return build_deploying_answer(stack)
        return NO

    def _may_share_region(self, other: StackRef) -> bool:
        return other.region in (self.ref.region, "")  # Legacy cdkd state can lack a region.

    def _load_remote(self, cross_region_types: Collection[str], wanted_id: str = "") -> list[StackIndex]:
        if not cross_region_types:
            return []
        return self.lookup.load_remote_indexes(self.ref, cross_region_types, wanted_id)


def _select_listed_id(type_names: Collection[str], physical_id: str) -> str:
    """Return the id if a stack's resource list can rule it out, or else ""."""
    # Imported lazily, as in `get_indexes`.
    from driftwarden.state.template.identifiers import keeps_listed_id

    if all(map(keeps_listed_id, type_names)):
        return physical_id
    return ""


def _select_cross_region(type_names: Collection[str]) -> list[str]:
    return [name for name in type_names if name.startswith(_CROSS_REGION_TYPES)]


def _format_failures(failures: dict[str, str]) -> str:
    """Return the reason of the first failure, and the keys of the other stacks."""
    if LISTING_KEY in failures:
        return failures[LISTING_KEY]

    first_key, *other_keys = [format_untrusted(key) for key in failures]
    text = next(iter(failures.values()))
    if first_key not in text:
        text = f"{first_key}: {text}"
    if other_keys:
        text += f" Also unreadable: {', '.join(truncate_list(other_keys, _MAX_NAMED_FAILURES))}."
    return text
