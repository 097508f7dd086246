"""The custom resources of the CDK and Amplify whose effect can be read from AWS.

`Custom::LogRetention` sets the retention of a log group. `Custom::VpcRestrictDefaultSG` removes the rules of
a VPC's default security group, so each rule there that no stack declares is reported as added.
`Custom::AmplifyDynamoDBTable` manages the table of an Amplify data model.
"""

from dataclasses import replace
from typing import Any, Final

from driftwarden.core.model import Properties, ResourceState
from driftwarden.resources.services.dynamodb.table import TABLE
from driftwarden.resources.services.ec2.security_group import SECURITY_GROUP
from driftwarden.resources.services.ec2.security_group_rules import (
    PEER_FIELDS_BY_DIRECTION,
    build_permission,
    flatten_permissions,
    format_rule_key,
)
from driftwarden.resources.services.ec2.sibling_rules import is_declared_rule
from driftwarden.resources.services.logs import LOG_GROUP
from driftwarden.resources.skipped import EQUIVALENT_TYPES
from driftwarden.resources.spec.children import Child, ChildCollection, DeclaredBy, ParentType, Removal
from driftwarden.resources.spec.converters import capitalize_keys
from driftwarden.resources.spec.expansion import Expansion, ExpansionInput
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import NotAddressableError
from driftwarden.resources.spec.supplement import get_root_shape, to_schema_spelling
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import Write

_HANDLER_INPUTS: Final = ("ServiceTimeout", "ServiceToken")


def _build_log_group_request(read: ResourceRead) -> dict[str, str]:
    if read.get("props.LogGroupRegion", read.region) != read.region:
        raise NotAddressableError("the log group is in another region")
    if read.id != read.get("props.LogGroupName"):
        raise NotAddressableError("the physical id is not the name of the log group")
    return {"logGroupNamePrefix": read.id}


_RETENTION: Final = LOG_GROUP.properties["RetentionInDays"]

LOG_RETENTION = ResourceType(
    name="Custom::LogRetention",
    console_page=LOG_GROUP.console_page,
    service="logs",
    camel_case_api=True,
    calls=(replace(LOG_GROUP.calls[0], params=_build_log_group_request),),
    deploy_inputs=(*_HANDLER_INPUTS, "LogGroupName", "LogGroupRegion", "RemovalPolicy", "SdkRetry"),
    properties={"RetentionInDays": _RETENTION},
)

_GROUP_ID: Final = "{props.DefaultSecurityGroupId}"
_DESCRIBE_GROUP = Call("DescribeSecurityGroups", {"GroupIds": [_GROUP_ID]}, result_path="SecurityGroups.0")


def _declares_rule(record: ResourceState, rule: Child) -> bool:
    return record.properties.get("GroupId") == rule["GroupId"] and is_declared_rule(record.properties, rule)


def _build_rule_collection(direction: str, field: str) -> ChildCollection:
    name = f"SecurityGroup{direction}"
    peers = PEER_FIELDS_BY_DIRECTION[direction]
    listing = replace(_DESCRIBE_GROUP, result_path=f"SecurityGroups.0.{field}", cached_path=f"main.{field}")
    request: dict[str, Any] = {
        "GroupId": _GROUP_ID,
        "IpPermissions": lambda read: [build_permission(read.get("child"), peers)],
    }
    return ChildCollection(
        name=name,
        calls=(listing,),
        list_children=lambda read: [
            {**rule, "GroupId": read.fill(_GROUP_ID)}
            for rule in flatten_permissions(read.fetch(listing), peers)
        ],
        identity=lambda rule: format_rule_key(rule) or rule["IpProtocol"],
        declared_by=(DeclaredBy(f"AWS::EC2::{name}", creates=_declares_rule),),
        created_by=f"Authorize{name}",
        effect="The default security group, which the stack emptied, has a rule",
        public=(
            "the default security group is open to the internet",
            lambda rule: direction == "Ingress" and str(format_rule_key(rule)).endswith("/0"),
        ),
        removal=Removal(
            Write(f"Revoke{name}", request),
            resources=(build_arn_template("ec2", f"security-group/{_GROUP_ID}"),),
            warning="the traffic that the security group rule allows is blocked",
        ),
    )


DEFAULT_SECURITY_GROUP = ParentType(
    name="Custom::VpcRestrictDefaultSG",
    console_page=f"ec2/home#SecurityGroup:groupId={_GROUP_ID}",
    service="ec2",
    not_found_codes=SECURITY_GROUP.not_found_codes,
    calls=(_DESCRIBE_GROUP,),
    deploy_inputs=(*_HANDLER_INPUTS, "Account"),
    properties={"DefaultSecurityGroupId": Prop(response_path="GroupId")},
    children=(
        _build_rule_collection("Ingress", "IpPermissions"),
        _build_rule_collection("Egress", "IpPermissionsEgress"),
    ),
)

# Source: the construct `AmplifyDynamoDBTable` in aws-amplify/amplify-category-api.
_TABLE_INPUTS: Final = {
    "attributeDefinitions": "AttributeDefinitions",
    "billingMode": "BillingMode",
    "deletionProtectionEnabled": "DeletionProtectionEnabled",
    "globalSecondaryIndexes": "GlobalSecondaryIndexes",
    "keySchema": "KeySchema",
    "localSecondaryIndexes": "LocalSecondaryIndexes",
    "pointInTimeRecoverySpecification": "PointInTimeRecoverySpecification",
    "provisionedThroughput": "ProvisionedThroughput",
    "sseSpecification": "SSESpecification",
    "streamSpecification": "StreamSpecification",
    "tableClass": "TableClass",
    "tableName": "TableName",
    "timeToLiveSpecification": "TimeToLiveSpecification",
}


def _expand_table(given: ExpansionInput) -> Properties:
    """Return the properties of the equivalent `AWS::DynamoDB::Table`."""
    declared = given.record.properties
    table = {name: declared[key] for key, name in _TABLE_INPUTS.items() if key in declared}
    # The schema gives `KeySchema` no fields, so each name is capitalized first.
    return dict(to_schema_spelling(capitalize_keys()(table), get_root_shape(TABLE.name)))


def _declare_amplify_table(name: str) -> ResourceType:
    """Declare a table that is only read. Its tags are left out, because Amplify's handler adds its own."""
    properties = {
        path: replace(prop, write=(), remove=None)
        for path, prop in TABLE.properties.items()
        if path != "Tags"
    }
    options = tuple(key for key in _TABLE_INPUTS if key != "tableName")
    return ResourceType(
        name=name,
        service=TABLE.service,
        reader_id="{props.tableName}",
        console_page=TABLE.console_page,
        restore=TABLE.restore,
        not_found_codes=TABLE.not_found_codes,
        calls=tuple(call for call in TABLE.calls if call.result_key != "tags"),
        deploy_inputs=(
            *_HANDLER_INPUTS,
            "allowDestructiveGraphqlSchemaUpdates",
            "isImported",
            "replaceTableUponGsiUpdate",
        ),
        expansions=(
            Expansion(
                document_properties=("tableName",),
                options=options,
                expand=_expand_table,
                targets=tuple(_TABLE_INPUTS.values()),
            ),
        ),
        properties=properties,
    )


_AMPLIFY_TABLES: Final = tuple(map(_declare_amplify_table, EQUIVALENT_TYPES))

TYPES: Final = {spec.name: spec for spec in (LOG_RETENTION, DEFAULT_SECURITY_GROUP, *_AMPLIFY_TABLES)}
