"""Reverts of Cognito user pools."""

from collections.abc import Callable
from itertools import permutations
from typing import Any

import pytest
from moto.backends import get_backend

from driftwarden.core.errors import UpdateFailed
from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.remediation.write.declarations import get_written_properties
from driftwarden.resources.services.cognito.pool_writes import _PRESERVED_FIELDS, UPDATE_POOL
from driftwarden.resources.services.cognito.user_pool import USER_POOL
from driftwarden.scan.settings import ScanSettings
from scripts.generate.service_models import get_operation_model
from tests.support.reverts.gaps import stub_operations
from tests.support.reverts.planning import expect_step, plan_subject
from tests.support.reverts.requests import capture_failed_update, capture_writes
from tests.support.reverts.sandbox import ACCOUNT, REGION, Sandbox
from tests.support.scanners import make_record

TRIGGER = f"arn:aws:lambda:{REGION}:{ACCOUNT}:function:welcome"
TEMPLATE_SUBJECT = "VerificationMessageTemplate.EmailSubject"
POOL_FIELDS: dict[str, Any] = {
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


def _add_legacy_validity(params: dict[str, Any], response: dict[str, Any]) -> dict[str, Any]:
    """Repeat the temporary password validity in its legacy field, as Cognito does."""
    pool = response["UserPool"]
    days = pool["Policies"]["PasswordPolicy"]["TemporaryPasswordValidityDays"]
    users = {**pool["AdminCreateUserConfig"], "UnusedAccountValidityDays": days}
    return {"UserPool": {**pool, "AdminCreateUserConfig": users}}


class Pool:
    """The user pool under test."""

    def __init__(self, sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> None:
        self.sandbox = sandbox
        stub_operations(
            sandbox,
            monkeypatch,
            {
                "TagResource": lambda p: self.tags.update(p["Tags"]),
                "UntagResource": lambda p: [self.tags.pop(key) for key in p["TagKeys"]] and None,
            },
            amended={"DescribeUserPool": _add_legacy_validity},
        )
        self.cognito = sandbox.client("cognito-idp")
        self.id = str(self.cognito.create_user_pool(**POOL_FIELDS)["UserPool"]["Id"])
        sandbox.record("Pool", "AWS::Cognito::UserPool", self.id, {"UserPoolName": "shoppers"})

    @property
    def tags(self) -> dict[str, str]:
        pool = get_backend("cognito-idp")[ACCOUNT][REGION].user_pools[self.id]
        return pool.extended_config["UserPoolTags"]  # type: ignore[no-any-return]

    def update(self, **fields: Any) -> None:
        current = {name: value for name, value in POOL_FIELDS.items() if name != "PoolName"}
        self.cognito.update_user_pool(UserPoolId=self.id, **{**current, **fields})

    def assert_round_trip(self, edit: Callable[[], object], *expect: str) -> list[tuple[str, dict[str, Any]]]:
        return self.sandbox.assert_round_trip("Pool", edit, expect=expect)


@pytest.fixture
def pool(sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> Pool:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    return Pool(sandbox, monkeypatch)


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
    ((operation, params),) = pool.assert_round_trip(lambda: pool.update(**edited), expect)
    assert operation == "UpdateUserPool"
    assert params["LambdaConfig"] == POOL_FIELDS["LambdaConfig"]
    assert params["EmailConfiguration"] == POOL_FIELDS["EmailConfiguration"]
    assert params["DeletionProtection"] == "ACTIVE"
    assert params["UserPoolTags"] == POOL_FIELDS["UserPoolTags"]


@pytest.mark.sampled(1)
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
    assert [name for name, _ in pool.assert_round_trip(lambda: edit(pool.tags), drifted)] == [written]


def test_refuses_schema_drift_and_reverts_the_rest(pool: Pool) -> None:
    pool.cognito.add_custom_attributes(
        UserPoolId=pool.id, CustomAttributes=[{"Name": "plan", "AttributeDataType": "String"}]
    )
    pool.update(DeletionProtection="INACTIVE")
    assert [refusal.kind for refusal in pool.sandbox.plan().refused] == [RefusalKind.REFUSED]
    pool.sandbox.clear_calls()
    pool.sandbox.revert()
    assert pool.sandbox.list_writes() == ["UpdateUserPool"]
    assert pool.sandbox.find_drift() == {"Pool": ["Schema"]}


def test_disabling_deletion_protection_warns(pool: Pool) -> None:
    observed = {**pool.sandbox.read("Pool"), "DeletionProtection": "INACTIVE"}
    pool.sandbox.record("Pool", "AWS::Cognito::UserPool", pool.id, observedProperties=observed)
    assert any("deletion protection is disabled" in text for text in pool.sandbox.list_warnings())


RECORD = make_record("Cognito::UserPool", physical_id="us-east-1_1")


def build_pool_responses(mfa: dict[str, Any] | None = None, **fields: Any) -> dict[str, Any]:
    pool = {"Id": "us-east-1_1", "Name": "shoppers", "MfaConfiguration": "OPTIONAL", **fields}
    return {
        "DescribeUserPool": {"UserPool": pool},
        "GetUserPoolMfaConfig": mfa or {"MfaConfiguration": pool["MfaConfiguration"]},
    }


def test_resends_every_update_field() -> None:
    known = set(get_operation_model("cognito-idp", "UpdateUserPool").input_shape.members)
    excluded = {"UserPoolId", "PoolName", "UserPoolTags"}
    assert {*get_written_properties(USER_POOL, UPDATE_POOL), *_PRESERVED_FIELDS} - {
        "UserPoolName"
    } == known - excluded


def test_unrelated_change_keeps_mfa() -> None:
    ((_, params),) = capture_writes(RECORD, build_pool_responses(), {"DeletionProtection": "ACTIVE"})
    assert params["MfaConfiguration"] == "OPTIONAL"


def test_validity_days_are_sent_once() -> None:
    live_responses = build_pool_responses(
        Policies={"PasswordPolicy": {"TemporaryPasswordValidityDays": 7}},
        AdminCreateUserConfig={"AllowAdminCreateUserOnly": True, "UnusedAccountValidityDays": 7},
    )
    ((_, params),) = capture_writes(RECORD, live_responses, {"DeletionProtection": "ACTIVE"})
    assert params["AdminCreateUserConfig"] == {"AllowAdminCreateUserOnly": True}
    assert params["Policies"] == {"PasswordPolicy": {"TemporaryPasswordValidityDays": 7}}
    ((_, params),) = capture_writes(
        RECORD, live_responses, {"AdminCreateUserConfig": {"UnusedAccountValidityDays": 3}}
    )
    assert params["Policies"] == {"PasswordPolicy": {"TemporaryPasswordValidityDays": 3}}


def test_refuses_to_remove_the_key_of_a_custom_sender() -> None:
    sender = {"LambdaVersion": "V1_0", "LambdaArn": TRIGGER}
    key = f"arn:aws:kms:{REGION}:{ACCOUNT}:key/k1"
    live_responses = build_pool_responses(LambdaConfig={"CustomSMSSender": sender, "KMSKeyID": key})
    with pytest.raises(UpdateFailed, match="a custom sender needs"):
        capture_writes(RECORD, live_responses, {"LambdaConfig": {"CustomEmailSender": sender}})


def test_removed_deletion_protection_is_sent_as_inactive() -> None:
    live_responses = build_pool_responses(DeletionProtection="ACTIVE")
    ((_, params),) = capture_writes(RECORD, live_responses, {"DeletionProtection": None})
    assert params["DeletionProtection"] == "INACTIVE"


def test_verification_message_copies_stay_in_sync() -> None:
    live_responses = build_pool_responses(
        EmailVerificationMessage="by hand {####}",
        VerificationMessageTemplate={
            "EmailMessage": "by hand {####}",
            "DefaultEmailOption": "CONFIRM_WITH_CODE",
        },
    )
    template = {"EmailMessage": "as recorded {####}", "DefaultEmailOption": "CONFIRM_WITH_CODE"}
    ((_, by_template),) = capture_writes(RECORD, live_responses, {"VerificationMessageTemplate": template})
    assert by_template["EmailVerificationMessage"] == "as recorded {####}"
    ((_, by_text),) = capture_writes(
        RECORD, live_responses, {"EmailVerificationMessage": "as recorded {####}"}
    )
    assert by_text["VerificationMessageTemplate"] == template


SMS = {"SmsConfiguration": {"SnsCallerArn": f"arn:aws:iam::{ACCOUNT}:role/sms"}}


def test_mfa_request_does_not_refill_a_removed_sms_message() -> None:
    sms: dict[str, Any] = {**SMS, "SmsAuthenticationMessage": "by hand {####}"}
    live_responses = build_pool_responses({"SmsMfaConfiguration": sms}, **sms)
    desired = {"MfaConfiguration": "ON", "SmsAuthenticationMessage": ""}
    requests = dict(capture_writes(RECORD, live_responses, desired))
    assert requests["SetUserPoolMfaConfig"]["SmsMfaConfiguration"] == SMS


def test_mfa_revert_keeps_magic_links() -> None:
    links = {"Subject": "Sign in", "Message": "{magic-link}"}
    live_responses = build_pool_responses(
        {"EmailMagicLinkMfaConfiguration": links}, MfaConfiguration="OPTIONAL"
    )
    ((_, request),) = capture_writes(RECORD, live_responses, {"EnabledMfas": ["SOFTWARE_TOKEN_MFA"]})
    assert request["EmailMagicLinkMfaConfiguration"] == links


def test_turning_mfa_off_keeps_magic_links() -> None:
    links = {"Subject": "Sign in", "Message": "{magic-link}"}
    live_responses = build_pool_responses(
        {"MfaConfiguration": "OPTIONAL", "EmailMagicLinkMfaConfiguration": links}
    )
    requests = dict(capture_writes(RECORD, live_responses, {"MfaConfiguration": "OFF"}))
    assert requests["SetUserPoolMfaConfig"] == {
        "UserPoolId": "us-east-1_1",
        "MfaConfiguration": "OFF",
        "EmailMagicLinkMfaConfiguration": links,
    }


def test_mfa_revert_preserves_other_mfa_settings() -> None:
    web = {"RelyingPartyId": "shop.example", "UserVerification": "preferred"}
    live_responses = build_pool_responses(
        {"SmsMfaConfiguration": SMS, "WebAuthnConfiguration": web}, MfaConfiguration="OPTIONAL"
    )
    requests = capture_writes(RECORD, live_responses, {"EnabledMfas": ["SMS_MFA", "SOFTWARE_TOKEN_MFA"]})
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


@pytest.mark.parametrize("reverted", ["PreTokenGeneration", "PreTokenGenerationConfig"])
def test_both_copies_of_the_token_trigger_are_reverted(reverted: str) -> None:
    declared, live = (
        {"PreTokenGeneration": arn, "PreTokenGenerationConfig": {"LambdaArn": arn, "LambdaVersion": "V1_0"}}
        for arn in (f"arn:aws:lambda:us-east-1:123456789012:function:{name}" for name in "ab")
    )
    desired = {"LambdaConfig": live | {reverted: declared[reverted]}}
    ((_, request),) = capture_writes(RECORD, build_pool_responses(LambdaConfig=live), desired)
    assert request["LambdaConfig"] == declared


def build_subjects(text: str) -> dict[str, Any]:
    template = {"DefaultEmailOption": "CONFIRM_WITH_CODE"}
    if text:
        template["EmailSubject"] = text
    return {"EmailVerificationSubject": text, "VerificationMessageTemplate": template}


@pytest.mark.parametrize("edited", ["Welcome", ""])
@pytest.mark.parametrize(
    ("requested", "copy"), list(permutations(["EmailVerificationSubject", TEMPLATE_SUBJECT]))
)
def test_plan_for_one_copy_of_a_message_shows_the_other(requested: str, copy: str, edited: str) -> None:
    planned = plan_subject(
        USER_POOL.name, build_subjects(edited), observed=build_subjects("Verify"), ignored=[copy]
    )
    (change,) = expect_step(planned).changes
    assert change.path == requested
    assert [(item.path, item.to) for item in change.dependents] == [(copy, "Verify")]


def test_mfa_is_enforced_last() -> None:
    live_responses = build_pool_responses({"SoftwareTokenMfaConfiguration": {"Enabled": True}})
    requests = capture_writes(
        RECORD, live_responses, {"MfaConfiguration": "ON", "DeletionProtection": "ACTIVE"}
    )
    assert [(name, params["MfaConfiguration"]) for name, params in requests] == [
        ("UpdateUserPool", "OPTIONAL"),
        ("SetUserPoolMfaConfig", "ON"),
    ]


def test_disabling_mfa_names_no_factor() -> None:
    live_responses = build_pool_responses(
        {
            "MfaConfiguration": "OPTIONAL",
            "SoftwareTokenMfaConfiguration": {"Enabled": True},
            "SmsMfaConfiguration": SMS,
        },
        MfaConfiguration="OPTIONAL",
    )
    ((name, params),) = capture_writes(RECORD, live_responses, {"MfaConfiguration": "OFF"})
    assert (name, params) == (
        "SetUserPoolMfaConfig",
        {"UserPoolId": "us-east-1_1", "MfaConfiguration": "OFF"},
    )


@pytest.mark.parametrize(
    ("desired", "because"),
    [
        (
            {"MfaConfiguration": "ON", "DeletionProtection": "ACTIVE"},
            "one-time passwords cannot be a first factor",
        ),
        ({"MfaConfiguration": "OFF", "EnabledMfas": ["SMS_MFA"]}, "second factors cannot be set"),
    ],
)
def test_conflicting_factors_send_nothing(desired: dict[str, Any], because: str) -> None:
    live_responses = build_pool_responses(
        {"SoftwareTokenMfaConfiguration": {"Enabled": True}},
        Policies={"SignInPolicy": {"AllowedFirstAuthFactors": ["PASSWORD", "EMAIL_OTP"]}},
    )
    assert capture_failed_update(RECORD, live_responses, desired, because=because) == []
