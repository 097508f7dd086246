"""Finds the children that API Gateway creates from the OpenAPI definition of a REST or HTTP API."""

from __future__ import annotations

import json
from collections.abc import Mapping
from functools import lru_cache
from typing import Any
from urllib.parse import urlsplit

from driftwarden.core.model import Properties
from driftwarden.core.yaml_text import try_parse_yaml
from driftwarden.resources.spec.responses import get_path


@lru_cache(maxsize=4)
def _parse_body(text: str) -> Any:
    try:
        return json.loads(text)
    except ValueError:
        return try_parse_yaml(text)


def _load_body(properties: Properties) -> Any:
    body = properties.get("Body") or {}
    return _parse_body(body) if isinstance(body, str) else body


def explain_unreadable_definition(properties: Properties) -> str:
    """Return why the API's OpenAPI definition cannot be inspected, or "" if it can."""
    if properties.get("BodyS3Location"):
        cause = "is in S3, which scans do not read"
    elif not isinstance(_load_body(properties), Mapping):
        cause = "is neither JSON nor YAML without aliases"
    else:
        return ""
    return (
        f"additions are not checked because the OpenAPI definition {cause}; declare it as an object in Body"
    )


def _list_base_paths(body: Mapping[str, Any]) -> set[str]:
    """Return the prefixes that the import modes `ignore`, `prepend` and `split` give to every path."""
    candidates = (
        body.get("basePath"),
        get_path(body, "servers.0.variables.basePath.default"),
        get_path(body, "servers.0.url"),
    )
    base = next((urlsplit(value).path.strip("/") for value in candidates if isinstance(value, str)), "")
    return {"", base, base.partition("/")[2]}


def _split(path: str) -> list[str]:
    return [segment for segment in path.split("/") if segment]


def defines_path(properties: Properties, path: str, method: str = "") -> bool:
    """Return whether the definition creates a method, or without `method` the resource at `path`.

    Args:
        properties: The API's properties, including its OpenAPI definition.
        path: Resource path, such as `/orders/{id}`.
        method: HTTP method or `ANY`. If empty, the ancestors of a defined path match too.
    """
    body = _load_body(properties)
    wanted = _split(path)
    operation = "x-amazon-apigateway-any-method" if method == "ANY" else method.lower()
    for base in _list_base_paths(body):
        for defined, operations in body.get("paths", {}).items():
            segments = _split(f"{base}/{defined}")
            if (
                (segments == wanted and operation in map(str.lower, operations))
                if method
                else segments[: len(wanted)] == wanted
            ):
                return True
    return False


def defines_authorizer(properties: Properties, name: str) -> bool:
    """Return whether the definition has a security scheme of this name."""
    body = _load_body(properties)
    return name in {
        **body.get("securityDefinitions", {}),
        **body.get("components", {}).get("securitySchemes", {}),
    }
