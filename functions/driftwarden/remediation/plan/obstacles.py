"""Refuse the selected items that AWS rejects because of a value which the selection leaves in place.

For example, Alice blocks public policies on a website's bucket and deletes its policy. The policy can be put
back only by a revert that also lifts the block.
"""

import copy
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final

from driftwarden.core.errors import ReadError
from driftwarden.core.formatting.paths import parse_printed_path
from driftwarden.core.model import PropertyPath, ResourceState
from driftwarden.core.property_paths import get_value, overlaps
from driftwarden.read.observation import ResourceObservation
from driftwarden.remediation.model.items import ItemKey, PlanItem, RefusalStep
from driftwarden.remediation.model.jobs import RevertJob
from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.remediation.safeguards.deleted_resources import DeletionChecker
from driftwarden.remediation.write.dry_run import Blocker
from driftwarden.resources.registry import get_declared_properties
from driftwarden.resources.spec.obstacles import Obstacle
from driftwarden.resources.spec.responses import NotAddressableError, ResourceDeletedError
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.stack import StackScanDetails
from driftwarden.severity.policies.elements import extract_statements, is_allow, is_public, iter_exemptions
from driftwarden.severity.values import is_masked

_POLICY_BLOCK: Final = ("PublicAccessBlockConfiguration", "BlockPublicPolicy")


class ObstacleFinder:
    """Checks selections of one plan. It looks for the obstacles of each item once."""

    def __init__(self, scan: StackScanDetails) -> None:
        self._compared = {result.record.logical_id: result.compared for result in scan.results}
        self._stack = scan.scanner.context
        self._reader = DeletionChecker(scan.scanner)
        self._redact = scan.scanner.resolver.redactor.redact_text
        self._found: dict[ItemKey, list[Obstacle]] = {}

    def find_blockers(self, jobs: Sequence[RevertJob]) -> dict[ItemKey, Blocker]:
        """Return a refusal for each item of the jobs that has an obstacle which none of them takes away."""
        changed = {job.logical_id: list(_iter_changed_paths(job.items)) for job in jobs}
        blockers = {}
        for job in jobs:
            for item in job.items:
                key = ItemKey(job.logical_id, item.path_segments)
                if key not in self._found:
                    self._found[key] = self._list_obstacles(self._compared[job.logical_id], item)
                if staying := [other for other in self._found[key] if _stays(other, changed)]:
                    blockers[key] = Blocker(RefusalKind.REFUSED, staying[0].reason, RefusalStep.IN_REASON)
        return blockers

    def _list_obstacles(self, compared: ComparedResource, item: PlanItem) -> list[Obstacle]:
        try:
            found = [*_list_declared(compared, item), *self._iter_policy_blocks(compared.record, item)]
        except ReadError, NotAddressableError, ResourceDeletedError:
            return []  # A failed read proves nothing, and AWS still rejects the write if it must.
        return [obstacle._replace(reason=self._redact(obstacle.reason)) for obstacle in found]

    def _iter_policy_blocks(self, record: ResourceState, item: PlanItem) -> Iterator[Obstacle]:
        """No declaration can do this, because only `severity` knows which policies are public."""
        if record.resource_type != "AWS::S3::BucketPolicy" or not _writes_public_policy(item):
            return
        for bucket in self._stack.find_by_type("AWS::S3::Bucket"):
            if bucket.physical_id != record.properties.get("Bucket"):
                continue
            if get_value(self._reader.read_live(bucket), _POLICY_BLOCK) is True:
                reason = (
                    f"S3 rejects a public policy while {bucket.logical_id} has BlockPublicPolicy, which this "
                    "revert leaves on. If the bucket must be public, select that setting's finding too or "
                    "turn the setting off, and revert again"
                )
                yield Obstacle(reason, bucket.logical_id, (_POLICY_BLOCK,))


def _iter_changed_paths(items: Iterable[PlanItem]) -> Iterator[PropertyPath]:
    for item in items:
        yield item.path_segments
        yield from (parse_printed_path(dependent.path) for dependent in item.dependents)


def _stays(obstacle: Obstacle, changed: Mapping[str, Sequence[PropertyPath]]) -> bool:
    return not any(overlaps(path, changed.get(obstacle.logical_id, ())) for path in obstacle.paths)


def _list_declared(compared: ComparedResource, item: PlanItem) -> Iterable[Obstacle]:
    path = item.path_segments
    addition = compared.get_addition(path)
    if addition and addition.child is not None and compared.children:
        removal = addition.collection.removal
        if isinstance(removal, str) or not removal.list_obstacles:
            return ()
        return removal.list_obstacles(addition.child, compared.children.read)

    prop = path and get_declared_properties(compared.record.resource_type).get(str(path[0]))
    if not (prop and prop.list_obstacles and compared.read_context):
        return ()
    read = copy.copy(compared.read_context)
    read.observation = ResourceObservation(is_open=True)
    return prop.list_obstacles(item.target, read)


def _writes_public_policy(item: PlanItem) -> bool:
    """A masked value, or a denial of all but some callers, may keep a policy private."""
    statements = extract_statements(item.target)
    if any(any(iter_exemptions(statement)) for statement in statements if not is_allow(statement)):
        return False
    return any(is_public(statement) and not is_masked(statement) for statement in statements)
