"""One case for each kind of child of storage, messaging, Lambda, IAM and KMS resources."""

import io
import json
import zipfile
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any, TypeAlias

from tests.support.reverts.sandbox import ACCOUNT, REGION

OTHER_ACCOUNT = "999999999999"
Client: TypeAlias = Callable[[str], Any]
Resource: TypeAlias = tuple[str, str, dict[str, Any]]
"""The type without `AWS::`, the physical id and the properties."""
Steps: TypeAlias = Iterator[Resource]


@dataclass(frozen=True)
class Case:
    """`steps` creates and yields the parent, then adds the child and yields its declaration, if any."""

    steps: Callable[[Client], Steps]
    collection: str
    level: str
    removable: bool


def case(
    collection: str, level: str, *, removable: bool = True
) -> Callable[[Callable[[Client], Steps]], Case]:
    return lambda steps: Case(steps, collection, level, removable)


def arn(service: str, resource: str, account: str = ACCOUNT) -> str:
    return f"arn:aws:{service}:{'' if service == 'iam' else REGION}:{account}:{resource}"


def policy(action: str, account: str = "", resource: str = "*") -> str:
    principal = {"AWS": arn("iam", "root", account)} if account else "*"
    statement = {
        "Sid": "a",
        "Effect": "Allow",
        "Principal": principal,
        "Action": action,
        "Resource": resource,
    }
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


@case("BucketPolicy", "critical")
def bucket_policy(client: Client) -> Steps:
    client("s3").create_bucket(Bucket="files")
    yield "S3::Bucket", "files", {}
    client("s3").put_bucket_policy(Bucket="files", Policy=policy("s3:GetObject", "", "arn:aws:s3:::files/*"))
    yield "S3::BucketPolicy", "files", {"Bucket": "files"}


@case("QueuePolicy", "high")
def queue_policy(client: Client) -> Steps:
    url = client("sqs").create_queue(QueueName="jobs")["QueueUrl"]
    yield "SQS::Queue", url, {}
    client("sqs").set_queue_attributes(QueueUrl=url, Attributes={"Policy": policy("sqs:*", ACCOUNT)})
    yield "SQS::QueuePolicy", f"{url}-first", {"Queues": [f"{url}-first", url]}


@case("TopicPolicy", "critical")
def topic_policy(client: Client) -> Steps:
    topic = client("sns").create_topic(Name="news")["TopicArn"]
    yield "SNS::Topic", topic, {}
    edited = policy("sns:Publish").replace('"a"', '"__default_statement_ID"')
    client("sns").set_topic_attributes(TopicArn=topic, AttributeName="Policy", AttributeValue=edited)
    yield "SNS::TopicPolicy", topic, {"Topics": [topic]}


@case("ResourcePolicy", "critical")
def secret_policy(client: Client) -> Steps:
    secret = client("secretsmanager").create_secret(Name="app/db", SecretString="x")["ARN"]
    yield "SecretsManager::Secret", secret, {}
    client("secretsmanager").put_resource_policy(SecretId=secret, ResourcePolicy=policy("*", OTHER_ACCOUNT))
    yield "SecretsManager::ResourcePolicy", "id", {"SecretId": "app/db"}


@case("ResourcePolicy", "critical")
def stream_policy(client: Client) -> Steps:
    client("kinesis").create_stream(StreamName="clicks", ShardCount=1)
    yield "Kinesis::Stream", "clicks", {}
    stream = arn("kinesis", "stream/clicks")
    client("kinesis").put_resource_policy(
        ResourceARN=stream, Policy=policy("kinesis:GetRecords", OTHER_ACCOUNT, stream)
    )
    yield "Kinesis::ResourcePolicy", stream, {"ResourceArn": stream}


def _add_table_policy(client: Client, resource_type: str) -> Steps:
    client("dynamodb").create_table(
        TableName="orders",
        KeySchema=[{"AttributeName": "k", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "k", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
    )
    yield resource_type, "orders", {"TableName": "orders"}
    client("dynamodb").put_resource_policy(
        ResourceArn=arn("dynamodb", "table/orders"), Policy=policy("*", OTHER_ACCOUNT)
    )


@case("ResourcePolicy", "critical")
def table_policy(client: Client) -> Steps:
    return _add_table_policy(client, "DynamoDB::Table")


@case("TablePolicy", "critical")
def global_table_policy(client: Client) -> Steps:
    return _add_table_policy(client, "DynamoDB::GlobalTable")


@case("Policy", "critical")
def bus_policy(client: Client) -> Steps:
    client("events").create_event_bus(Name="bus")
    yield "Events::EventBus", "bus", {"Name": "bus"}
    grant = {
        "EventBusName": "bus",
        "Action": "events:PutEvents",
        "Principal": OTHER_ACCOUNT,
        "StatementId": "a",
    }
    client("events").put_permission(**grant)
    yield "Events::EventBusPolicy", "bus|a", grant


@case("RepositoryPolicyText", "critical")
def repository_policy(client: Client) -> Steps:
    client("ecr").create_repository(repositoryName="app")
    yield "ECR::Repository", "app", {}
    client("ecr").set_repository_policy(
        repositoryName="app", policyText=policy("ecr:*", OTHER_ACCOUNT).replace(', "Resource": "*"', "")
    )


@case("FileSystemPolicy", "critical")
def file_system_policy(client: Client) -> Steps:
    files = client("efs").create_file_system()["FileSystemId"]
    yield "EFS::FileSystem", files, {}
    client("efs").put_file_system_policy(FileSystemId=files, Policy=policy("elasticfilesystem:*"))


def create_function(client: Client) -> Resource:
    role = client("iam").create_role(RoleName="fn", AssumeRolePolicyDocument="{}")["Role"]["Arn"]
    code = io.BytesIO()
    with zipfile.ZipFile(code, "w") as archive:
        archive.writestr("index.py", "")
    client("lambda").create_function(
        FunctionName="fn",
        Runtime="python3.12",
        Handler="index.h",
        Role=role,
        Code={"ZipFile": code.getvalue()},
    )
    return "Lambda::Function", "fn", {}


@case("Permissions", "critical")
def permission(client: Client) -> Steps:
    yield create_function(client)
    client("lambda").add_permission(
        FunctionName="fn", StatementId="open", Action="lambda:InvokeFunction", Principal="*"
    )
    yield "Lambda::Permission", "open", {"FunctionName": arn("lambda", "function:fn")}


@case("FunctionUrls", "critical")
def function_url(client: Client) -> Steps:
    yield create_function(client)
    client("lambda").create_function_url_config(FunctionName="fn", AuthType="NONE")
    yield "Lambda::Url", arn("lambda", "function:fn"), {"TargetFunctionArn": arn("lambda", "function:fn")}


@case("EventSourceMappings", "medium")
def event_source_mapping(client: Client) -> Steps:
    yield create_function(client)
    client("sqs").create_queue(QueueName="jobs")
    mapping = {"FunctionName": "fn", "EventSourceArn": arn("sqs", "jobs")}
    yield (
        "Lambda::EventSourceMapping",
        client("lambda").create_event_source_mapping(**mapping)["UUID"],
        mapping,
    )


@case("Aliases", "medium")
def function_alias(client: Client) -> Steps:
    yield create_function(client)
    alias = {"FunctionName": "fn", "Name": "live", "FunctionVersion": "$LATEST"}
    yield "Lambda::Alias", client("lambda").create_alias(**alias)["AliasArn"], alias


@case("EventInvokeConfigs", "critical")
def async_destination(client: Client) -> Steps:
    yield create_function(client)
    destinations = {"OnSuccess": {"Destination": arn("sqs", "out", OTHER_ACCOUNT)}}
    request = {"FunctionName": "fn", "DestinationConfig": destinations}
    client("lambda").put_function_event_invoke_config(**request)
    yield "Lambda::EventInvokeConfig", "fn|$LATEST", {**request, "Qualifier": "$LATEST"}


@case("Subscriptions", "critical")
def subscription(client: Client) -> Steps:
    topic = client("sns").create_topic(Name="news")["TopicArn"]
    yield "SNS::Topic", topic, {}
    request = {"TopicArn": topic, "Protocol": "sqs", "Endpoint": arn("sqs", "out", OTHER_ACCOUNT)}
    yield "SNS::Subscription", client("sns").subscribe(**request)["SubscriptionArn"], request


@case("SubscriptionFilters", "high")
def subscription_filter(client: Client) -> Steps:
    client("logs").create_log_group(logGroupName="/app/web")
    yield "Logs::LogGroup", "/app/web", {}
    create_function(client)
    client("logs").put_subscription_filter(
        logGroupName="/app/web",
        filterName="all",
        filterPattern="",
        destinationArn=arn("lambda", "function:fn"),
    )
    yield "Logs::SubscriptionFilter", "all|/app/web", {"LogGroupName": "/app/web"}


def put_metric_filter(client: Client, group: str, name: str, pattern: str = "ERROR") -> None:
    metric = {"metricName": "m", "metricNamespace": "app", "metricValue": "1"}
    client("logs").put_metric_filter(
        logGroupName=group, filterName=name, filterPattern=pattern, metricTransformations=[metric]
    )


@case("MetricFilters", "low")
def metric_filter(client: Client) -> Steps:
    client("logs").create_log_group(logGroupName="/app/web")
    yield "Logs::LogGroup", "/app/web", {}
    put_metric_filter(client, "/app/web", "errors")
    yield "Logs::MetricFilter", "/app/web|errors", {"LogGroupName": "/app/web"}


@case("Rules", "critical")
def bus_rule(client: Client) -> Steps:
    events = client("events")
    events.create_event_bus(Name="bus")
    yield "Events::EventBus", "bus", {"Name": "bus"}
    rule = events.put_rule(Name="copy", EventBusName="bus", EventPattern='{"source": ["shop"]}')["RuleArn"]
    target = {
        "Id": "a",
        "Arn": arn("events", "event-bus/default", OTHER_ACCOUNT),
        "RoleArn": arn("iam", "role/copy"),
    }
    events.put_targets(Rule="copy", EventBusName="bus", Targets=[target])
    yield "Events::Rule", rule, {"EventBusName": "bus", "Targets": [target]}


@case("AccessKeys", "high")
def access_key(client: Client) -> Steps:
    client("iam").create_user(UserName="ci")
    yield "IAM::User", "ci", {}
    yield (
        "IAM::AccessKey",
        client("iam").create_access_key(UserName="ci")["AccessKey"]["AccessKeyId"],
        {"UserName": "ci"},
    )


@case("ConsoleLogin", "high")
def console_login(client: Client) -> Steps:
    client("iam").create_user(UserName="ci")
    yield "IAM::User", "ci", {}
    client("iam").create_login_profile(UserName="ci", Password="unused-Passw0rd")


@case("Grants", "critical")
def key_grant(client: Client) -> Steps:
    key = client("kms").create_key()["KeyMetadata"]["KeyId"]
    client("kms").create_grant(
        KeyId=key, GranteePrincipal=f"rds.{REGION}.amazonaws.com", Operations=["Decrypt"]
    )
    yield "KMS::Key", key, {}
    client("kms").create_grant(
        KeyId=key, GranteePrincipal=arn("iam", "root", OTHER_ACCOUNT), Operations=["Decrypt"]
    )


@case("Aliases", "medium")
def key_alias(client: Client) -> Steps:
    key = client("kms").create_key()["KeyMetadata"]["KeyId"]
    yield "KMS::Key", key, {}
    client("kms").create_alias(AliasName="alias/app", TargetKeyId=key)
    yield "KMS::Alias", "alias/app", {"AliasName": "alias/app", "TargetKeyId": key}
