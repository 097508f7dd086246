"""Matching CloudTrail write events to indexed resources."""

from typing import Any

import pytest

from driftwarden.cloudtrail.attribution.operations import is_access_change
from driftwarden.cloudtrail.change_events.matching import match_writes
from driftwarden.cloudtrail.change_events.resource_index import ResourceIndex, build_resource_index
from driftwarden.core.model import ResourceState, StackState
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from tests.support.scan.cloudtrail_records import build_role_session

ACCOUNT = "111122223333"
QUEUE = f"https://sqs.eu-central-1.amazonaws.com/{ACCOUNT}/orders"
TOPIC = f"arn:aws:sns:eu-central-1:{ACCOUNT}:news"
FUNCTION = f"arn:aws:lambda:eu-central-1:{ACCOUNT}:function:worker"
PIPELINE = f"arn:aws:iam::{ACCOUNT}:role/pipeline"
WRITER = f"arn:aws:iam::{ACCOUNT}:role/Driftwarden-GateWriterRole-1X"

ROWS: dict[str, tuple[str, str, dict[str, Any]]] = {
    "Orders": ("AWS::SQS::Queue", QUEUE, {"QueueName": "orders"}),
    "OrdersPolicy": ("AWS::SQS::QueuePolicy", "OrdersPolicy-1", {"Queues": [QUEUE]}),
    "Retry": ("AWS::SQS::Queue", QUEUE + "-retry", {"QueueName": "orders-retry"}),
    "News": ("AWS::SNS::Topic", TOPIC, {"TopicName": "news"}),
    "Worker": ("AWS::Lambda::Function", "worker", {"FunctionName": "worker"}),
    "MayRun": ("AWS::Lambda::Permission", "MayRun-1", {"FunctionName": FUNCTION}),
    "WorkerRole": ("AWS::IAM::Role", "worker", {"RoleName": "worker"}),
    "Inline": ("AWS::IAM::Policy", "Inline-1", {"Roles": ["worker"]}),
    "Group": ("AWS::EC2::SecurityGroup", "sg-1", {"GroupName": "web"}),
    "Ssh": ("AWS::EC2::SecurityGroupIngress", "sgr-1", {"GroupId": "sg-1"}),
    "Api": ("AWS::ApiGateway::RestApi", "api1", {"Name": "api"}),
    "Get": ("AWS::ApiGateway::Method", "api1|res1|GET", {"RestApiId": "api1"}),
    "Post": ("AWS::ApiGateway::Method", "api1|res1|POST", {"RestApiId": "api1"}),
    "Login": ("Custom::Login", "orders", {}),
}
ATTRIBUTES: dict[str, dict[str, Any]] = {
    "Worker": {"Arn": FUNCTION, "Runtime": "python3.13", "Size": 1},
    "Login": {"Password": "correct-horse-battery"},
}


@pytest.fixture
def index() -> ResourceIndex:
    return build_index(ROWS)


def build_index(rows: dict[str, tuple[str, str, dict[str, Any]]]) -> ResourceIndex:
    records = {
        name: ResourceState(
            logical_id=name,
            resource_type=kind,
            physical_id=physical_id,
            properties=properties,
            attributes=ATTRIBUTES.get(name, {}),
        )
        for name, (kind, physical_id, properties) in rows.items()
    }
    state = StackState(
        ref=StackRef("Shop", "eu-central-1", SourceKind.CDKD),
        version=8,
        records=records,
        origin=StateOrigin(bucket="state", key="k", etag="e"),
    )
    return ResourceIndex.model_validate_json(
        build_resource_index(state, account=ACCOUNT, scanner="arn:aws:lambda:...").to_json_bytes()
    )


def make_record(source: str, parameters: Any, **more: Any) -> dict[str, Any]:
    return {
        "eventSource": f"{source}.amazonaws.com",
        "eventName": "Write",
        "eventTime": "2026-03-01T10:00:00Z",
        "awsRegion": "eu-central-1",
        "recipientAccountId": ACCOUNT,
        "readOnly": False,
        "requestParameters": parameters,
        "userIdentity": {"type": "IAMUser", "arn": f"arn:aws:iam::{ACCOUNT}:user/ann"},
        **more,
    }


def match_ids(index: ResourceIndex, event: dict[str, Any], revert_roles: tuple[str, ...] = ()) -> set[str]:
    return {write.logical_id for _, write in match_writes(event, [index], revert_roles)}


@pytest.mark.parametrize(
    ("source", "parameters", "expected"),
    [
        ("sqs", {"queueUrl": QUEUE, "attributes": {"VisibilityTimeout": "1"}}, {"Orders", "OrdersPolicy"}),
        ("sqs", {"queueUrl": QUEUE + "-retry"}, {"Retry"}),
        ("sns", {"topicArn": TOPIC}, {"News"}),
        ("lambda", {"functionName": "worker"}, {"Worker", "MayRun"}),
        ("lambda", {"functionName": FUNCTION}, {"Worker", "MayRun"}),
        ("lambda", {"functionName": f"{FUNCTION}:live"}, {"Worker", "MayRun"}),
        ("iam", {"roleName": "worker", "policyDocument": "{}"}, {"WorkerRole", "Inline"}),
        ("ec2", {"groupId": "sg-1", "ipPermissions": {"items": [{}]}}, {"Group", "Ssh"}),
        ("ec2", {"resourcesSet": {"items": [{"resourceId": "sg-1"}]}}, {"Group", "Ssh"}),
        ("apigateway", {"restApiId": "api1", "resourceId": "res1", "httpMethod": "GET"}, {"Api", "Get"}),
        ("apigateway", {"restApiId": "api1", "name": "other"}, {"Api"}),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_write_matches_resource_and_children(
    index: ResourceIndex, source: str, parameters: Any, expected: set[str]
) -> None:
    region = "us-east-1" if source == "iam" else "eu-central-1"
    assert match_ids(index, make_record(source, parameters, awsRegion=region)) == expected


GROUP, ACL = "sg-0123456789abcdef0", "acl-0123456789abcdef0"
SECRET_ARN = f"arn:aws:secretsmanager:eu-central-1:{ACCOUNT}:secret:prod/db-AbC123"


@pytest.mark.parametrize(
    ("kind", "physical_id", "source", "parameters"),
    [
        ("EC2::SecurityGroupIngress", f"{GROUP}|tcp|22|22", "ec2", {"groupId": GROUP, "fromPort": 22}),
        ("EC2::NetworkAclEntry", f"{ACL}|100|false", "ec2", {"networkAclId": ACL, "ruleNumber": 100}),
        ("EC2::EIP", "192.0.2.1|eipalloc-0123456789", "ec2", {"allocationId": "eipalloc-0123456789"}),
        ("SQS::QueuePolicy", f"{QUEUE}-retry,{QUEUE}", "sqs", {"queueUrl": f"{QUEUE}-retry"}),
        ("Lambda::EventInvokeConfig", f"{FUNCTION}|live", "lambda", {"functionName": "worker"}),
        ("SecretsManager::Secret", SECRET_ARN, "secretsmanager", {"secretId": "prod/db"}),
        ("Logs::LogGroup", "/app/web", "logs", {"resourceArn": "arn:aws:logs:r:1:log-group:/app/web"}),
        ("IAM::Role", "Admin", "iam", {"roleName": "ADMIN"}),
        ("Route53::RecordSet", "Z1|a.example|A", "route53", ["/hostedzone/Z1", "A.example.", "A"]),
    ],
)
def test_event_matches_without_repeating_the_physical_id(
    kind: str, physical_id: str, source: str, parameters: Any
) -> None:
    """Any parent is in another stack."""
    index = build_index({"Edited": (f"AWS::{kind}", physical_id, {})})
    assert match_ids(index, make_record(source, parameters, awsRegion=index.resources[0].region))
    assert not match_ids(index, make_record(source, ["tcp", "A"], awsRegion=index.resources[0].region))


def test_match_through_a_parent_has_no_author(index: ResourceIndex) -> None:
    writes = match_writes(make_record("sqs", {"queueUrl": QUEUE}), [index], ())
    has_author = {write.logical_id: bool(write.event) for _, write in writes}
    assert has_author == {"Orders": True, "OrdersPolicy": False}


@pytest.mark.parametrize(
    ("own", "parameters", "has_author"),
    [
        ("shop", {"cluster": "shop", "service": "web"}, True),
        ("shop", {"cluster": "staging", "service": "web"}, False),
        ("default", {"service": "web"}, True),
    ],
)
def test_namesake_under_another_parent_has_no_author(own: str, parameters: Any, has_author: bool) -> None:
    index = build_index({"Web": ("AWS::ECS::Service", f"arn:aws:ecs:r:{ACCOUNT}:service/{own}/web", {})})
    ((_, write),) = match_writes(make_record("ecs", parameters), [index], ())
    assert bool(write.event) is has_author


def test_new_gateway_matches_the_vpc_in_its_response() -> None:
    index = build_index({"Vpc": ("AWS::EC2::VPC", "vpc-1", {})})
    event = make_record("ec2", {}, responseElements={"vpcId": "vpc-1"})
    assert match_ids(index, event | {"eventName": "CreateNatGateway"}) == {"Vpc"}
    assert not match_ids(index, event)


def test_resource_without_an_id_is_not_indexed() -> None:
    assert build_index({"Orders": ("AWS::SQS::Queue", "", {})}).resources == []


def test_attribute_that_is_no_arn_names_no_resource(index: ResourceIndex) -> None:
    assert not match_ids(index, make_record("lambda", {"runtime": "python3.13"}))


def test_matches_resources_field(index: ResourceIndex) -> None:
    event = make_record("sns", None, resources=[{"ARN": TOPIC, "accountId": ACCOUNT}])
    assert match_ids(index, event) == {"News"}


@pytest.mark.parametrize(
    "more",
    [
        {"readOnly": True},
        {"errorCode": "AccessDenied"},
        {"awsRegion": "us-east-1"},
        {"recipientAccountId": "999999999999"},
        {"eventSource": "sns.amazonaws.com"},
        {"requestParameters": {"queueUrl": QUEUE + "2"}},
        {"requestParameters": None},
        {"eventTime": None},
        {"eventTime": "2026-03-01T10:00:00"},
    ],
    ids=[
        "a read",
        "a failed call",
        "another region",
        "another account",
        "another service",
        "a longer name",
        "no request",
        "no time",
        "no time zone",
    ],
)
def test_unrelated_event_matches_nothing(index: ResourceIndex, more: dict[str, Any]) -> None:
    assert match_ids(index, make_record("sqs", {"queueUrl": QUEUE}) | more) == set()


def test_own_revert_is_ignored(index: ResourceIndex) -> None:
    revert_roles = (WRITER,)
    assert (
        match_ids(
            index,
            make_record("sqs", {"queueUrl": QUEUE}, userIdentity=make_role_identity(WRITER)),
            revert_roles,
        )
        == set()
    )
    assert (
        match_ids(
            index,
            make_record("sqs", {"queueUrl": QUEUE}, userIdentity=make_role_identity(PIPELINE)),
            revert_roles,
        )
        != set()
    )


@pytest.mark.parametrize("identity", [None, "x", 3, [], {"sessionContext": "x"}, {"arn": 5}])
def test_malformed_identity_is_tolerated(index: ResourceIndex, identity: Any) -> None:
    event = make_record("sns", {"topicArn": TOPIC}, userIdentity=identity)
    assert match_ids(index, event, (WRITER,)) == {"News"}


def test_index_contains_no_ids_or_attributes(index: ResourceIndex) -> None:
    text = index.to_json_bytes().decode()
    for secret in ("orders", "sg-1", "correct-horse-battery", "worker"):
        assert secret not in text.replace("arn:aws:lambda:...", "")
    assert "Login" not in {resource.logical_id for resource in index.resources}


def make_role_identity(role: str) -> dict[str, Any]:
    name = role.rpartition("/")[2]
    return {
        "type": "AssumedRole",
        "arn": f"arn:aws:sts::{ACCOUNT}:assumed-role/{name}/session",
        "sessionContext": {"sessionIssuer": {"arn": role, "userName": name}},
    }


USER = {"type": "IAMUser", "userName": "kim"}
SET_POLICY = {"queueUrl": QUEUE, "attributes": {"Policy": ""}}


@pytest.mark.parametrize(
    ("source", "name", "parameters", "identity", "is_urgent"),
    [
        ("ec2", "ModifySecurityGroupRules", {"groupId": "sg-1"}, USER, True),
        ("lambda", "AddPermission20150331v2", {"functionName": "worker"}, USER, True),
        ("sqs", "SetQueueAttributes", SET_POLICY, USER, True),
        ("sqs", "SetQueueAttributes", {"queueUrl": QUEUE, "attributes": {"DelaySeconds": "5"}}, USER, False),
        ("sns", "SetTopicAttributes", {"topicArn": TOPIC, "attributeName": "Policy"}, USER, True),
        ("sns", "SetTopicAttributes", {"topicArn": TOPIC, "attributeName": "DisplayName"}, USER, False),
        ("sqs", "SetQueueAttributes", SET_POLICY, build_role_session("pipeline", ACCOUNT), False),
        (
            "sqs",
            "SetQueueAttributes",
            SET_POLICY,
            USER | {"invokedBy": "cloudformation.amazonaws.com"},
            False,
        ),
        (
            "sqs",
            "SetQueueAttributes",
            SET_POLICY,
            {"type": "AWSService", "invokedBy": "fms.amazonaws.com"},
            False,
        ),
    ],
)
def test_only_a_persons_change_of_a_rule_or_policy_is_urgent(
    index: ResourceIndex, *, source: str, name: str, parameters: Any, identity: Any, is_urgent: bool
) -> None:
    record = make_record(source, parameters, eventName=name, userIdentity=identity)
    assert {write.is_urgent for _, write in match_writes(record, [index], [])} == {is_urgent}


@pytest.mark.parametrize(
    ("name", "parameters", "is_access"),
    [
        ("AuthorizeClientVpnIngress", None, True),
        ("AddUserToGroup", {"groupName": "admins"}, True),
        ("AdminAddUserToGroup", {"groupName": "customers"}, False),
        ("CreateRoute", {}, True),
        ("ModifyManagedPrefixList", {}, True),
        ("UpdateIPSet", {}, True),
        ("CreateAccessEntry", {}, True),
        ("ModifyVpcEndpoint", {"ModifyVpcEndpointRequest": {"PolicyDocument": "{}"}}, True),
        ("UpdateDomainConfig", {"accessPolicies": "{}"}, True),
        ("ModifyDBInstance", {"vpcSecurityGroupIds": ["sg-1"]}, True),
        ("ModifyDBInstance", {"publiclyAccessible": True}, True),
        ("ModifyDBInstance", {"allocatedStorage": 20, "optionGroupName": "Policy"}, False),
        ("ModifyInstanceAttribute", {"groupSet": {"items": [{"groupId": "sg-1"}]}}, True),
        ("UpdateFunctionUrlConfig", {"authType": "NONE"}, True),
        ("UpdateRestApi", {"patchOperations": [{"op": "replace", "path": "/policy"}]}, True),
        ("UpdateRestApi", {"patchOperations": [{"op": "replace", "path": "/description"}]}, False),
    ],
)
def test_access_change_is_known_by_its_operation_or_parameters(
    name: str, parameters: Any, is_access: bool
) -> None:
    assert is_access_change({"eventName": name, "requestParameters": parameters}) is is_access
