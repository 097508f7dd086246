"""What people need to start and follow a state machine in the Step Functions console."""

from collections.abc import Iterator, Sequence
from typing import Final

from aws_cdk import aws_iam as iam

CONSOLE_JUSTIFICATION: Final = dict.fromkeys(
    ("states:ListStateMachines", "states:ValidateStateMachineDefinition"),
    "The action has no resource-level permissions.",
)
"""Justifications for `Resource: *`, by action."""


def allow_console_reads(
    machines: Sequence[str], executions: Sequence[str], histories: Sequence[str]
) -> Iterator[iam.PolicyStatement]:
    """Allow finding the `machines`, describing the `executions`, and reading the history of `histories`."""
    yield iam.PolicyStatement(
        actions=["states:DescribeExecution", "states:DescribeStateMachineForExecution"],
        resources=[*executions],
    )
    yield iam.PolicyStatement(actions=["states:GetExecutionHistory"], resources=[*histories])
    # We found no list of the calls that the console makes, so the others are from
    # `AWSStepFunctionsReadOnlyAccess`. According to the API reference, none returns data of an execution.
    yield iam.PolicyStatement(
        actions=[
            "states:ListExecutions",
            "states:DescribeStateMachine",
            "states:ListStateMachineAliases",
            "states:ListStateMachineVersions",
            "states:ListTagsForResource",
        ],
        resources=[*machines],
    )
    yield iam.PolicyStatement(actions=[*CONSOLE_JUSTIFICATION], resources=["*"])
