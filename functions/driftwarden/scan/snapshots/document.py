"""The stored format of a stack snapshot."""

import hashlib
import json
from collections.abc import Iterator
from datetime import date
from typing import Annotated, Any, Final, Literal, Self, TypeAlias

from pydantic import Field

from driftwarden.core.code_check import CodeCheck
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.json_model import Timestamp
from driftwarden.core.versioned import ExtensibleModel, InvalidObjectError, VersionedModel
from driftwarden.secrets.hashes import HASH_PATTERN

MAX_SECRET_HASHES: Final = 500

StoredPath: TypeAlias = Annotated[tuple[str | int, ...], Field(min_length=1)]


class DeploymentSnapshot(ExtensibleModel):
    """A summary of a resource's state entry, for comparison with the entry after the next deploy.

    Attributes:
        identity: Digest of the physical id and the create-only properties. It changes on replacement.
        deployed_at: When CloudFormation last updated the resource. Empty for cdkd.
        declarations: Digest of each declared top-level property.
        parts: Digest of each of their parts (see `deployments.py`), by the digest of its path.
        observed: The capture: the trusted undeclared values after the deploy (see `capture.py`).
        captured_by: `cdkd` if the state has a capture, or else `scanner`.
        schema_date: The date of the bundled schemas when the capture was taken.
        read_formats: The type's format numbers at that time (see `ResourceType`).
        captured_names: The declared properties that the capture contained.
        absorbed_paths: Where cdkd's capture differs from `observed` although the template did not change.
        ended_acceptances: Ids of the acceptances that ended. No rollback or repeated edit revives them.
    """

    state_etag: str
    identity: str
    deployed_at: str = ""
    declarations: dict[str, str]
    parts: dict[str, str] = Field(default={})
    observed: dict[str, Any] | None
    captured_by: str = ""
    schema_date: date = date.min
    read_formats: dict[str, int] = Field(default={})
    captured_names: tuple[str, ...] = ()
    absorbed_paths: tuple[StoredPath, ...] = ()
    ended_acceptances: tuple[str, ...] = ()


class OpenFinding(ExtensibleModel):
    """A difference that a scan reported.

    Attributes:
        digests: Of the redacted live value or, for a list, of each unexpected element.
        expected: The expected value if it is a scalar and no secret, otherwise None.
    """

    key_fields = ("path",)

    path: StoredPath
    digests: tuple[str, ...]
    expected: Any = None


class StackOperation(ExtensibleModel):
    """When a CloudFormation deployment ran, and the ARN of its service role, if any."""

    start: Timestamp
    end: Timestamp
    role: str = ""


class SideEffects(ExtensibleModel):
    """Changes that count as side effects of `operations` while event history shows no other writer.

    `since` is the start of the last scan that did not show them, and `seen_at` the first scan that did.
    """

    since: Timestamp
    seen_at: Timestamp
    operations: tuple[StackOperation, ...]
    changes: tuple[OpenFinding, ...] = ()


class UnresolvedSnapshot(ExtensibleModel):
    """The live value at a path whose declared value is unknown, or can become unknown.

    Attributes:
        expected: Hash of the value that was adopted, at the time `since`.
        last_seen: Hash of the value in the last scan.
        declaration: Digest of the template at that path, when the expected value was last live.
        deployed_at: In the last scan, CloudFormation's time of the resource, or the ETag of cdkd's state.
        revision: The resource's `digest_revision` in that scan.
        is_unverified: A deploy since the expected value was last live may have replaced it.
        read_format: The sum of the format numbers that applied to the property in that scan.
    """

    expected: str
    last_seen: str
    since: str
    declaration: str
    deployed_at: str
    revision: str = ""
    is_unverified: bool = False
    read_format: int = 0


class ForeignPolicySnapshot(ExtensibleModel):
    """A policy that the resource's stack does not declare.

    Attributes:
        expected: Keyed hash of the document that is taken to be another stack's, or "" if there is none.
        revision: That stack's revision in the last scan. Empty while the policy is a finding.
    """

    expected: str = ""
    revision: str = ""


class ResourceSnapshot(ExtensibleModel):
    """The expected values of one resource. Secrets are stored as HMACs.

    Attributes:
        captured_at: When the resource was first read (ISO 8601, UTC).
        values: Always empty. The command of release 0.5.0 rejects a snapshot without this field.
        unresolved: The hashes of hidden values (see `hidden_changes.py`), by the digest of their path.
        foreign_policies: The hashes of other stacks' policies (see `hidden_policies.py`), keyed the same way.
        stack_tags: The (property, key) of each stack tag that the resource has had.
        correct_values: Digests of the live values without a finding (see `correct_values.py`), if recorded.
        pending: The values that a deploy set and AWS has not applied yet, by property (see `pending.py`).
    """

    captured_at: str = Field(pattern=r"^\d{4}-[\d:TZ-]+$")
    values: dict[str, Any]
    deployment: DeploymentSnapshot | None = None
    side_effects: SideEffects | None = None
    code: CodeCheck | None = None
    unresolved: dict[str, UnresolvedSnapshot] = Field(default={})
    foreign_policies: dict[str, ForeignPolicySnapshot] = Field(default={})
    stack_tags: tuple[tuple[str, str], ...] = ()
    correct_values: dict[str, str] | None = None
    pending: dict[str, Any] = Field(default={})


class StackSnapshot(VersionedModel):
    """Resource snapshots by logical id.

    `encrypted_key` is the KMS-encrypted HMAC key in base64, or empty if no value is secret. `id` stays
    the same across updates, so a different one shows that the earlier values were lost. `secrets` has keyed
    hashes of the values that were seen at secret paths, the most recent first.
    """

    schema_version: Literal[1] = 1
    id: str = ""
    stack: str
    region: str
    encrypted_key: str = Field(
        default="",
        pattern=r"^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$",
    )
    secrets: tuple[Annotated[str, Field(pattern=HASH_PATTERN)], ...] = Field(
        default=(), max_length=MAX_SECRET_HASHES
    )
    resources: dict[str, ResourceSnapshot]

    def to_json_bytes(self) -> bytes:
        """Serialize to compact UTF-8 JSON with a checksum."""
        content = json.loads(dumps(self.model_dump(by_alias=True, mode="json", exclude={"checksum"})))
        return dumps({**content, "checksum": _compute_checksum(content)})

    @classmethod
    def parse(cls, body: bytes) -> Self:
        """Parse a stored snapshot. Values can be any JSON, so only the checksum detects damage to them."""
        snapshot = super().parse(body)
        content = json.loads(body)
        checksum = content.pop("checksum", None)
        if not any(checksum == _compute_checksum(form) for form in cls._iter_checked_forms(content)):
            raise InvalidObjectError(body)
        return snapshot

    @classmethod
    def _iter_checked_forms(cls, content: dict[str, Any]) -> Iterator[dict[str, Any]]:
        """Yield the content, and then without unknown fields: at any depth, and only at the top level.

        An added field is no damage, even if its writer did not update the checksum.
        """
        yield content
        known = cls.model_validate(content, extra="ignore").to_dict()
        yield known
        yield {name: value for name, value in content.items() if name in known}


def parse_snapshot(body: bytes | None) -> StackSnapshot | None:
    """Parse a stored snapshot, or return None if it is missing or invalid."""
    try:
        return StackSnapshot.parse(body or b"")
    except InvalidObjectError:
        return None


def _compute_checksum(content: dict[str, Any]) -> str:
    return hashlib.sha256(json.dumps(content, sort_keys=True).encode()).hexdigest()[:32]
