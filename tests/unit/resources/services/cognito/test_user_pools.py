"""Cognito user pools."""

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.model import ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live
from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scanners import make_record

ID = "eu-central-1_AbCdEfGhI"
POOL = "AWS::Cognito::UserPool"


@pytest.fixture(autouse=True)
def no_web_acl(responses: StubResponses) -> None:
    responses["wafv2:GetWebACLForResource"] = {}


@pytest.fixture
def pool(responses: StubResponses) -> Any:
    responses["cognito-idp:DescribeUserPool"] = {"UserPool": {"Id": ID, "Name": "customers"}}
    responses["cognito-idp:GetUserPoolMfaConfig"] = {}
    return responses


def test_a_plain_pool_has_the_defaults_of_the_service(pool: Any, read: ResourceReader) -> None:
    result = assert_live(read(POOL, ID))
    configured = {name: value for name, value in result.items() if value not in ("", [], {})}
    assert configured == {
        "UserPoolName": "customers",
        "MfaConfiguration": "OFF",
        "DeletionProtection": "INACTIVE",
        "UserPoolTier": "ESSENTIALS",
    }
    assert result["EnabledMfas"] == []
    assert result["UserPoolTags"] == {}
    assert "Schema" not in result


def test_converts_schema_and_tags(pool: Any, read: ResourceReader) -> None:
    schema = [{"Name": "email", "Required": True, "AttributeDataType": "String"}]
    pool["cognito-idp:DescribeUserPool"]["UserPool"].update(
        SchemaAttributes=schema, UserPoolTags={"team": "web", "aws:x": "y"}
    )
    result = assert_live(read(POOL, ID))
    assert result["Schema"] == schema
    assert result["UserPoolTags"] == {"team": "web"}


def test_second_factors_are_listed_in_a_fixed_order(pool: Any, read: ResourceReader) -> None:
    pool["cognito-idp:GetUserPoolMfaConfig"] = {
        "EmailMfaConfiguration": {"Message": "code", "Subject": "hello"},
        "SoftwareTokenMfaConfiguration": {"Enabled": True},
        "SmsMfaConfiguration": {},
        "WebAuthnConfiguration": {"RelyingPartyId": "example.com", "UserVerification": "required"},
    }
    result = assert_live(read(POOL, ID))
    assert result["EnabledMfas"] == ["SMS_MFA", "SOFTWARE_TOKEN_MFA", "EMAIL_OTP"]
    assert result["EmailAuthenticationMessage"] == "code"
    assert result["EmailAuthenticationSubject"] == "hello"
    assert result["WebAuthnRelyingPartyID"] == "example.com"
    assert result["WebAuthnUserVerification"] == "required"


def test_omits_disabled_software_token_factor(pool: Any, read: ResourceReader) -> None:
    pool["cognito-idp:GetUserPoolMfaConfig"] = {"SoftwareTokenMfaConfiguration": {"Enabled": False}}
    assert assert_live(read(POOL, ID))["EnabledMfas"] == []


@pytest.mark.parametrize("operation", ["DescribeUserPool", "GetUserPoolMfaConfig"])
@pytest.mark.parametrize("code", ["AccessDeniedException", "NotAuthorizedException"])
def test_a_denied_call_leaves_the_pool_unreadable(
    pool: Any, read: ResourceReader, operation: str, code: str
) -> None:
    pool.add_error(f"cognito-idp:{operation}", code)
    result = read(POOL, ID)
    assert isinstance(result, ReadFailure)
    assert result.operation == f"cognito-idp:{operation}"


def test_throttled_mfa_call_is_unreadable(pool: Any, read: ResourceReader) -> None:
    pool.add_error("cognito-idp:GetUserPoolMfaConfig", "TooManyRequestsException")
    assert isinstance(read(POOL, ID), ReadFailure)


def build_pool(*names: str) -> dict[str, Any]:
    attributes = [{"Name": name, "AttributeDataType": "String"} for name in ("sub", "email", *names)]
    return {"UserPoolName": "customers", "Schema": attributes}


def watch_pool(source: str, declared: dict[str, Any], *names: str) -> WatchedResource:
    record = replace(
        make_record("Cognito::UserPool", {"UserPoolName": "customers"} | declared), physical_id=ID
    )
    watched = WatchedResource(source, record, build_pool(*names))
    assert not watched.scan()
    return watched


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize("declared", [{}, {"Schema": [{"Name": "email"}]}])
def test_added_attribute_is_found_but_no_new_standard_one(source: str, declared: dict[str, Any]) -> None:
    watched = watch_pool(source, declared)
    assert not watched.scan(build_pool("pronouns"))
    assert watched.scan(build_pool("pronouns", "custom:admin")) == ["Schema"]

    tier = {"UserPoolTier": "PLUS"}
    watched.deploy({**watched.record.properties, **tier}, {**watched.live, **tier})
    assert watched.scan() == ["Schema"]


def test_attribute_that_a_deploy_declares_is_no_finding() -> None:
    watched = watch_pool("cloudformation", {})
    watched.deploy({**watched.record.properties, "Schema": [{"Name": "tenant"}]}, build_pool("custom:tenant"))
    assert not watched.scan()


def test_attribute_of_a_deleted_identity_provider_is_no_finding() -> None:
    watched = watch_pool("cloudformation", {})
    provider = make_record("Cognito::UserPoolIdentityProvider", {"UserPoolId": ID})
    for siblings in ([replace(provider, logical_id="Provider")], []):
        watched.siblings = siblings
        watched.deploy(watched.record.properties, build_pool("identities"))
        assert not watched.scan()


def downgrade_snapshot(watched: WatchedResource, **fields: Any) -> None:
    """Remove the snapshot's read format for Schema, as if an earlier release had stored it."""
    assert watched.snapshot and watched.snapshot.deployment
    formats = dict(watched.snapshot.deployment.read_formats)
    formats.pop("Schema", None)
    deployment = watched.snapshot.deployment.model_copy(update={"read_formats": formats, **fields})
    watched.snapshot = watched.snapshot.model_copy(update={"deployment": deployment})


@pytest.mark.parametrize("source", SOURCES)
def test_attribute_that_is_added_just_before_an_upgrade_is_found(source: str) -> None:
    watched = watch_pool(source, {"Schema": [{"Name": "email"}]})
    downgrade_snapshot(watched)
    assert watched.scan(build_pool("custom:admin")) == watched.scan() == ["Schema"]


def test_upgrade_takes_in_the_attributes_without_a_finding() -> None:
    watched = watch_pool("cloudformation", {}, "custom:old")
    downgrade_snapshot(watched, undeclared_values={})
    assert not watched.scan()
    assert watched.scan(build_pool("custom:old", "custom:admin")) == ["Schema"]
