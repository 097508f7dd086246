"""Small changes to a resource's snapshot that carry what one scan learned over to the next scan.

For example, a scan finds that an accepted timeout has its expected value again. `record_ended_acceptances`
stores that, so that the old acceptance does not suppress the same edit if someone repeats it next week.

No function modifies its arguments. A mask in `deploy.undeclared_values` matches any value.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from driftwarden.compare.declared.stack_tags import add_stack_tags, list_live_stack_tags
from driftwarden.core.code_check import CODE_HASH, CodeCheck
from driftwarden.core.model import ABSENT, Properties, PropertyPath, ResourceState
from driftwarden.core.property_paths import get_value, overlaps, replace_value
from driftwarden.properties.rules.elements import get_element
from driftwarden.resources.registry import get_read_formats, select_reader
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.snapshots.origin import Origin
from driftwarden.scan.snapshots.storage.document import (
    DeploySnapshot,
    DeployStamp,
    RecordedOrigin,
    ResourceSnapshot,
)
from driftwarden.scan.snapshots.values.deploy_snapshots import merge_values, select_paths
from driftwarden.scan.snapshots.values.undeclared_values import is_outside_capture
from driftwarden.secrets.output.declaration_hashes import hash_value
from driftwarden.secrets.text.references import MASK


def follow_deploy(
    snapshot: ResourceSnapshot, old: DeployStamp, new: DeploySnapshot, record: ResourceState
) -> ResourceSnapshot:
    """Flag the stored hashes of unknown values if a stack update may have changed the resource.

    For example, the update may have passed a new value for a `NoEcho` parameter, so a new hash need not be an
    edit. The flag lasts until the value is read, which need not happen in this scan. Also drops the reasons
    that `explain` would print for values that the snapshot no longer has.
    """
    marks = {}
    if new.may_be_updated_since(old):
        marks["is_unverified"] = True
    if new.is_updated_since(old):
        marks["follows_update"] = True
    unresolved = {key: entry.model_copy(update=marks) for key, entry in snapshot.unresolved.items()}

    def is_watched(path: PropertyPath) -> bool:
        is_stored = get_element(record.resource_type, new.undeclared_values, path) is not ABSENT
        is_adopted = any(entry.path == path for entry in snapshot.adopted)
        return is_stored or is_adopted or hash_value(path) in {*unresolved, *snapshot.foreign_policies}

    origins = tuple(entry for entry in snapshot.origins if is_watched(entry.path))
    return snapshot.model_copy(update={"unresolved": unresolved, "origins": origins})


def follow_replacement(new: ResourceSnapshot, replaced: ResourceSnapshot) -> ResourceSnapshot:
    """Copy the hashes of unknown values, such as `NoEcho` parameters, to a resource's replacement.

    They are flagged as after an update in place, so a different value becomes expected unless it is critical.
    """
    unresolved = {}
    for key, entry in replaced.unresolved.items():
        marks = {"last_seen": entry.expected, "is_unverified": True, "follows_update": True}
        unresolved[key] = entry.model_copy(update=marks)
    return new.model_copy(update={"unresolved": unresolved})


def record_origins(
    snapshot: ResourceSnapshot, found: Mapping[PropertyPath, Origin], result: ComparedResource, now: str
) -> ResourceSnapshot:
    """Store why this scan attributed each changed value to a stack update or to an edit, for `explain`.

    The reason for an edit is kept only while `result` reports that edit.
    """
    if not (found or snapshot.origins):
        return snapshot
    reported = [result.mask_path(item) for item in result.differences if not item.suppression]
    entries = {entry.path: entry for entry in snapshot.origins if entry.path not in found}
    for path, origin in found.items():
        # A value that a stack update could explain is still reported if, say, CloudTrail shows an edit.
        if not (origin.is_deploy and overlaps(path, reported)):
            entries[path] = RecordedOrigin(
                path=path, is_adopted=origin.is_deploy, reason=origin.reason, at=now
            )
    kept = tuple(entry for entry in entries.values() if entry.is_adopted or overlaps(entry.path, reported))
    return snapshot.model_copy(update={"origins": kept})


def forget_values(
    snapshot: ResourceSnapshot, paths: Sequence[PropertyPath], record: ResourceState
) -> ResourceSnapshot:
    """Replace the stored values at these paths with a mask, which matches any live value.

    They may be the edited values of open findings, and undoing such an edit must not be a new finding.
    """
    if not snapshot.deployment:
        return snapshot
    undeclared_values = snapshot.deployment.undeclared_values
    for path in paths:
        if is_outside_capture(record, path) and isinstance(get_value(undeclared_values, path[:-1]), Mapping):
            undeclared_values = replace_value(undeclared_values, path, MASK)
    deploy = snapshot.deployment.model_copy(update={"undeclared_values": undeclared_values})
    return snapshot.model_copy(update={"deployment": deploy})


def record_code(snapshot: ResourceSnapshot, check: CodeCheck) -> ResourceSnapshot:
    """Store the result of comparing a Lambda function's code with the template's code.

    The hash of the template's code also becomes the expected `CodeSha256`, so that a later scan notices an
    edit even if it cannot download that code.
    """
    deploy = snapshot.deployment
    if deploy and deploy.undeclared_values and check.expected_hash and CODE_HASH in deploy.undeclared_values:
        undeclared_values = deploy.undeclared_values | {CODE_HASH: check.expected_hash}
        deploy = deploy.model_copy(update={"undeclared_values": undeclared_values})
    return snapshot.model_copy(update={"code": check, "deployment": deploy})


def record_ended_acceptances(snapshot: ResourceSnapshot, ids: Iterable[str]) -> ResourceSnapshot:
    """Record the ids of acceptances that no longer apply, because scans cannot edit the acceptances."""
    if not snapshot.deployment:
        return snapshot
    ended = tuple(dict.fromkeys((*snapshot.deployment.ended_acceptances, *ids)))
    deploy = snapshot.deployment.model_copy(update={"ended_acceptances": ended})
    return snapshot.model_copy(update={"deployment": deploy})


def follow_stack_tags(
    snapshot: ResourceSnapshot, record: ResourceState, live: Properties
) -> tuple[ResourceSnapshot, ResourceState]:
    """Remember which stack tags the resource has had, and expect those that it lost.

    CloudFormation does not copy a stack's tags to every resource, so a missing one is drift only if it was
    there before. It is then added to the returned record's properties, where the comparison finds it.
    """
    present = list_live_stack_tags(record, live)
    missing = set(snapshot.stack_tags) - present
    removed = sorted((name, key) for name, key in missing if key in record.stack_tags)
    snapshot = snapshot.model_copy(update={"stack_tags": tuple(sorted([*present, *removed]))})
    if removed:
        record = replace(record, properties=add_stack_tags(record, removed))
    return snapshot, record


def update_read_formats(
    deploy: DeploySnapshot, changed: Sequence[PropertyPath], read: Properties, record: ResourceState
) -> DeploySnapshot:
    """Replace the stored values of the properties that this Driftwarden release reads in a new format.

    They get the values of this scan, because the new format would otherwise look like an edit. A property's
    format number changes whenever its format does.

    Args:
        deploy: The stored values, with the format numbers that they were read in.
        changed: The paths of open findings and other known changes. They keep their stored values, so that
            the upgrade does not make an edit expected.
        read: The result of `read_undeclared_values`, in the stored form.
        record: The resource's state.
    """
    stored = deploy.undeclared_values or {}
    formats = get_read_formats(record)
    retaken = {name for name, _ in formats.items() ^ deploy.read_formats.items()}
    # "*" is the format of all properties. It does not cover other values, such as `CodeSha256`.
    if "*" in retaken:
        retaken |= {*stored, *read} - {*select_reader(record).non_schema_fields}

    new_values = {name: value for name, value in read.items() if name in retaken}
    kept_paths = [(name,) for name in stored if name not in retaken or name in (record.cdkd_capture or ())]
    undeclared_values = merge_values(new_values, select_paths(stored, [*changed, *kept_paths]))
    # Restore these exactly, because the merge would adopt a field that an edit added.
    for path in (*deploy.absorbed_paths, *changed):
        undeclared_values = replace_value(undeclared_values, path, get_value(stored, path))
    return deploy.model_copy(update={"undeclared_values": undeclared_values, "read_formats": formats})
