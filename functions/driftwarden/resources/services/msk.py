"""Amazon Managed Streaming for Apache Kafka."""

from __future__ import annotations

from driftwarden.core.model import ResourceState
from driftwarden.resources.services.applicationautoscaling import scaled_by
from driftwarden.resources.spec.types import Prop, ResourceType


def _is_cluster(record: ResourceState, resource: str) -> bool:
    """Match a scalable target id, which is the cluster ARN."""
    return resource == record.physical_id


CLUSTER = ResourceType(
    name="AWS::MSK::Cluster",
    properties={
        "BrokerNodeGroupInfo.StorageInfo.EBSStorageInfo.VolumeSize": Prop(
            autoscaled_by=scaled_by("kafka:broker-storage:VolumeSize", _is_cluster)
        )
    },
)


TYPES = (CLUSTER,)
