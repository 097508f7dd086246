"""Finds resource policies that were added to a table's stream or to a global table.

The table readers request these policies only if the template declares them. The collections here cover the
other case, and report an undeclared policy as an added child resource.
"""

from dataclasses import replace
from typing import Final

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.attached_policies import build_policy_collection, parse_policy
from driftwarden.resources.spec.children import Child, ChildCollection, ChildRead, Removal
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.writes import Write

_TABLE_ARN: Final = build_arn_template("dynamodb", "table/{name}")
_GET_POLICY = Call(
    "GetResourcePolicy", {"ResourceArn": _TABLE_ARN}, not_configured_codes=("PolicyNotFoundException",)
)
_DESCRIBE_TABLE = Call("DescribeTable", {"TableName": "{id}"}, result_path="Table", cached_path="main")


def _get_local_replica(read: ResourceRead) -> Child:
    replicas = list_or_empty(read.properties.get("Replicas"))
    return next((replica for replica in replicas if replica.get("Region") == read.region), {})


def _list_stream_policy(read: ChildRead) -> list[Child]:
    stream = read.properties.get("StreamSpecification")
    if not stream:
        return []

    replica_stream = _get_local_replica(read).get("ReplicaStreamSpecification", {})
    if "ResourcePolicy" in {**stream, **replica_stream}:
        return []  # A declared policy is compared as a property.

    arn = get_path(read.fetch(_DESCRIBE_TABLE), "LatestStreamArn")
    if arn is ABSENT:
        return []

    text = get_path(read.fetch(_GET_POLICY, ResourceArn=arn), "Policy")
    return [{**policy, "StreamArn": arn} for policy in parse_policy(text)]


TABLE_CHILDREN = (
    ChildCollection(
        name="StreamPolicy",
        calls=(_GET_POLICY, _DESCRIBE_TABLE),
        list_children=_list_stream_policy,
        created_by="PutResourcePolicy",
        effect="An added resource policy changes who can read the table's stream",
        removal=Removal(
            Write("DeleteResourcePolicy", {"ResourceArn": "{child.StreamArn}"}),
            resources=("{child.StreamArn}",),
            warning="the policy's grants and denials no longer apply",
            allows_bulk_revert=True,
        ),
    ),
)

GLOBAL_TABLE_CHILDREN = (
    *TABLE_CHILDREN,
    build_policy_collection(
        "TablePolicy",
        replace(_GET_POLICY, when=lambda read: "ResourcePolicy" not in _get_local_replica(read)),
        field="Policy",
        put="PutResourcePolicy",
        delete=Write("DeleteResourcePolicy", {"ResourceArn": _TABLE_ARN}),
        arn=_TABLE_ARN,
    ),
)
