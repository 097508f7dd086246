"""Parse the resource policy of a parent, and declare it as a collection of children."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

from driftwarden.resources.spec.children import (
    Child,
    ChildCollection,
    ChildRead,
    DeclaredBy,
    Removal,
)
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.writes import Write


def parse_policy(text: Any) -> list[Child]:
    """Return a policy as a list of one document whose `Statement` is a list, or [] if there is no policy."""
    if not text or not isinstance(text, str):
        return []

    document = json.loads(text)
    statements = document.get("Statement")
    # Kinesis returns "{}" for a stream without a policy.
    if not statements:
        return []
    if not isinstance(statements, list):
        statements = [statements]
    return [{**document, "Statement": statements}]


def parse_statements(text: Any) -> list[Child]:
    """Return the statements of a policy's JSON text, or [] if there is no policy."""
    return [statement for policy in parse_policy(text) for statement in policy["Statement"]]


def build_policy_collection(
    name: str,
    call: Call,
    *,
    field: str,
    created_by: str,
    delete: Write,
    arn: str,
    declared_by: tuple[DeclaredBy, ...] = (),
    is_implicit: Callable[[Child, ChildRead], bool] | None = None,
) -> ChildCollection:
    """Declare a resource policy as a child collection.

    Args:
        name: Collection name in finding paths.
        call: The request that reads the policy.
        field: Dotted path of the policy's JSON text in the call's result.
        created_by: API operation that attaches a policy.
        delete: The request that removes the policy.
        arn: Template of the ARN on which `delete` needs permission.
        declared_by: The resource types that can declare the policy.
        is_implicit: Returns whether AWS or the parent's own properties created the policy.
    """
    return ChildCollection(
        name=name,
        calls=(call,),
        list_children=lambda read: parse_policy(get_path(read.fetch(call), field)),
        declared_by=declared_by,
        is_implicit=is_implicit,
        created_by=created_by,
        effect="An added resource policy changes who has access",
        removal=Removal(
            delete,
            resources=(arn,),
            warning="the policy's grants and denials no longer apply",
            allows_bulk_revert=True,
        ),
    )
