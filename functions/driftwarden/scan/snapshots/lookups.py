"""What the comparison with a snapshot may ask for. Most scans need none of it, so each is lazy."""

from collections.abc import Collection, Mapping, Sequence
from typing import TYPE_CHECKING, Protocol

from driftwarden.core.code_check import CodeCheck
from driftwarden.core.model import ResourceState
from driftwarden.scan.resource.hashing import SecretHasher
from driftwarden.scan.resource.result import ComparedResource

if TYPE_CHECKING:
    from driftwarden.cloudtrail.event_history import EventHistory


class ScanLookups(Protocol):
    """The questions whose answer can take a request to AWS. `live.py` answers them."""

    @property
    def hasher(self) -> SecretHasher:
        """Hashes a secret with the snapshot's key. Can raise PublishError."""

    @property
    def optional_hasher(self) -> SecretHasher:
        """Like `hasher`, but gives no hash if the key is unavailable."""

    @property
    def events(self) -> EventHistory | None:
        """CloudTrail's event history in the stack's account."""

    def compare_again(
        self,
        result: ComparedResource,
        record: ResourceState,
        records: Mapping[str, ResourceState] | None = None,
    ) -> ComparedResource:
        """Compare what AWS answered for `result` with another declaration, in a stack of other `records`.

        A request is sent only if that declaration needs a new one, or if a batch answered it the first time.
        """

    def verify_code(
        self,
        results: Sequence[ComparedResource],
        earlier: Mapping[str, CodeCheck | None],
        watched: Collection[str] = (),
    ) -> list[ComparedResource]:
        """Return the results with their functions' code checked, as `scan/resource/code.py` describes."""
