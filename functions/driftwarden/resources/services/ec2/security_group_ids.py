"""The id of a security group. CloudFormation reports the name instead if the template has no `VpcId`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from driftwarden.resources.spec.identity import DeployedResource, LiveAttribute, Pattern
from driftwarden.resources.spec.reads import Call


def _get_group_id(group: DeployedResource) -> str:
    # A name cannot start with `sg-` (CreateSecurityGroup reference).
    if group.id.startswith("sg-"):
        return group.id
    return group.fill("{attrs.IdOfName}")


GROUP_ATTRIBUTES: Final[Mapping[str, Pattern | LiveAttribute]] = {
    "GroupId": _get_group_id,
    "Id": "{attrs.GroupId}",
    "IdOfName": LiveAttribute(
        "GroupId", Call("DescribeSecurityGroups", {"GroupNames": ["{id}"]}, result_path="SecurityGroups.0")
    ),
}
