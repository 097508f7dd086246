"""Amazon Keyspaces (for Apache Cassandra)."""

from driftwarden.core.model import ResourceState
from driftwarden.resources.services.applicationautoscaling import scaled_by
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType


def _is_table(record: ResourceState, resource: str) -> bool:
    names = record.properties
    return resource == f"keyspace/{names.get('KeyspaceName')}/table/{names.get('TableName')}"


TABLE = ResourceType(
    name="AWS::Cassandra::Table",
    restore="keyspaces:RestoreTable, if point-in-time recovery was enabled",
    properties={
        **{
            f"BillingMode.ProvisionedThroughput.{kind}CapacityUnits": Prop(
                autoscaled_by=scaled_by(f"cassandra:table:{kind}CapacityUnits", _is_table)
            )
            for kind in ("Read", "Write")
        },
        "WarmThroughput": Prop(
            rewritten_reason="Keyspaces raises it as traffic grows",
            evidence='Amazon Keyspaces Developer Guide, "Configure pre-warming for tables"',
        ),
    },
)
