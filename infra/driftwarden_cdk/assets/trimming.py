"""Remove unused services and documentation from botocore's data in the dependency layer.

This shortens cold starts: there is less to download and less to parse when a client is created.
"""

import gzip
import json
import shutil
from collections.abc import Collection
from pathlib import Path
from typing import Any, Final

from driftwarden.remediation.permissions.actions import list_called_services

CORE_SERVICES: Final = frozenset(
    {
        "account",
        "cloudcontrol",
        "cloudformation",
        "events",
        "lambda",
        "organizations",
        "s3",
        "secretsmanager",
        "securityhub",
        "sns",
        "sqs",
        "ssm",
        "stepfunctions",
        "sts",
    }
)
"""Services used outside resource readers. A test checks that the list is complete."""

_REQUIRED_FILE_PREFIXES: Final = ("service-2.", "paginators-1.", "endpoint-rule-set-1.")
"""Examples and waiters are unused; reverts poll resources themselves."""


def list_required_services() -> frozenset[str]:
    """Return the botocore names of all services that a function may call."""
    return CORE_SERVICES | list_called_services()


def trim_layer(packages: Path) -> None:
    """Trim the packages of a layer in place; `packages` is the folder that Python imports from."""
    data = packages / "botocore" / "data"
    keep = list_required_services()
    for folder in (path for path in data.iterdir() if path.is_dir()):
        if folder.name in keep:
            _trim_service(folder)
        else:
            shutil.rmtree(folder)
    _trim_endpoints(data / "endpoints.json", {_read_endpoint_prefix(data / name) for name in keep})


def _read_endpoint_prefix(folder: Path) -> str:
    model = max(folder.glob("*/service-2.json"))
    return str(json.loads(model.read_bytes())["metadata"]["endpointPrefix"])


def _trim_endpoints(path: Path, prefixes: Collection[str]) -> None:
    """Trim `endpoints.json`, which every session parses for its first client."""
    endpoints = json.loads(path.read_bytes())
    for partition in endpoints["partitions"]:
        partition["services"] = {
            name: service for name, service in partition["services"].items() if name in prefixes
        }
    path.write_text(json.dumps(endpoints, separators=(",", ":")))


def _trim_service(folder: Path) -> None:
    for path in [path for path in folder.rglob("*") if path.is_file()]:
        if not path.name.startswith(_REQUIRED_FILE_PREFIXES):
            path.unlink()
        else:
            _drop_documentation(path)


def _drop_documentation(path: Path) -> None:
    content = path.read_bytes()
    target = path
    if path.suffix == ".gz":
        # Store plain JSON: it loads faster, and the layer is zipped anyway.
        content = gzip.decompress(content)
        target = path.with_suffix("")

    model = _strip_documentation(json.loads(content))
    path.unlink()
    target.write_text(json.dumps(model, separators=(",", ":")))


def _strip_documentation(value: Any) -> Any:
    """Remove documentation strings, but not shape members named `documentation`.

    `clientContextParams` is kept intact because botocore reads its documentation when creating a client.
    """
    if isinstance(value, list):
        return [_strip_documentation(inner) for inner in value]
    if not isinstance(value, dict):
        return value

    stripped = {}
    for key, inner in value.items():
        if key == "documentation" and isinstance(inner, str):
            continue
        if key == "clientContextParams":
            stripped[key] = inner
        else:
            stripped[key] = _strip_documentation(inner)
    return stripped
