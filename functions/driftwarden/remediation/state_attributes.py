"""Update the attributes in cdkd's state that repeat an accepted value.

For example, an SSM parameter's `Value` is a property and an attribute. cdkd's next deploy gives the attribute
to whatever reads it with `Fn::GetAtt`. It keeps its old value if the new one could replace a resource, or
change an output that another stack reads, because nobody has reviewed that in a template.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT, PropertyPath, ResourceState
from driftwarden.core.property_paths import get_value, iter_nodes, replace_value
from driftwarden.core.public_ids import find_state_row
from driftwarden.core.unknown_values import has_unknown_or_masked
from driftwarden.properties.canonical.scalars import stringify_scalar
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.skipped import NESTED_STACK_TYPE
from driftwarden.resources.spec.siblings import list_or_empty, mapping_or_empty

_PORT_ATTRIBUTE: Final = re.compile(r"Port|PortAsString|.*End[Pp]oint\.Port")
"""The attributes under which databases and caches repeat their port."""


def update_attributes(document: dict[str, Any], record: ResourceState, path: PropertyPath) -> None:
    """Copy the new captured value at `path` to the attributes that had the old one, in place."""
    row = find_state_row(document, record.logical_id)
    secret_names = list_or_empty(row.get("noEchoAttributeNames"))
    for name in record.attributes:
        located = _locate(name, path)
        if located is None or name in secret_names or name.partition(".")[0] in secret_names:
            continue
        source, inside = located
        target = (name, *inside)
        old = get_value(row["attributes"], target)
        new = get_value(row["observedProperties"], source)
        earlier = [stringify_scalar(get_value(side, source)) for side in (record.baseline, record.properties)]
        if (
            old is ABSENT
            or stringify_scalar(old) not in earlier
            or has_unknown_or_masked(old)
            or has_unknown_or_masked(new)
        ):
            continue
        if isinstance(old, str) and new is not ABSENT:
            new = stringify_scalar(new)
        if new != old and not _may_do_harm(document, row, old):
            row["attributes"] = replace_value(row["attributes"], target, new)
            document.pop("skippedOutputs", None)  # It has hashes of the values that outputs read.


def _locate(name: str, path: PropertyPath) -> tuple[PropertyPath, PropertyPath] | None:
    """Return the property path that an attribute repeats, and where the attribute has that value."""
    steps = tuple(name.split("."))
    if path in (("Port",), ("DBPort",)) and _PORT_ATTRIBUTE.fullmatch(name):
        return path, ()
    if steps[: len(path)] == path:
        return steps, ()
    if path[: len(steps)] == steps:
        return path, path[len(steps) :]
    return None


def _may_do_harm(document: Mapping[str, Any], row: Mapping[str, Any], old: Any) -> bool:
    """Return whether a value that must not change has a word of `old`. A reader may have split it."""
    words = _collect_words(old)
    fixed = [*_iter_shared_outputs(document), *_iter_replacing_values(document, row)]
    return any(has_unknown_or_masked(value) or words & _collect_words(value) for value in fixed)


def _iter_shared_outputs(document: Mapping[str, Any]) -> Iterator[Any]:
    exports = document.get("exportNames")
    for name, value in mapping_or_empty(document.get("outputs")).items():
        if document.get("parentStack") or not isinstance(exports, list) or name in exports:
            yield value


def _iter_replacing_values(document: Mapping[str, Any], row: Mapping[str, Any]) -> Iterator[Any]:
    """Yield the values whose change can replace a resource that depends on `row`, at any distance."""
    remaining = dict(document["resources"])
    reached = {name for name, other in remaining.items() if other is row}
    while reached:
        remaining = {name: other for name, other in remaining.items() if name not in reached}
        reached = {
            name
            for name, other in remaining.items()
            if reached.intersection(map(str, list_or_empty(other.get("dependencies"))))
        }
        for other in map(remaining.__getitem__, reached):
            schema = get_schema(other["resourceType"])
            if schema is None or other["resourceType"] == NESTED_STACK_TYPE:
                yield other["properties"]
            else:
                paths = (*schema.create_only, *schema.conditional_create_only)
                yield [other["properties"].get(path[0], "") for path in paths]


def _collect_words(value: Any) -> set[str]:
    scalars = (node for node in iter_nodes(value) if isinstance(node, str | int | float))
    return {word for scalar in scalars for word in re.findall(r"[^\W_]+", str(stringify_scalar(scalar)))}
