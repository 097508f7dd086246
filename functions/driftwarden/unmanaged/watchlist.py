"""The stored list of the unmanaged resources in one account and region."""

import hashlib
import re
from collections.abc import Iterable
from datetime import datetime
from typing import Annotated, Final, Literal, Self

from pydantic import Field

from driftwarden.cloudtrail.attribution.events import get_resource_names
from driftwarden.core.formatting.timestamps import has_elapsed, parse_timestamp
from driftwarden.core.json_model import LenientModel, Timestamp
from driftwarden.core.stacks import StackId
from driftwarden.core.stored_dataclasses import StoredDataclass
from driftwarden.core.unmanaged import MAX_RETRY_TIME
from driftwarden.findings.model.author import Writer
from driftwarden.findings.model.facts import Facts
from driftwarden.findings.storage.store import StoredFacts, locate_facts
from driftwarden.storage.keys import UNMANAGED, build_watchlist_key
from driftwarden.storage.s3 import ReportBucket
from driftwarden.unmanaged.creations import CREATED_TYPES

REVISION: Final = "1"
"""The revision of every placeholder stack, because none is ever deployed."""
WATCHED_TYPES: Final = (
    *CREATED_TYPES,
    # These join only if a stack retains them. Their readers need nothing but the id.
    "AWS::Cognito::UserPool",
    "AWS::DynamoDB::GlobalTable",
    "AWS::EC2::Volume",
    "AWS::ECR::Repository",
    "AWS::EFS::FileSystem",
    "AWS::Kinesis::Stream",
    "AWS::OpenSearchService::Domain",
    "AWS::Logs::LogGroup",
)
_TYPE_ALIASES: Final = {
    "AWS::DocDB::DBCluster": "AWS::RDS::DBCluster",
    "AWS::DocDB::DBInstance": "AWS::RDS::DBInstance",
    "AWS::DynamoDB::GlobalTable": "AWS::DynamoDB::Table",
    "AWS::KMS::ReplicaKey": "AWS::KMS::Key",  # Its region logs CreateKey (ReplicateKey reference).
    "AWS::Neptune::DBCluster": "AWS::RDS::DBCluster",
    "AWS::Neptune::DBInstance": "AWS::RDS::DBInstance",
    "AWS::S3Express::DirectoryBucket": "AWS::S3::Bucket",
}
"""The types that are created with the operation of another type."""
_MAX_NAME_LENGTH: Final = 80


class UnmanagedResource(LenientModel):
    """A resource that no stack is known to have.

    Attributes:
        since: When it was created, or left its stack.
        creator: None unless event history showed the creation.
        former_stack: The name of the stack that left it behind, or "".
        has_secrets: Whether that stack had a secret.
        is_rated: Whether a scan has read it.
        may_be_in_stack: No search has covered every stack that could have it.
        user_id: The unique id of an IAM user, if its creation showed it (see `renames.py`).
    """

    type: str
    physical_id: str
    since: Timestamp
    creator: Annotated[Writer, StoredDataclass()] | None = None
    former_stack: str = ""
    has_secrets: bool = False
    is_rated: bool = False
    may_be_in_stack: bool = False
    user_id: str = ""

    @property
    def logical_id(self) -> str:
        """Its name in the placeholder stack."""
        return build_logical_id(self.type, self.physical_id)

    @property
    def rank(self) -> int:
        """Sort order; 0 is the type that can do the most harm."""
        return (*WATCHED_TYPES, self.type).index(self.type)


class Watchlist(Facts):
    """The coordinator adds `windows` and `retained`. The scanner turns them into `resources`.

    Attributes:
        windows: The times at which event history may have creations that are not decided yet.
        is_global_only: See `list_creations`.
        retained: The resources that stacks left behind. Another stack may have imported them.
        checked_revisions: The revisions of the stacks that are known to have none of `resources`.
        waited_until: The `since` of the newest resource that has waited for a stack. It and all older
            ones wait no longer.
        problem: Why the last scan left something undecided, or "".
        omitted: Number of harmless resources that were dropped because the list was full.
    """

    schema_version: Literal[1] = 1
    windows: list[tuple[Timestamp, Timestamp]] = Field(default=[])
    is_global_only: bool = False
    retained: list[UnmanagedResource] = Field(default=[])
    resources: list[UnmanagedResource] = Field(default=[])
    checked_revisions: list[str] = Field(default=[])
    waited_until: Timestamp | Literal[""] = ""
    problem: str = ""
    omitted: int = 0

    @property
    def waiting_since(self) -> str:
        """The time of the oldest undecided creation or retention, or ""."""
        times = [start for start, _ in self.windows] + [resource.since for resource in self.retained]
        return min(times, default="")

    def needs_scan(self, now: datetime) -> bool:
        """Return whether anything waits. A resource that stays unreadable is left to the daily scan."""
        if self.waiting_since or self.pending_notices or self.problem:
            return True
        return any(
            not (item.is_rated or has_elapsed(parse_timestamp(item.since), now, MAX_RETRY_TIME))
            for item in self.resources
        )

    def add_work(self, windows: Iterable[tuple[str, str]], retained: Iterable[UnmanagedResource]) -> Self:
        """Return the list with more to decide. Adding the same again changes nothing."""
        by_id = {resource.logical_id: resource for resource in (*self.retained, *retained)}
        update = {"windows": sorted({*self.windows, *windows}), "retained": list(by_id.values())}
        return self.model_copy(update=update)


def locate_watchlist(bucket: ReportBucket, stack: StackId) -> StoredFacts[Watchlist]:
    """Return the empty list of a placeholder stack, without a request."""
    return locate_facts(bucket, build_watchlist_key(stack), Watchlist(), f"{UNMANAGED}replaced/")


def build_logical_id(resource_type: str, physical_id: str) -> str:
    """Return a name such as `Queue-orders`, which is the same for a resource's name, URL and ARN.

    It is unique in an account and region, and safe in a command. It is "" for a type that is not watched.
    """
    resource_type = _TYPE_ALIASES.get(resource_type, resource_type)
    if resource_type not in WATCHED_TYPES:
        return ""
    name = get_resource_names(physical_id)[-1]
    if resource_type == "AWS::IAM::OIDCProvider":
        name = physical_id.partition("/")[2]  # Its name is a URL, which can have a path.
    if resource_type.startswith("AWS::RDS::"):
        name = name.lower()  # RDS stores identifiers in lower case (CreateDBInstance reference).

    plain = re.sub(r"[^A-Za-z0-9_-]", "-", name)[:_MAX_NAME_LENGTH]
    if plain != name:
        plain += "." + hashlib.sha256(name.encode(errors="replace")).hexdigest()[:16]
    return f"{resource_type.rpartition('::')[2]}-{plain}"
