"""Check that no resource type's rules hide an edit to a declared value."""

import copy
import random
from typing import Any

import pytest

from driftwarden.compare.comparison import compare
from driftwarden.core.model import ResourceState
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.resources.schema.store import get_schema, list_known_types
from tests.support.resources.schema_values import edit_scalar, generate_value, iter_leaf_paths

SERVICES = sorted({name.split("::")[1] for name in list_known_types()})


def apply_edit(properties: Any, path: tuple[Any, ...]) -> Any:
    live = copy.deepcopy(properties)
    node = live
    for step in path[:-1]:
        node = node[step]
    node[path[-1]] = edit_scalar(node[path[-1]])
    return live


@pytest.mark.slow
@pytest.mark.parametrize("service", SERVICES)
def test_an_edit_of_a_declared_value_is_reported(service: str) -> None:
    rng = random.Random(service)  # noqa: S311
    missed: list[str] = []
    for name in sorted(list_known_types()):
        schema = get_schema(name)
        if not name.startswith(f"AWS::{service}::") or schema is None:
            continue
        properties = generate_value(schema.root, rng) or {}
        record = ResourceState(logical_id="R", resource_type=name, physical_id="r", properties=properties)
        context = ComparisonContext(region="eu-west-1", account_id="111122223333", siblings={"R": record})
        # DynamoDB raises warm throughput itself, and IAM clears the flag when the user signs in.
        # CodeDeploy returns its latest release as `Deployment`.
        paths = [
            path
            for path in iter_leaf_paths(properties)
            if {"WarmThroughput", "PasswordResetRequired"}.isdisjoint(path)
            and (service, path[0]) != ("CodeDeploy", "Deployment")
        ]
        for path in rng.sample(paths, min(8, len(paths))):
            result = compare(record, properties, apply_edit(properties, path), context)
            if path[0] not in {change.path[0] for change in result.changes}:
                missed.append(f"{name}: {path}")
    assert missed == []
