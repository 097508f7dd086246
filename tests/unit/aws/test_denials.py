"""Advice on a denial gives a configuration line that is valid and names what was denied."""

import tomllib
from typing import Any

import pytest
from botocore.exceptions import ClientError

from driftwarden.aws.denials import advise_on_denied_read, advise_on_denied_write
from driftwarden.core.model import ResourceState
from driftwarden.core.stacks import SourceKind
from driftwarden.gate.iam.permission_check import RevertGrants, advise_on_denial
from driftwarden.read.calls import wrap_client_error
from driftwarden.remediation.permissions.actions import list_read_actions
from driftwarden.resources.schema.store import list_known_types
from driftwarden.resources.spec.reads import Call
from driftwarden.secrets.resolve.fetch import SecretLocation, _describe_error
from driftwarden_cdk.config.models import DeploymentConfig
from driftwarden_cdk.config.tables import ScheduledFleet, WatchedStack

DENIED = "User: arn:aws:sts::111122223333:assumed-role/scan/x is not authorized to perform:"
KEY = "arn:aws:kms:us-east-1:111122223333:key/1"
SECRET = "arn:aws:secretsmanager:us-east-1:111122223333:secret:db"
PARAMETER = "arn:aws:ssm:us-east-1:111122223333:parameter/db"

pytestmark = pytest.mark.usefixtures("config_file_deployment")


def parse_settings(advice: str) -> dict[str, Any]:
    return tomllib.loads("\n".join(advice.replace("`driftwarden deploy`", "").split("`")[1::2]))


def parse_read_settings(advice: str) -> dict[str, Any]:
    """Return the advised settings, after checking that every kind of table accepts them."""
    settings = parse_settings(advice)
    for role in (None, "arn:aws:iam::111122223333:role/driftwarden-reader"):
        WatchedStack(name="Shop", source=SourceKind.CDKD, region="us-east-1", role_arn=role, **settings)
    ScheduledFleet(name="all", **settings)
    return settings


@pytest.mark.parametrize(
    ("code", "message", "expected"),
    [
        ("GeneralServiceException", f"{DENIED} SNS:ListTopics", {"extra_read_actions": ["sns:ListTopics"]}),
        (
            "AccessDeniedException",
            f"{DENIED} kms:Decrypt on resource: {KEY}.",
            {"secret_kms_key_arns": [KEY]},
        ),
        ("AccessDeniedException", f"{DENIED} a:GetB with an explicit deny in a service control policy", {}),
        ("AccessDeniedException", f"{DENIED} a:GetB with an explicit deny in an identity-based policy", {}),
        ("AccessDeniedException", "Access denied", {}),
    ],
)
def test_denied_cloud_control_read_names_the_action_of_the_handler(
    code: str, message: str, expected: dict[str, Any]
) -> None:
    record = ResourceState(logical_id="A", resource_type="AWS::Lambda::Alias", physical_id="a", properties={})
    error = ClientError({"Error": {"Code": code, "Message": message}}, "GetResource")
    advice = str(wrap_client_error(error, "cloudcontrol", Call("GetResource"), code, record))
    assert parse_read_settings(advice) == expected


def test_every_read_action_can_be_configured() -> None:
    actions = list(list_read_actions(list_known_types()))
    ScheduledFleet(name="all", extra_read_actions=actions)


def test_denial_that_names_no_action_advises_only_those_that_a_scanner_lacks() -> None:
    advice = advise_on_denied_read(["cognito-idp:AdminGetUser", "cognito-idp:DescribeUserPool"], "")
    assert parse_read_settings(advice) == {"extra_read_actions": ["cognito-idp:AdminGetUser"]}


@pytest.mark.parametrize(
    ("service", "message", "expected"),
    [
        ("secretsmanager", "secretsmanager:GetSecretValue on resource: db", {"secrets": [SECRET]}),
        ("ssm", f"kms:Decrypt on resource: {KEY} with an explicit deny", {"secrets": [PARAMETER]}),
        ("ssm", f"kms:Decrypt on resource: {KEY}", {"secret_kms_key_arns": [KEY]}),
    ],
)
def test_denied_reference_names_the_secret_or_its_key(
    service: str, message: str, expected: dict[str, Any]
) -> None:
    advice = _describe_error(
        SecretLocation(service, "us-east-1", "db"), "AccessDenied", f"{DENIED} {message}"
    )
    assert parse_read_settings(advice) == expected


ROLE = "arn:aws:iam::111122223333:role/worker"
PASSING = f"{DENIED} iam:PassRole on resource: {ROLE} because"
IN_SESSION = "because no session policy allows it"


@pytest.mark.parametrize(
    ("grants", "message", "expected"),
    [
        ({}, PASSING, {"extra_write_actions": ["iam:PassRole"], "pass_roles": [ROLE]}),
        ({"extra_actions": ("iam:PassRole",), "pass_roles": ("other",)}, PASSING, {"pass_roles": [ROLE]}),
        ({"extra_actions": ("iam:PassRole",)}, PASSING, {}),
        ({}, f"{DENIED} kms:Encrypt on resource: {KEY}", {"extra_write_actions": ["kms:Encrypt"]}),
        ({}, f"{DENIED} kms:Encrypt with an explicit deny in an identity-based policy", {}),
        ({}, f"{DENIED} kms:Encrypt with an explicit deny in a service control policy", {}),
        ({"extra_actions": ("kms:Encrypt",)}, f"{DENIED} kms:Encrypt {IN_SESSION}", {}),
        ({}, f"{DENIED} sqs:TagQueue", {}),
        ({}, f"{DENIED} sqs:TagQueue {IN_SESSION}", {"extra_write_actions": ["sqs:TagQueue"]}),
        ({}, f"{DENIED} events:PutRule {IN_SESSION}", {}),
        ({}, "You don't have permission to access the bucket", {}),
    ],
)
def test_denied_write_advises_only_what_is_missing(
    grants: dict[str, Any], message: str, expected: dict[str, Any]
) -> None:
    advice = advise_on_denial(RevertGrants(**grants), "events:PutRule", message)
    assert parse_settings(advice) == expected
    assert "events:PutRule" not in advice


def test_user_of_the_cli_is_told_the_action_that_aws_names() -> None:
    assert advise_on_denied_write("events:PutRule", PASSING) == "Grant iam:PassRole"


@pytest.mark.parametrize(
    "settings",
    [
        {"extra_read_actions": ["secretsmanager:GetSecretValue"]},
        {"role_arn": "arn:aws:iam::111122223333:role/custom", "secrets": [SECRET]},
        {
            "role_arn": "arn:aws:iam::111122223333:role/driftwarden-reader",
            "resource_types": ["AWS::SQS::Queue"],
        },
    ],
)
def test_settings_that_cannot_take_effect_are_refused(settings: dict[str, Any]) -> None:
    with pytest.raises(ValueError, match=r"every secret|not used with role_arn"):
        DeploymentConfig(
            stacks=[WatchedStack(name="Shop", source=SourceKind.CDKD, region="us-east-1", **settings)]
        )


@pytest.mark.parametrize(
    "cause",
    [
        "blocked by the BlockPublicPolicy block public access setting",
        "prevented by the BlockPublicPolicy setting in S3 Block Public Access",
    ],
)
def test_block_public_access_is_not_blamed_on_a_permission(cause: str) -> None:
    message = f"User: a is not authorized to perform: s3:PutBucketPolicy because public policies are {cause}."
    advice = advise_on_denied_write("s3:PutBucketPolicy", message)
    assert "its account has the BlockPublicPolicy setting" in advice
    assert "extra_write_actions" not in advice


@pytest.mark.parametrize(
    ("code", "is_permanent"),
    [("ValidationException", True), ("SlowDown", False), ("RequestTimeout", False), ("ExpiredToken", False)],
)
def test_transient_error_with_status_400_is_not_permanent(code: str, is_permanent: bool) -> None:
    record = ResourceState(logical_id="A", resource_type="AWS::S3::Bucket", physical_id="a", properties={})
    response: Any = {"Error": {"Code": code}, "ResponseMetadata": {"HTTPStatusCode": 400}}
    error = ClientError(response, "GetBucketAcl")
    assert wrap_client_error(error, "s3", Call("GetBucketAcl"), code, record).is_permanent is is_permanent
