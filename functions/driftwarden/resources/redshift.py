"""Amazon Redshift."""

from __future__ import annotations

from driftwarden.resources.comparing import Kind
from driftwarden.resources.sources import RECORDED, UNANSWERED
from driftwarden.resources.spec import Prop, ResourceType

CLUSTER = ResourceType(
    name="AWS::Redshift::Cluster",
    properties={
        "ClusterType": Prop(
            unread="derived from the number of nodes", evidence="Cluster reference: no such field"
        ),
        "Port": Prop(unread="returned only as part of the endpoint", evidence=RECORDED),
        "ResourceAction": Prop(unread="a deploy-time option that AWS does not store", evidence=UNANSWERED),
        "RevisionTarget": Prop(
            unread="a deploy-time option that AWS does not store",
            evidence="Cluster reference: no such field",
        ),
        "RotateEncryptionKey": Prop(
            unread="a deploy-time option that AWS does not store", evidence=UNANSWERED
        ),
        "SnapshotCopyManual": Prop(
            unread="a deploy-time option that AWS does not store", evidence=UNANSWERED
        ),
    },
)


CLUSTER_PARAMETER_GROUP = ResourceType(
    name="AWS::Redshift::ClusterParameterGroup",
    properties={"Parameters": Prop(kind=Kind.AT_LEAST, evidence="DescribeClusterParameters reference")},
)


TYPES = (CLUSTER, CLUSTER_PARAMETER_GROUP)
