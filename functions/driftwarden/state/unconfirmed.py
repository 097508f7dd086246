"""Records the reverts that AWS accepted but did not confirm, so that a later scan can check them.

Scanners only read this object. An entry can cause an alert, but it never hides a finding.
"""

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from typing import Final, Literal

from driftwarden.core.errors import StateError
from driftwarden.core.formatting.names import format_s3_uri
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.unconfirmed import UnconfirmedRevert
from driftwarden.core.versioned import ExtensibleModel, InvalidObjectError, VersionedModel
from driftwarden.state.bucket import StateBucket, get_etag

_RETENTION: Final = timedelta(days=7)


class UnconfirmedDocument(VersionedModel, ExtensibleModel):
    """A stack's unconfirmed reverts, oldest first."""

    schema_version: Literal[1] = 1
    reverts: list[UnconfirmedRevert]

    def list_recent(self) -> list[UnconfirmedRevert]:
        """Return the reverts of the last seven days."""
        start = format_timestamp(datetime.now(UTC) - _RETENTION)
        return [revert for revert in self.reverts if revert.applied_at > start]


def save_unconfirmed(bucket: StateBucket, key: str, added: Sequence[UnconfirmedRevert]) -> None:
    """Add entries, replacing those of the same paths. A corrupt object is overwritten.

    Raises:
        StateError: An S3 call failed, or the object was modified concurrently or has a newer version.
    """
    stored = bucket.get(key)
    document = UnconfirmedDocument(reverts=[])
    try:
        if stored:
            document = UnconfirmedDocument.parse(stored.body)
    except InvalidObjectError as error:
        if error.is_newer:
            raise StateError(f"{format_s3_uri(bucket.name, key)} {error}.") from None

    replaced = {(revert.logical_id, revert.path) for revert in added}
    kept = [revert for revert in document.list_recent() if (revert.logical_id, revert.path) not in replaced]
    body = document.model_copy(update={"reverts": [*kept, *added]}).to_json_bytes()
    bucket.put(key, body, etag=get_etag(stored))
