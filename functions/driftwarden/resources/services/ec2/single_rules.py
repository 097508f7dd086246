"""Security group rules that are declared as resources of their own.

An ingress rule is found among the rules of its group, by its protocol, ports and source. An egress rule is
read through Cloud Control.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.resources.services.ec2.security_group import (
    FROM_PORT,
    GROUP_BATCH,
    NOT_FOUND_CODES,
    PROTOCOL,
    TO_PORT,
)
from driftwarden.resources.services.ec2.security_group_rules import (
    NON_IDENTIFYING_FIELDS,
    SOURCES,
    Rule,
    build_permission,
    build_rule_key,
    drop_non_identifying,
    flatten_permissions,
    pick_present,
    split_by_peer,
)
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import EmptyResponseError
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import RequestBody, Write


def _finalize_description_request(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Update the description in place. Revoking and reauthorizing the rule would interrupt traffic."""
    rule = dict(update.live)
    rule.pop("Description", None)
    if not update.is_unset("Description"):
        rule["Description"] = update.get_desired("Description")
    return {**request, "IpPermissions": [build_permission(rule, SOURCES)]}


def _find_ingress_rule(response: Any, context: ResourceRead) -> Any:
    """Find the rule that matches the physical id `group|protocol|from|to` and the declared source."""
    groups = response.get("SecurityGroups")
    if groups is None:
        raise EmptyResponseError("ec2:DescribeSecurityGroups", "SecurityGroups")

    names = ("IpProtocol", "FromPort", "ToPort")
    key = build_rule_key(dict(zip(names, context.id_parts[1:], strict=True)))
    permissions = []
    for group in groups:
        for permission in group.get("IpPermissions") or ():
            if build_rule_key(pick_present(permission, *names)) == key:
                permissions.append(permission)

    rule = _select_rule(list(flatten_permissions(permissions, SOURCES)), context)
    if rule is ABSENT:
        return rule
    # `OfGroup` is not an EC2 field. It passes the name to `_read_group_name`.
    return rule | {"OfGroup": groups[0].get("GroupName")}


def _read_group_name(context: ResourceRead) -> Any:
    """Read GroupName, which a template may set to the group id."""
    declared = context.get("props.GroupName")
    if declared == context.id_parts[0]:
        return declared
    return context.get("main.OfGroup")


def _select_rule(rules: list[Rule], context: ResourceRead) -> Any:
    """Select this resource's rule among those with its protocol and ports, or return ABSENT.

    The source to look for comes from the template, or else from cdkd's capture.
    If there are several sources, their rules are merged into one. If there is none, the first rule is used.
    """
    for recorded in (context.properties, context.record.cdkd_capture or {}):
        if any(recorded.get(name) for name in _SOURCE_NAMES - NON_IDENTIFYING_FIELDS):
            merged: Rule = {}
            for part in split_by_peer(recorded):
                rule = _match_recorded_rule(rules, part)
                if rule is not ABSENT:
                    merged |= rule
            return merged or ABSENT
    return next(iter(rules), ABSENT)


def _match_recorded_rule(rules: list[Rule], recorded: Mapping[str, Any]) -> Any:
    """Find the rule with the recorded source, preferring an exact match."""
    declared = build_rule_key({name: value for name, value in recorded.items() if name in _RULE_FIELDS})
    for rule in rules:
        if build_rule_key(rule) == declared:
            return rule

    source = drop_non_identifying(declared)
    for rule in rules:
        if drop_non_identifying(build_rule_key(rule)) == source:
            return rule
    return ABSENT


_SOURCE_NAMES: Final = frozenset(
    property_name for fields in SOURCES.values() for property_name in fields.values()
)
_RULE_FIELDS: Final = ("IpProtocol", "FromPort", "ToPort", "Description", *sorted(_SOURCE_NAMES))

_UPDATE_DESCRIPTION = Write(
    "UpdateSecurityGroupRuleDescriptionsIngress",
    {"GroupId": "{id.0}"},
    body=RequestBody.CUSTOM,
    finalize_request=_finalize_description_request,
)

SECURITY_GROUP_INGRESS = ResourceType(
    name="AWS::EC2::SecurityGroupIngress",
    reader_id="{props.GroupId}|{props.IpProtocol}|{props.FromPort=-1}|{props.ToPort=-1}",
    located_by=tuple(sorted(_SOURCE_NAMES - NON_IDENTIFYING_FIELDS)),
    cloud_control_if=("GroupName",),
    console_page="ec2/home#SecurityGroup:groupId={props.GroupId}",
    id_part_count=4,
    not_found_codes=NOT_FOUND_CODES,
    calls=(Call("DescribeSecurityGroups", {"GroupIds": ["{id.0}"]}, result_path=_find_ingress_rule),),
    batches=(GROUP_BATCH,),
    properties={
        "CidrIp": Prop(),
        "CidrIpv6": Prop(),
        "Description": Prop(write=_UPDATE_DESCRIPTION),
        "FromPort": FROM_PORT,
        "GroupId": Prop(response_path="id.0"),
        "GroupName": Prop(read=_read_group_name),
        "IpProtocol": PROTOCOL,
        "SourcePrefixListId": Prop(),
        "SourceSecurityGroupId": Prop(),
        "SourceSecurityGroupName": Prop(
            unreadable_reason="EC2 returns the id of the source group, not its name",
            evidence="UserIdGroupPair reference",
        ),
        "SourceSecurityGroupOwnerId": Prop(),
        "ToPort": TO_PORT,
    },
)

SECURITY_GROUP_EGRESS = ResourceType(
    name="AWS::EC2::SecurityGroupEgress",
    properties={"FromPort": FROM_PORT, "IpProtocol": PROTOCOL, "ToPort": TO_PORT},
)
