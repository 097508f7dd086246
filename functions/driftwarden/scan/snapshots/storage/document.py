"""The stored format of a stack snapshot."""

import hashlib
import json
from datetime import date
from typing import Annotated, Any, Final, Literal, Self, TypeAlias

from pydantic import Field

from driftwarden.core.code_check import CodeCheck
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.json_model import LenientModel, Timestamp
from driftwarden.core.versioned import InvalidObjectError, VersionedModel
from driftwarden.secrets.by_value.hashes import HASH_PATTERN

MAX_SECRET_HASHES: Final = 500

StoredPath: TypeAlias = Annotated[tuple[str | int, ...], Field(min_length=1)]
EncryptedKey: TypeAlias = Annotated[
    str, Field(pattern=r"^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$")
]
SecretHashList: TypeAlias = Annotated[
    tuple[Annotated[str, Field(pattern=HASH_PATTERN)], ...], Field(max_length=MAX_SECRET_HASHES)
]


class DeployStamp(LenientModel):
    """Identifies the last deploy of a resource. A scan compares two stamps to see whether there was another.

    Attributes:
        state_etag: Changes with each deploy of the stack.
        identity: Hash of the physical id and the create-only properties. It changes on replacement.
        revision: Changes when a deploy updates the resource.
        deployed_at: When CloudFormation last updated the resource. Empty for cdkd.
        declarations: Hash of each declared top-level property.
    """

    state_etag: str
    identity: str
    revision: str = ""
    deployed_at: str = ""
    declarations: dict[str, str]

    def may_be_updated_since(self, before: "DeployStamp") -> bool:
        """Return whether a deploy may have written the resource. cdkd can do that without a new revision."""
        return (self.deployed_at or self.state_etag) != (before.deployed_at or before.state_etag)

    def is_updated_since(self, before: "DeployStamp") -> bool:
        """Return whether a deploy has written the resource."""
        return self.may_be_updated_since(before) and self.revision != before.revision


class DeploySnapshot(DeployStamp):
    """A stamp, with the details for a comparison with the resource after its next deploy.

    Attributes:
        parts: Hash of each part of a declared property (see `values/deploy_snapshots.py`), by the hash of its
            path.
        declared_fields: How often the template sets each field (see `values/template_change.py`).
        undeclared_values: The trusted values after the deploy (see `values/undeclared_values.py`).
        read_by: `cdkd` if the state has a capture, or else `scanner`.
        schema_date: The date of the bundled schemas when the values were read.
        read_formats: The type's format numbers at that time (see `ResourceType`).
        baseline_names: The declared properties that the baseline contained.
        absorbed_paths: Where cdkd's capture differs from `undeclared_values` without a template change.
        ended_acceptances: Ids of the acceptances that ended. No rollback or repeated edit revives them.
    """

    parts: dict[str, str] = Field(default={})
    declared_fields: dict[str, int] = Field(default={})
    undeclared_values: dict[str, Any] | None
    read_by: str = ""
    schema_date: date = date.min
    read_formats: dict[str, int] = Field(default={})
    baseline_names: tuple[str, ...] = ()
    absorbed_paths: tuple[StoredPath, ...] = ()
    ended_acceptances: tuple[str, ...] = ()


class OpenFinding(LenientModel):
    """A difference that a scan reported.

    Attributes:
        hashes: Of the redacted live value or, for a list, of each unexpected element.
        fields: See `Observation`.
        expected: The expected value if it is a scalar and no secret, otherwise None.
    """

    path: StoredPath
    hashes: tuple[str, ...]
    fields: tuple[str, ...] = ()
    expected: Any = None


class AdoptedValue(LenientModel):
    """An undeclared value or child that existed when a release first read it (`snapshots/new_reads.py`)."""

    path: StoredPath
    hash: str


class EditDefault(LenientModel):
    """A value that the snapshot took in while the paths in `edits` differed (see `values/edit_defaults.py`).

    `before` is what the snapshot had until then, or None if it had nothing.
    """

    path: StoredPath
    before: Any = None
    edits: tuple[StoredPath, ...]


class StackOperation(LenientModel):
    """When a CloudFormation deploy ran, and the ARN of its service role, if any."""

    start: Timestamp
    end: Timestamp
    role: str = ""


class SideEffects(LenientModel):
    """Changes that count as side effects of `operations` while event history shows no other writer.

    `since` is the start of the last scan that did not show them, and `seen_at` the first scan that did.
    """

    since: Timestamp
    seen_at: Timestamp
    operations: tuple[StackOperation, ...]
    changes: tuple[OpenFinding, ...] = ()


class UnresolvedSnapshot(LenientModel):
    """The live value at a path whose declared value is unknown, or can become unknown.

    Attributes:
        expected: Hash of the value that was adopted, at the time `since`.
        last_seen: Hash of the value in the last scan.
        declaration: Hash of the template at that path, when the expected value was last live.
        follows_update: A deploy has updated the resource since the value was last read.
        is_unverified: A deploy since the expected value was last live may have replaced it.
        read_format: The sum of the format numbers that applied to the property in the last scan.
    """

    expected: str
    last_seen: str
    since: str
    declaration: str
    follows_update: bool = False
    is_unverified: bool = False
    read_format: int = 0


class ForeignPolicySnapshot(LenientModel):
    """A policy that the resource's stack does not declare.

    Attributes:
        expected: Keyed hash of the document that is taken to be another stack's, or "" if there is none.
        revision: That stack's revision in the last scan. Empty while the policy is a finding.
    """

    expected: str = ""
    revision: str = ""


class RecordedOrigin(LenientModel):
    """Why the scan at the time `at` adopted a changed value, or reported it although there was a deploy."""

    path: StoredPath
    is_adopted: bool
    reason: str
    at: Timestamp


class FailureValue(LenientModel):
    """A difference in a failed stack: the hash of its live value, and the name of its `DeploySignal`."""

    path: tuple[str | int, ...]
    hash: str
    evidence: str


class FailureSnapshot(LenientModel):
    """What the scans of a resource have seen since a deploy failed (see `deploys/failed_stacks.py`).

    Attributes:
        revision: Identifies the failed deploy.
        unread_paths: What none of these scans could compare, or what was pending in all of them.
        last_deployed: During an unfinished update, the snapshot from before it. The next deploy is compared
            with that one, because the template of a failed update may not have been applied.
    """

    revision: str
    values: tuple[FailureValue, ...] = ()
    unread_paths: tuple[tuple[str | int, ...], ...] = ()
    last_deployed: "ResourceSnapshot | None" = None


class ResourceSnapshot(LenientModel):
    """The expected values of one resource. Secrets are stored as HMACs.

    Attributes:
        first_read_at: When the resource was first read (ISO 8601, UTC).
        unresolved: The hashes of hidden values (see `hidden/changes.py`), by the hash of their path.
        foreign_policies: The hashes of other stacks' policies (see `hidden/policies.py`), keyed the same way.
        stack_tags: The (property, key) of each stack tag that the resource has had.
        correct_values: Hashes of the live values without a finding (see `values/correct_values.py`), if
            recorded.
        pending: The values that a deploy set and AWS has not applied yet, by property (see
            `deploys/pending.py`).
        origins: The reasons that `explain` prints.
        failure: Set while the last deploy is a failed one.
        adopted: The values that are no finding while they stay the same.
        edit_defaults: The expected values that may go away with an edit.
        unread_names: The new properties and child collections that no scan could read yet.
        unread_since: When a scan first failed to read one of them.
    """

    first_read_at: Annotated[str, Field(pattern=r"^\d{4}-[\d:TZ-]+$")]
    deployment: DeploySnapshot | None = None
    side_effects: SideEffects | None = None
    code: CodeCheck | None = None
    unresolved: dict[str, UnresolvedSnapshot] = Field(default={})
    foreign_policies: dict[str, ForeignPolicySnapshot] = Field(default={})
    stack_tags: tuple[tuple[str, str], ...] = ()
    correct_values: dict[str, str] | None = None
    pending: dict[str, Any] = Field(default={})
    origins: tuple[RecordedOrigin, ...] = ()
    failure: FailureSnapshot | None = None
    adopted: tuple[AdoptedValue, ...] = ()
    edit_defaults: tuple[EditDefault, ...] = ()
    unread_names: tuple[str, ...] = ()
    unread_since: Timestamp | None = None


class StackSnapshot(VersionedModel):
    """Resource snapshots by logical id.

    `encrypted_key` is the KMS-encrypted HMAC key in base64, or empty if no value is secret. `id` stays
    the same across updates, so a different one shows that the earlier values were lost. `secrets` has keyed
    hashes of the values that were seen at secret paths, the most recent first.
    """

    schema_version: Literal[2] = 2
    id: str = ""
    stack: str
    region: str
    encrypted_key: EncryptedKey = ""
    secrets: SecretHashList = ()
    resources: dict[str, ResourceSnapshot]

    def to_json_bytes(self) -> bytes:
        """Serialize to compact UTF-8 JSON with a checksum."""
        content = json.loads(dumps(self.model_dump(by_alias=True, mode="json")))
        return dumps({**content, "checksum": _compute_checksum(content)})

    @classmethod
    def parse(cls, body: bytes) -> Self:
        """Parse a stored snapshot. Values can be any JSON, so only the checksum detects damage to them."""
        snapshot = super().parse(body)
        content = json.loads(body)
        checksum = content.pop("checksum", None)
        if checksum != _compute_checksum(content):
            raise InvalidObjectError(body)
        return snapshot


def parse_snapshot(body: bytes | None) -> StackSnapshot | None:
    """Parse a stored snapshot, or return None if it is missing or invalid."""
    try:
        return StackSnapshot.parse(body or b"")
    except InvalidObjectError:
        return None


def _compute_checksum(content: dict[str, Any]) -> str:
    return hashlib.sha256(json.dumps(content, sort_keys=True).encode()).hexdigest()[:32]
