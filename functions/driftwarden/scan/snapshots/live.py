"""Connects the comparison with a snapshot to AWS."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from driftwarden.core.code_check import CodeCheck
from driftwarden.core.model import ResourceState
from driftwarden.scan.resource.code import verify_code
from driftwarden.scan.resource.hashing import SecretHasher
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.scanner import ResourceScanner

if TYPE_CHECKING:
    from driftwarden.cloudtrail.event_history import EventHistory


@dataclass(frozen=True, slots=True)
class LiveLookups:
    """Implements `ScanLookups` with a stack's scanner."""

    scanner: ResourceScanner
    hasher: SecretHasher = lambda _: None
    optional_hasher: SecretHasher = lambda _: None
    events: EventHistory | None = None

    def compare_again(
        self,
        result: ComparedResource,
        record: ResourceState,
        records: Mapping[str, ResourceState] | None = None,
    ) -> ComparedResource:
        scanner = self.scanner
        if records is not None:
            context = replace(scanner.context, siblings=records)
            scanner = replace(scanner, state=replace(scanner.state, records=records), context=context)
        return scanner.scan_resource(record, observation=result.observation)

    def verify_code(
        self,
        results: Sequence[ComparedResource],
        earlier: Mapping[str, CodeCheck | None],
        watched: Collection[str] = (),
    ) -> list[ComparedResource]:
        return verify_code(self.scanner, results, earlier, watched)
