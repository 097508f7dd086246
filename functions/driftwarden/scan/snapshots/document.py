"""The stored format of a stack snapshot."""

from typing import Any, Literal

from pydantic import Field

from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.json_model import LenientModel


class ResourceSnapshot(LenientModel):
    """The unrecorded live values of one resource, captured at `since` (ISO 8601, UTC).

    Secrets are stored as HMACs and long values as hashes. `moved` lists the paths that differed in the last
    scan.
    """

    since: str
    values: dict[str, Any]
    moved: list[list[str | int]] = Field(default=[])


class StackSnapshot(LenientModel):
    """Resource snapshots by logical id, valid for the deployment that wrote `state_etag`.

    `tool` is the Driftwarden version that captured them. `key` is the KMS-encrypted HMAC key in base64, or
    empty if no value is secret.
    """

    schema_version: Literal[1] = 1
    tool: str
    stack: str
    region: str
    state_etag: str
    key: str = ""
    resources: dict[str, ResourceSnapshot] = Field(default={})

    def to_json_bytes(self) -> bytes:
        """Serialize to compact UTF-8 JSON."""
        return dumps(self.model_dump(by_alias=True, mode="json"))
