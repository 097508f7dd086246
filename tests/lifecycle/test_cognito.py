"""Reverts of Cognito user pools."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest
from moto.backends import get_backend

from driftwarden.remedy.steps import Refusal
from driftwarden.remedy.writes import written_by
from driftwarden.resources.cognito import _KEPT, _POOL, USER_POOL
from driftwarden.scan import ScanSettings
from tests.lifecycle.conftest import ACCOUNT, REGION, Life
from tests.lifecycle.gaps import fill
from tests.lifecycle.requests import a_record, sent, stopped
from tests.registry.service_models import operation_model

TRIGGER = f"arn:aws:lambda:{REGION}:{ACCOUNT}:function:welcome"
MEMBERS: dict[str, Any] = {
    "PoolName": "shoppers",
    "LambdaConfig": {"PostConfirmation": TRIGGER},
    "EmailConfiguration": {
        "EmailSendingAccount": "DEVELOPER",
        "SourceArn": f"arn:aws:ses:{REGION}:{ACCOUNT}:identity/x",
    },
    "Policies": {"PasswordPolicy": {"MinimumLength": 14, "TemporaryPasswordValidityDays": 3}},
    "DeletionProtection": "ACTIVE",
    "AutoVerifiedAttributes": ["email"],
    "UserPoolTags": {"team": "shop", "cost": "7"},
}


def _with_days(params: dict[str, Any], answer: dict[str, Any]) -> dict[str, Any]:
    """Repeat the temporary password validity in its legacy field, as Cognito does."""
    pool = answer["UserPool"]
    days = pool["Policies"]["PasswordPolicy"]["TemporaryPasswordValidityDays"]
    users = {**pool["AdminCreateUserConfig"], "UnusedAccountValidityDays": days}
    return {"UserPool": {**pool, "AdminCreateUserConfig": users}}


class Pool:
    """The user pool under test."""

    def __init__(self, life: Life, monkeypatch: pytest.MonkeyPatch) -> None:
        self.life = life
        fill(
            life,
            monkeypatch,
            {
                "TagResource": lambda p: self.tags.update(p["Tags"]),
                "UntagResource": lambda p: [self.tags.pop(key) for key in p["TagKeys"]] and None,
            },
            amended={"DescribeUserPool": _with_days},
        )
        self.cognito = life.client("cognito-idp")
        self.id = str(self.cognito.create_user_pool(**MEMBERS)["UserPool"]["Id"])
        life.record("Pool", "AWS::Cognito::UserPool", self.id, {"UserPoolName": "shoppers"})

    @property
    def tags(self) -> dict[str, str]:
        pool = get_backend("cognito-idp")[ACCOUNT][REGION].user_pools[self.id]
        return pool.extended_config["UserPoolTags"]  # type: ignore[no-any-return]

    def update(self, **members: Any) -> None:
        now = {name: value for name, value in MEMBERS.items() if name != "PoolName"}
        self.cognito.update_user_pool(UserPoolId=self.id, **{**now, **members})

    def goes_round(self, edit: Callable[[], object], *expect: str) -> list[tuple[str, dict[str, Any]]]:
        return self.life.goes_round("Pool", edit, expect=expect)


@pytest.fixture
def pool(life: Life, monkeypatch: pytest.MonkeyPatch) -> Pool:
    life.settings = ScanSettings(undeclared="drift")
    return Pool(life, monkeypatch)


@pytest.mark.parametrize(
    ("edited", "expect"),
    [
        ({"DeletionProtection": "INACTIVE"}, "DeletionProtection"),
        ({"LambdaConfig": {"PostConfirmation": f"{TRIGGER}-x"}}, "LambdaConfig.PostConfirmation"),
        ({"LambdaConfig": {}}, "LambdaConfig"),
        ({"AutoVerifiedAttributes": ["email", "phone_number"]}, "AutoVerifiedAttributes"),
        (
            {"Policies": {"PasswordPolicy": {"MinimumLength": 6, "TemporaryPasswordValidityDays": 3}}},
            "Policies.PasswordPolicy.MinimumLength",
        ),
        ({"EmailVerificationSubject": "by hand"}, "EmailVerificationSubject"),
    ],
)
def test_revert_resets_nothing_else(pool: Pool, edited: dict[str, Any], expect: str) -> None:
    ((operation, params),) = pool.goes_round(lambda: pool.update(**edited), expect)
    assert operation == "UpdateUserPool"
    assert params["LambdaConfig"] == MEMBERS["LambdaConfig"]
    assert params["EmailConfiguration"] == MEMBERS["EmailConfiguration"]
    assert params["DeletionProtection"] == "ACTIVE"
    assert params["UserPoolTags"] == MEMBERS["UserPoolTags"]


@pytest.mark.parametrize(
    ("edit", "drifted", "written"),
    [
        (lambda tags: tags.update(x="1"), "UserPoolTags.x", "UntagResource"),
        (lambda tags: tags.update(team="x"), "UserPoolTags.team", "TagResource"),
        (lambda tags: tags.pop("cost"), "UserPoolTags.cost", "TagResource"),
    ],
    ids=["added", "changed", "removed"],
)
def test_tag_drift_sends_only_tag_calls(
    pool: Pool, edit: Callable[[dict[str, str]], object], drifted: str, written: str
) -> None:
    assert [name for name, _ in pool.goes_round(lambda: edit(pool.tags), drifted)] == [written]


def test_refuses_schema_drift_and_reverts_the_rest(pool: Pool) -> None:
    pool.cognito.add_custom_attributes(
        UserPoolId=pool.id, CustomAttributes=[{"Name": "plan", "AttributeDataType": "String"}]
    )
    pool.update(DeletionProtection="INACTIVE")
    assert [refusal.kind for refusal in pool.life.plan().refused] == [Refusal.REFUSED]
    pool.life.forget_calls()
    pool.life.revert()
    assert pool.life.written() == ["UpdateUserPool"]
    assert pool.life.drift() == {"Pool": ["Schema"]}


def test_disabling_deletion_protection_warns(pool: Pool) -> None:
    observed = {**pool.life.read("Pool"), "DeletionProtection": "INACTIVE"}
    pool.life.record("Pool", "AWS::Cognito::UserPool", pool.id, observedProperties=observed)
    (step,) = pool.life.plan().resources
    assert any("deletion protection is disabled" in text for text in step.warnings)


RECORD = a_record("AWS::Cognito::UserPool", "us-east-1_1")


def described(mfa: dict[str, Any] | None = None, **members: Any) -> dict[str, Any]:
    pool = {"Id": "us-east-1_1", "Name": "shoppers", "MfaConfiguration": "OPTIONAL", **members}
    return {
        "DescribeUserPool": {"UserPool": pool},
        "GetUserPoolMfaConfig": mfa or {"MfaConfiguration": pool["MfaConfiguration"]},
    }


def test_resends_every_update_field() -> None:
    known = set(operation_model("cognito-idp", "UpdateUserPool").input_shape.members)
    apart = {"UserPoolId", "PoolName", "UserPoolTags"}
    assert {*written_by(USER_POOL, _POOL), *_KEPT} - {"UserPoolName"} == known - apart


def test_unrelated_change_keeps_mfa() -> None:
    ((_, params),) = sent(RECORD, described(), {"DeletionProtection": "ACTIVE"})
    assert params["MfaConfiguration"] == "OPTIONAL"


def test_validity_days_are_sent_once() -> None:
    now = described(
        Policies={"PasswordPolicy": {"TemporaryPasswordValidityDays": 7}},
        AdminCreateUserConfig={"AllowAdminCreateUserOnly": True, "UnusedAccountValidityDays": 7},
    )
    ((_, params),) = sent(RECORD, now, {"DeletionProtection": "ACTIVE"})
    assert params["AdminCreateUserConfig"] == {"AllowAdminCreateUserOnly": True}
    assert params["Policies"] == {"PasswordPolicy": {"TemporaryPasswordValidityDays": 7}}
    ((_, params),) = sent(RECORD, now, {"AdminCreateUserConfig": {"UnusedAccountValidityDays": 3}})
    assert params["Policies"] == {"PasswordPolicy": {"TemporaryPasswordValidityDays": 3}}


def test_keeps_custom_sender_key() -> None:
    sender = {"LambdaVersion": "V1_0", "LambdaArn": TRIGGER}
    key = f"arn:aws:kms:{REGION}:{ACCOUNT}:key/k1"
    now = described(LambdaConfig={"CustomSMSSender": sender, "KMSKeyID": key})
    ((_, params),) = sent(RECORD, now, {"LambdaConfig": {"CustomEmailSender": sender}})
    assert params["LambdaConfig"] == {"CustomEmailSender": sender, "KMSKeyID": key}


def test_verification_message_copies_stay_in_sync() -> None:
    now = described(
        EmailVerificationMessage="by hand {####}",
        VerificationMessageTemplate={
            "EmailMessage": "by hand {####}",
            "DefaultEmailOption": "CONFIRM_WITH_CODE",
        },
    )
    template = {"EmailMessage": "as recorded {####}", "DefaultEmailOption": "CONFIRM_WITH_CODE"}
    ((_, by_template),) = sent(RECORD, now, {"VerificationMessageTemplate": template})
    assert by_template["EmailVerificationMessage"] == "as recorded {####}"
    ((_, by_text),) = sent(RECORD, now, {"EmailVerificationMessage": "as recorded {####}"})
    assert by_text["VerificationMessageTemplate"] == template


SMS = {"SmsConfiguration": {"SnsCallerArn": f"arn:aws:iam::{ACCOUNT}:role/sms"}}


def test_mfa_revert_preserves_other_mfa_settings() -> None:
    web = {"RelyingPartyId": "shop.example", "UserVerification": "preferred"}
    now = described({"SmsMfaConfiguration": SMS, "WebAuthnConfiguration": web}, MfaConfiguration="OPTIONAL")
    requests = sent(RECORD, now, {"EnabledMfas": ["SMS_MFA", "SOFTWARE_TOKEN_MFA"]})
    assert requests == [
        (
            "SetUserPoolMfaConfig",
            {
                "UserPoolId": "us-east-1_1",
                "MfaConfiguration": "OPTIONAL",
                "SmsMfaConfiguration": SMS,
                "SoftwareTokenMfaConfiguration": {"Enabled": True},
                "WebAuthnConfiguration": web,
            },
        )
    ]


def test_mfa_is_enforced_last() -> None:
    now = described({"SoftwareTokenMfaConfiguration": {"Enabled": True}})
    requests = sent(RECORD, now, {"MfaConfiguration": "ON", "DeletionProtection": "ACTIVE"})
    assert [(name, params["MfaConfiguration"]) for name, params in requests] == [
        ("UpdateUserPool", "OPTIONAL"),
        ("SetUserPoolMfaConfig", "ON"),
    ]


def test_disabling_mfa_removes_undeclared_factors() -> None:
    now = described(
        {
            "MfaConfiguration": "OPTIONAL",
            "SoftwareTokenMfaConfiguration": {"Enabled": True},
            "SmsMfaConfiguration": SMS,
        },
        MfaConfiguration="OPTIONAL",
    )
    ((name, params),) = sent(RECORD, now, {"MfaConfiguration": "OFF"})
    assert (name, params) == (
        "SetUserPoolMfaConfig",
        {
            "UserPoolId": "us-east-1_1",
            "MfaConfiguration": "OFF",
            "SoftwareTokenMfaConfiguration": {"Enabled": False},
        },
    )


@pytest.mark.parametrize(
    ("wanted", "because"),
    [
        (
            {"MfaConfiguration": "ON", "DeletionProtection": "ACTIVE"},
            "one-time passwords cannot be a first factor",
        ),
        ({"MfaConfiguration": "OFF", "EnabledMfas": ["SMS_MFA"]}, "second factors cannot be set"),
    ],
)
def test_conflicting_factors_send_nothing(wanted: dict[str, Any], because: str) -> None:
    now = described(
        {"SoftwareTokenMfaConfiguration": {"Enabled": True}},
        Policies={"SignInPolicy": {"AllowedFirstAuthFactors": ["PASSWORD", "EMAIL_OTP"]}},
    )
    assert stopped(RECORD, now, wanted, because=because) == []
