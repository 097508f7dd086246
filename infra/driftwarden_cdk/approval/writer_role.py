"""The role that writes to watched resources, separate from the executor's execution role."""

from collections.abc import Iterable, Sequence

from aws_cdk import aws_iam as iam
from constructs import Construct

from ..config.tables import WatchedStack
from ..iam import revert as revert_iam
from ..iam.nag import suppress_all_resources
from ..iam.reads import deny_parameter_decryption
from ..shared.function import HandlerFunction


class RevertRole(Construct):
    """IAM role that only the executor can assume, with a session policy scoped to one resource.

    `denied` are explicit deny statements to add to the role.
    """

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        executor: HandlerFunction,
        stacks: Sequence[WatchedStack],
        denied: Iterable[iam.PolicyStatement],
    ) -> None:
        super().__init__(scope, construct_id)
        self.role = iam.Role(
            self,
            "Role",
            description="Driftwarden: applies approved reverts, one session per resource",
            assumed_by=iam.ArnPrincipal(executor.role.role_arn),
        )
        for statement in (*revert_iam.build_write_statements(stacks), deny_parameter_decryption(()), *denied):
            self.role.add_to_policy(statement)
        executor.role.add_to_policy(
            iam.PolicyStatement(actions=["sts:AssumeRole"], resources=[self.role.role_arn])
        )
        executor.function.add_environment("WRITER_ROLE_ARN", self.role.role_arn)
        suppress_all_resources(self.role, revert_iam.WRITE_JUSTIFICATION)
