"""Say in words how to keep an edit, where no file is patched: in `predeploy`, and for CDK apps."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.elements import get_property, has_elements, has_pairs, is_list_element
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding, Kind
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.list_diff import diff_lists
from driftwarden.core.model import ABSENT, ResourceState, SourceKind, StackState
from driftwarden.core.property_paths import get_value, iter_fields, iter_strings, map_leaves
from driftwarden.core.redacted import NO_VALUE, Redacted, select_fields
from driftwarden.keep.identifiers import DISTINCTIVE
from driftwarden.keep.values import ValuePlanner, find_unset_block, to_declared_value
from driftwarden.resources.schema import get_schema
from driftwarden.resources.spec.children import DeclaredBy
from driftwarden.scan.resource.code import CODE_HASH
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.secrets import MASK, Redactor

_FRAME: Final = re.compile(r"([^\s(]+\.(?:[cm]?[jt]s|py|java|cs|go):\d+)")
_LIBRARY: Final = re.compile(r"node_modules|aws-cdk-lib|site-packages|jsii|node:")


def is_generated(state: StackState) -> bool:
    """Return whether a CDK app generates the stack's template."""
    return state.ref.source is SourceKind.CDKD or any(item.construct_path for item in state.records.values())


def advise(
    scanner: ResourceScanner, result: ResourceScanResult, difference: Difference, finding: Finding
) -> tuple[str, Redacted]:
    """Return how to keep an edit, and the value that the advice introduces, or ABSENT.

    For a CDK app, the value leaves out what is unchanged, such as the statements that its grants generate.
    """
    redactor = scanner.resolver.redactor
    advice, value = _advise_template(result, difference, finding, redactor)
    if not is_generated(scanner.state):
        return advice, value
    old = try_parse_json(finding.expected)
    if isinstance(old, Mapping | list) and value is not ABSENT:
        planner = ValuePlanner(result.record, result.live or {}, scanner.context)
        new = planner.merge(get_property(finding.resource_type, finding.path), old, value)
        parts = {"add": _subtract(new, old), "remove": _subtract(old, new)}
        if changes := {key: part for key, part in parts.items() if part is not ABSENT}:
            advice, value = f"change {format_path(finding.path)}", redactor.redact(changes)
    return advice, redactor.redact(_insert_construct_paths(value, scanner.state.records.values()))


def _advise_template(
    result: ResourceScanResult, difference: Difference, finding: Finding, redactor: Redactor
) -> tuple[str, Redacted]:
    path = finding.path
    if finding.kind is Kind.DELETED:
        return (
            "remove the resource from the template, or give it a new logical id to create it again",
            NO_VALUE,
        )
    if path == (CODE_HASH,):
        return "copy the live code (`aws lambda get-function`) into the function's source", NO_VALUE
    note = f" (with a secret reference in place of {MASK})" if MASK in str(finding.live) else ""
    if finding.kind is Kind.ADDITION and finding.live is not ABSENT:
        addition = result.children.additions.get(difference.path) if result.children else None
        return _advise_declaration(addition.collection.declared_by if addition else (), finding, note)
    parent = get_property(finding.resource_type, path[:-1])
    is_element = is_list_element(parent, finding.live)
    live = finding.live
    if is_element or not has_elements(parent):
        prop = parent.element if is_element else get_property(finding.resource_type, path)
        live = redactor.redact(to_declared_value(prop, live))
    block = find_unset_block(finding.resource_type, result.live, path)
    if live is ABSENT or block != path:
        return f"remove {format_path(block)} from the template", NO_VALUE
    if has_pairs(parent) or not is_element:
        return f"set {format_path(path)}{note} to", live
    return f"declare this element of {format_path(path[:-1])}{note}", live


def _advise_declaration(types: Sequence[DeclaredBy], finding: Finding, note: str) -> tuple[str, Redacted]:
    """Convert the API's description of an added child to properties, and name those that it lacks."""
    if not types:
        return f"declare it. AWS describes it{note} as", finding.live
    declared_by, live = types[0], finding.live
    schema = get_schema(declared_by.resource_type)
    fields = list(map(str, live)) if isinstance(live, Mapping) else []
    read_only = {path[0] for path in schema.read_only if len(path) == 1} if schema else set()
    writable = (
        {k: schema.root.get_field(k) for k in schema.root.properties if k not in read_only} if schema else {}
    )
    parent = declared_by.parent.partition(".")[0]
    values = [name for name in fields if name in writable and name != parent]
    missing = [name for name, shape in writable.items() if shape.required and name not in (*values, parent)]
    others = [name for name in fields if name not in writable and name not in read_only]
    sentences = [f"declare it as {declared_by.resource_type}"]
    sentences += [f"Refer to {finding.logical_id} in {declared_by.parent}"] if parent else []
    sentences += [f"Set the required {', '.join(missing)}"] if missing else []
    if not values:
        return ". ".join([*sentences, f"AWS describes it{note} as"]), live
    sentences += [f"Check whether the live {', '.join(others)} need a property"] if others else []
    return ". ".join([*sentences, f"Use these properties{note}"]), select_fields(live, values)


def _subtract(value: Any, other: Any) -> Any:
    """Return the fields and list elements of `value` that `other` lacks, or ABSENT."""
    if isinstance(value, Mapping) and isinstance(other, Mapping):
        fields = {key: _subtract(item, other.get(key, ABSENT)) for key, item in value.items()}
        return {key: item for key, item in fields.items() if item is not ABSENT} or ABSENT
    if isinstance(value, list):
        return diff_lists(other if isinstance(other, list) else [other], value)[1] or ABSENT
    return ABSENT if value == other or (isinstance(other, list) and value in other) else value


def _insert_construct_paths(value: Any, records: Iterable[ResourceState]) -> Any:
    """Replace ids and ARNs with `<Shop/Jobs/Resource>` and `<Shop/Jobs/Resource.Arn>`."""
    names = {
        text: f"<{record.construct_path or record.logical_id}{key and '.'}{key}>"
        for record in sorted(records, key=lambda record: not record.resource_type.endswith("Policy"))
        for key, text in (*record.attributes.items(), ("", record.source_id or record.physical_id))
        if isinstance(text, str) and DISTINCTIVE.fullmatch(text) and key.endswith("Arn" if key else "")
    }
    ids = "|".join(map(re.escape, sorted(names, key=len, reverse=True)))
    pattern = re.compile(rf"(?<![\w.-])({ids})(?![\w-])")
    return map_leaves(
        value, lambda v: pattern.sub(lambda m: names.get(m[0], ""), v) if isinstance(v, str) else v
    )


def read_source_lines(assembly: Path) -> dict[str, str]:
    """Return `file:line` by construct path, for the constructs whose creation a cloud assembly records."""
    lines = {}
    for path, entries in _iter_metadata(assembly):
        traces = [entry for entry in entries if get_value(entry, ("type",)) == "aws:cdk:creationStack"]
        frames = (_FRAME.search(text) for text in iter_strings(traces) if not _LIBRARY.search(text))
        if frame := next(filter(None, frames), None):
            lines[path] = frame[1]
    return lines


def _iter_metadata(assembly: Path) -> Iterator[tuple[str, list[object]]]:
    for directory in (assembly, *assembly.glob("assembly-*")):
        for file in (directory / "manifest.json", *directory.glob("*.metadata.json")):
            with suppress(OSError, ValueError):  # The construct path is enough to find the line.
                for key, entries in iter_fields(json.loads(file.read_bytes()) if file.is_file() else {}):
                    if key.startswith("/") and isinstance(entries, list):
                        yield key[1:], entries
