"""The roles through which the planner and the executor reach the stacks of fleets."""

from collections.abc import Iterable, Sequence

from aws_cdk import aws_iam as iam
from constructs import Construct

from driftwarden.core.deployment_settings import READER_ROLE_NAME
from driftwarden.deployment.reverts import REVERT_ROLE_NAME

from ..config.tables import ScheduledFleet
from ..iam.fleet_reader import grant_account_read, list_local_bucket_arns
from ..iam.nag import suppress_wildcard_arns
from ..iam.organization import MEMBER_ROLE_JUSTIFICATION, allow_member_role, get_member_role_arn
from ..iam.principals import allow_key_use
from ..iam.reads import create_default_read_policies
from ..iam.revert import grant_account_writes, needs_state_access
from ..iam.statements import compact_statements
from ..shared.function import HandlerFunction


class FleetAccess(Construct):
    """Lets the planner and the executor read the stacks of fleets, and only the executor write to them.

    Member accounts have the roles of the member template. For the deployment's own account, this construct
    creates a reader and a revert role with the same permissions. The revert role also gets `denied`.
    """

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        fleets: Sequence[ScheduledFleet],
        planner: HandlerFunction,
        executor: HandlerFunction,
        denied: Iterable[iam.PolicyStatement],
    ) -> None:
        super().__init__(scope, construct_id)
        readers = [arn for fleet in fleets for arn in fleet.role_arns]
        writers = [f"{arn.partition(':role/')[0]}:role/{REVERT_ROLE_NAME}" for arn in readers]

        if local := [fleet for fleet in fleets if not fleet.is_remote]:
            reader = self._create_role("Reader", "reads stacks to plan and verify reverts", planner, executor)
            writer = self._create_role("Writer", "applies approved reverts to discovered stacks", executor)
            self._grant_local_access(reader, writer, local)
            for statement in denied:
                writer.add_to_policy(statement)
            for handler in (planner, executor):
                handler.function.add_environment("FLEET_READER_ARN", reader.role_arn)
                handler.function.add_environment("FLEET_WRITER_ARN", writer.role_arn)
            readers.append(reader.role_arn)
            writers.append(writer.role_arn)

        _allow_roles(planner.role, readers, [READER_ROLE_NAME], fleets)
        _allow_roles(executor.role, [*readers, *writers], [READER_ROLE_NAME, REVERT_ROLE_NAME], fleets)

    def _create_role(self, name: str, description: str, *callers: HandlerFunction) -> iam.Role:
        principals = (iam.ArnPrincipal(caller.role.role_arn) for caller in callers)
        return iam.Role(
            self,
            name,
            description=f"Driftwarden: {description}",
            assumed_by=iam.CompositePrincipal(*principals),
        )

    def _grant_local_access(
        self, reader: iam.Role, writer: iam.Role, fleets: Sequence[ScheduledFleet]
    ) -> None:
        buckets = list_local_bucket_arns(fleets)
        grant_account_read(reader, create_default_read_policies(self), fleets, *buckets)
        grant_account_writes(self, writer, fleets, *buckets)
        keys = {fleet.state_kms_key_arn for fleet in fleets if needs_state_access([fleet])}
        for key in sorted(filter(None, keys)):
            writer.add_to_policy(allow_key_use(key, "s3"))


def _allow_roles(
    caller: iam.Role, arns: list[str], names: Sequence[str], fleets: Sequence[ScheduledFleet]
) -> None:
    """Allow assuming the roles `arns`, and the roles `names` in the units that allow reverts."""
    statements = []
    if arns:
        statements.append(iam.PolicyStatement(actions=["sts:AssumeRole"], resources=arns))
    for fleet in fleets:
        if fleet.organization_id and fleet.revert_units:
            for name in names:
                statements.append(allow_member_role(name, fleet.organization_id, fleet.revert_units))
            suppress_wildcard_arns(caller, MEMBER_ROLE_JUSTIFICATION, *map(get_member_role_arn, names))

    for statement in compact_statements(statements, "AssumeFleetRoles"):
        caller.add_to_policy(statement)
