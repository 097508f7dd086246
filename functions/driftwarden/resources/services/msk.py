"""Amazon Managed Streaming for Apache Kafka."""

from driftwarden.core.model import Properties, ResourceState
from driftwarden.resources.services.applicationautoscaling import scaled_by
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.types import ResourceType


def _is_cluster(record: ResourceState, resource: str) -> bool:
    """Match a scalable target id, which is the cluster ARN."""
    return resource == record.physical_id


def _has_no_authentication(live: Properties) -> bool:
    methods = ("Sasl.Iam", "Sasl.Scram", "Tls")
    return not any(get_path(live, f"ClientAuthentication.{name}.Enabled") is True for name in methods)


CLUSTER = ResourceType(
    name="AWS::MSK::Cluster",
    properties={
        "BrokerNodeGroupInfo.StorageInfo.EBSStorageInfo.VolumeSize": Prop(
            autoscaled_by=scaled_by("kafka:broker-storage:VolumeSize", _is_cluster), survives_deploy=True
        ),
        "ClientAuthentication.Unauthenticated.Enabled": Prop(
            initial_value=_has_no_authentication,
            evidence="Amazon MSK Developer Guide: a cluster needs at least one access control method",
        ),
    },
    has_data=True,
)
