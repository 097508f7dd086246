"""Helpers that suppress cdk-nag findings with a justification."""

from collections.abc import Mapping
from typing import Any

from aws_cdk import Acknowledgment, Stack, Validations
from constructs import IConstruct


def suppress_findings(construct: IConstruct, reason: str, *findings: str) -> None:
    """Suppress cdk-nag findings on a construct and its children.

    Args:
        construct: The construct that causes the findings.
        reason: Justification for security reviewers.
        *findings: Finding ids, such as `AwsSolutions-S1`.
    """
    if findings:
        Validations.of(construct).acknowledge(*(Acknowledgment(id=name, reason=reason) for name in findings))


def suppress_all_resources(role: IConstruct, reasons: Mapping[str, str]) -> None:
    """Suppress the cdk-nag finding for `Resource: *` statements.

    Args:
        role: Role or policy that contains the statements.
        reasons: Justification per statement, keyed by Sid prefix, or by first action if it has no Sid.
    """
    justification = " ".join(f"[{statement}] {reason}" for statement, reason in reasons.items())
    suppress_findings(role, justification, "AwsSolutions-IAM5[Resource::*]")


XRAY_JUSTIFICATION = {"xray:PutTelemetryRecords": "X-Ray does not support resource-level permissions."}
"""Justification for the statement that the CDK adds when tracing is enabled."""


def suppress_wildcard_arns(construct: IConstruct, reason: str, *arns: str) -> None:
    """Suppress the cdk-nag finding AwsSolutions-IAM5 for specific ARN patterns.

    Args:
        construct: Role or policy that contains the statements.
        reason: Justification for security reviewers.
        *arns: The patterns exactly as in the statements. They may contain CDK tokens.
    """
    stack = Stack.of(construct)
    suppress_findings(
        construct,
        reason,
        *(f"AwsSolutions-IAM5[Resource::{_format_nag_arn(stack.resolve(arn))}]" for arn in arns),
    )


def _format_nag_arn(value: Any) -> str:
    """Format an ARN as cdk-nag does, with placeholders such as `<LogicalId.Arn>` for intrinsics."""
    if isinstance(value, str):
        return value
    if "Fn::Join" in value:
        separator, parts = value["Fn::Join"]
        return str(separator).join(_format_nag_arn(part) for part in parts)
    if "Fn::ImportValue" in value:
        return str(value["Fn::ImportValue"])
    if "Fn::GetAtt" in value:
        return f"<{'.'.join(value['Fn::GetAtt'])}>"
    return f"<{value['Ref']}>"
