"""Compare one resource with the settings of a deployed scanner."""

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from driftwarden.compare.comparison import compare
from driftwarden.core.model import ResourceState, StackState
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.properties.rules.context import ComparisonContext, ComparisonResult
from driftwarden.remediation.write.desired import build_desired
from driftwarden.scan.resource.expected import ExpectedStateBuilder
from driftwarden.secrets.resolve.baseline import resolve_baseline
from driftwarden.secrets.resolve.resolvers import OfflineResolver

ACCOUNT, REGION = "111122223333", "eu-west-1"

Diff = Callable[..., ComparisonResult]


@dataclass(frozen=True)
class Deployed:
    """A resource with the physical id `app`. `siblings` maps type names to their properties."""

    kind: str
    template: dict[str, Any]
    siblings: dict[str, dict[str, Any]] = field(default_factory=dict)

    def scan(self, capture: Any, live: Any) -> tuple[set[Any], dict[str, Any]]:
        """Return the top-level properties that alert, and all properties after a revert."""
        records = {
            name: ResourceState(
                logical_id=name,
                resource_type=name if name.startswith("Custom") else f"AWS::{name}",
                physical_id="other",
                properties=properties,
            )
            for name, properties in self.siblings.items()
        }
        record = records["App"] = ResourceState(
            logical_id="App",
            resource_type=f"AWS::{self.kind}",
            physical_id="app",
            properties=self.template,
            cdkd_capture=capture,
        )
        state = StackState(
            ref=StackRef("Shop", REGION, SourceKind.CDKD),
            version=1,
            records=records,
            origin=StateOrigin(bucket="", key="", etag=""),
        )
        context = ComparisonContext(region=REGION, account_id=ACCOUNT, stack="Shop", siblings=records)
        resolve = partial(resolve_baseline, state=state, resolver=OfflineResolver())
        expected = ExpectedStateBuilder(live=live, context=context, resolve=resolve).build(
            record, resolve(record)
        )
        result = compare(expected.record, expected.baseline.values, live, context)
        desired = build_desired(
            expected.record, expected.baseline, live, context, [change.path for change in result.changes]
        )
        return {change.path[0] for change in (*result.changes, *result.undeclared)}, desired.values
