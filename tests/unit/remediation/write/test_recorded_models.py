"""Build a Cloud Control patch for every model that was recorded from AWS, and check it independently.

The recordings are not part of the repository. The test is skipped if they are missing.
"""

import json
from collections.abc import Iterator
from typing import Any

import pytest
from jsonschema import Draft7Validator, validators

from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import get_value, is_within, replace_value
from driftwarden.remediation.write.cloud_control.patch import build_patch
from scripts.generate.type_schemas import compile_pattern, load_schemas, split_pointer
from tests.support.recordings.folders import CORPUS, needs_corpus
from tests.support.reverts.patches import apply_operations

pytestmark = [pytest.mark.recorded, needs_corpus]


def check_pattern(validator: Any, pattern: str, value: Any, schema: Any) -> Any:
    return (
        Draft7Validator.VALIDATORS["pattern"](validator, pattern, value, schema)
        if compile_pattern(pattern)
        else ()
    )


def skip(*_: Any) -> tuple[()]:
    return ()


# The patterns of map keys use Java's syntax.
Validator = validators.extend(
    Draft7Validator, {"pattern": check_pattern, "patternProperties": skip, "additionalProperties": skip}
)


def list_paths(schema: dict[str, Any], *keys: str) -> list[tuple[str, ...]]:
    return [tuple(split_pointer(pointer)) for key in keys for pointer in schema.get(f"{key}Properties", ())]


def iter_edits(value: Any, path: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], Any]]:
    """Yield (path, edited value) for each scalar and list."""
    if isinstance(value, dict):
        for key, item in value.items():
            yield from iter_edits(item, (*path, key))
    elif isinstance(value, bool):
        yield path, not value
    elif value:
        yield path, value[1:] if isinstance(value, list) else value + type(value)(1)


def list_errors(schema: dict[str, Any], model: dict[str, Any]) -> dict[str, Any]:
    """Return the invalid values by location and rule."""
    errors = {}
    for error in Validator(schema).iter_errors(model):
        rule = error.message if error.validator == "required" else error.validator
        errors[f"{error.json_path} {rule}"] = error.instance
    return errors


@pytest.mark.slow
def test_recorded_models_can_be_reverted() -> None:
    schemas = load_schemas()
    lines = [line for file in CORPUS.rglob("readbacks*.jsonl") for line in file.read_text().splitlines()]
    reverted, refused, invalid = 0, {}, {}
    for case in map(json.loads, lines):
        name, recorded = case["resourceType"], case["aws"]
        schema = schemas[name]
        fixed = list_paths(schema, "createOnly", "readOnly")
        declared = {key: value for key, value in recorded.items() if key in case["properties"]}
        edits = (edit for part in (declared, recorded) for edit in iter_edits(part, ()))
        path, value = next((edit for edit in edits if not is_within(edit[0], fixed)), (("Tags",), [{}]))
        live = replace_value(recorded, path, value)
        record = ResourceState(
            logical_id="Subject", resource_type=name, physical_id="id", properties=case["properties"]
        )
        patch = build_patch(
            record, template=record.properties, live=live, desired=recorded, drifted=path[:1], stored=live
        )
        if patch.refused:
            if "update" in schema.get("handlers", {}):
                refused[name] = patch.refused
            continue
        reverted += 1
        model = apply_operations(live, patch.operations)
        before = list_errors(schema, recorded)
        errors = [key for key, value in list_errors(schema, model).items() if not (value and key in before)]
        errors += [".".join(path) for path in fixed if get_value(model, path) != get_value(live, path)]
        if errors:
            invalid[case["id"]] = errors
    print(f"{reverted} of {len(lines)} recorded models can be reverted")
    assert invalid == {}
    assert refused == {}
