"""Takes the steps of `SnapshotDiffer.diff_all` that a scan needs even if it has no snapshot.

For example, the CLI scans a stack that no scanner watches. It must still compare each Lambda function's code,
and must not report what a failed stack update left behind.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from driftwarden.scan.resource.result import ComparedResource, ReconciledResource, ResourceMemory
from driftwarden.scan.resource.scope import StackScope
from driftwarden.scan.snapshots.deploys.failed_stacks import exclude_failure_effects
from driftwarden.scan.snapshots.lookups import ScanLookups

if TYPE_CHECKING:
    from driftwarden.scan.snapshots.open_findings.checker import OpenFindingChecker


def check_without_snapshot(
    scope: StackScope,
    lookups: ScanLookups,
    results: Sequence[ComparedResource],
    findings: OpenFindingChecker | None = None,
) -> list[ReconciledResource]:
    """Check Lambda code, remove what a failed stack operation left, and check the open `findings`, if any."""
    reconciled = []
    for compared, verified in zip(results, lookups.verify_code(results, earlier={}), strict=True):
        open_paths = findings.list_open_paths(compared) if findings else ()
        refined, origins, uncertain_paths = exclude_failure_effects(scope, lookups, verified, open_paths)
        memory = ResourceMemory(origins=origins)
        if findings:
            refined = findings.check(refined).result
            memory = replace(memory, earlier_findings=findings.list_earlier(compared))
        result = ReconciledResource.from_compared(compared, refined)
        reconciled.append(replace(result, memory=memory, uncertain_paths=uncertain_paths))
    return reconciled
