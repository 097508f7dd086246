"""Describe how a service may rewrite the IAM policy of a resource when it stores it.

It may fill in an omitted `Resource`, expand the short ARNs of a REST API, number the statements, or return
another name for a principal. None of these is drift.
"""

from __future__ import annotations

import re
from typing import Any

from driftwarden.compare.canonical.policy import PolicyContext, get_statements, omits_resource
from driftwarden.compare.context import ComparisonContext
from driftwarden.core.model import ResourceState


def build_policy_context(
    expected: Any,
    record: ResourceState,
    context: ComparisonContext,
    aliases: dict[str, str],
    *,
    baseline_read_from_aws: bool,
) -> PolicyContext:
    """Return the rewrites to allow for when a live policy is compared with `expected`.

    Args:
        expected: The expected policy document.
        record: The resource that has the policy.
        context: Gives the resource's region and account.
        aliases: The result of `get_principal_aliases`.
        baseline_read_from_aws: If true, `expected` already has any generated statement ids.
    """
    resource_arn = None
    if any(map(omits_resource, get_statements(expected))):
        resource_arn = _compile_resource_arn(record, context)
    has_no_sids = not any(statement.get("Sid") for statement in get_statements(expected))
    return PolicyContext(
        aliases=aliases,
        api_arn_prefix=_compile_api_arn_prefix(record, context),
        resource_arn=resource_arn,
        ignore_numeric_sids=has_no_sids and not baseline_read_from_aws,
        has_unknown_lists=any(value.may_be_list for value in record.unknown_values),
    )


def _compile_api_arn_prefix(record: ResourceState, context: ComparisonContext) -> re.Pattern[str] | None:
    """Match `arn:aws:execute-api:eu-west-1:111122223333:<id>/`. Return None unless this is a REST API."""
    if record.resource_type != "AWS::ApiGateway::RestApi":
        return None
    location = _build_location_pattern(context)
    return re.compile(rf"^arn:aws[\w-]*:execute-api:{location}:{re.escape(record.physical_id)}/")


def _compile_resource_arn(record: ResourceState, context: ComparisonContext) -> re.Pattern[str]:
    """Match the resource's ARN, such as `arn:aws:ecr:eu-west-1:111122223333:repository/<id>`."""
    location = _build_location_pattern(context)
    return re.compile(rf"arn:aws[\w-]*:[\w-]+:{location}:(.+[:/])?{re.escape(record.physical_id)}")


def _build_location_pattern(context: ComparisonContext) -> str:
    """Return a regular expression for the `region:account` part of an ARN."""
    return f"{re.escape(context.region)}:{context.account_id or r'[0-9]+'}"
