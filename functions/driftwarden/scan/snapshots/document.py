"""The stored format of a stack snapshot."""

from typing import Annotated, Any, Literal, TypeAlias

from pydantic import AliasChoices, Field

from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.json_model import LenientModel

StoredPath: TypeAlias = Annotated[tuple[str | int, ...], Field(min_length=1)]


class DeploymentSnapshot(LenientModel):
    """What the state said about a resource, for comparison with the state after the next deploy.

    Attributes:
        identity: Digest of the physical id and the create-only properties. It changes on replacement.
        declarations: Digest of each declared top-level property.
        observed: The trusted undeclared values of cdkd's capture, or None if there was no capture.
        absorbed_paths: Where a later capture differs from `observed` although the template did not change.
        acceptances: Ids of the acceptances that were applied, with the name of their property.
        ended_acceptances: Ids of those that a template change ended. A rollback does not revive them.
    """

    state_etag: str
    identity: str
    declarations: dict[str, str]
    observed: dict[str, Any] | None
    absorbed_paths: tuple[StoredPath, ...] = ()
    acceptances: dict[str, str] = Field(default={})
    ended_acceptances: tuple[str, ...] = ()


class ResourceSnapshot(LenientModel):
    """The expected values of one resource. Secrets are stored as HMACs.

    Attributes:
        captured_at: When the resource was first read (ISO 8601, UTC).
        tool_version: The Driftwarden version that read `values`.
        values: The live values that the state does not record. Long ones are stored as hashes.
        changed_paths: The paths that had drifted in the last scan.
    """

    # The second aliases are the field names of earlier releases.
    captured_at: str = Field(
        validation_alias=AliasChoices("capturedAt", "since"), pattern=r"^\d{4}-[\d:TZ-]+$"
    )
    tool_version: str = ""
    values: dict[str, Any]
    changed_paths: tuple[StoredPath, ...] = Field(
        default=(), validation_alias=AliasChoices("changedPaths", "moved")
    )
    deployment: DeploymentSnapshot | None = None


class StackSnapshot(LenientModel):
    """Resource snapshots by logical id.

    `encrypted_key` is the KMS-encrypted HMAC key in base64, or empty if no value is secret.
    """

    schema_version: Literal[1] = 1
    stack: str
    region: str
    encrypted_key: str = Field(
        default="",
        validation_alias=AliasChoices("encryptedKey", "key"),
        pattern=r"^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$",
    )
    resources: dict[str, ResourceSnapshot]

    def to_json_bytes(self) -> bytes:
        """Serialize to compact UTF-8 JSON."""
        return dumps(self.model_dump(by_alias=True, mode="json"))
