"""Load recorded read-backs, and scan them with an edit."""

import json
from collections.abc import Iterator, Mapping
from copy import deepcopy
from functools import reduce
from operator import getitem
from pathlib import Path
from typing import Any

from driftwarden.core.model import ABSENT, PropertyPath, ResourceState
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.resources.skipped import should_read
from tests.support.scan.captures import WatchedResource


def load_cases(*files: Path) -> Iterator[dict[str, Any]]:
    for file in files:
        for case in map(json.loads, file.read_text().splitlines()):
            if case.get("aws") and should_read(case["resourceType"]):
                yield case


def to_record(case: Mapping[str, Any], name: str) -> ResourceState:
    return ResourceState(
        logical_id=name,
        resource_type=case["resourceType"],
        physical_id=case.get("physicalId", ""),
        properties=case.get("properties", {}),
        attributes=case.get("attributes", {}),
        provisioned_by=case.get("provisionedBy", "sdk"),
    )


def watch(source: str, case: Mapping[str, Any], live: Any) -> WatchedResource:
    return WatchedResource(
        source,
        to_record(case, case.get("logicalId", "It")),
        live,
        siblings=[to_record(item, name) for name, item in (case.get("siblings") or {}).items()],
        ref=StackRef(case.get("stack", ""), case.get("region", ""), SourceKind.CDKD),
        account=case.get("accountId"),
    )


def put(root: Any, path: PropertyPath, value: Any) -> Any:
    root = deepcopy(root)
    parent = reduce(getitem, path[:-1], root)
    if value is ABSENT:
        del parent[path[-1]]
    else:
        parent[path[-1]] = value
    return root


def change(value: Any) -> Any:
    if isinstance(value, bool):
        return not value
    if not isinstance(value, str):
        return value + 7
    opposites = {"true": "false", "false": "true", "ENABLED": "DISABLED", "DISABLED": "ENABLED"}
    return opposites.get(value, value + ("7" if value.isdigit() else "_X"))
