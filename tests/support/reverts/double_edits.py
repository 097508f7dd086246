"""For each type, a resource on moto in which one declared and one undeclared field are edited.

A case is a generator. It creates the resource, yields its physical id and template, and then edits it.
"""

import io
import json
import zipfile
from collections.abc import Callable, Iterator
from typing import Any, Final, TypeAlias

from tests.support.clients import get_client

Steps: TypeAlias = Iterator[tuple[str, dict[str, Any]]]
CASES: Final[dict[str, Callable[[], Steps]]] = {}

_ROLE: Final = "arn:aws:iam::123456789012:role/shop"
_QUEUE: Final = "arn:aws:sqs:us-east-1:123456789012:shop"
_READ_ONLY: Final = {
    "Version": "2012-10-17",
    "Statement": [{"Effect": "Allow", "Action": "s3:Get*", "Resource": "*"}],
}
_TRUST: Final = {
    "Version": "2012-10-17",
    "Statement": [
        {"Effect": "Allow", "Principal": {"Service": "lambda.amazonaws.com"}, "Action": "sts:AssumeRole"}
    ],
}
_TAGS: Final = [{"Key": "made", "Value": "by hand"}]


def _register(kind: str) -> Callable[[Callable[[], Steps]], Callable[[], Steps]]:
    return lambda case: CASES.setdefault(f"AWS::{kind}", case)


def _create_vpc() -> str:
    return str(get_client("ec2").create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"])


def _create_function() -> None:
    get_client("iam").create_role(RoleName="shop", AssumeRolePolicyDocument=json.dumps(_TRUST))
    code = io.BytesIO()
    with zipfile.ZipFile(code, "w") as archive:
        archive.writestr("index.py", "")
    get_client("lambda").create_function(
        FunctionName="shop",
        Role=_ROLE,
        Runtime="python3.12",
        Handler="index.run",
        Timeout=9,
        Code={"ZipFile": code.getvalue()},
    )


def _create_http_api() -> str:
    return str(get_client("apigatewayv2").create_api(Name="shop", ProtocolType="HTTP")["ApiId"])


@_register("ApiGateway::Stage")
def _edit_stage() -> Steps:
    client = get_client("apigateway")
    api = client.create_rest_api(name="shop")
    method = {"restApiId": api["id"], "resourceId": api["rootResourceId"], "httpMethod": "GET"}
    client.put_method(**method, authorizationType="AWS_IAM")
    client.put_integration(**method, type="MOCK")
    deployment = client.create_deployment(restApiId=api["id"])["id"]
    client.create_stage(restApiId=api["id"], stageName="live", deploymentId=deployment, description="a")
    yield "live", {"RestApiId": api["id"], "DeploymentId": deployment, "Description": "a"}
    edits = [{"op": "replace", "path": path, "value": "b"} for path in ("/description", "/variables/mode")]
    client.update_stage(restApiId=api["id"], stageName="live", patchOperations=edits)


@_register("ApiGatewayV2::Api")
def _edit_http_api() -> Steps:
    client = get_client("apigatewayv2")
    api = _create_http_api()
    yield api, {"Name": "shop", "ProtocolType": "HTTP"}
    client.update_api(ApiId=api, Name="other", DisableExecuteApiEndpoint=True)


@_register("ApiGatewayV2::Route")
def _edit_http_route() -> Steps:
    client = get_client("apigatewayv2")
    template = {"ApiId": _create_http_api(), "RouteKey": "GET /a"}
    route = client.create_route(**template)["RouteId"]
    yield route, template
    client.update_route(**template | {"RouteKey": "GET /b"}, RouteId=route, AuthorizationType="AWS_IAM")


@_register("AutoScaling::AutoScalingGroup")
def _edit_scaling_group() -> Steps:
    client = get_client("autoscaling")
    client.create_launch_configuration(
        LaunchConfigurationName="shop", ImageId="ami-12c6146b", InstanceType="t3.micro"
    )
    template = {
        "AutoScalingGroupName": "shop",
        "LaunchConfigurationName": "shop",
        "MinSize": 0,
        "MaxSize": 2,
        "AvailabilityZones": ["us-east-1a"],
    }
    client.create_auto_scaling_group(**template)
    yield "shop", template
    client.update_auto_scaling_group(AutoScalingGroupName="shop", MaxSize=3, HealthCheckType="ELB")


@_register("CloudFront::Distribution")
def _edit_distribution() -> Steps:
    client = get_client("cloudfront")
    origin = {
        "Id": "site",
        "DomainName": "a.s3.amazonaws.com",
        "S3OriginConfig": {"OriginAccessIdentity": ""},
    }
    behavior = {"TargetOriginId": "site", "ViewerProtocolPolicy": "https-only", "CachePolicyId": "cache"}
    config = {"Comment": "shop", "Enabled": True, "DefaultCacheBehavior": behavior}
    request = config | {"CallerReference": "1", "Origins": {"Quantity": 1, "Items": [origin]}}
    name = client.create_distribution(DistributionConfig=request)["Distribution"]["Id"]
    yield name, {"DistributionConfig": config | {"Origins": [origin]}}
    live = client.get_distribution_config(Id=name)
    live["DistributionConfig"]["Origins"]["Items"][0].update(
        DomainName="b.s3.amazonaws.com", OriginPath="/v2"
    )
    client.update_distribution(Id=name, IfMatch=live["ETag"], DistributionConfig=live["DistributionConfig"])


@_register("CloudWatch::Alarm")
def _edit_alarm() -> Steps:
    client = get_client("cloudwatch")
    template = {
        "AlarmName": "shop",
        "Namespace": "Shop",
        "MetricName": "Errors",
        "Statistic": "Sum",
        "Period": 60,
        "EvaluationPeriods": 1,
        "Threshold": 1,
        "ComparisonOperator": "GreaterThanThreshold",
    }
    client.put_metric_alarm(**template)
    yield "shop", template
    client.put_metric_alarm(**template | {"Threshold": 5}, TreatMissingData="notBreaching")


@_register("Cognito::UserPool")
def _edit_user_pool() -> Steps:
    client = get_client("cognito-idp")
    # A request has only one copy of the validity period, and moto would lose the deprecated one.
    users = {"AllowAdminCreateUserOnly": False}
    pool = client.create_user_pool(
        PoolName="shop", AdminCreateUserConfig=users, SmsAuthenticationMessage="a {####}"
    )["UserPool"]["Id"]
    yield pool, {"UserPoolName": "shop", "SmsAuthenticationMessage": "a {####}"}
    client.update_user_pool(
        UserPoolId=pool,
        AdminCreateUserConfig=users,
        SmsAuthenticationMessage="b {####}",
        DeletionProtection="ACTIVE",
    )


@_register("DynamoDB::Table")
def _edit_table() -> Steps:
    client = get_client("dynamodb")
    units = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}
    template = {
        "TableName": "shop",
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "ProvisionedThroughput": units,
    }
    client.create_table(**template)
    yield "shop", template
    client.update_table(
        TableName="shop",
        ProvisionedThroughput=units | {"ReadCapacityUnits": 9},
        DeletionProtectionEnabled=True,
    )


@_register("EC2::SecurityGroup")
def _edit_security_group() -> Steps:
    client = get_client("ec2")
    vpc = _create_vpc()
    group = client.create_security_group(GroupName="shop", Description="a", VpcId=vpc)["GroupId"]
    rule = {"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443, "CidrIp": "10.0.0.0/8"}
    client.authorize_security_group_ingress(GroupId=group, **rule)
    yield group, {"GroupDescription": "a", "VpcId": vpc, "SecurityGroupIngress": [rule]}
    client.revoke_security_group_ingress(GroupId=group, **rule)
    client.create_tags(Resources=[group], Tags=_TAGS)


@_register("EC2::Subnet")
def _edit_subnet() -> Steps:
    client = get_client("ec2")
    template = {"VpcId": _create_vpc(), "CidrBlock": "10.0.0.0/24"}
    subnet = client.create_subnet(**template)["Subnet"]["SubnetId"]
    yield subnet, template | {"MapPublicIpOnLaunch": False}
    client.modify_subnet_attribute(SubnetId=subnet, MapPublicIpOnLaunch={"Value": True})
    client.create_tags(Resources=[subnet], Tags=_TAGS)


@_register("EC2::VPC")
def _edit_vpc() -> Steps:
    client = get_client("ec2")
    vpc = _create_vpc()
    yield vpc, {"CidrBlock": "10.0.0.0/16", "EnableDnsHostnames": False}
    client.modify_vpc_attribute(VpcId=vpc, EnableDnsHostnames={"Value": True})
    client.modify_vpc_attribute(VpcId=vpc, EnableDnsSupport={"Value": False})


@_register("ECR::Repository")
def _edit_repository() -> Steps:
    client = get_client("ecr")
    client.create_repository(repositoryName="shop", imageScanningConfiguration={"scanOnPush": True})
    yield "shop", {"ImageScanningConfiguration": {"ScanOnPush": True}}
    client.put_image_scanning_configuration(
        repositoryName="shop", imageScanningConfiguration={"scanOnPush": False}
    )
    client.put_image_tag_mutability(repositoryName="shop", imageTagMutability="IMMUTABLE")


@_register("ECS::Service")
def _edit_service() -> Steps:
    client = get_client("ecs")
    client.create_cluster(clusterName="shop")
    task = client.register_task_definition(
        family="shop", containerDefinitions=[{"name": "a", "image": "a", "memory": 64}]
    )["taskDefinition"]["taskDefinitionArn"]
    arn = client.create_service(cluster="shop", serviceName="web", taskDefinition=task, desiredCount=1)[
        "service"
    ]["serviceArn"]
    yield arn, {"Cluster": "shop", "TaskDefinition": task, "DesiredCount": 1}
    client.update_service(cluster="shop", service="web", desiredCount=2)
    client.tag_resource(resourceArn=arn, tags=[{"key": "made", "value": "by hand"}])


@_register("EFS::FileSystem")
def _edit_file_system() -> Steps:
    client = get_client("efs")
    name = client.create_file_system(CreationToken="1")["FileSystemId"]
    template = {"LifecyclePolicies": [{"TransitionToIA": "AFTER_30_DAYS"}]}
    client.put_lifecycle_configuration(FileSystemId=name, **template)
    yield name, template
    client.put_lifecycle_configuration(
        FileSystemId=name, LifecyclePolicies=[{"TransitionToIA": "AFTER_7_DAYS"}]
    )
    client.tag_resource(ResourceId=name, Tags=_TAGS)


@_register("ElasticLoadBalancingV2::Listener")
def _edit_listener() -> Steps:
    client = get_client("elbv2")
    subnet = get_client("ec2").create_subnet(VpcId=_create_vpc(), CidrBlock="10.0.0.0/24")["Subnet"][
        "SubnetId"
    ]
    (balancer,) = client.create_load_balancer(Name="shop", Subnets=[subnet])["LoadBalancers"]
    response = {"StatusCode": "404", "ContentType": "text/plain"}
    action = {"Type": "fixed-response", "FixedResponseConfig": response}
    template = {
        "LoadBalancerArn": balancer["LoadBalancerArn"],
        "Protocol": "HTTP",
        "Port": 80,
        "DefaultActions": [action],
    }
    arn = client.create_listener(**template)["Listeners"][0]["ListenerArn"]
    yield arn, template
    edited = action | {"FixedResponseConfig": response | {"StatusCode": "200", "MessageBody": "b"}}
    client.modify_listener(ListenerArn=arn, DefaultActions=[edited])


@_register("ElasticLoadBalancingV2::TargetGroup")
def _edit_target_group() -> Steps:
    client = get_client("elbv2")
    template = {
        "Name": "shop",
        "Port": 80,
        "Protocol": "HTTP",
        "VpcId": _create_vpc(),
        "HealthyThresholdCount": 3,
    }
    arn = client.create_target_group(**template)["TargetGroups"][0]["TargetGroupArn"]
    yield arn, template
    client.modify_target_group(TargetGroupArn=arn, HealthyThresholdCount=4, HealthCheckPath="/ping")


@_register("Events::Rule")
def _edit_rule() -> Steps:
    client = get_client("events")
    template = {"Name": "shop", "ScheduleExpression": "rate(1 day)"}
    arn = client.put_rule(**template)["RuleArn"]
    client.put_targets(Rule="shop", Targets=[{"Id": "a", "Arn": _QUEUE}])
    yield arn, template | {"Targets": [{"Id": "a", "Arn": _QUEUE}]}
    client.put_targets(Rule="shop", Targets=[{"Id": "a", "Arn": f"{_QUEUE}-b", "InputPath": "$.detail"}])


@_register("IAM::ManagedPolicy")
def _edit_managed_policy() -> Steps:
    client = get_client("iam")
    arn = client.create_policy(PolicyName="shop", PolicyDocument=json.dumps(_READ_ONLY))["Policy"]["Arn"]
    yield arn, {"PolicyDocument": _READ_ONLY}
    statement = {
        "Effect": "Allow",
        "Action": "s3:*",
        "Resource": "*",
        "Condition": {"Bool": {"aws:SecureTransport": "true"}},
    }
    client.create_policy_version(
        PolicyArn=arn, PolicyDocument=json.dumps(_READ_ONLY | {"Statement": [statement]}), SetAsDefault=True
    )


@_register("IAM::Role")
def _edit_role() -> Steps:
    client = get_client("iam")
    client.create_role(RoleName="shop", AssumeRolePolicyDocument=json.dumps(_TRUST), Description="a")
    yield "shop", {"AssumeRolePolicyDocument": _TRUST, "Description": "a"}
    client.update_role(RoleName="shop", Description="b", MaxSessionDuration=7200)


@_register("IAM::User")
def _edit_user() -> Steps:
    client = get_client("iam")
    client.create_user(UserName="shop", Tags=_TAGS)
    yield "shop", {"Tags": _TAGS}
    client.untag_user(UserName="shop", TagKeys=["made"])
    client.put_user_policy(UserName="shop", PolicyName="debug", PolicyDocument=json.dumps(_READ_ONLY))


@_register("KMS::Key")
def _edit_key() -> Steps:
    client = get_client("kms")
    key = client.create_key(Description="a")["KeyMetadata"]["KeyId"]
    yield key, {"Description": "a"}
    client.update_key_description(KeyId=key, Description="b")
    client.disable_key(KeyId=key)


@_register("Kinesis::Stream")
def _edit_stream() -> Steps:
    client = get_client("kinesis")
    client.create_stream(StreamName="shop", ShardCount=1)
    client.add_tags_to_stream(StreamName="shop", Tags={"made": "by hand"})
    yield "shop", {"ShardCount": 1, "Tags": _TAGS}
    client.add_tags_to_stream(StreamName="shop", Tags={"made": "b"})
    client.increase_stream_retention_period(StreamName="shop", RetentionPeriodHours=48)


@_register("Lambda::EventSourceMapping")
def _edit_event_source() -> Steps:
    client = get_client("lambda")
    _create_function()
    get_client("sqs").create_queue(QueueName="shop")
    template = {"FunctionName": "shop", "EventSourceArn": _QUEUE, "BatchSize": 5}
    name = client.create_event_source_mapping(**template)["UUID"]
    yield name, template
    client.update_event_source_mapping(UUID=name, BatchSize=2, Enabled=False)


@_register("Lambda::Function")
def _edit_function() -> Steps:
    client = get_client("lambda")
    _create_function()
    yield "shop", {"Role": _ROLE, "Runtime": "python3.12", "Handler": "index.run", "Timeout": 9}
    client.update_function_configuration(FunctionName="shop", Timeout=20, MemorySize=512)


@_register("Logs::LogGroup")
def _edit_log_group() -> Steps:
    client = get_client("logs")
    client.create_log_group(logGroupName="shop", tags={"made": "by hand"})
    yield "shop", {"Tags": _TAGS}
    client.tag_log_group(logGroupName="shop", tags={"made": "b"})
    client.put_retention_policy(logGroupName="shop", retentionInDays=1)


@_register("RDS::DBCluster")
def _edit_database_cluster() -> Steps:
    client = get_client("rds")
    template = {
        "DBClusterIdentifier": "shop",
        "Engine": "aurora-postgresql",
        "MasterUsername": "shop",
        "BackupRetentionPeriod": 7,
    }
    client.create_db_cluster(**template, MasterUserPassword="not-a-secret")
    yield "shop", template
    client.modify_db_cluster(DBClusterIdentifier="shop", BackupRetentionPeriod=2, DeletionProtection=True)


@_register("RDS::DBInstance")
def _edit_database() -> Steps:
    client = get_client("rds")
    template = {
        "DBInstanceIdentifier": "shop",
        "Engine": "postgres",
        "DBInstanceClass": "db.t3.micro",
        "BackupRetentionPeriod": 7,
    }
    client.create_db_instance(**template)
    yield "shop", template
    client.modify_db_instance(DBInstanceIdentifier="shop", BackupRetentionPeriod=2, DeletionProtection=True)


@_register("Route53::HostedZone")
def _edit_zone() -> Steps:
    client = get_client("route53")
    template = {"Name": "shop.example.", "HostedZoneConfig": {"Comment": "a"}}
    zone = client.create_hosted_zone(**template, CallerReference="1")["HostedZone"]["Id"].split("/")[-1]
    yield zone, template
    client.update_hosted_zone_comment(Id=zone, Comment="b")
    client.change_tags_for_resource(ResourceType="hostedzone", ResourceId=zone, AddTags=_TAGS)


@_register("S3::Bucket")
def _edit_bucket() -> Steps:
    client = get_client("s3")
    client.create_bucket(Bucket="shop")
    rule = {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "Expiration": {"Days": 30}}
    client.put_bucket_lifecycle_configuration(Bucket="shop", LifecycleConfiguration={"Rules": [rule]})
    declared = {"Id": "old", "Status": "Enabled", "Prefix": "logs/", "ExpirationInDays": 30}
    yield "shop", {"LifecycleConfiguration": {"Rules": [declared]}}
    edited = rule | {"Expiration": {"Days": 1}, "NoncurrentVersionExpiration": {"NoncurrentDays": 1}}
    client.put_bucket_lifecycle_configuration(Bucket="shop", LifecycleConfiguration={"Rules": [edited]})


@_register("SNS::Subscription")
def _edit_subscription() -> Steps:
    client = get_client("sns")
    template = {
        "TopicArn": client.create_topic(Name="shop")["TopicArn"],
        "Protocol": "sqs",
        "Endpoint": _QUEUE,
    }
    arn = client.subscribe(**template, Attributes={"FilterPolicy": '{"kind": ["a"]}'})["SubscriptionArn"]
    yield arn, template | {"FilterPolicy": {"kind": ["a"]}}
    for name, value in (("FilterPolicy", '{"kind": ["b"]}'), ("RawMessageDelivery", "true")):
        client.set_subscription_attributes(SubscriptionArn=arn, AttributeName=name, AttributeValue=value)


@_register("SNS::Topic")
def _edit_topic() -> Steps:
    client = get_client("sns")
    arn = client.create_topic(Name="shop", Attributes={"DisplayName": "a"})["TopicArn"]
    yield arn, {"DisplayName": "a"}
    for name, value in (("DisplayName", "b"), ("KmsMasterKeyId", "alias/other")):
        client.set_topic_attributes(TopicArn=arn, AttributeName=name, AttributeValue=value)


@_register("SQS::Queue")
def _edit_queue() -> Steps:
    client = get_client("sqs")
    url = client.create_queue(QueueName="shop", Attributes={"DelaySeconds": "5"})["QueueUrl"]
    yield url, {"DelaySeconds": 5}
    client.set_queue_attributes(QueueUrl=url, Attributes={"DelaySeconds": "9", "VisibilityTimeout": "90"})


@_register("SSM::Parameter")
def _edit_parameter() -> Steps:
    client = get_client("ssm")
    template = {"Name": "shop", "Type": "String", "Value": "a"}
    client.put_parameter(**template)
    yield "shop", template
    client.put_parameter(**template | {"Value": "b"}, Description="b", Overwrite=True)


@_register("Scheduler::Schedule")
def _edit_schedule() -> Steps:
    client = get_client("scheduler")
    template = {
        "Name": "shop",
        "ScheduleExpression": "rate(1 day)",
        "FlexibleTimeWindow": {"Mode": "OFF"},
        "Target": {"Arn": _QUEUE, "RoleArn": _ROLE},
    }
    client.create_schedule(**template)
    yield "shop", template
    client.update_schedule(**template | {"ScheduleExpression": "rate(2 days)"}, State="DISABLED")


@_register("SecretsManager::Secret")
def _edit_secret() -> Steps:
    client = get_client("secretsmanager")
    arn = client.create_secret(Name="shop", Description="a", SecretString="not-a-secret")["ARN"]
    yield arn, {"Description": "a"}
    client.update_secret(SecretId=arn, Description="b")
    client.tag_resource(SecretId=arn, Tags=_TAGS)


@_register("StepFunctions::StateMachine")
def _edit_state_machine() -> Steps:
    client = get_client("stepfunctions")
    definition = json.dumps({"StartAt": "A", "States": {"A": {"Type": "Succeed"}}})
    arn = client.create_state_machine(name="shop", definition=definition, roleArn=_ROLE)["stateMachineArn"]
    yield arn, {"DefinitionString": definition, "RoleArn": _ROLE}
    client.update_state_machine(
        stateMachineArn=arn, roleArn=f"{_ROLE}-b", tracingConfiguration={"enabled": True}
    )
