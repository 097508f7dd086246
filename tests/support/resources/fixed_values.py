"""Response values without which a reader skips some fields, or does not find its resource.

Each entry of a type is one more set of responses for `response_edits.py`. Keys are the ends of field names.
"""

import json
from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT

_RECORD: Final = {"ResourceRecordSets.Name": "x.", "ResourceRecordSets.Type": "A", "IsTruncated": False}
_RECORDS: Final = (_RECORD, _RECORD | {"AliasTarget": ABSENT})
_STATEMENT: Final = {"Sid": "x", "Effect": "Allow", "Action": "x", "Principal": {"Service": "x"}}
_INGRESS: Final = {"FromPort": 1, "ToPort": 1}

PHYSICAL_IDS: Final = {
    "AWS::ElasticLoadBalancingV2::LoadBalancer": "arn:aws:elb:eu-west-1:1:loadbalancer/app/x/1"
}
"""Ids whose form decides which requests a reader sends."""

OMITTED: Final = (
    ("AdministrativeActions", ABSENT),
    ("CodeGenConfigurationNodes", ABSENT),
    ("PostProcessFirewallManagerRuleGroups", ABSENT),
    ("PreProcessFirewallManagerRuleGroups", ABSENT),
)
"""Objects with hundreds of fields that no reader uses. They would only make each read slower."""

FIXED_VALUES: Final[Mapping[str, tuple[Mapping[str, Any], ...]]] = {
    "AWS::ApiGateway::Method": ({"authorizationType": "CUSTOM"},),
    "AWS::AppSync::Resolver": ({"code": ABSENT, "runtime": ABSENT},),
    "AWS::CloudTrail::Trail": ({"AdvancedEventSelectors": ABSENT},),
    "AWS::DynamoDB::GlobalTable": (
        {
            "RegionName": "eu-central-1",
            "BillingMode": "PROVISIONED",
            "SSEType": "KMS",
            "PolicyType": "TargetTrackingScaling",
        },
        {
            "RegionName": "eu-central-1",
            "BillingMode": "PAY_PER_REQUEST",
            "TableArn": "arn:aws:dynamodb:eu-central-1:1:table/x",
        },
        {
            "BillingMode": "PROVISIONED",
            "DynamicScalingInSuspended": False,
            "DynamicScalingOutSuspended": False,
            "ScheduledScalingSuspended": False,
        },
    ),
    "AWS::EC2::EIP": ({"InstanceId": ABSENT, "ServiceManaged": ABSENT},),
    "AWS::EC2::Instance": ({"RootDeviceName": "root", "Operator.Managed": False},),
    "AWS::EC2::NetworkAclEntry": ({"RuleNumber": 1, "Protocol": "1"},),
    "AWS::EC2::SecurityGroupIngress": (_INGRESS,),
    "AWS::EMR::Cluster": ({"InstanceCollectionType": "INSTANCE_GROUP", "InstanceGroupType": "CORE"},),
    "AWS::ElastiCache::CacheCluster": ({"Engine": "memcached"}, {"TopicStatus": "active"}),
    "AWS::FSx::FileSystem": ({"FileSystemType": "OPENZFS"},),
    "AWS::KMS::Key": ({"KeySpec": "SYMMETRIC_DEFAULT"},),
    "AWS::Lambda::EventSourceMapping": ({"State": "Enabled"},),
    "AWS::Lambda::Permission": ({"Policy": json.dumps({"Statement": [_STATEMENT]})},),
    "AWS::RDS::DBInstance": (
        {
            "DBClusterIdentifier": ABSENT,
            "DBInstanceAutomatedBackupsArn": "arn:aws:rds:eu-west-1:1:auto-backup:x",
        },
    ),
    "AWS::Route53::RecordSet": tuple(item | {"ResourceRecordSets.Type": "x"} for item in _RECORDS),
    "AWS::Route53::RecordSetGroup": _RECORDS,
    "AWS::SecretsManager::Secret": (
        {"DeletedDate": ABSENT},
        {"DeletedDate": ABSENT, "ScheduleExpression": ABSENT},
    ),
}
