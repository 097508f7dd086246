"""Merge IAM statements and pack them into policies that fit IAM's size quotas."""

import json
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from aws_cdk import aws_iam as iam
from constructs import Construct

from .nag import suppress_all_resources, suppress_findings

_MAX_POLICY_CHARS: Final = 6144
_MAX_STATEMENT_CHARS: Final = 6020
"""Budget for actions, resources and conditions. The rest of a policy takes up to 115 characters."""
_MAX_STATEMENT_RESOURCES: Final = 20


def compact_statements(
    statements: Iterable[iam.PolicyStatement], sid_prefix: str
) -> Iterator[iam.PolicyStatement]:
    """Merge and deduplicate allow statements, then split them so that each fits a managed policy.

    Args:
        statements: Allow statements. Only their actions, resources and conditions are kept.
        sid_prefix: Start of the numbered Sids, which stop the CDK from merging the statements again.
    """
    number = 0
    for (actions, conditions), resources in _merge_statements(statements).items():
        for start in range(0, len(resources), _MAX_STATEMENT_RESOURCES):
            chunk = sorted(resources)[start : start + _MAX_STATEMENT_RESOURCES]
            budget = _MAX_STATEMENT_CHARS - len(conditions) - len(json.dumps(chunk))
            for action_chunk in _split_by_length(sorted(actions), budget):
                number += 1
                yield iam.PolicyStatement(
                    sid=f"{sid_prefix}{number}",
                    actions=action_chunk,
                    resources=chunk,
                    conditions=json.loads(conditions),
                )


def create_managed_policies(
    scope: Construct, name: str, statements: Iterable[iam.PolicyStatement], reasons: Mapping[str, str]
) -> list[iam.ManagedPolicy]:
    """Create one managed policy per compacted statement.

    Args:
        scope: Parent construct.
        name: Prefix of the construct ids and Sids.
        statements: Allow statements.
        reasons: Justifications for `Resource: *`, by Sid prefix.
    """
    policies = []
    for statement in compact_statements(statements, name):
        policy = iam.ManagedPolicy(
            scope,
            str(statement.sid),
            description="Driftwarden: part of the permissions for all resource types",
            statements=[statement],
        )
        suppress_all_resources(policy, reasons)
        _suppress_wildcard_actions(policy, statement)
        policies.append(policy)
    return policies


def _suppress_wildcard_actions(scope: Construct, statement: iam.PolicyStatement) -> None:
    suppress_findings(
        scope,
        "Listing every read action would exceed IAM's quota per role.",
        *(f"AwsSolutions-IAM5[Action::{action}]" for action in statement.actions if "*" in action),
    )


def append_statement(
    scope: Construct, policies: list[iam.ManagedPolicy], statement: iam.PolicyStatement
) -> list[iam.ManagedPolicy]:
    """Add a statement to the last policy, or to a new one if it does not fit. Return all policies."""
    combined = json.dumps([policies[-1].document.to_json(), statement.to_json()], separators=(",", ":"))
    if len(combined) > _MAX_POLICY_CHARS:
        return [*policies, iam.ManagedPolicy(scope, str(statement.sid), statements=[statement])]
    policies[-1].add_statements(statement)
    return policies


def _merge_statements(
    statements: Iterable[iam.PolicyStatement],
) -> dict[tuple[frozenset[str], str], set[str]]:
    """Group resources by (actions, conditions)."""
    by_resource: defaultdict[tuple[str, str], set[str]] = defaultdict(set)
    for statement in statements:
        conditions = json.dumps(statement.conditions, sort_keys=True)
        actions = statement.actions
        for resource in statement.resources:
            by_resource[resource, conditions].update(actions)
    by_actions: defaultdict[tuple[frozenset[str], str], set[str]] = defaultdict(set)
    for (resource, conditions), merged in by_resource.items():
        by_actions[frozenset(merged), conditions].add(resource)
    return by_actions


def _split_by_length(values: list[str], budget: int) -> Iterator[list[str]]:
    chunk: list[str] = []
    used = 0
    for value in values:
        size = len(f'"{value}",')
        if chunk and used + size > budget:
            yield chunk
            chunk = []
            used = 0
        chunk.append(value)
        used += size
    yield chunk
