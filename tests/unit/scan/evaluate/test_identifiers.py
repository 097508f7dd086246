"""Physical ids, console links and the selectors and operations that next steps name."""

import re
from typing import Any
from urllib.parse import unquote

import botocore.session
import pytest

from driftwarden.core.findings import DriftPolicy, RedactedResource, ResourceResult, StackReport
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import Outcome, ResourceState, StackState
from driftwarden.core.selector import ResourceSelector
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.resources.registry import list_types
from driftwarden.scan.evaluate.evaluation import add_identifiers
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.secrets.output.physical_ids import find_public_name
from tests.support.scanners import make_record

REFERENCE = "{{resolve:secretsmanager:db}}"
SECRET = "correct-horse/battery+staple"
SECRET_ARN = "arn:aws:secretsmanager:us-east-1:123456789012:secret:shop/db-Ab12Cd"
FUNCTION_ARN = "arn:aws:lambda:us-east-1:123456789012:function:api"
SEARCH = "resource-explorer/home?region=us-east-1#/search?query="
SECRET_BUCKET = ResourceState(
    logical_id="Bucket",
    resource_type="AWS::S3::Bucket",
    physical_id="hush",
    properties={"BucketName": REFERENCE},
)


def identify(
    type_name: str, physical_id: str, region: str = "us-east-1", **properties: Any
) -> ResourceResult:
    record = ResourceState(
        logical_id="A",
        resource_type=f"AWS::{type_name}",
        physical_id=physical_id,
        properties=properties,
        dependencies=("Bucket",),
    )
    state = StackState(
        ref=StackRef("Shop", region, SourceKind.CDKD),
        version=8,
        records={"A": record, "Bucket": SECRET_BUCKET},
        origin=StateOrigin(bucket="b", key="k", etag="e"),
    )
    resource = ResourceResult(logical_id="A", resource_type=record.resource_type, outcome=Outcome.DELETED)
    redactor = Redactor()
    redactor.add(SECRET)
    report = StackReport(
        ref=state.ref,
        resources=(RedactedResource(add_identifiers(resource, state)),),
        policy=DriftPolicy(strict=False),
    )
    return redactor.redact_report(report).resources[0]


@pytest.mark.parametrize(
    ("type_name", "physical_id", "region", "expected"),
    [
        ("S3::Bucket", "logs", "cn-north-1", "//console.amazonaws.cn/s3/buckets/logs?region=cn-north-1"),
        ("EC2::Route", "rtb-1|0.0.0.0/0", "eu-west-1", "=eu-west-1#RouteTableDetails:RouteTableId=rtb-1"),
        ("SecretsManager::Secret", SECRET_ARN, "us-east-1", "/go/view?region=us-east-1&arn=arn%3Aaws%3A"),
        ("Logs::LogGroup", "/aws/app", "us-east-1", "/log-group/$252Faws$252Fapp"),
        ("CloudFront::CachePolicy", "a1", "us-east-1", "#/policies/cache/a1"),
        ("CloudFront::OriginRequestPolicy", "a1", "us-east-1", "#/policies/origin/a1"),
        ("CloudFront::ResponseHeadersPolicy", "a1", "us-east-1", "#/policies/responseHeaders/a1"),
        ("CloudFront::OriginAccessControl", "E1", "us-east-1", "#/search?query=E1"),
        ("FSx::FileSystem", "fs-1", "eu-west-1", "=eu-west-1#/search?query=fs-1"),
        ("Athena::WorkGroup", 'a"<b', "us-east-1", "#/search?query=a%22%3Cb"),
    ],
)
def test_link_is_encoded_and_regional(type_name: str, physical_id: str, region: str, expected: str) -> None:
    resource = identify(type_name, physical_id, region)
    assert resource.physical_id == physical_id
    assert expected in resource.console_url


def link_part(type_name: str, properties: dict[str, Any], *others: ResourceState) -> str:
    """Return the page that is linked for a resource with a generated id, which depends on `others`."""
    names = tuple(item.logical_id for item in others)
    record = make_record(type_name, properties, physical_id="Shop-Part-6KHrxgYSW0Bx", dependencies=names)
    state = StackState(
        ref=StackRef("Shop", "us-east-1", SourceKind.CDKD),
        version=8,
        records={item.logical_id: item for item in (record, *others)},
        origin=StateOrigin(bucket="b", key="k", etag="e"),
    )
    resource = ResourceResult(logical_id="It", resource_type=record.resource_type, outcome=Outcome.DELETED)
    return unquote(add_identifiers(resource, state).console_url.partition(".com/")[2])


@pytest.mark.parametrize(
    ("type_name", "properties", "expected"),
    [
        ("Lambda::Permission", {"FunctionName": "api"}, "lambda/home?region=us-east-1#/functions/api"),
        (
            "Lambda::Permission",
            {"FunctionName": FUNCTION_ARN},
            f"go/view?region=us-east-1&arn={FUNCTION_ARN}",
        ),
        (
            "Logs::MetricFilter",
            {"FilterPattern": "api", "LogGroupName": "orders"},
            "cloudwatch/home?region=us-east-1#logsV2:log-groups/log-group/orders",
        ),
        ("Logs::MetricFilter", {"LogGroupName": "outside"}, ""),
        ("EC2::NetworkAclEntry", {"NetworkAclId": "acl-1"}, f"{SEARCH}acl-1"),
        ("Config::ConfigRule", {}, f"{SEARCH}Shop-Part-6KHrxgYSW0Bx"),
    ],
)
def test_part_of_a_resource_links_that_resource_or_nothing(
    type_name: str, properties: dict[str, Any], expected: str
) -> None:
    ids = {"Lambda::Function": "api", "Logs::LogGroup": "orders", "EC2::VPC": "", "EC2::NetworkAcl": "acl-1"}
    others = [make_record(name, logical_id=name, physical_id=value) for name, value in ids.items()]
    assert link_part(type_name, properties, *others) == expected


def test_parent_with_a_secret_name_is_not_linked() -> None:
    group = make_record("Logs::LogGroup", {"LogGroupName": REFERENCE}, logical_id="Logs", physical_id="hush")
    assert link_part("Logs::MetricFilter", {"LogGroupName": "hush"}, group) == ""


@pytest.mark.parametrize(
    ("type_name", "physical_id", "properties", "expected"),
    [
        ("S3::BucketPolicy", "hush", {}, "***"),
        ("S3::BucketPolicy", "policy", {"Bucket": "hush"}, "policy"),
        ("S3::BucketPolicy", "policy", {"Bucket": SECRET}, "policy"),
        ("Glue::Database", "short", {"DatabaseInput": {"Name": REFERENCE}}, "***"),
        ("Logs::LogGroup", f"/app/{SECRET}", {}, "/app/***"),
    ],
)
def test_secret_reaches_neither_id_nor_link(
    type_name: str, physical_id: str, properties: dict[str, Any], expected: str
) -> None:
    resource = identify(type_name, physical_id, **properties)
    assert (resource.physical_id, resource.console_url) == (expected, "")


@pytest.mark.parametrize(
    ("type_name", "physical_id", "properties", "expected"),
    [
        ("EC2::SecurityGroup", "sg-1", {"GroupName": "web"}, "web"),
        ("Cognito::UserPool", "eu-west-1_a", {"UserPoolName": "staff"}, "staff"),
        ("ApiGateway::RestApi", "a1b2", {"Name": "orders"}, "orders"),
        ("S3::Bucket", "logs", {"BucketName": "logs"}, ""),
        ("RDS::DBInstance", "shop", {"DBName": "orders"}, ""),
        ("EC2::SecurityGroup", "sg-1", {"GroupName": f"web-{REFERENCE}"}, ""),
        ("EC2::SecurityGroup", "sg-1", {"GroupName": "{{unknown:Name}}"}, ""),
        ("EC2::SecurityGroup", "sg-1", {"GroupName": "hush-clients"}, ""),
        ("EC2::SecurityGroup", "sg-1", {"GroupName": f"web-{SECRET}"}, "web-***"),
    ],
)
def test_name_that_the_id_lacks_is_reported_unless_it_is_secret(
    type_name: str, physical_id: str, properties: dict[str, str], expected: str
) -> None:
    assert identify(type_name, physical_id, **properties).aws_name == expected


@pytest.mark.parametrize(
    ("type_name", "fields", "expected"),
    [
        ("EC2::SecurityGroup", {}, "live"),
        ("EC2::SecurityGroup", {"has_unknown_versions": True}, ""),
        ("EC2::SecurityGroup", {"no_echo_leaves": (("GroupName",),)}, ""),
        ("ApiGateway::RestApi", {}, ""),
    ],
)
def test_live_name_is_reported_only_if_it_cannot_be_edited_or_secret(
    type_name: str, fields: dict[str, Any], expected: str
) -> None:
    record = ResourceState(
        logical_id="A", resource_type=f"AWS::{type_name}", physical_id="id-1", properties={}, **fields
    )
    assert find_public_name(record, {}, {"GroupName": "live", "Name": "live"}) == expected


def test_secret_outside_the_name_does_not_mask_the_id() -> None:
    resource = identify("RDS::DBInstance", "shop", MasterUsername=REFERENCE, MasterUserPassword=REFERENCE)
    assert resource.physical_id == "shop"


@pytest.mark.parametrize("key", ["plain", "0.0.0.0/0", "a.example.com.|A", 'x["y"]\\', "a..b", "*", 0])
def test_selector_matches_only_its_path(key: str | int) -> None:
    selector = ResourceSelector.parse(["A:" + format_path(("Rules", key))])
    assert (selector.covers("A", ("Rules", key)), selector.covers("A", ("Rules", "other"))) == (True, False)


def test_restore_operations_exist() -> None:
    session = botocore.session.get_session()
    advice = " ".join(f"{spec.undelete} {spec.restore}" for spec in list_types())
    operations = set(re.findall(r"([\w-]+):(\w+)", advice))
    assert operations
    for service, operation in operations:
        assert operation in session.get_service_model(service).operation_names


def test_policy_names_its_targets_unless_they_may_be_secret() -> None:
    resource = identify(
        "IAM::Policy", "Shop-Acces-1A2B3C", Roles=["billing-worker", "hush-reader", "***"], Users=["ann"]
    )
    assert resource.attached_to == ("billing-worker", "ann")
    assert identify("Cognito::IdentityPoolRoleAttachment", "pool", Roles=["billing-worker"]).attached_to == ()
