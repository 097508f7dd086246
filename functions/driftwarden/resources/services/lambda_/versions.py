"""The policies of a function's published versions. Each version has its own, and runs with the same role."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from driftwarden.resources.services.lambda_.children import FUNCTION_CHILDREN
from driftwarden.resources.spec.attached_policies import parse_statements
from driftwarden.resources.spec.children import Child, ChildRead, list_call

_PERMISSIONS: Final = next(collection for collection in FUNCTION_CHILDREN if collection.name == "Permissions")
_GET_POLICY: Final = _PERMISSIONS.calls[0]
_LIST_VERSIONS: Final = list_call("ListVersionsByFunction", {"FunctionName": "{name}"}, "Versions")

_VERSIONS_PER_STACK: Final = 1000
"""The functions of a stack share this many requests. At half of the quota, they take over two minutes."""


def _list_newest_versions(read: ChildRead) -> list[str]:
    versions = [item["Version"] for item in read.fetch(_LIST_VERSIONS) if item["Version"] != "$LATEST"]
    versions.sort(key=lambda version: (len(version), version))
    functions = sum(other.resource_type == read.record.resource_type for other in read.siblings.values())
    return list(read.keep_newest(versions, max(_VERSIONS_PER_STACK // max(functions, 1), 1)))


def _list_statements(read: ChildRead) -> Iterator[Child]:
    for version in _list_newest_versions(read):
        # `Permissions` has the statements of the function's own policy, which can apply to a version too.
        of_function = parse_statements(read.fetch(_GET_POLICY))
        for statement in parse_statements(read.fetch(_GET_POLICY, Qualifier=version)):
            if statement not in of_function or str(statement.get("Resource")).endswith(f":{version}"):
                yield {**statement, "Qualifier": version}


def _is_edge_replication(statement: Child, _: ChildRead) -> bool:
    """Match the statement that CloudFront adds to a version that it runs as Lambda@Edge."""
    is_replicator = statement.get("Principal") == {"Service": "replicator.lambda.amazonaws.com"}
    return is_replicator and statement.get("Action") == "lambda:GetFunction"


VERSION_PERMISSIONS: Final = replace(
    _PERMISSIONS,
    name="VersionPermissions",
    calls=(_LIST_VERSIONS, _GET_POLICY),
    list_children=_list_statements,
    is_implicit=_is_edge_replication,
    is_optional=True,
    is_costly=True,
)
