"""State builders and a fake reference resolver."""

import dataclasses
from collections.abc import Iterable, Mapping

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding
from driftwarden.core.model import NotComparedCause, ResourceState, StackState
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.secrets.output.findings import build_finding
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.resolve.fetch import Resolution, ResolvedReference, UnresolvedReference
from driftwarden.secrets.resolve.required_reads import get_record_tokens
from driftwarden.secrets.resolve.resolvers import OfflineResolver


@dataclasses.dataclass
class FakeResolver(OfflineResolver):
    """Resolves tokens from a mapping. Strings are secrets, and missing tokens are refused."""

    resolutions: Mapping[str, str | Resolution]
    redactor: Redactor = dataclasses.field(default_factory=Redactor)

    def resolve_all(
        self, record: ResourceState, state: StackState, unneeded: object = ()
    ) -> Mapping[str, Resolution]:
        return {token: self._resolve(token) for token in get_record_tokens(record)}

    def _resolve(self, token: str) -> Resolution:
        resolution = self.resolutions.get(
            token, UnresolvedReference(cause=NotComparedCause.REFUSED, reason=f"{token} is refused")
        )
        if isinstance(resolution, str):
            self.redactor.add(resolution)
            return ResolvedReference(text=resolution)
        return resolution


def build_findings(
    differences: Iterable[Difference], baseline: ResolvedBaseline, record: ResourceState
) -> tuple[Finding, ...]:
    return tuple(build_finding(difference, baseline, record) for difference in differences)


def build_state(
    *records: ResourceState, region: str = "eu-west-1", foreign: frozenset[str] = frozenset()
) -> StackState:
    return StackState(
        ref=StackRef("Shop", region, SourceKind.CDKD),
        version=11,
        records={f"R{number}": record for number, record in enumerate(records)},
        origin=StateOrigin(bucket="state", key="cdkd/Shop/eu-west-1/state.json", etag="e"),
        foreign_regions=foreign,
    )
