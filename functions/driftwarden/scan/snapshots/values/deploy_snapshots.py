"""Summarizes a resource after a stack update: its identity, its declaration and its undeclared values.

A scan sees only the current template, so it needs the earlier summary to tell what a stack update changed.
For example, if only the hash of a queue's `DelaySeconds` differs between two summaries, the update does not
explain a new `MaximumMessageSize`. `deploys/deploy_change.py` makes that comparison.

A summary has only hashes of the declared values. Its undeclared values come from the scan's own read, and
from the values that cdkd recorded after the stack update (cdkd's capture).
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from driftwarden.core.keyed_lists import index_entries
from driftwarden.core.model import Properties, PropertyPath, ResourceState, StackState
from driftwarden.core.property_paths import get_value, replace_value
from driftwarden.core.stacks import StateOrigin
from driftwarden.properties.rules.elements import replace_element
from driftwarden.properties.rules.properties import PropertyContext, get_root_context
from driftwarden.properties.rules.type_rules import get_type_rules
from driftwarden.resources.registry import get_read_formats
from driftwarden.resources.schema.store import get_schema_date
from driftwarden.scan.resource.hashing import ValueEncoder
from driftwarden.scan.snapshots.storage.document import DeploySnapshot, DeployStamp, ResourceSnapshot
from driftwarden.scan.snapshots.values.template_change import count_declared_fields
from driftwarden.scan.snapshots.values.undeclared_values import drop_declared
from driftwarden.secrets.by_path.aliases import get_aliases
from driftwarden.secrets.output.declaration_hashes import hash_declaration, hash_value, mask_declaration


def build_stamp(record: ResourceState, origin: StateOrigin) -> DeployStamp:
    """Return the hashes and times that tell a later scan whether a stack update changed a resource."""
    declarations = {name: hash_declaration(record, (name,)) for name in record.properties}
    if record.deployed_at:
        deployed_at = record.deployed_at.isoformat()
        revision = hash_value(str(record.deployed_at))
    else:
        # cdkd records no time per resource, and also writes its state for other resources and for `--accept`.
        # Its updates show only in the declaration and in what it records about the secrets that it sent.
        deployed_at = ""
        versions = {token: item.versions for token, item in record.provenance.items()}
        revision = hash_value([declarations, versions, record.no_echo_macs])
    return DeployStamp(
        state_etag=origin.etag,
        identity=identify_resource(record, origin),
        revision=revision,
        deployed_at=deployed_at,
        declarations=declarations,
    )


def describe_deploy(encoder: ValueEncoder, origin: StateOrigin, read: Properties) -> DeploySnapshot:
    """Return hashes of a resource's template, and its undeclared values, as of the latest stack update.

    The resource is `encoder.record`. `read` has the undeclared live values from this scan. Where cdkd
    recorded a value after the update, that value is used instead.
    """
    record = encoder.record
    stamp = build_stamp(record, origin)
    declarations = stamp.declarations
    root = get_root_context(record.resource_type)
    parts = {}
    for name in declarations:
        for path, content in _iter_parts(root.get_child(name), mask_declaration(record, name)):
            parts[hash_value(path)] = hash_value(content)

    # AWS returns some declared properties under a second name, which must not count as undeclared.
    aliases = {alias for name in declarations for alias in get_aliases(record.resource_type, name)}
    other_spellings = aliases - declarations.keys()
    captured = {
        name: value for name, value in (record.cdkd_capture or {}).items() if name not in other_spellings
    }
    undeclared = drop_declared(captured, record.properties)
    if record.provisioned_by == "cc-api":
        # Cloud Control omits some declared settings, so only an earlier capture shows that one was removed.
        undeclared |= {name: value for name, value in captured.items() if isinstance(value, Mapping)}

    read_by = "scanner" if record.cdkd_capture is None else "cdkd"
    return DeploySnapshot(
        **stamp.model_dump(),
        parts=parts,
        declared_fields=count_declared_fields(record),
        undeclared_values=encoder.encode({**read, **undeclared}),
        read_by=read_by,
        schema_date=get_schema_date(),
        read_formats=get_read_formats(record),
        baseline_names=tuple(name for name in declarations if name in record.baseline),
    )


def identify_resource(record: ResourceState, origin: StateOrigin) -> str:
    """Return a hash that changes if the resource is replaced or its stack is created again.

    Only a CloudFormation stack has an ARN. cdkd can replace a resource under the same id, so its hash also
    covers the properties that force a replacement.
    """
    if origin.stack_arn:
        # A replacement always has a new id. Leave out the properties, which can be unknown for a single scan.
        return hash_value([record.resource_type, record.source_id, origin.stack_arn])
    create_only = get_type_rules(record.resource_type).schema.create_only
    immutable = {
        name: hash_declaration(record, (name,)) for name in record.properties if (name,) in create_only
    }
    return hash_value([record.resource_type, record.physical_id + record.stack_instance_id, immutable])


def follow_resources(
    stored: Mapping[str, ResourceSnapshot], state: StackState
) -> dict[str, ResourceSnapshot]:
    """Return the snapshots by current logical id, so that a resource keeps its snapshot if that id changes.

    That happens when a resource is imported under another logical id.
    """
    identities = {name: item.deployment.identity for name, item in stored.items() if item.deployment}
    current = {name: identify_resource(record, state.origin) for name, record in state.records.items()}
    moved = {identity: stored[name] for name, identity in identities.items() if current.get(name) != identity}
    return {**stored, **{name: moved[identity] for name, identity in current.items() if identity in moved}}


def select_paths(values: Properties, paths: Sequence[PropertyPath]) -> dict[str, Any]:
    """Return only the values at `paths`."""
    selected: dict[str, Any] = {}
    for name, value in values.items():
        below = [path[1:] for path in paths if path[0] == name]
        if () in below or (below and not isinstance(value, Mapping)):
            selected[name] = value
        elif below:
            selected[name] = select_paths(value, below)
    return selected


def merge_values(new: Mapping[str, Any], old: Mapping[str, Any]) -> dict[str, Any]:
    """Add to `old` the keys that only `new` has, at any depth. An empty map in `old` stays empty."""
    merged = {name: value for name, value in new.items() if name not in old}
    for name, value in old.items():
        if isinstance(value, Mapping) and value and isinstance(new.get(name), Mapping):
            merged[name] = merge_values(new[name], value)
        else:
            merged[name] = value
    return merged


def replace_undeclared_value(
    undeclared_values: Properties | None, path: PropertyPath, value: Any, encoder: ValueEncoder
) -> Any:
    """Return the undeclared values with another value or list element at `path`."""
    declared = get_value(encoder.record.properties, path[:-1])
    if isinstance(declared, list):
        # A snapshot omits a list that equals the template, so add the list before replacing its element.
        declared_list = encoder.encode(replace_value({}, path[:-1], declared))
        undeclared_values = merge_values(declared_list, undeclared_values or {})
    return replace_element(encoder.record.resource_type, undeclared_values, path, value)


def _iter_parts(prop: PropertyContext, declared: Any) -> Iterator[tuple[PropertyPath, Any]]:
    """Split a declared property into the parts that a stack update can change alone, as (path, content).

    A part is a map entry, a keyed list element (whose path ends with its key), or the plain fields of one
    object. Those fields form one part because services derive defaults from neighbouring fields, such as a
    log level from the log format.

    For example, `Environment: {Variables: {A: "1"}}` yields `Environment` with `{Variables: None}`,
    `Environment.Variables` with None, and `Environment.Variables.A` with "1". None stands for content that is
    in other parts.
    """
    entries = index_entries(declared)
    if not entries:
        return
    if isinstance(declared, Mapping) and prop.shape.properties:
        nested = [name for name, value in entries.items() if index_entries(value)]
        yield prop.path, {**entries, **dict.fromkeys(nested)}
        for name, value in entries.items():
            yield from _iter_parts(prop.get_child(name), value)
    else:
        yield prop.path, None
        for key, value in entries.items():
            yield (*prop.path, key), value
