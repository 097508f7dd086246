"""Finds the children that API Gateway creates from the OpenAPI definition of a REST or HTTP API."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any
from urllib.parse import urlsplit

from driftwarden.core.model import Properties
from driftwarden.resources.spec.responses import get_path


def _load_body(properties: Properties) -> Mapping[str, Any] | None:
    """Return the definition: {} if the API has none, None if it is in S3 or is not JSON."""
    if properties.get("BodyS3Location"):
        return None
    body = properties.get("Body") or {}
    try:
        body = json.loads(body) if isinstance(body, str) else body
    except ValueError:
        return None
    return body if isinstance(body, Mapping) else None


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

    A definition that cannot be read is assumed to create everything.
    """
    body = _load_body(properties)
    if body is None:
        return True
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
    """Return whether the definition has a security scheme of this name, or cannot be read."""
    body = _load_body(properties)
    return body is None or name in {
        **body.get("securityDefinitions", {}),
        **body.get("components", {}).get("securitySchemes", {}),
    }
