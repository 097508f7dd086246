"""Adds the physical id and a console link to each resource that needs attention."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Final
from urllib.parse import quote

from driftwarden.aws.console import build_console_url, decode_console_url
from driftwarden.core.findings import ResourceResult
from driftwarden.core.model import ResourceState, StackState
from driftwarden.core.unknown_values import is_hidden
from driftwarden.resources.registry import get_declaration
from driftwarden.secrets.mask import get_nested_value
from driftwarden.secrets.physical_ids import list_secret_ids, mask_physical_id
from driftwarden.secrets.references import MASK

_PLACEHOLDER: Final = re.compile(r"\{([\w.]+)\}")


def add_identifiers(resource: ResourceResult, state: StackState) -> ResourceResult:
    """Return the result with its `physical_id`, `construct_path` and `console_url`."""
    record = state.records.get(resource.logical_id)

    if record is None or not record.physical_id:
        return resource
    physical_id = mask_physical_id(record, state.records)
    page = _find_declared_page(record) or _build_generic_page(record)
    is_secret = physical_id == MASK or any(
        text in decode_console_url(page) for text in list_secret_ids(record, state.records)
    )
    url = ""
    if not is_secret:
        url = build_console_url(state.ref.region, page)
    return replace(resource, physical_id=physical_id, console_url=url, construct_path=record.construct_path)


def _find_declared_page(record: ResourceState) -> str:
    """Fill in the type's `console_page`. Return "" if it has none, or a value is missing or secret."""
    declaration = get_declaration(record.resource_type)
    if declaration is None:
        return ""
    page = declaration.console_page
    for name in _PLACEHOLDER.findall(page):
        value = _get_placeholder_value(record, name)
        if not isinstance(value, str) or is_hidden(value):
            return ""
        page = page.replace(f"{{{name}}}", _encode(value))
    # The CloudWatch Logs console encodes names twice, with `$` for the outer `%`.
    if "#logsV2:" not in page:
        return page
    return page.replace("%", "$25")


def _get_placeholder_value(record: ResourceState, name: str) -> object:
    """Look up `id`, a part of a composite id such as `id.0`, or a property such as `props.Name`."""
    if name == "id":
        return record.physical_id
    path: list[str | int] = []
    for part in name.split("."):
        if part.isdigit():
            path.append(int(part))
        else:
            path.append(part)
    sources = {"id": record.physical_id.split("|"), "props": record.properties}
    return get_nested_value(sources, tuple(path))


def _build_generic_page(record: ResourceState) -> str:
    """Use the console's ARN redirect (as the AWS Toolkits do), or else a Resource Explorer search."""
    type_name = record.resource_type.rpartition("::")[2]
    for value in (record.physical_id, *map(record.attributes.get, ("Arn", f"{type_name}Arn"))):
        if isinstance(value, str) and value.startswith("arn:") and "|" not in value:
            return f"go/view?arn={_encode(value)}"
    return f"resource-explorer/home#/search?query={_encode(record.physical_id.partition('|')[0])}"


def _encode(text: str) -> str:
    return quote(text, safe="", errors="replace")
