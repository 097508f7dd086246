"""The edit and the read of each resource type that the smoke test reverts. Both use only boto3.

To add a type, declare it here and in a template, and allow its revert in `app.py`. An edit must not make
anything public, reachable or privileged. If it keeps its stack from being deleted, undo it in `cleanup.py`.
"""

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Final, TypeAlias

ADDED_POLICY: Final = "added"
"""The inline policy that the edit of the role adds."""
_WIDER_RANGE: Final = "10.0.0.0/16"
_ROUTE_DESTINATION: Final = "10.1.0.0/24"
INLINE_PORT: Final = 443
_SEPARATE_PORT: Final = 8443

Ids: TypeAlias = Mapping[str, str]
"""The physical ids of a stack, by logical id."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SampleType:
    """One resource of a sample stack.

    Attributes:
        service: The boto3 service whose client `edit` and `read` get.
        properties: The top-level properties that must get a finding. "" stands for a deleted resource.
        read: Returns what `edit` changes. After the revert, it must return the same as before the edit.
        emulator_limit: Why the emulator cannot show this revert, if it cannot.
    """

    name: str
    logical_id: str
    service: str
    properties: tuple[str, ...]
    edit: Callable[[Any, Ids], object]
    read: Callable[[Any, Ids], object]
    emulator_limit: str = ""


def _replace_actions(policy: Mapping[str, Any], *actions: str) -> str:
    statements = [statement | {"Action": actions} for statement in policy["Statement"]]
    return json.dumps({**policy, "Statement": statements})


def _widen_policy(policy: Mapping[str, Any]) -> str:
    """Allow another read of the sample queue. The role's boundary still denies it."""
    return _replace_actions(policy, "sqs:GetQueueUrl", "sqs:ListQueueTags")


def _normalize_policy(policy: Mapping[str, Any]) -> list[Any]:
    """AWS can reorder the actions, and return a list of one as a string."""
    statements = []
    for statement in policy["Statement"]:
        actions = statement["Action"]
        if isinstance(actions, str):
            actions = [actions]
        statements.append(statement | {"Action": sorted(actions)})
    return statements


def _fetch_role_policy(iam: Any, ids: Ids, name: str) -> Any:
    return iam.get_role_policy(RoleName=ids["Role"], PolicyName=name)["PolicyDocument"]


def _edit_role(iam: Any, ids: Ids) -> None:
    iam.update_role(RoleName=ids["Role"], Description="Edited by the smoke test")
    document = _widen_policy(_fetch_role_policy(iam, ids, "inline"))
    for name in ("inline", ADDED_POLICY):
        iam.put_role_policy(RoleName=ids["Role"], PolicyName=name, PolicyDocument=document)


def _read_role(iam: Any, ids: Ids) -> object:
    role = iam.get_role(RoleName=ids["Role"])["Role"]
    names = sorted(iam.list_role_policies(RoleName=ids["Role"])["PolicyNames"])
    inline = _normalize_policy(_fetch_role_policy(iam, ids, "inline"))
    return role.get("Description"), role.get("PermissionsBoundary"), names, inline


ROLE: Final = SampleType(
    name="AWS::IAM::Role",
    logical_id="Role",
    service="iam",
    properties=("Description", "Policies"),
    edit=_edit_role,
    read=_read_role,
)


def _edit_policy(iam: Any, ids: Ids) -> None:
    document = _widen_policy(_fetch_role_policy(iam, ids, "separate"))
    iam.put_role_policy(RoleName=ids["Role"], PolicyName="separate", PolicyDocument=document)


_POLICY: Final = SampleType(
    name="AWS::IAM::Policy",
    logical_id="Policy",
    service="iam",
    properties=("PolicyDocument",),
    edit=_edit_policy,
    read=lambda iam, ids: _normalize_policy(_fetch_role_policy(iam, ids, "separate")),
)


def _fetch_managed_policy(iam: Any, ids: Ids) -> Any:
    arn = ids["ManagedPolicy"]
    version = iam.get_policy(PolicyArn=arn)["Policy"]["DefaultVersionId"]
    return iam.get_policy_version(PolicyArn=arn, VersionId=version)["PolicyVersion"]["Document"]


def _edit_managed_policy(iam: Any, ids: Ids) -> None:
    document = _widen_policy(_fetch_managed_policy(iam, ids))
    iam.create_policy_version(PolicyArn=ids["ManagedPolicy"], PolicyDocument=document, SetAsDefault=True)


_MANAGED_POLICY: Final = SampleType(
    name="AWS::IAM::ManagedPolicy",
    logical_id="ManagedPolicy",
    service="iam",
    properties=("PolicyDocument",),
    edit=_edit_managed_policy,
    read=lambda iam, ids: _normalize_policy(_fetch_managed_policy(iam, ids)),
)

_BUCKET: Final = SampleType(
    name="AWS::S3::Bucket",
    logical_id="Bucket",
    service="s3",
    properties=("VersioningConfiguration",),
    edit=lambda s3, ids: s3.put_bucket_versioning(
        Bucket=ids["Bucket"], VersioningConfiguration={"Status": "Suspended"}
    ),
    read=lambda s3, ids: s3.get_bucket_versioning(Bucket=ids["Bucket"]).get("Status"),
)


def _fetch_bucket_policy(s3: Any, ids: Ids) -> Any:
    return json.loads(s3.get_bucket_policy(Bucket=ids["Bucket"])["Policy"])


def _edit_bucket_policy(s3: Any, ids: Ids) -> None:
    """Drop an action from the denial. The policy still allows nothing."""
    policy = _replace_actions(_fetch_bucket_policy(s3, ids), "s3:GetObject", "s3:PutObject")
    s3.put_bucket_policy(Bucket=ids["Bucket"], Policy=policy)


_BUCKET_POLICY: Final = SampleType(
    name="AWS::S3::BucketPolicy",
    logical_id="BucketPolicy",
    service="s3",
    properties=("PolicyDocument",),
    edit=_edit_bucket_policy,
    read=lambda s3, ids: _normalize_policy(_fetch_bucket_policy(s3, ids)),
)


def _read_permissions(client: Any, ids: Ids) -> dict[str, Any]:
    statements = json.loads(client.get_policy(FunctionName=ids["Worker"])["Policy"])["Statement"]
    return {statement["Principal"]["Service"]: statement for statement in statements}


def _remove_permission(client: Any, ids: Ids) -> None:
    statement = _read_permissions(client, ids)["events.amazonaws.com"]
    client.remove_permission(FunctionName=ids["Worker"], StatementId=statement["Sid"])


_PERMISSION: Final = SampleType(
    name="AWS::Lambda::Permission",
    logical_id="Permission",
    service="lambda",
    properties=("",),
    edit=_remove_permission,
    read=_read_permissions,
)

_FUNCTION: Final = SampleType(
    name="AWS::Lambda::Function",
    logical_id="Worker",
    service="lambda",
    properties=("Timeout",),
    edit=lambda client, ids: client.update_function_configuration(FunctionName=ids["Worker"], Timeout=10),
    read=lambda client, ids: client.get_function_configuration(FunctionName=ids["Worker"])["Timeout"],
)


def _read_alarm(cloudwatch: Any, ids: Ids) -> dict[str, Any]:
    (alarm,) = cloudwatch.describe_alarms(AlarmNames=[ids["Alarm"]])["MetricAlarms"]
    metric = ("Namespace", "MetricName", "Statistic", "Period")
    return {name: alarm[name] for name in (*metric, "EvaluationPeriods", "ComparisonOperator", "Threshold")}


def _edit_alarm(cloudwatch: Any, ids: Ids) -> None:
    settings = _read_alarm(cloudwatch, ids) | {"Threshold": 100}
    cloudwatch.put_metric_alarm(AlarmName=ids["Alarm"], **settings)


_ALARM: Final = SampleType(
    name="AWS::CloudWatch::Alarm",
    logical_id="Alarm",
    service="cloudwatch",
    properties=("Threshold",),
    edit=_edit_alarm,
    read=_read_alarm,
)

_RULE: Final = SampleType(
    name="AWS::Events::Rule",
    logical_id="Rule",
    service="events",
    properties=("State",),
    edit=lambda events, ids: events.disable_rule(Name=ids["Rule"]),
    read=lambda events, ids: events.describe_rule(Name=ids["Rule"])["State"],
)


def _read_retention(logs: Any, ids: Ids) -> object:
    groups = logs.describe_log_groups(logGroupNamePrefix=ids["Log"])["logGroups"]
    return [group.get("retentionInDays") for group in groups if group["logGroupName"] == ids["Log"]]


_LOG_GROUP: Final = SampleType(
    name="AWS::Logs::LogGroup",
    logical_id="Log",
    service="logs",
    properties=("RetentionInDays",),
    edit=lambda logs, ids: logs.put_retention_policy(logGroupName=ids["Log"], retentionInDays=1),
    read=_read_retention,
)


def _fetch_filter(logs: Any, ids: Ids) -> Any:
    return logs.describe_metric_filters(logGroupName=ids["Log"], filterNamePrefix="sample")["metricFilters"][
        0
    ]


def _edit_filter(logs: Any, ids: Ids) -> None:
    metrics = _fetch_filter(logs, ids)["metricTransformations"]
    logs.put_metric_filter(
        logGroupName=ids["Log"], filterName="sample", filterPattern="WARNING", metricTransformations=metrics
    )


_METRIC_FILTER: Final = SampleType(
    name="AWS::Logs::MetricFilter",
    logical_id="Filter",
    service="logs",
    properties=("FilterPattern",),
    edit=_edit_filter,
    read=lambda logs, ids: _fetch_filter(logs, ids)["filterPattern"],
    emulator_limit="The emulator runs no Cloud Control handler.",
)

_TABLE: Final = SampleType(
    name="AWS::DynamoDB::Table",
    logical_id="Table",
    service="dynamodb",
    properties=("OnDemandThroughput",),
    edit=lambda client, ids: client.update_table(
        TableName=ids["Table"], OnDemandThroughput={"MaxReadRequestUnits": 10, "MaxWriteRequestUnits": 5}
    ),
    read=lambda client, ids: client.describe_table(TableName=ids["Table"])["Table"].get("OnDemandThroughput"),
)

_TOPIC: Final = SampleType(
    name="AWS::SNS::Topic",
    logical_id="Topic",
    service="sns",
    properties=("DisplayName",),
    edit=lambda sns, ids: sns.set_topic_attributes(
        TopicArn=ids["Topic"], AttributeName="DisplayName", AttributeValue="Edited"
    ),
    read=lambda sns, ids: sns.get_topic_attributes(TopicArn=ids["Topic"])["Attributes"].get("DisplayName"),
)


def _read_delay(sqs: Any, ids: Ids) -> object:
    return sqs.get_queue_attributes(QueueUrl=ids["Queue"], AttributeNames=["DelaySeconds"])["Attributes"]


QUEUE: Final = SampleType(
    name="AWS::SQS::Queue",
    logical_id="Queue",
    service="sqs",
    properties=("DelaySeconds",),
    edit=lambda sqs, ids: sqs.set_queue_attributes(QueueUrl=ids["Queue"], Attributes={"DelaySeconds": "10"}),
    read=_read_delay,
)


def _list_rules(ec2: Any, ids: Ids, port: int) -> list[Any]:
    response = ec2.describe_security_group_rules(Filters=[{"Name": "group-id", "Values": [ids["Group"]]}])
    return [
        rule for rule in response["SecurityGroupRules"] if not rule["IsEgress"] and rule["ToPort"] == port
    ]


def _widen_rule(ec2: Any, ids: Ids, port: int) -> None:
    """Edit the rule in place, as the console does."""
    (rule,) = _list_rules(ec2, ids, port)
    wider = {"IpProtocol": "tcp", "FromPort": port, "ToPort": port, "CidrIpv4": _WIDER_RANGE}
    change = {"SecurityGroupRuleId": rule["SecurityGroupRuleId"], "SecurityGroupRule": wider}
    ec2.modify_security_group_rules(GroupId=ids["Group"], SecurityGroupRules=[change])


GROUP: Final = SampleType(
    name="AWS::EC2::SecurityGroup",
    logical_id="Group",
    service="ec2",
    properties=("SecurityGroupIngress",),
    edit=lambda ec2, ids: _widen_rule(ec2, ids, INLINE_PORT),
    read=lambda ec2, ids: [rule["CidrIpv4"] for rule in _list_rules(ec2, ids, INLINE_PORT)],
)

_INGRESS: Final = SampleType(
    name="AWS::EC2::SecurityGroupIngress",
    logical_id="Ingress",
    service="ec2",
    properties=("Rule",),
    edit=lambda ec2, ids: _widen_rule(ec2, ids, _SEPARATE_PORT),
    read=lambda ec2, ids: [rule["CidrIpv4"] for rule in _list_rules(ec2, ids, _SEPARATE_PORT)],
)


def _read_dns_support(ec2: Any, ids: Ids) -> object:
    return ec2.describe_vpc_attribute(VpcId=ids["Vpc"], Attribute="enableDnsSupport")["EnableDnsSupport"]


_VPC: Final = SampleType(
    name="AWS::EC2::VPC",
    logical_id="Vpc",
    service="ec2",
    properties=("EnableDnsSupport",),
    edit=lambda ec2, ids: ec2.modify_vpc_attribute(VpcId=ids["Vpc"], EnableDnsSupport={"Value": False}),
    read=_read_dns_support,
)


def _read_hostname_options(ec2: Any, ids: Ids) -> object:
    return ec2.describe_subnets(SubnetIds=[ids["Subnet"]])["Subnets"][0]["PrivateDnsNameOptionsOnLaunch"]


_SUBNET: Final = SampleType(
    name="AWS::EC2::Subnet",
    logical_id="Subnet",
    service="ec2",
    properties=("PrivateDnsNameOptionsOnLaunch",),
    edit=lambda ec2, ids: ec2.modify_subnet_attribute(
        SubnetId=ids["Subnet"], PrivateDnsHostnameTypeOnLaunch="resource-name"
    ),
    read=_read_hostname_options,
)


def _read_routes(ec2: Any, ids: Ids) -> object:
    (table,) = ec2.describe_route_tables(RouteTableIds=[ids["RouteTable"]])["RouteTables"]
    return {route.get("DestinationCidrBlock"): route.get("NetworkInterfaceId") for route in table["Routes"]}


_ROUTE: Final = SampleType(
    name="AWS::EC2::Route",
    logical_id="Route",
    service="ec2",
    properties=("NetworkInterfaceId",),
    edit=lambda ec2, ids: ec2.replace_route(
        RouteTableId=ids["RouteTable"],
        DestinationCidrBlock=_ROUTE_DESTINATION,
        NetworkInterfaceId=ids["OtherTarget"],
    ),
    read=_read_routes,
)

SAMPLE_TYPES: Final = (
    QUEUE,
    ROLE,
    _POLICY,
    _MANAGED_POLICY,
    _BUCKET,
    _BUCKET_POLICY,
    _PERMISSION,  # Before the function, which can refuse other changes during its update.
    _FUNCTION,
    _ALARM,
    _RULE,
    _LOG_GROUP,
    _METRIC_FILTER,
    _TABLE,
    _TOPIC,
)
"""The types of `templates/sample.yaml`, in the order of their edits."""
NETWORK_TYPES: Final = (GROUP, _INGRESS, _SUBNET, _VPC, _ROUTE)
"""Likewise for `templates/network.yaml`."""
ALL_TYPES: Final = (*SAMPLE_TYPES, *NETWORK_TYPES)
