"""Add the resource types and properties of the smoke test's samples that MiniStack lacks.

This module runs inside the emulator's process.
"""

import json
import secrets
from typing import Any

from ministack.core.responses import get_region
from ministack.services import cloudcontrol, dynamodb, ec2, iam, s3
from ministack.services.cloudformation import provisioners

_HANDLERS = provisioners._RESOURCE_HANDLERS
_INTERFACE = "AWS::EC2::NetworkInterface"
_original_create_table = _HANDLERS["AWS::DynamoDB::Table"]["create"]
_original_create_role = _HANDLERS["AWS::IAM::Role"]["create"]
_original_create_bucket = _HANDLERS["AWS::S3::Bucket"]["create"]


def install() -> None:
    """Apply the additions."""
    _HANDLERS["AWS::IAM::Role"]["create"] = _create_role
    _HANDLERS["AWS::EC2::SecurityGroupIngress"] = {"create": _create_rule, "delete": _delete_rule}
    _HANDLERS["AWS::DynamoDB::Table"]["create"] = _create_table
    _HANDLERS["AWS::S3::Bucket"]["create"] = _create_bucket
    _HANDLERS[_INTERFACE] = {"create": _create_interface, "delete": _delete_interface}
    ec2._ACTION_MAP["ReplaceRoute"] = _replace_route


def _create_role(logical_id: str, properties: dict[str, Any], stack_name: str) -> Any:
    name, attributes = _original_create_role(logical_id, properties, stack_name)
    if boundary := properties.get("PermissionsBoundary"):
        iam._roles[name]["PermissionsBoundary"] = boundary
    return name, attributes


def _create_bucket(logical_id: str, properties: dict[str, Any], stack_name: str) -> Any:
    name, attributes = _original_create_bucket(logical_id, properties, stack_name)
    if lock := properties.get("ObjectLockConfiguration"):
        retention = lock.get("Rule", {}).get("DefaultRetention")
        s3._bucket_object_lock[name] = {"enabled": True, "default_retention": retention}
    return name, attributes | {"DualStackDomainName": f"{name}.s3.dualstack.{get_region()}.amazonaws.com"}


def _create_table(logical_id: str, properties: dict[str, Any], stack_name: str) -> Any:
    name, attributes = _original_create_table(logical_id, properties, stack_name)
    if limits := properties.get("OnDemandThroughput"):
        dynamodb._tables[name]["OnDemandThroughput"] = dict(limits)
    return name, attributes


def _create_rule(logical_id: str, properties: dict[str, Any], stack_name: str) -> Any:
    (rule,) = provisioners._ec2_sg_permissions([properties])
    rule_id = ec2._sg_rule_id(properties["GroupId"], False, rule)
    ec2._security_groups[properties["GroupId"]]["IpPermissions"].append(
        rule | {"SecurityGroupRuleId": rule_id}
    )
    return rule_id, {"Id": rule_id}


def _delete_rule(rule_id: str, properties: dict[str, Any]) -> None:
    if group := ec2._security_groups.get(properties["GroupId"]):
        ec2._revoke_sg_rules_by_id(group, properties["GroupId"], [rule_id], False)


def _create_interface(logical_id: str, properties: dict[str, Any], stack_name: str) -> Any:
    """Driftwarden reads this type through Cloud Control, which has its own store in MiniStack."""
    interface_id = f"eni-0{secrets.token_hex(8)}"
    state = json.dumps({"Id": interface_id, **properties})
    cloudcontrol._create_resource({"TypeName": _INTERFACE, "DesiredState": state})
    return interface_id, {"Id": interface_id}


def _delete_interface(interface_id: str, properties: dict[str, Any]) -> None:
    cloudcontrol._delete_resource({"TypeName": _INTERFACE, "Identifier": interface_id})


def _replace_route(parameters: Any) -> Any:
    """MiniStack takes a network interface for the local gateway."""
    response = ec2._replace_route(parameters)
    table = ec2._route_tables.get(ec2._p(parameters, "RouteTableId"))
    if table and (interface_id := ec2._p(parameters, "NetworkInterfaceId")):
        destination = ("DestinationCidrBlock", ec2._p(parameters, "DestinationCidrBlock"))
        provisioners._ec2_route_put(table, {"NetworkInterfaceId": interface_id}, destination)
    return response
