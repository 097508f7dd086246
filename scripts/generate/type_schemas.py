"""Extract property metadata from the CloudFormation registry schemas bundled with cfn-lint.

The result is `types.zip`. `driftwarden.resources.schema.store` describes the
format. The previous file is an input too: it tells which properties are new.
"""

import json
import re
import warnings
from functools import cache
from importlib import metadata
from io import BytesIO
from pathlib import Path
from typing import Any
from zipfile import ZIP_DEFLATED, ZipFile, ZipInfo

import cfnlint

from driftwarden.aws.data_actions import DATA_READ_ACTION
from scripts.generate.schema_history import (
    UNREAD_FILE,
    list_unread_fields,
    record_introduction_dates,
    render_unread_fields,
)

SOURCE = Path(cfnlint.__file__).parent / "data" / "schemas"
TARGET = Path(__file__).resolve().parents[2] / "functions/driftwarden/resources/schema/types.zip"
REGION_FIRST = "us-east-1"  # the region whose schema wins where regions differ: it has every type first

Json = dict[str, Any]

ARN = r"(?:ARNs?|Amazon Resource Names?(?: \(ARNs?\))?)"
NAME = r"(?:(?:[A-Z][a-z]+)*[Nn]ames?|IDs?|identifiers?|alias(?:es)?)"
BY_ARN_OR_NAME = re.compile(
    rf"\b{NAME}\b[^.\n]{{0,40}}\bor\b[^.\n]{{0,30}}\b{ARN}|\b{ARN}[^.\n]{{0,30}}\bor\b[^.\n]{{0,30}}\b{NAME}\b"
)
"""Matches descriptions of properties that accept either a name or an ARN."""

ARN_FIRST = re.compile(rf"^\s*(?:(?:The|An?|One or more|[Ll]ist of|[Aa]rray of|the|full) )*{ARN}\b")
"""Matches descriptions of ARN properties."""

HEXADECIMAL = re.compile(
    r"\^?(?:\[(?=[^\]]*a-f)(?=[^\]]*A-F)(?:0-9|a-f|A-F)+\](?:\{\d+(?:,\d*)?\}|[+*])?[-:]?)+\$?"
)
"""Patterns that take hexadecimal digits in both cases."""

ARN_PATTERN = re.compile(r"(?:^|[(|^])arn\W")
RESOURCE_FORMAT = re.compile(r"AWS::\w+::\w+\.\w+")
JSON_TEXT = re.compile(
    r"\bjson[- ](?:string|document|object|array|format|formatted|literal|encoded|text|structure)\b"
    r"|\bjson[- ](?:\w+[- ]){0,2}policy\b|\bin json\b|\bas a json\b|\bjson (?:to use as|representation)\b",
    re.IGNORECASE,
)
"""Matches descriptions of strings that contain a JSON document."""


READ_ACTION = re.compile(
    r"[\w-]+:(?:Admin)?(?:BatchDescribe|BatchGet|Describe|Get|List|Lookup|Search|View)\w*", re.IGNORECASE
)
"""Matches read-only IAM actions without wildcards."""

DEFAULT = re.compile(
    r"(?:[Tt]he default(?: value| setting)?(?: for this \w+)?(?: is|:)|[Dd]efault(?: value)?\s?(?:is|:|=)"
    r"|[Dd]efaults to)\s+(?:set to )?[`\"']*([A-Za-z0-9_.\-]+?)[`\"']*(?=[\s.;)]|,\s|$)"
)
"""Captures the default value stated in a description."""


MAX_ENUM_VALUES = 60
"""Longer enums, such as lists of instance types, are left out to keep the file small."""

BOUNDS = [f"{end}{name}" for name in ("imum", "Length", "Items", "Properties") for end in ("min", "max")]
JAVA_CLASS = re.compile(r"\\[pP]\{\w+\}")


def load_schemas() -> dict[str, Json]:
    """Load the schema of every public resource type, keyed by type name."""
    hashes: dict[str, str] = {}
    providers = sorted((SOURCE / "providers").glob("*.json"), key=lambda p: (p.stem != REGION_FIRST, p.stem))
    for provider in providers:
        for name, schema_hash in json.loads(provider.read_text()).items():
            if name.startswith("AWS::"):
                hashes.setdefault(name, schema_hash)
    return {
        name: json.loads((SOURCE / "resources" / f"{schema_hash}.json").read_text())
        for name, schema_hash in sorted(hashes.items())
    }


def split_pointer(pointer: str) -> list[str]:
    """Split `/properties/Rules/*/Id` into `["Rules", "*", "Id"]`."""
    return [part for part in pointer.split("/") if part not in ("", "properties")]


def list_alternatives(node: Json) -> list[Json]:
    """Return the node and its nested `oneOf`, `anyOf` and `allOf` alternatives."""
    found = [node]
    for word in ("oneOf", "anyOf", "allOf"):
        for branch in node.get(word, ()):
            if isinstance(branch, dict):
                found.extend(list_alternatives(branch))
    return found


def find_reference(node: Json) -> str | None:
    for branch in list_alternatives(node):
        ref = branch.get("$ref")
        if isinstance(ref, str) and ref.startswith("#/definitions/"):
            return ref.removeprefix("#/definitions/")
    return None


def get_map_value_schema(node: Json) -> Any:
    """Return the value schema of a free-form map, or None if the object has only named properties."""
    for pattern in (node.get("patternProperties") or {}).values():
        return pattern
    extra = node.get("additionalProperties")
    if isinstance(extra, dict):
        return extra
    if extra is True:
        return {}
    return None


def extract_shape(node: Any) -> Json:
    """Extract a node's type, fields, ordering, default and format."""
    if not isinstance(node, dict):
        return {}
    out = extract_structure(node)
    if node.get("insertionOrder") is False:
        out["unordered"] = True
    if node.get("uniqueItems") is True:
        out["unique"] = True
    out.update({word: node[word] for word in ("default", "format") if word in node})
    out.update(extract_limits(node))

    values = list_enum_values(node)
    if 0 < len(values) <= MAX_ENUM_VALUES:
        out["enum"] = values
    if is_case_insensitive(node) or is_hexadecimal(node):
        out["caseless"] = True
    if (default := find_documented_default(node, out)) is not None:
        out["documented"] = default
    if out.get("type") == "string" or "ref" in out:
        out.update(infer_string_format(node, referring="ref" in out))
    elif "items" in out and ARN_FIRST.search(node.get("description", "")):
        out["items"] = {**out["items"], "resource": True}
    return out


def extract_limits(node: Json) -> Json:
    """Extract a node's bounds and pattern, and whether its alternatives have different types.

    An enum or pattern that rejects the empty string also gives a minimum length.
    """
    limits = {word: node[word] for word in BOUNDS if word in node} | extract_field_rules(node)
    if numbers := [value for value in node.get("enum", ()) if type(value) is int]:
        limits["enum"] = numbers
    text = node.get("pattern", "")
    pattern = compile_pattern(JAVA_CLASS.sub("x", text))
    if "" not in node.get("enum", [""]) or (pattern and not pattern.search("")):
        limits["minLength"] = limits.get("minLength") or 1
    if text and compile_pattern(text):
        limits["pattern"] = text
    kinds = {str(branch.get("type") or branch.get("$ref")) for branch in list_alternatives(node)} - {"None"}

    out: Json = {}
    if limits:
        out["limits"] = limits
    if len(kinds) > 1:
        out["variants"] = True
    return out


def extract_field_rules(node: Json) -> Json:
    """Extract which fields of an object need or exclude each other.

    `oneOf` and `anyOf` become lists of the fields that each alternative requires. A `oneOf` whose
    alternatives differ in more than that is weakened to `anyOf`.
    """
    rules: Json = {word: node[word] for word in ("dependentExcluded", "dependentRequired") if word in node}
    for word, short_form in (("anyOf", "requiredOr"), ("oneOf", "requiredXor")):
        branches = node.get(word) or [{"required": [name]} for name in node.get(short_form, ())]
        if branches and all(isinstance(branch, dict) and branch.get("required") for branch in branches):
            is_exact = all(branch.keys() == {"required"} for branch in branches)
            keyword = word if is_exact else "anyOf"
            rules[keyword] = [branch["required"] for branch in branches]
    return rules


def compile_pattern(text: str) -> re.Pattern[str] | None:
    """Compile a Java pattern, or return None if Python rejects it or may read it differently."""
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        try:
            return re.compile(text)
        except re.error, FutureWarning, DeprecationWarning:
            return None


def find_documented_default(node: Json, out: Json) -> Any:
    """Return the default stated in a scalar's description, or None."""
    match = DEFAULT.search(node.get("description", ""))
    kind = out.get("type")
    if not match:
        return None

    word = match.group(1)
    if kind == "boolean":
        return {"true": True, "false": False}.get(word.lower())
    if kind in ("integer", "number"):
        if not word.isdecimal():
            return None
        return int(word)
    return next((value for value in list_enum_values(node) if value.lower() == word.lower()), None)


def infer_string_format(node: Json, *, referring: bool) -> Json:
    """Detect whether a string is a JSON document or a reference to a resource."""
    description = node.get("description", "")
    if not referring and "format" not in node and JSON_TEXT.search(description):
        return {"format": "json"}
    is_described_as_arn = BY_ARN_OR_NAME.search(description) or ARN_FIRST.search(description)
    if is_described_as_arn or any(names_resource(branch) for branch in list_alternatives(node)):
        return {"resource": True}
    return {}


def names_resource(node: Json) -> bool:
    """Return whether the node's keywords say that its value identifies another resource."""
    if "relationshipRef" in node:
        return True
    if ARN_PATTERN.search(str(node.get("pattern", ""))):
        return True
    return bool(RESOURCE_FORMAT.fullmatch(str(node.get("format", ""))))


def extract_structure(node: Json) -> Json:
    """Extract a node's type, fields and item schema across all of its alternatives."""
    out: Json = {}
    if (ref := find_reference(node)) is not None:
        out["ref"] = ref
    properties: Json = {}
    required = set(node.get("required") or ())
    for branch in list_alternatives(node):
        if (kind := branch.get("type")) is not None:
            out.setdefault("type", kind)
        for name, child in (branch.get("properties") or {}).items():
            shape = extract_shape(child)
            if name in required:
                shape["required"] = True
            properties.setdefault(name, shape)
        if "items" in branch and "items" not in out:
            out["items"] = extract_shape(branch["items"])

    values = get_map_value_schema(node)
    if is_free_form(node, properties):
        return out
    if properties:
        out["properties"] = properties
    elif "ref" not in out and values is not None:
        out["map"] = extract_shape(values)
    return out


def is_free_form(node: Json, properties: Json) -> bool:
    """Return whether a node is a JSON document, of which cfn-lint describes only the keys that it checks.

    If those keys counted as its fields, the document's other keys would be unknown, and not compared.
    """
    if node.get("additionalProperties") is False:
        return False
    is_untyped = bool(properties) and not any(shape.keys() & {"type", "ref"} for shape in properties.values())
    return node.get("type") == ["object", "string"] or (node.get("type") == "object" and is_untyped)


def list_enum_values(node: Json) -> list[str]:
    """Return the strings in the enums of a node and its alternatives. An empty one only clears a value."""
    values = []
    for branch in list_alternatives(node):
        values.extend(branch.get("enum", ()))
        values.extend(branch.get("enumCaseInsensitive", ()))
    return sorted({value for value in values if isinstance(value, str) and value})


def is_case_insensitive(node: Json) -> bool:
    """Return whether the node is a string enum whose values stay distinct when case is ignored."""
    texts = list_enum_values(node)
    return bool(texts) and len({value.lower() for value in texts}) == len(texts)


def is_hexadecimal(node: Json) -> bool:
    """Return whether the node accepts only hexadecimal digits, in either case."""
    return any(HEXADECIMAL.fullmatch(str(branch.get("pattern", ""))) for branch in list_alternatives(node))


@cache
def load_iam_actions() -> frozenset[str]:
    """Load the names of all IAM actions, in lower case."""
    services = json.loads((SOURCE.parent / "AdditionalSpecs" / "Policies.json").read_text())
    return frozenset(f"{prefix}:{name}" for prefix, entry in services.items() for name in entry["Actions"])


def list_handler_actions(schema: Json, handler: str) -> list[str]:
    """Return the IAM actions of a Cloud Control handler, without wildcards and names unknown to IAM."""
    permissions = ((schema.get("handlers") or {}).get(handler) or {}).get("permissions", ())
    split = (action.split(":") for action in permissions if action.lower() in load_iam_actions())
    # IAM ignores case, and a few schemas write `servicecatalog:describeRecord`.
    return sorted({f"{service.lower()}:{name[0].upper()}{name[1:]}" for service, name in split})


def list_read_actions(schema: Json) -> list[str]:
    """Return the read handler's actions that return configuration rather than data."""
    return [
        action
        for action in list_handler_actions(schema, "read")
        if READ_ACTION.fullmatch(action) and not DATA_READ_ACTION.fullmatch(action)
    ]


def extract_type(schema: Json) -> Json:
    """Build one resource type's entry in the data file."""
    tagging = schema.get("tagging") or {}
    root = extract_structure({"properties": schema.get("properties"), "required": schema.get("required")})
    out: Json = {
        "properties": root.get("properties", {}),
        "definitions": {
            name: extract_shape(node) for name, node in (schema.get("definitions") or {}).items()
        },
        "limits": extract_field_rules(schema),
        "identifier": [".".join(split_pointer(p)) for p in schema.get("primaryIdentifier", ())],
        "transforms": {
            "/".join(split_pointer(path)): expression.split(" $OR ")
            for path, expression in (schema.get("propertyTransform") or {}).items()
        },
    }
    for word in ("readOnly", "writeOnly", "createOnly", "conditionalCreateOnly", "deprecated"):
        out[word] = sorted(split_pointer(pointer) for pointer in schema.get(f"{word}Properties", ()))
    out["updatable"] = "update" in (schema.get("handlers") or {})
    out["reads"] = list_read_actions(schema)
    out["updates"] = list_handler_actions(schema, "update")
    if tagging.get("taggable", True) and "tagProperty" in tagging:
        out["tagProperty"] = ".".join(split_pointer(tagging["tagProperty"]))
    return {key: value for key, value in out.items() if value}


def pack(entries: dict[str, Json]) -> bytes:
    """Return a zip file with one entry per type. `ZipInfo` has a fixed date, so it is reproducible."""
    buffer = BytesIO()
    with ZipFile(buffer, "w") as archive:
        archive.comment = json.dumps(describe_source()).encode()
        for name, entry in entries.items():
            text = json.dumps(entry, separators=(",", ":"), sort_keys=True)
            archive.writestr(ZipInfo(name), text, ZIP_DEFLATED, 9)
    return buffer.getvalue()


def describe_source() -> dict[str, str]:
    timestamp = json.loads((SOURCE / "version.json").read_text())["schema_date"]
    return {"source": f"cfn-lint {metadata.version('cfn-lint')}", "date": timestamp[:10]}


def load_stored_entries() -> dict[str, Json]:
    with ZipFile(TARGET) as archive:
        return {name: json.loads(archive.read(name)) for name in archive.namelist()}


def build_entries(stored: dict[str, Json]) -> dict[str, Json]:
    """Extract every type, and date the properties that the stored entries lack."""
    entries = {name: extract_type(schema) for name, schema in load_schemas().items()}
    date = describe_source()["date"]
    for name, entry in entries.items():
        record_introduction_dates(entry, stored.get(name, {}), date)
    # A release of cfn-lint can lack a type that stacks still have.
    return dict(sorted((stored | entries).items()))


def generate() -> dict[Path, bytes]:
    stored = load_stored_entries()
    entries = build_entries(stored)
    unread = list_unread_fields(entries, stored)
    return {UNREAD_FILE: render_unread_fields(unread), TARGET: pack(entries)}
