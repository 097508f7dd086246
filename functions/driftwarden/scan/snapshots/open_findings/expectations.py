"""Records where a finding's expected value came from, so that a later scan can tell why its drift is gone.

An *expectation* is a set of hashes: of the template, of the values that cdkd recorded, and of whatever else
can supply the expected value. Each finding stores an expectation. When its difference disappears, the scan
builds another and compares the two.

For example, a timeout was edited from 30 to 60. If all hashes are the same, 30 is still expected, so the edit
was undone. If `declared` differs, the template changed, and may now say 60.

An *attachment* is another resource that adds to one of this resource's lists, as a policy does for a role.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import cached_property
from typing import Any

from driftwarden.compare.owners.other_stacks import find_foreign_attachments
from driftwarden.core.evidence import Expectation
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.model import PropertyPath, ResourceState
from driftwarden.core.property_paths import overlaps
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.scope import StackScope
from driftwarden.scan.snapshots.storage.document import DeployStamp
from driftwarden.scan.snapshots.values.deploy_snapshots import build_stamp
from driftwarden.secrets.output.declaration_hashes import DeclarationHasher, hash_lasting_child, hash_value
from driftwarden.state.acceptances import hash_scope


class ExpectationBuilder:
    """Hashes the sources of a stack's expected values: templates, cdkd's state file and the snapshot.

    A finding stores these hashes. When its difference disappears, they show whether the edit was undone or
    the expected value changed. `snapshot_id` is empty if no snapshot was compared.
    """

    def __init__(self, scope: StackScope, snapshot_id: str) -> None:
        self._scope = scope
        self._snapshot_id = snapshot_id
        self._records = scope.state.records
        self._attachments: dict[tuple[str, str], str] = {}
        self._deploys: dict[str, tuple[DeployStamp, str]] = {}
        self._hashers: dict[str, tuple[DeclarationHasher, DeclarationHasher]] = {}
        self._expectations: dict[Expectation, Expectation] = {}

    def build(self, result: ComparedResource, path: PropertyPath) -> Expectation:
        """Return the hashes of all that determines the expected value at a redacted path.

        The path is empty for a deleted resource.
        """
        record = self._records[result.record.logical_id]
        stamp, deploy = self._identify_deploy(record)
        template, capture = self._get_hashers(record)
        attachments = ""
        if path:
            attachments = self._hash_attachments(record, str(path[0]))
        expectation = Expectation(
            # Is it still the same physical resource?
            resource=hash_lasting_child(record, path) or hash_redacted(record.physical_id, self._scope),
            # Did a stack update change this value, the resource, or its attachments?
            declared=template.hash(path),
            deploy=deploy,
            revision=stamp.revision,
            attachments=attachments,
            # Did cdkd record another live value after a stack update?
            captured=capture.hash(path),
            # Would an acceptance of the finding still apply?
            acceptance_scope=hash_scope(record, path, template),
            # Was the snapshot taken anew, for the whole stack or for this resource?
            snapshot=self._snapshot_id,
            identity=stamp.identity,
            # What could this scan compare?
            has_capture=record.cdkd_capture is not None,
            has_hash=overlaps(path, result.resource.hashed_paths),
            ignores_undeclared=self._scope.policy.undeclared == "ignore",
        )
        # Many findings can have equal expectations, so share one object to save memory.
        return self._expectations.setdefault(expectation, expectation)

    def select_references(self, record: ResourceState) -> dict[str, Any] | None:
        """Return the properties whose values are all physical ids from the same stack, redacted, or None.

        A finding stores them, because reading its resource again can need them. For example, an inline policy
        can only be read through the roles in its `Roles`.
        """
        found = {}
        for name, value in record.properties.items():
            items = list_or_empty(value) or [value]
            if all(str(item) in self._physical_ids for item in items):
                found[name] = value
        return dict(to_json_value(self._scope.resolver.redactor.redact(found))) or None

    def _get_hashers(self, record: ResourceState) -> tuple[DeclarationHasher, DeclarationHasher]:
        """Return cached hashers of a resource's template and of the live values that cdkd recorded."""
        if record.logical_id not in self._hashers:
            captured = replace(record, properties=record.cdkd_capture or {})
            self._hashers[record.logical_id] = DeclarationHasher(record), DeclarationHasher(captured)
        return self._hashers[record.logical_id]

    def _identify_deploy(self, record: ResourceState) -> tuple[DeployStamp, str]:
        """Return a resource's `DeployStamp`, and a hash of its declared properties and stack tags."""
        if record.logical_id not in self._deploys:
            stamp = build_stamp(record, self._scope.state.origin)
            tags = hash_redacted(record.stack_tags, self._scope)
            self._deploys[record.logical_id] = stamp, hash_value([stamp.declarations, tags])
        return self._deploys[record.logical_id]

    def _hash_attachments(self, record: ResourceState, name: str) -> str:
        """Hash the declarations of the resources, in any stack, that may add to the list or children `name`.

        For example, a policy resource adds to a role's `Policies`. A new hash shows that a stack update
        changed such a resource.

        Returns:
            "" if there are none. Nothing attaches to a property that is declared as a scalar or object.
        """
        if not isinstance(record.properties.get(name, []), list):
            return ""
        key = (record.logical_id, name)
        if key not in self._attachments:
            if attached := self._find_attachments(record, name):
                self._attachments[key] = hash_redacted(attached, self._scope)
            else:
                self._attachments[key] = ""
        return self._attachments[key]

    def _find_attachments(self, record: ResourceState, name: str) -> dict[str, Any]:
        """Return the properties of each resource that may add to `record`, as a policy does to a role.

        These are the stack's resources of the same service that name `record` by id or ARN, and other stacks'
        resources that add to its property `name`.
        """
        attached = {}
        for identifier in (record.physical_id, str(record.attributes.get("Arn"))):
            for other in self._referrers.get(identifier, ()):
                if may_attach(other, record):
                    attached[other.logical_id] = other.properties
        for foreign in find_foreign_attachments(record, name, self._scope.state.other_stacks):
            attached[f"{foreign.stack.name}/{foreign.logical_id}"] = foreign.properties
        return attached

    @cached_property
    def _physical_ids(self) -> set[str]:
        return {record.physical_id for record in self._records.values()}

    @cached_property
    def _referrers(self) -> Mapping[str, list[ResourceState]]:
        """For each text, such as a role name, the resources that have it in a top-level property."""
        referrers = defaultdict(list)
        for record in self._records.values():
            for text in _iter_top_level_strings(record):
                referrers[text].append(record)
        return referrers


def hash_redacted(value: Any, scope: StackScope) -> str:
    """Hash a value for storage. Redact it first, or a secret could be guessed from the hash."""
    return hash_value(to_json_value(scope.resolver.redactor.redact(value)))


def may_attach(other: ResourceState, record: ResourceState) -> bool:
    """Return whether `other` could add values to `record`, as a policy resource does to a role.

    As an approximation, any other resource of the same AWS service could.
    """
    service = record.resource_type.rpartition("::")[0] + "::"
    return other.logical_id != record.logical_id and other.resource_type.startswith(service)


def _iter_top_level_strings(record: ResourceState) -> Iterator[str]:
    for value in record.properties.values():
        if isinstance(value, str):
            yield value
        elif isinstance(value, list):
            yield from (item for item in value if isinstance(item, str))
