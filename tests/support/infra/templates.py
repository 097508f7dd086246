"""Look up resources and IAM statements in synthesized templates."""

import json
import re
from collections.abc import Iterable
from functools import cache
from typing import Any

from policy_sentry.querying.actions import get_action_data

from driftwarden.remediation.permissions.actions import (
    list_default_types,
    list_handler_read_actions,
    list_read_actions,
)
from driftwarden.resources.schema.store import list_known_types
from driftwarden_cdk.iam.reads import READ_PATTERNS_FILE

UNLISTED_ACTIONS = {
    "lambda:GetMicrovmImage",
    "s3:GetBucketDefaultStorageClass",
    "s3express:GetInventoryConfiguration",
    "s3express:GetMetricsConfiguration",
    "s3files:ListMountTargets",
}
READ_PATTERNS = frozenset(json.loads(READ_PATTERNS_FILE.read_text(encoding="utf-8")))
"""`test_customer_data.py` checks that these match only the reads that they replace."""


def build_config(count: int) -> str:
    """Return a minimal TOML configuration with `count` stacks."""
    regions = ("eu-central-1", "us-east-1", "eu-west-1")
    return "".join(
        f'[[stacks]]\nsource = "cdkd"\nname = "Stack{n}"\nregion = "{regions[n % 3]}"\n' for n in range(count)
    )


def to_list(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


def collect_actions(statements: Iterable[dict[str, Any]]) -> set[str]:
    return {action for statement in statements for action in to_list(statement["Action"])}


def find_statement(statements: Iterable[dict[str, Any]], sid: str) -> dict[str, Any]:
    (statement,) = (s for s in statements if s.get("Sid") == sid)
    return statement


@cache
def list_handler_only_actions() -> set[str]:
    """Return the handlers' reads, which the schema generator checks against a newer list than ours."""
    actions = {action for name in list_known_types() for action in list_handler_read_actions(name)}
    return actions - {*list_read_actions(list_default_types())}


def is_handler_read(action: str) -> bool:
    if action in READ_PATTERNS:
        return True
    return bool(re.fullmatch(r"[\w-]+:(Describe|List)\w*\*", action)) or action in list_handler_only_actions()


@cache
def get_access_level(action: str) -> str:
    """`Read`, `List`, `Write`, `Tagging` or `Permissions management`, as AWS documents it."""
    service, name = action.split(":")
    if action in UNLISTED_ACTIONS or is_handler_read(action):
        return "Read"
    if action == "s3:PutBucketDefaultStorageClass":  # It is newer than policy-sentry's list.
        return "Write"
    return str(get_action_data(service, name)[service][0]["access_level"])


def find_by_prefix(resources: dict[str, dict[str, Any]], prefix: str) -> dict[str, Any]:
    """Return the single resource whose logical id starts with `prefix`."""
    (properties,) = (value for key, value in resources.items() if key.startswith(prefix))
    return properties
