"""A resource of each type that has its own update calls, with the ARNs that AWS authorizes them against.

The ARNs are written by hand from the Service Authorization Reference, independently of `resource_arns.py`.
"""

from typing import Any, Final, NamedTuple

from driftwarden.core.model import ResourceState
from tests.support.infra.simulator import ACCOUNT, REGION


class Target(NamedTuple):
    """A resource, and every ARN that its update requests can be checked against."""

    record: ResourceState
    arns: list[str]


def arn(short: str) -> str:
    """Expand `service:resource` to an ARN in the test account."""
    service, _, resource = short.partition(":")
    region = "" if service in {"cloudfront", "iam", "route53", "s3"} else REGION
    account = "" if service in {"apigateway", "route53", "s3"} else ACCOUNT
    return f"arn:aws:{service}:{region}:{account}:{resource}"


def target(name: str, physical_id: str | None, *arns: str, **properties: Any) -> Target:
    """Describe a resource. A `physical_id` of None stands for the first ARN."""
    record = ResourceState(
        logical_id="R",
        resource_type=f"AWS::{name}",
        physical_id=physical_id or arn(arns[0]),
        properties=properties,
    )
    return Target(record, [arn(short) for short in arns])


_QUEUES: Final = [f"https://sqs.{REGION}.amazonaws.com/{ACCOUNT}/{name}" for name in "ab"]
_TOPICS: Final = [arn("sns:a"), arn("sns:b")]
_PRINCIPALS: Final = {"Roles": ["a", "b"], "Users": ["u"], "Groups": ["g"]}
_PRINCIPAL_ARNS: Final = ("iam:role/a", "iam:role/service-role/b", "iam:user/x/y/u", "iam:group/x/g")
_LIVE: Final = "lambda:function:f:live"

TARGETS: Final = (
    target("ApiGateway::Account", "ApiGatewayAccount", "apigateway:/account"),
    target("ApiGateway::Authorizer", "b", "apigateway:/restapis/a/authorizers/b"),
    target("ApiGateway::Method", "a|b|GET", "apigateway:/restapis/a/resources/b/methods/GET"),
    target("ApiGateway::RestApi", "a", "apigateway:/restapis/a"),
    target("ApiGateway::Stage", "b", "apigateway:/restapis/a/stages/b", "apigateway:/tags/x"),
    target("ApiGatewayV2::Api", "a", "apigateway:/apis/a", "apigateway:/tags/x"),
    *(
        target(f"ApiGatewayV2::{name}", "b", f"apigateway:/apis/a/{name.lower()}s/b", "apigateway:/tags/x")
        for name in ("Authorizer", "Integration", "Route", "Stage")
    ),
    target("AppSync::GraphQLApi", "a", "appsync:apis/a"),
    target("AppSync::GraphQLSchema", "a", "appsync:apis/a"),
    target("AutoScaling::AutoScalingGroup", "a", "autoscaling:autoScalingGroup:1:autoScalingGroupName/a"),
    target("CloudFront::CloudFrontOriginAccessIdentity", "E1", "cloudfront:origin-access-identity/E1"),
    target("CloudFront::Distribution", "E1", "cloudfront:distribution/E1"),
    target("CloudFront::OriginAccessControl", "E1", "cloudfront:origin-access-control/E1"),
    target("CloudTrail::Trail", None, "cloudtrail:trail/a"),
    target("CloudWatch::Alarm", "a", "cloudwatch:alarm:a"),
    target("CloudWatch::CompositeAlarm", "a", "cloudwatch:alarm:a"),
    target("CodeBuild::Project", "a", "codebuild:project/a"),
    target("Cognito::UserPool", "eu_a", "cognito-idp:userpool/eu_a"),
    *(
        target(f"{service}::{name}", "A", *arns)
        for service in ("DocDB", "Neptune", "RDS")
        for name, *arns in (
            ("DBCluster", "rds:cluster:a"),
            ("DBInstance", "rds:db:a"),
            ("DBSubnetGroup", "rds:subgrp:a"),
        )
    ),
    target("DynamoDB::GlobalTable", "a", "dynamodb:table/a"),
    target("DynamoDB::Table", "a", "dynamodb:table/a", "dynamodb:table/a/index/i"),
    target("EC2::EIP", "1.2.3.4|eipalloc-1", "ec2:elastic-ip/eipalloc-1", "ec2:network-interface/eni-1"),
    target("EC2::Instance", "i-1", "ec2:instance/i-1"),
    target("EC2::InternetGateway", "igw-1", "ec2:internet-gateway/igw-1"),
    target("EC2::NatGateway", "nat-1", "ec2:natgateway/nat-1"),
    target("EC2::NetworkAcl", "acl-1", "ec2:network-acl/acl-1"),
    target("EC2::NetworkAclEntry", "e", "ec2:network-acl/acl-1", NetworkAclId="acl-1", RuleNumber=100),
    target("EC2::Route", "rtb-1|0.0.0.0/0", "ec2:route-table/rtb-1", RouteTableId="rtb-1"),
    target("EC2::RouteTable", "rtb-1", "ec2:route-table/rtb-1"),
    target("EC2::SecurityGroup", "sg-1", "ec2:security-group/sg-1"),
    target("EC2::SecurityGroupEgress", "sgr-1", "ec2:security-group/sg-1", GroupId="sg-1"),
    target("EC2::SecurityGroupIngress", "sgr-1", "ec2:security-group/sg-1", GroupId="sg-1"),
    target("EC2::Subnet", "subnet-1", "ec2:subnet/subnet-1", VpcId="vpc-1"),
    target("EC2::VPC", "vpc-1", "ec2:vpc/vpc-1"),
    target("ECR::Repository", "team/a", "ecr:repository/team/a"),
    target("ECS::Cluster", "a", "ecs:cluster/a"),
    target("ECS::Service", None, "ecs:service/a/b", Cluster="a"),
    target("EFS::AccessPoint", "fsap-1", "elasticfilesystem:access-point/fsap-1"),
    target("EFS::FileSystem", "fs-1", "elasticfilesystem:file-system/fs-1"),
    target("EFS::MountTarget", "fsmt-1", "elasticfilesystem:file-system/fs-1", FileSystemId="fs-1"),
    target("EMR::Cluster", "j-1", "elasticmapreduce:cluster/j-1"),
    target("ElastiCache::CacheCluster", "A", "elasticache:cluster:a"),
    target("ElastiCache::SubnetGroup", "a", "elasticache:subnetgroup:a"),
    target("ElasticLoadBalancingV2::Listener", None, "elasticloadbalancing:listener/app/a/1/2"),
    target("ElasticLoadBalancingV2::LoadBalancer", None, "elasticloadbalancing:loadbalancer/app/a/1"),
    target("ElasticLoadBalancingV2::TargetGroup", None, "elasticloadbalancing:targetgroup/a/1"),
    target("Events::EventBus", "a", "events:event-bus/a"),
    target("Events::Rule", None, "events:rule/bus/a", EventBusName="bus"),
    target("FSx::FileSystem", "fs-1", "fsx:file-system/fs-1"),
    target("Glue::Database", "a", "glue:database/a", "glue:catalog"),
    target("IAM::AccessKey", "AKIA1", "iam:user/x/u", UserName="u"),
    target("IAM::Group", "g", "iam:group/x/g", Path="/x/"),
    target("IAM::InstanceProfile", "p", "iam:instance-profile/p", "iam:role/x/a", Roles=["a"]),
    target("IAM::ManagedPolicy", None, "iam:policy/x/p", *_PRINCIPAL_ARNS, **_PRINCIPALS),
    target("IAM::Policy", "p", *_PRINCIPAL_ARNS, **_PRINCIPALS),
    target("IAM::Role", "a", "iam:role/x/a", Path="/x/"),
    target("IAM::User", "u", "iam:user/u", "iam:group/x/g", Groups=["g"]),
    target("KMS::Alias", "alias/a", "kms:alias/a", "kms:key/1"),
    target("KMS::Key", "1", "kms:key/1"),
    target("Kinesis::Stream", "a", "kinesis:stream/a"),
    target("Lambda::EventInvokeConfig", "f|live", _LIVE, FunctionName="f", Qualifier="live"),
    target("Lambda::EventSourceMapping", "1", "lambda:event-source-mapping:1", FunctionName="f"),
    target("Lambda::Function", "f", "lambda:function:f"),
    target("Lambda::MicrovmImage", None, "lambda:microvm-image:a"),
    target("Lambda::Url", None, _LIVE, TargetFunctionArn=arn("lambda:function:f"), Qualifier="live"),
    target("Logs::LogGroup", "/a/b", "logs:log-group:/a/b"),
    target("RDS::DBProxy", "a", "rds:db-proxy:prx-1"),
    target("RDS::DBProxyEndpoint", "a", "rds:db-proxy-endpoint:prx-endpoint-1"),
    target("RDS::DBProxyTargetGroup", None, "rds:target-group:prx-tg-1"),
    target("Route53::HostedZone", "Z1", "route53:hostedzone/Z1", "route53:queryloggingconfig/1"),
    target("Route53::RecordSet", "Z1|a.example.|A", "route53:hostedzone/Z1", HostedZoneName="example."),
    target("Route53::RecordSetGroup", "Z1|", "route53:hostedzone/Z1", HostedZoneId="Z1"),
    target("S3::Bucket", "a", "s3:a"),
    target("S3::BucketPolicy", "a", "s3:a", Bucket="a"),
    target("SNS::Subscription", arn("sns:a:1"), "sns:a", TopicArn=_TOPICS[0]),
    target("SNS::Topic", None, "sns:a"),
    target("SNS::TopicPolicy", ",".join(_TOPICS), "sns:a", "sns:b", Topics=_TOPICS),
    target("SQS::Queue", _QUEUES[0], "sqs:a"),
    target("SQS::QueuePolicy", _QUEUES[0], "sqs:a", "sqs:b", Queues=_QUEUES),
    target("SSM::Parameter", "/a/b", "ssm:parameter/a/b"),
    target("Scheduler::Schedule", "a", "scheduler:schedule/g/a", GroupName="g"),
    target("SecretsManager::Secret", None, "secretsmanager:secret:a-AbCdEf"),
    target("StepFunctions::StateMachine", None, "states:stateMachine:a"),
)
