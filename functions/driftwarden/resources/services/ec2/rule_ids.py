"""The `sgr-` ids of security group rules, which DescribeSecurityGroups does not return.

A rule keeps its id when it is edited in place, and gets another when it is deleted and added again.
"""

from collections.abc import Callable, Collection, Iterator, Mapping
from itertools import batched
from typing import Any, Final

from driftwarden.core.model import ResourceState
from driftwarden.resources.services.ec2 import security_group
from driftwarden.resources.services.ec2.security_group_rules import (
    PEER_FIELDS_BY_DIRECTION,
    format_rule_key,
    split_by_peer,
)
from driftwarden.resources.services.ec2.single_rules import convert_rule, locate_in_group
from driftwarden.resources.spec.compound import ParentElement
from driftwarden.resources.spec.siblings import list_or_empty

_MAX_FILTER_VALUES: Final = 200


def fetch_rule_ids(call: Callable[[str, Any], Any], group_ids: Collection[str]) -> dict[ParentElement, str]:
    """Return the id of each live rule of these groups. `call` sends an operation and its request to EC2."""
    ids = {}
    for batch in batched(sorted(group_ids), _MAX_FILTER_VALUES, strict=False):
        # Without `MaxResults`, one response has all rules.
        response = call(
            security_group.DESCRIBE_RULES.operation,
            {"Filters": [{"Name": "group-id", "Values": list(batch)}]},
        )
        for item in response.get("SecurityGroupRules") or ():
            direction = "Egress" if item.get("IsEgress") else "Ingress"
            if element := locate_in_group(direction, convert_rule(direction, item)):
                ids[element] = item["SecurityGroupRuleId"]
    return ids


def get_group_id(record: ResourceState) -> str:
    """Return the id of a security group, or "" for any other resource and for a group known only by name."""
    if record.resource_type != security_group.SECURITY_GROUP.name:
        return ""
    ids = (record.physical_id, str(record.attributes.get("GroupId")))
    return next((text for text in ids if text.startswith("sg-")), "")


def iter_inline_rules(record: ResourceState) -> Iterator[ParentElement]:
    """Yield the rules that a security group declares itself."""
    for direction in PEER_FIELDS_BY_DIRECTION:
        name = f"SecurityGroup{direction}"
        for rule in list_or_empty(record.properties.get(name)):
            if isinstance(rule, Mapping):
                for part in split_by_peer(rule):
                    yield ParentElement(get_group_id(record), (name, str(format_rule_key(part))))
