"""The changes that wait in the reports bucket for the next digest.

A sender stores a change before it records it as sent. A retry can therefore queue a change twice, but cannot
lose it.
"""

import hashlib
from collections.abc import Sequence
from typing import Final, Literal, TypeAlias

from pydantic import Field

from driftwarden.core.finding_status import Certainty
from driftwarden.core.json_model import LenientModel, Timestamp
from driftwarden.core.model import SeverityLevel, SourceKind
from driftwarden.core.stacks import StackFieldsMixin
from driftwarden.core.versioned import VersionedModel
from driftwarden.reports.storage.keys import build_digest_queue_prefix
from driftwarden.reports.storage.s3 import ReportBucket

MAX_BATCH_SIZE: Final = 1_000

ChangeAction: TypeAlias = Literal[
    "set", "undone", "ended", "accepted", "ignored", "stackDeleted", "attributed"
]
"""`set` and `undone` have an author. `ended` is any other end of a finding, such as a deploy or a revert.
`attributed` names the author of a change whose alert could not."""


class QueuedChange(LenientModel, StackFieldsMixin):
    """One change of a finding, or the deletion of a short-lived stack. All texts are redacted.

    Attributes:
        id: Identifies the change within its stack. A change that was queued twice has the same id.
        seen_at: When a scan saw it.
        owner: The stack's owner, who may have no topic; or "".
        authors: Who made it, such as `role Release`. Empty if that is unknown, or the action has no author.
        certainty: See `ChangeActor`.
        summary: For `set`, a sentence about the finding. Otherwise, why it ended.
        title: For an end, the sentence about the value that ended.
        summary_lead: With `summary_detail`, the parts of `title`, or else of `summary`. See `Summary`.
        reason: Why the value that was set or ended has its severity, if that is still known.
        rule: Likewise, the id of its severity rule.
    """

    id: str
    seen_at: Timestamp
    action: ChangeAction
    severity: SeverityLevel
    account: str
    region: str
    stack: str
    source: SourceKind
    owner: str = ""
    finding_id: str = ""
    logical_id: str = ""
    resource_type: str = ""
    physical_id: str = ""
    construct_path: str = ""
    path: str = ""
    authors: list[str] = Field(default=[])
    certainty: Certainty = "resource only"
    summary: str = ""
    title: str = ""
    summary_lead: str = ""
    summary_detail: str = ""
    reason: str = ""
    rule: str = ""


class ChangeBatch(VersionedModel):
    """One object in the queue."""

    schema_version: Literal[2] = 2
    changes: list[QueuedChange]


def queue_changes(bucket: ReportBucket, changes: Sequence[QueuedChange]) -> None:
    """Store up to `MAX_BATCH_SIZE` changes. The first one's stack is in the key, so IAM can limit a scanner.

    Raises:
        PublishError: s3:PutObject failed.
    """
    body = ChangeBatch(changes=list(changes)).to_json_bytes()
    name = hashlib.sha256(body).hexdigest()[:32]
    bucket.put(f"{build_digest_queue_prefix(changes[0].stack_id)}{name}.json", body)
