"""Derive the ARNs that AWS authorizes a write against from the request alone.

The formats follow the Service Authorization Reference. The session policies derive theirs from the state.
"""

from collections.abc import Iterator, Mapping
from typing import Any, Final
from urllib.parse import unquote

from botocore.serialize import create_serializer

from scripts.generate.service_models import get_operation_model

_GENERIC_FIELDS: Final = (
    "Resource",
    "ResourceARN",
    "ResourceArn",
    "ResourceArns",
    "ResourceName",
    "resourceArn",
)

_PREFIXES: Final[Mapping[str, Mapping[str, str]]] = {
    "application-autoscaling": {"ServiceNamespace": "scalable-target/"},
    "appsync": {"apiId": "apis/"},
    "autoscaling": dict.fromkeys(
        ("AutoScalingGroupName", "ResourceId"), "autoScalingGroup:1:autoScalingGroupName/"
    ),
    "cloudtrail": {"Name": "trail/", "TrailName": "trail/", "ResourceId": ""},
    "cloudwatch": {"AlarmName": "alarm:"},
    "codebuild": {"name": "project/", "projectName": "project/", "projectArn": ""},
    "cognito-idp": {"UserPoolId": "userpool/"},
    "dynamodb": {"TableName": "table/", "IndexName": "table/{TableName}/index/"},
    "ecr": {"repositoryName": "repository/"},
    "ecs": {"cluster": "cluster/", "service": "service/{cluster}/"},
    "elasticache": {
        "CacheClusterId": "cluster:",
        "CacheSubnetGroupName": "subnetgroup:",
        "CacheParameterGroupName": "parametergroup:",
    },
    "elasticloadbalancing": {"ListenerArn": "", "LoadBalancerArn": "", "RuleArn": "", "TargetGroupArn": ""},
    "elasticmapreduce": {"ClusterId": "cluster/", "JobFlowIds": "cluster/", "ResourceId": "cluster/"},
    "events": {"Name": "rule/{EventBusName}/", "Rule": "rule/{EventBusName}/", "EventBusName": "event-bus/"},
    "fsx": {"FileSystemId": "file-system/"},
    "glue": {"Name": "database/"},
    "guardduty": {
        "FilterName": "detector/{DetectorId}/filter/",
        "IpSetId": "detector/{DetectorId}/ipset/",
        "TrustedEntitySetId": "detector/{DetectorId}/trustedentityset/",
    },
    "iam": {
        "RoleName": "role/",
        "UserName": "user/",
        "GroupName": "group/",
        "PolicyArn": "",
        "InstanceProfileName": "instance-profile/",
    },
    "kinesis": {"StreamName": "stream/", "StreamARN": ""},
    "kms": {"KeyId": "key/", "TargetKeyId": "key/", "AliasName": ""},
    "lambda": {
        "FunctionName": "function:",
        "Qualifier": "function:{FunctionName}:",
        "UUID": "event-source-mapping:",
        "CodeSigningConfigArn": "",
    },
    "logs": {"logGroupName": "log-group:", "logGroupIdentifier": "log-group:"},
    "rds": {
        "DBClusterIdentifier": "cluster:",
        "DBInstanceIdentifier": "db:",
        "DBSubnetGroupName": "subgrp:",
        "DBParameterGroupName": "pg:",
        "DBClusterParameterGroupName": "cluster-pg:",
        "DBProxyName": "db-proxy:prx-",
        "DBProxyEndpointName": "db-proxy-endpoint:prx-",
    },
    "route53": {"HostedZoneId": "hostedzone/", "Id": "hostedzone/", "ResourceId": "hostedzone/"},
    "s3": {"Bucket": ""},
    "scheduler": {"Name": "schedule/{GroupName}/"},
    "secretsmanager": {"SecretId": "secret:"},
    "ses": {"EmailIdentity": "identity/"},
    "sns": {"TopicArn": "", "SubscriptionArn": ""},
    "sqs": {"QueueUrl": ""},
    "ssm": {"Name": "parameter/", "ResourceId": "parameter/"},
    "states": {"stateMachineArn": ""},
    "DeleteQueryLoggingConfig": {"Id": "queryloggingconfig/"},
    "UpdateCloudFrontOriginAccessIdentity": {"Id": "origin-access-identity/"},
    "UpdateDistribution": {"Id": "distribution/"},
    "UpdateEventBus": {"Name": "event-bus/"},
    "UpdateOriginAccessControl": {"Id": "origin-access-control/"},
}
"""By operation or IAM service: the request fields that name a resource, and what precedes them in its ARN."""

_KINDS_BY_ID_PREFIX: Final = {
    "acl": "network-acl",
    "eigw": "egress-only-internet-gateway",
    "eipalloc": "elastic-ip",
    "fs": "file-system",
    "fsap": "access-point",
    "i": "instance",
    "igw": "internet-gateway",
    "nat": "natgateway",
    "pcx": "vpc-peering-connection",
    "rtb": "route-table",
    "sg": "security-group",
    "subnet": "subnet",
    "vgw": "vpn-gateway",
    "vpc": "vpc",
    "vpce": "vpc-endpoint",
}


def list_target_arns(
    service: str, operation: str, params: Mapping[str, Any], *, iam_service: str, region: str, account: str
) -> set[str]:
    """Return the ARNs of the resources that a request names. The action may not apply to all of them."""
    if iam_service == "apigateway":
        request = create_serializer("rest-json", include_validation=False).serialize_to_request(
            params, get_operation_model(service, operation)
        )
        return {f"arn:aws:apigateway:{region}::{unquote(request['url_path']).removeprefix('/v2')}"}
    region = "" if iam_service in {"cloudfront", "iam", "route53", "s3"} else region
    account = "" if iam_service in {"route53", "s3"} else account
    return {
        name if name.startswith("arn:") else f"arn:aws:{iam_service}:{region}:{account}:{name}"
        for name in _iter_names(iam_service, operation, params)
    }


def _iter_names(service: str, operation: str, params: Mapping[str, Any]) -> Iterator[str]:
    prefixes = {**dict.fromkeys(_GENERIC_FIELDS, ""), **_PREFIXES.get(operation, _PREFIXES.get(service, {}))}
    for field, value in _iter_strings(params):
        kind = _KINDS_BY_ID_PREFIX.get(value.partition("-")[0])
        if kind and service in {"ec2", "elasticfilesystem"}:
            yield f"{kind}/{value}"
        elif field == "QueueUrl":
            yield value.rpartition("/")[2]
        elif field == "LayerName":
            yield f"layer:{value}:{params['VersionNumber']}"
        elif field == "SubscriptionArn":
            yield value.rpartition(":")[0]
        elif field in prefixes:
            prefix = prefixes[field].format_map({"EventBusName": "default", "GroupName": "default", **params})
            name = (prefix + value).replace("rule/default/", "rule/").replace("parameter//", "parameter/")
            yield value if value.startswith("arn:") else name


def _iter_strings(params: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    for field, value in params.items():
        for item in value if isinstance(value, list) else [value]:
            if isinstance(item, str) and item:
                yield field, item
            elif isinstance(item, Mapping):
                yield from ((name, item[name]) for name in item.keys() & {"InstanceId", "ResourceId"})
