"""Stacks of any writable type with random drift, generated from the registry schemas."""

import copy
import random
from typing import Any

import pytest

from driftwarden.core.model import LiveResource
from driftwarden.remediation.apply import writer
from driftwarden.remediation.write.dry_run import DryRun, DryRunner
from driftwarden.remediation.write.update import UpdateContext
from driftwarden.resources.registry import list_types
from driftwarden.resources.schema.store import get_schema
from driftwarden.scan.resource import jobs
from driftwarden.scan.resource import scanner as resource
from tests.support.resources.schema_values import edit_scalar, generate_value, iter_leaf_paths

WRITABLE = {
    spec.name: sorted({path.partition(".")[0] for path, prop in spec.properties.items() if any(prop.writes)})
    or sorted(spec.properties)
    for spec in list_types()
    if spec.writes
}
# Cloud Control writes the other properties. A single flag would be toggled back by an even number of edits.
WRITABLE["AWS::CloudWatch::CompositeAlarm"] += ["AlarmDescription", "OKActions"]


def use_dictionary_as_aws(monkeypatch: pytest.MonkeyPatch) -> dict[str, Any]:
    """Return the live properties by logical id. A write overwrites whole top-level properties."""
    live: dict[str, Any] = {}

    def write(update: UpdateContext) -> None:
        name = update.record.logical_id
        kept = {key: value for key, value in live[name].items() if key not in update.drifted}
        live[name] = kept | {key: value for key, value in update.desired.items() if key in update.drifted}

    for module in (resource, writer):
        monkeypatch.setattr(
            module, "run_read", lambda read: LiveResource(copy.deepcopy(live[read.record.logical_id]))
        )
    monkeypatch.setattr(jobs, "plan_batch_requests", lambda _: [])
    monkeypatch.setattr(resource, "find_parent_type", lambda _: None)
    monkeypatch.setattr(writer, "apply_update", write)
    monkeypatch.setattr(DryRunner, "run", lambda *_: DryRun())  # Random values make no valid request.
    return live


def edit_randomly(properties: dict[str, Any], rng: random.Random) -> dict[str, Any]:
    """Change, delete and add values."""
    live = copy.deepcopy(properties)
    for number in range(6):
        if not (paths := list(iter_leaf_paths(live))):
            break
        *parents, key = rng.choice(paths)
        node: Any = live
        for parent in parents:
            node = node[parent]
        action = rng.choice(("change", "change", "delete", "add"))
        if action == "delete" and len(node) > 1:
            del node[key]
        elif action == "add" and parents and isinstance(node, dict):
            node[f"Added{number}"] = "manually"
        else:
            node[key] = edit_scalar(node[key])
    return live


def generate_drifted_rows(
    cloud: dict[str, Any], type_name: str, names: list[str], rng: random.Random, count: int
) -> dict[str, Any]:
    """Return the resources of a cdkd state with some of these properties, and put edited ones in `cloud`."""
    schema = get_schema(type_name)
    assert schema is not None
    rows = {}
    for logical_id in (f"R{number}" for number in range(count)):
        values = {
            name: generate_value(schema.root.get_field(name), rng, 1)
            for name in rng.sample(names, min(4, len(names)))
        }
        values = {name: value for name, value in values.items() if value is not None}
        cloud[logical_id] = edit_randomly(values, rng)
        if len(values) > 1 and rng.choice((True, False)):
            values.popitem()  # The live value is now undeclared.
        capture = rng.choice(({}, {"observedProperties": values}))
        rows[logical_id] = {
            "physicalId": logical_id,
            "resourceType": type_name,
            "properties": values,
            **capture,
        }
    return rows
