"""Looks for an indication (a `DeploySignal`) that a failed CloudFormation operation left a live value.

After a failure, the template no longer says what was deployed, so two other records are used. The snapshot
shows the values from before the operation. The stack's events show up to two *versions* of a resource's
properties: as last deployed, and as the failed update tried to set them.

For example, an update of a timeout from 30 to 60 fails. A live 30 or 60 matches one of those records, so it
is not drift. A live 90 matches none, so it is an edit. If neither the snapshot nor the events show the
earlier value, 90 could be that value, and remains in doubt.
"""

from dataclasses import dataclass
from functools import cached_property

from driftwarden.core.code_check import CODE_HASH
from driftwarden.core.difference import Difference
from driftwarden.core.findings import ExpectedFrom, Kind
from driftwarden.core.model import ABSENT, FailedOperation, PropertyPath, RecordedVersion
from driftwarden.core.property_paths import is_within, overlaps
from driftwarden.properties.rules.blocks import is_deeply_empty
from driftwarden.properties.rules.elements import get_element, get_property
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.scope import StackScope
from driftwarden.scan.snapshots.deploys.outdated_values import find_leftover_signal, has_correct_hash
from driftwarden.scan.snapshots.lookups import ScanLookups
from driftwarden.scan.snapshots.origin import DeploySignal
from driftwarden.scan.snapshots.storage.document import ResourceSnapshot
from driftwarden.scan.snapshots.values.deploy_snapshots import build_stamp


@dataclass(frozen=True)
class FailureSignalFinder:
    """Checks whether a failed CloudFormation operation, and not an edit, left a resource's differences.

    It compares the live values with `snapshot`, which is from before the operation, and with the properties
    that the stack's events show.
    """

    scope: StackScope
    lookups: ScanLookups
    operation: FailedOperation
    result: ComparedResource
    snapshot: ResourceSnapshot | None

    def find(self, item: Difference) -> DeploySignal:
        """Return the strongest indication that the failed operation, and not an edit, left a live value."""
        is_deleted_resource = not item.path
        if is_deleted_resource:
            return self._find_for_deletion()
        earlier = find_leftover_signal(item, self.result, self.snapshot, self.scope.state)
        if earlier is not DeploySignal.NONE:
            return earlier
        if self._is_detached_for_deletion(item):
            return DeploySignal.DETACHED_FOR_DELETION
        if any(self._matches_version(item, rescan) for rescan in self._version_scans):
            return DeploySignal.STACK_EVENT
        if self._is_ruled_out(item):
            return DeploySignal.NONE
        return DeploySignal.FAILED_DEPLOY

    @property
    def _logical_id(self) -> str:
        return self.result.record.logical_id

    @property
    def _may_differ_from_template(self) -> bool:
        """Whether the resource may have been deployed with other properties than the template's."""
        return self._logical_id in self.operation.uncertain

    def _find_for_deletion(self) -> DeploySignal:
        if self._logical_id in self.operation.undeleted | self.operation.uncreated:
            return DeploySignal.UNWANTED_RESOURCE
        # Some resources are located by their properties, such as a policy by its name. One that is intact
        # under the properties of a recorded version was not deleted.
        for rescan in self._version_scans:
            if rescan.live is not None and all(item.suppression for item in rescan.differences):
                return DeploySignal.STACK_EVENT
        if self._may_have_other_id():
            return DeploySignal.FAILED_DEPLOY
        return DeploySignal.NONE

    def _may_have_other_id(self) -> bool:
        """Return whether a resource may only seem deleted, because we looked for it under the wrong id.

        That can happen if its id is built from properties that the failed operation may not have applied.
        """
        record = self.result.record
        if not self._may_differ_from_template or record.physical_id == record.source_id:
            return False
        if (
            self.snapshot
            and self.snapshot.deployment
            and self.snapshot.deployment.declarations == self._declarations
        ):
            return False
        return not self._has_all_versions()

    def _has_all_versions(self) -> bool:
        """Return whether the stack's events show every set of properties that the resource may have now.

        After a failed update, there are up to two: as last deployed, and as the update tried to set them.
        """
        return all(self._logical_id in version.recorded for version in self.operation.load_versions())

    @cached_property
    def _declarations(self) -> dict[str, str]:
        """The hashes of the template's properties, in the form that a snapshot stores."""
        state = self.scope.state
        return build_stamp(state.records[self._logical_id], state.origin).declarations

    def _is_detached_for_deletion(self, item: Difference) -> bool:
        """Return whether a value is missing because CloudFormation began to delete the resource, and failed.

        For example, CloudFormation removes a role's policies first, because IAM deletes a role only after its
        policies are gone.
        """
        rules = get_property(self.result.record.resource_type, item.path).rules
        if self._logical_id not in self.operation.undeleted or not is_within(item.path, rules.detachable):
            return False
        return item.live is ABSENT or is_deeply_empty(item.live)

    def _is_ruled_out(self, item: Difference) -> bool:
        """Return whether the failed operation cannot have caused a difference, which is therefore an edit.

        That is so if the resource is known to be deployed as the template declares, if the snapshot shows a
        change that the operation cannot have made, or if the value differs from every set of properties in
        the stack's events.
        """
        if not self._may_differ_from_template or self._has_changed_since_snapshot(item):
            return True
        if get_property(self.result.record.resource_type, item.path[:1]).is_resource_tags:
            return False  # The update may have changed the stack's tags, which no event shows.
        return self._has_all_versions() and all(
            _has_difference(rescan, item.path) for rescan in self._version_scans
        )

    def _has_changed_since_snapshot(self, item: Difference) -> bool:
        """Return whether the snapshot shows that the failed operation cannot have left a differing value.

        If the operation reached the resource, it must have applied the current template, so that the
        template's value should be live. If it did not, the earlier value must be known, so that the live
        value is known to be new.
        """
        if not (self.snapshot and self.snapshot.deployment):
            return False
        record = self.scope.state.records[self._logical_id]
        before = self.snapshot.deployment.declarations
        now = self._declarations
        if self._logical_id in self.operation.reached:
            # A changed declaration shows that the template is the one which the update applied.
            return record.is_deployed.is_yes and now != before
        # The operation did not touch the resource, so it is enough to know the earlier value: from the
        # snapshot, or from a declaration that did not change.
        name = str(item.path[0])
        if item.expected_from is ExpectedFrom.SNAPSHOT or has_correct_hash(self.snapshot, name):
            return True
        return name != CODE_HASH and now.get(name) == before.get(name)

    @cached_property
    def _version_scans(self) -> list[ComparedResource]:
        """Scans of the resource against each set of properties in the stack's events, not the template.

        They show whether CloudFormation deployed a live value. Their differences are never reported.
        """
        return [self._rescan(version) for version in self.operation.load_versions()]

    def _rescan(self, version: RecordedVersion) -> ComparedResource:
        rescan = self.lookups.compare_again(self.result, version.records[self._logical_id], version.records)
        if _has_difference(self.result, (CODE_HASH,)):
            checks = {self._logical_id: self.result.code_check}
            (rescan,) = self.lookups.verify_code([rescan], checks)
        return rescan

    def _matches_version(self, item: Difference, rescan: ComparedResource) -> bool:
        """Return whether a stack event shows that CloudFormation deployed a difference's live value.

        `rescan` compared the resource with the properties in that event. It must have no difference at the
        path, and must really have compared the value, which it does not if the value is unknown or
        unreadable.
        """
        if rescan.live is None or _has_difference(rescan, item.path):
            return False
        if item.path == (CODE_HASH,):
            return bool(rescan.code_check and rescan.code_check.expected_hash)
        is_unknown = overlaps(item.path, rescan.resource.unknown_paths)
        if item.unhashed or is_unknown or any(gap.hides(item.path) for gap in rescan.resource.gaps):
            return False
        record = rescan.record
        # A rescan does not use the snapshot, so it compared this value only if the version declares it.
        if item.expected_from is ExpectedFrom.SNAPSHOT:
            declared = get_element(record.resource_type, self.result.record.properties, item.path)
            recorded = get_element(record.resource_type, record.properties, item.path)
            return declared is ABSENT and recorded is not ABSENT
        # A version that omits a setting matches most of its values, so the snapshot can overrule that match.
        is_omitted = item.kind is Kind.MODIFIED and item.path[0] not in record.properties
        return not (is_omitted and self._has_changed_since_snapshot(item))


def _has_difference(result: ComparedResource, path: PropertyPath) -> bool:
    return overlaps(path, [item.path for item in result.differences if not item.suppression])
