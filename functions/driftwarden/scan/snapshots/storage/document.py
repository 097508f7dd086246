"""The stored format of a snapshot, which is what one scan of a stack remembers for the next.

A `StackSnapshot` has a `ResourceSnapshot` for each logical id. For example, that of a queue has the
undeclared `MaximumMessageSize` in `deployment.undeclared_values`, and a hash of the declared `DelaySeconds`
in `deployment.declarations`.

Field names become JSON keys, and unknown keys are ignored, so renaming a field silently loses its data. In
these names, "deploy" and "deployment" mean a stack update. cdkd's *capture* is the set of live values that
cdkd records in its state file after each update.
"""

import hashlib
import json
from datetime import date
from typing import Annotated, Any, Final, Literal, Self, TypeAlias

from pydantic import Field

from driftwarden.core.code_check import CodeCheck
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.json_model import LenientModel, Timestamp
from driftwarden.core.migrations.snapshots import predates_checksums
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
    """Identifies the last stack update of a resource. Two stamps show whether there was another in between.

    Attributes:
        state_etag: Changes with each update of the stack, even if that leaves this resource alone.
        identity: A hash that changes when the resource is replaced (see `identify_resource`).
        revision: Changes when a stack update changes this resource.
        deployed_at: When CloudFormation last updated the resource. Empty for cdkd.
        declarations: Hash of each declared top-level property.
    """

    state_etag: str
    identity: str
    revision: str = ""
    deployed_at: str = ""
    declarations: dict[str, str]

    def may_be_updated_since(self, before: DeployStamp) -> bool:
        """Return whether a stack update may have written the resource since the stamp `before`.

        cdkd records no time per resource, so any change to its state file counts.
        """
        return (self.deployed_at or self.state_etag) != (before.deployed_at or before.state_etag)

    def is_updated_since(self, before: DeployStamp) -> bool:
        """Return whether a stack update has certainly changed the resource since the stamp `before`."""
        return self.may_be_updated_since(before) and self.revision != before.revision


class DeploySnapshot(DeployStamp):
    """What to expect of a resource since its last stack update, and hashes of the template of that update.

    Attributes:
        parts: Hash of each part of a declared property that can change alone, such as one environment
            variable, by the hash of its path (see `values/deploy_snapshots.py`).
        declared_fields: How often the template sets each field (see `values/template_change.py`).
        undeclared_values: The expected values that the template omits (see `values/undeclared_values.py`).
        read_by: `cdkd` if cdkd recorded the resource's live values (its capture), or else `scanner`.
        schema_date: The date of the bundled resource schemas when the values were read. A field that AWS
            introduced later may appear without an edit.
        read_formats: The version of the way each property was read at that time (see `ResourceType`).
        baseline_names: The declared properties that had an expected value. cdkd's capture can lack some.
        absorbed_paths: Where `undeclared_values` overrides cdkd's capture, usually because cdkd recorded an
            edit.
        ended_acceptances: Ids of the acceptances that no longer apply. No rollback or repeated edit revives
            them.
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
    """Hashes by which a later scan recognizes the live value of a difference that was reported.

    Attributes:
        hashes: The hash of the redacted live value or, for a list, of each unexpected element.
        fields: The hashes of the edited fields inside a list or element (see `values/edited_fields.py`).
        expected: The expected value if it is a scalar and not a secret, otherwise None.
    """

    path: StoredPath
    hashes: tuple[str, ...]
    fields: tuple[str, ...] = ()
    expected: Any = None


class AdoptedValue(LenientModel):
    """An undeclared value or child that is not reported while it keeps this hash.

    It already existed when a new release of Driftwarden first read it (see `snapshots/new_reads.py`).
    """

    path: StoredPath
    hash: str


class EditDefault(LenientModel):
    """An expected value that AWS may have filled in because of an edit (see `values/edit_defaults.py`).

    Attributes:
        before: The value to expect again once the edit is undone, or None for no value.
        edits: The paths that had drifted when the value appeared.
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
    """Changes of undeclared values that we attribute to the stack updates in `operations`, for now.

    They are suppressed unless CloudTrail shows that another principal may have made them. `since` is the
    start of the last scan that did not show them, and `seen_at` is the time of the first scan that did.
    """

    since: Timestamp
    seen_at: Timestamp
    operations: tuple[StackOperation, ...]
    changes: tuple[OpenFinding, ...] = ()


class UndecidedChange(LenientModel):
    """When an unknown value changed across a stack update: after the scan at `since`, before `seen_at`.

    `is_updated` is False if cdkd saved its state in that time, but recorded no change of the resource.
    `saved_at` is when it did so. `is_critical` says that only proof can attribute the value to the update.
    """

    since: Timestamp
    seen_at: Timestamp
    is_updated: bool = True
    saved_at: str = ""
    is_critical: bool = False


class UnresolvedSnapshot(LenientModel):
    """Hashes that reveal an edit of a value that the template cannot verify, such as a `NoEcho` parameter.

    They are also kept for a value that is known now but can become unknown, such as a dynamic reference.

    Attributes:
        expected: Hash of the value that has been expected since the time `since`.
        last_seen: Hash of the value in the last scan.
        declaration: Hash of the template at that path, when the expected value was last live.
        follows_update: A stack update has changed the resource since the value was last read, and so can
            explain a new value.
        is_unverified: A stack update may have set another value since the expected value was last live, so
            `expected` may be out of date.
        read_format: The sum of the property's read format numbers in the last scan. It changes when an
            upgrade of Driftwarden reads the property differently.
        undecided: Set until CloudTrail shows whether a stack update set the value in `last_seen`.
    """

    expected: str
    last_seen: str
    since: str
    declaration: str
    follows_update: bool = False
    is_unverified: bool = False
    read_format: int = 0
    undecided: UndecidedChange | None = None


class ForeignPolicySnapshot(LenientModel):
    """A hash that reveals an edit of a policy which another stack attaches with secret or unknown parts.

    Attributes:
        expected: Keyed hash of the policy as the other stack is assumed to have deployed it, or "".
        revision: Identifies that stack's latest update, as of the last scan. Empty while the policy is a
            finding, so that no later update can explain it.
    """

    expected: str = ""
    revision: str = ""


class RecordedOrigin(LenientModel):
    """Why the scan at the time `at` made a changed value expected (`is_adopted`), or took it for an edit.

    `driftwarden explain` prints the `reason`.
    """

    path: StoredPath
    is_adopted: bool
    reason: str
    at: Timestamp


class FailureValue(LenientModel):
    """A difference that a scan saw after a failed stack operation.

    Attributes:
        hash: The hash of the live value.
        evidence: The name of the `DeploySignal` that says whether the failure explains the value. It is
            unrelated to a finding's `Evidence`.
    """

    path: tuple[str | int, ...]
    hash: str
    evidence: str


class FailureSnapshot(LenientModel):
    """What the scans of a resource have seen since a stack update failed (see `deploys/failed_stacks.py`).

    Attributes:
        revision: Identifies the failed stack operation.
        unread_paths: The paths that none of these scans could compare, or that AWS had yet to change in all
            of them. A new value there is not necessarily an edit.
        last_deployed: The snapshot from before a failed update. The next stack update is compared with that
            snapshot, because the template of the failed update may not have been applied.
    """

    revision: str
    values: tuple[FailureValue, ...] = ()
    unread_paths: tuple[tuple[str | int, ...], ...] = ()
    last_deployed: ResourceSnapshot | None = None


class ResourceSnapshot(LenientModel):
    """The expected values of one resource. Secrets are stored as HMACs.

    Attributes:
        first_read_at: When the resource was first read (ISO 8601, UTC).
        unresolved: The hashes of live values whose declared value is unknown (see `unknown/changes.py`), by
            the hash of their path.
        foreign_policies: The hashes of other stacks' policies (see `unknown/policies.py`), keyed likewise.
        stack_tags: The (property, key) of each stack tag that the resource has had.
        inherited_tags: A hash of each inherited tag that it has had (see `values/inherited_tags.py`).
        correct_values: Hashes of the live values without a finding (see `values/correct_values.py`), if
            recorded.
        pending: The values that a stack update requested and AWS has not applied yet, by property (see
            `deploys/pending.py`).
        origins: Why changed values were attributed to a stack update or to an edit, for `explain`.
        failure: Set while the last stack operation is a failed one.
        adopted: The values that existed when an upgrade first read them, and are not reported while
            unchanged.
        edit_defaults: The expected values that AWS may remove again when an edit is undone.
        unread_names: The properties and child collections that an upgrade added, and no scan could read yet.
        unread_since: When a scan first failed to read one of them.
        deployment: The undeclared values to expect, and hashes of the template of the last stack update.
        side_effects: The changes that are suppressed until CloudTrail confirms that a stack update caused
            them.
        code: The last comparison of a Lambda function's code with the template's code.
    """

    first_read_at: Annotated[str, Field(pattern=r"^\d{4}-[\d:TZ-]+$")]
    deployment: DeploySnapshot | None = None
    side_effects: SideEffects | None = None
    code: CodeCheck | None = None
    unresolved: dict[str, UnresolvedSnapshot] = Field(default={})
    foreign_policies: dict[str, ForeignPolicySnapshot] = Field(default={})
    stack_tags: tuple[tuple[str, str], ...] = ()
    inherited_tags: tuple[str, ...] = ()
    correct_values: dict[str, str] | None = None
    pending: dict[str, Any] = Field(default={})
    origins: tuple[RecordedOrigin, ...] = ()
    failure: FailureSnapshot | None = None
    adopted: tuple[AdoptedValue, ...] = ()
    edit_defaults: tuple[EditDefault, ...] = ()
    unread_names: tuple[str, ...] = ()
    unread_since: Timestamp | None = None


class StackSnapshot(VersionedModel):
    """What one scan of a stack stores for the next: a snapshot of each resource, by logical id.

    `encrypted_key` is the KMS-encrypted HMAC key in base64, or empty if no secret or finding has needed one.
    `id` stays the same across updates, so a different id shows that the earlier values were lost. `secrets`
    has keyed hashes of the stack's secrets, the most recent first, so that they stay masked wherever they
    appear. `deleted_id` is the id of the deleted snapshot that this snapshot replaced, if any.
    `unconverted` names the resources whose hashes of secrets a migration had to drop, until a scan says so.
    `read_at` is when the scan that saved it began to read (see `format_precise_timestamp`).
    """

    schema_version: Literal[2] = 2
    id: str = ""
    deleted_id: str = ""
    stack: str
    region: str
    encrypted_key: EncryptedKey = ""
    secrets: SecretHashList = ()
    unconverted: tuple[str, ...] = ()
    read_at: str = ""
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
        if predates_checksums(content):
            return snapshot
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
