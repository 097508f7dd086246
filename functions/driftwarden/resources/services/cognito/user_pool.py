"""Amazon Cognito user pools.

A revert uses UpdateUserPool and SetUserPoolMfaConfig. Both reset omitted fields, so each request carries the
whole configuration. Cognito also returns some settings in two places, and the `_sync_*` functions make the
two copies in a request agree. A factor is an MFA method in `EnabledMfas`, such as `SMS_MFA`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT, UNKNOWN, ResourceState
from driftwarden.resources.services.cognito.children import (
    POOL_ID,
    USER_POOL_CHILDREN,
)
from driftwarden.resources.services.cognito.dependencies import INITIAL_PASSWORD_POLICY, POOL_DEPENDENCIES
from driftwarden.resources.spec.children import (
    ParentType,
)
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import non_empty, tag_map
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import MatchByField, SiblingLookup, mapping_or_empty, refers_to
from driftwarden.resources.spec.sources import RECORDED
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.warnings import RevertWarning, becomes
from driftwarden.resources.spec.writes import RequestBody, TagWrite, Write

_RECOVERY = [{"Priority": 1, "Name": "verified_email"}, {"Priority": 2, "Name": "verified_phone_number"}]


def _list_enabled_factors(response: dict[str, Any]) -> list[str]:
    """List the factors in a GetUserPoolMfaConfig response. Only software tokens have an `Enabled` flag."""
    factors = {
        "SMS_MFA": "SmsMfaConfiguration" in response,
        "SOFTWARE_TOKEN_MFA": get_path(response, "SoftwareTokenMfaConfiguration.Enabled") is True,
        "EMAIL_OTP": "EmailMfaConfiguration" in response,
    }
    return [name for name, enabled in factors.items() if enabled]


_PRESERVED_FIELDS: Final = ("AcrConfiguration", "DcrConfiguration", "MfaConfiguration")
"""Live fields that every UpdateUserPool request must resend."""

_DEFAULTED_PROPERTIES: Final = frozenset({"DeletionProtection", "UserPoolTier"})
"""Properties for which the reader supplies a default, which is not sent unless they drifted."""

_CLEARED: Final = {
    "UserAttributeUpdateSettings": {"AttributesRequireVerificationBeforeUpdate": []},
    "UserPoolAddOns": {"AdvancedSecurityMode": "OFF"},
}
"""Values that clear a field, which Cognito may keep if it is omitted (Terraform's aws_cognito_user_pool)."""

_LEGACY_MESSAGE_FIELDS: Final = {
    "EmailVerificationMessage": "EmailMessage",
    "EmailVerificationSubject": "EmailSubject",
    "SmsVerificationMessage": "SmsMessage",
}
"""Legacy fields and their equivalents in VerificationMessageTemplate."""


def _check_factors(update: ResourceUpdate) -> None:
    """Reject, before any write, combinations that Cognito would refuse halfway through the update."""
    mode = update.desired.get("MfaConfiguration") or "OFF"
    if mode == "OFF" and update.desired.get("EnabledMfas") and "EnabledMfas" in update.drifted:
        raise UpdateFailed("second factors cannot be set while multi-factor authentication is off")
    first = update.get_desired("Policies.SignInPolicy.AllowedFirstAuthFactors")
    if mode == "ON" and first is not ABSENT and {"EMAIL_OTP", "SMS_OTP"} & set(first):
        raise UpdateFailed("one-time passwords cannot be a first factor where a second one is required")


def _removes_only_factors(update: ResourceUpdate) -> bool:
    """Match a revert that disables factors. That must come before their SMS or email settings are removed."""
    desired, live = map(set, update.get_values("EnabledMfas", ()))
    return desired < live


def _finalize_pool_request(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Add live fields that no property covers, because UpdateUserPool resets omitted fields."""
    for name in (*_PRESERVED_FIELDS, *(_DEFAULTED_PROPERTIES - update.drifted)):
        request[name] = update.get(f"main.{name}")

    request["UserPoolTags"] = tag_map(update.get("main.UserPoolTags", {}))
    if _removes_only_factors(update):
        # `_MFA_BEFORE_POOL` has already run, so resending the mode that was read would undo it.
        request["MfaConfiguration"] = update.desired.get("MfaConfiguration") or "OFF"

    for name, value in _CLEARED.items():
        if update.live.get(name) and update.is_unset(name):
            request[name] = value

    _keep_sender_key(update, request)
    _sync_token_trigger(update, request)
    _sync_verification_messages(update, request)
    _deduplicate_validity_days(update, request)
    return {name: value for name, value in request.items() if value not in (ABSENT, "", [], {})}


def _keep_sender_key(update: ResourceUpdate, request: dict[str, Any]) -> None:
    """Keep the KMS key that custom senders need to decrypt codes."""
    triggers = request.get("LambdaConfig")
    key = update.get("main.LambdaConfig.KMSKeyID")
    if not isinstance(triggers, Mapping) or key is ABSENT or "KMSKeyID" in triggers:
        return
    if {"CustomSMSSender", "CustomEmailSender"} & triggers.keys():
        request["LambdaConfig"] = {**triggers, "KMSKeyID": key}


def _sync_token_trigger(update: ResourceUpdate, request: dict[str, Any]) -> None:
    """Set both copies of the trigger's ARN from the one that drifted (LambdaConfigType reference)."""
    paths = ("LambdaConfig.PreTokenGenerationConfig.LambdaArn", "LambdaConfig.PreTokenGeneration")
    arns = (update.get_desired(path) for path in paths if update.differs(path) and not update.is_unset(path))
    arn = next(arns, None)
    if arn and not update.is_unset("LambdaConfig.PreTokenGenerationConfig"):
        triggers = request["LambdaConfig"]
        config = triggers["PreTokenGenerationConfig"] | {"LambdaArn": arn}
        request["LambdaConfig"] = triggers | {"PreTokenGeneration": arn, "PreTokenGenerationConfig": config}


def _sync_verification_messages(update: ResourceUpdate, request: dict[str, Any]) -> None:
    """Set both copies of each verification message from the one that drifted."""
    messages = dict(mapping_or_empty(request.get("VerificationMessageTemplate")))
    for legacy_field, template_field in _LEGACY_MESSAGE_FIELDS.items():
        if legacy_field in update.drifted and "VerificationMessageTemplate" not in update.drifted:
            messages[template_field] = request.get(legacy_field, ABSENT)
        elif legacy_field not in update.drifted and "VerificationMessageTemplate" in update.drifted:
            request[legacy_field] = messages.get(template_field, ABSENT)

    request["VerificationMessageTemplate"] = {
        name: value for name, value in messages.items() if value not in (ABSENT, "")
    }


def _deduplicate_validity_days(update: ResourceUpdate, request: dict[str, Any]) -> None:
    """Send the validity period only in the password policy. Cognito returns it twice but accepts it once."""
    admin_config = request.get("AdminCreateUserConfig")
    policy = get_path(request, "Policies.PasswordPolicy")
    if not isinstance(admin_config, Mapping) or not isinstance(policy, Mapping):
        return
    if "TemporaryPasswordValidityDays" not in policy or "UnusedAccountValidityDays" not in admin_config:
        return

    users = dict(admin_config)
    days = users.pop("UnusedAccountValidityDays")
    request["AdminCreateUserConfig"] = users
    if "AdminCreateUserConfig" in update.drifted and "Policies" not in update.drifted:
        password = {**policy, "TemporaryPasswordValidityDays": days}
        request["Policies"] = {**request["Policies"], "PasswordPolicy": password}


def _finalize_mfa_request(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Build the full MFA configuration, because SetUserPoolMfaConfig resets omitted fields."""
    mode = update.desired.get("MfaConfiguration") or "OFF"
    request["MfaConfiguration"] = mode
    request["WebAuthnConfiguration"] = _build_webauthn_config(update)

    # With MFA OFF, Cognito rejects even a disabled factor, and removes all of them (cdkd's provider).
    if mode != "OFF":
        factors = update.desired.get("EnabledMfas") or []
        if "SMS_MFA" in factors:
            request["SmsMfaConfiguration"] = _build_sms_config(update)
        if "EMAIL_OTP" in factors:
            request["EmailMfaConfiguration"] = _build_email_config(update)
        request["SoftwareTokenMfaConfiguration"] = {"Enabled": "SOFTWARE_TOKEN_MFA" in factors}
    return {name: value for name, value in request.items() if value not in (ABSENT, {})}


def _build_sms_config(update: ResourceUpdate) -> dict[str, Any]:
    config = dict(update.get("mfa.SmsMfaConfiguration", {}))
    for name in ("SmsAuthenticationMessage", "SmsConfiguration"):
        if value := update.desired.get(name):
            config[name] = value
    return config


def _build_email_config(update: ResourceUpdate) -> dict[str, Any]:
    fields = {"Message": "EmailAuthenticationMessage", "Subject": "EmailAuthenticationSubject"}
    return {name: update.desired[source] for name, source in fields.items() if update.desired.get(source)}


def _build_webauthn_config(update: ResourceUpdate) -> dict[str, Any]:
    fields = {
        "RelyingPartyId": "WebAuthnRelyingPartyID",
        "UserVerification": "WebAuthnUserVerification",
        "FactorConfiguration": "WebAuthnFactorConfiguration",
    }
    configured = {
        name: update.desired[source] for name, source in fields.items() if update.desired.get(source)
    }
    kept = {
        name: value
        for name, value in update.get("mfa.WebAuthnConfiguration", {}).items()
        if name not in fields
    }
    return {**kept, **configured}


_POOL = Write(
    "UpdateUserPool",
    POOL_ID,
    body=RequestBody.ALL_CONFIGURED_PROPERTIES,
    check=_check_factors,
    finalize_request=_finalize_pool_request,
)
# The MFA request has two positions in `writes`, and at most one runs. It normally follows UpdateUserPool,
# which restores the SMS and email settings that factors use. If it only removes factors, it comes first.
_MFA_AFTER_POOL = Write(
    "SetUserPoolMfaConfig",
    POOL_ID,
    body=RequestBody.CUSTOM,
    check=_check_factors,
    when=lambda update: not _removes_only_factors(update),
    finalize_request=_finalize_mfa_request,
)
_MFA_BEFORE_POOL = replace(_MFA_AFTER_POOL, when=_removes_only_factors)
_MFA_WRITES = (_MFA_BEFORE_POOL, _MFA_AFTER_POOL)
_TAGS = TagWrite("TagResource", "UntagResource", {"ResourceArn": "{main.Arn}"}, serialize_tags=tag_map)


def _find_federation_attribute(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    """Cognito adds the `identities` attribute to a pool that has an identity provider."""
    for provider in stack.find_by_type("AWS::Cognito::UserPoolIdentityProvider"):
        if refers_to(provider.properties.get("UserPoolId"), record):
            yield MatchByField("Name", "identities")


USER_POOL = ParentType(
    name="AWS::Cognito::UserPool",
    attributes={
        "Arn": build_arn_template("cognito-idp", "userpool/{id}"),
        "ProviderName": "cognito-idp.{region}.{suffix}/{id}",
        "ProviderURL": "https://{attrs.ProviderName}",
    },
    service="cognito-idp",
    not_found_codes=("ResourceNotFoundException",),
    calls=(
        Call("DescribeUserPool", {"UserPoolId": "{id}"}, result_path="UserPool"),
        Call(
            "GetUserPoolMfaConfig",
            {"UserPoolId": "{id}"},
            result_key="mfa",
            not_configured_codes=("ResourceNotFoundException",),
        ),
    ),
    children=USER_POOL_CHILDREN,
    derived_from={
        "EmailVerificationMessage": ("VerificationMessageTemplate",),
        "EmailVerificationSubject": ("VerificationMessageTemplate",),
        "SmsVerificationMessage": ("VerificationMessageTemplate",),
        "WebAuthnFactorConfiguration": ("EnabledMfas", "MfaConfiguration"),
    },
    properties={
        "AccountRecoverySetting": Prop(
            empty={}, initial_value={"RecoveryMechanisms": _RECOVERY}, write=_POOL, evidence=RECORDED
        ),
        "AdminCreateUserConfig": Prop(empty={}, write=_POOL),
        "AdminCreateUserConfig.UnusedAccountValidityDays": Prop(
            unreadable_reason="Cognito returns the password policy's validity period instead",
            evidence="AdminCreateUserConfigType reference: no longer in use",
        ),
        "AliasAttributes": Prop(empty=[]),
        "AutoVerifiedAttributes": Prop(empty=[], write=_POOL),
        "DeletionProtection": Prop(
            empty="INACTIVE",
            write=_POOL,
            warn=RevertWarning("deletion protection is disabled", becomes("INACTIVE")),
        ),
        "DeviceConfiguration": Prop(empty={}, write=_POOL),
        "EmailAuthenticationMessage": Prop(
            response_path="mfa.EmailMfaConfiguration.Message", empty="", write=_MFA_WRITES
        ),
        "EmailAuthenticationSubject": Prop(
            response_path="mfa.EmailMfaConfiguration.Subject", empty="", write=_MFA_WRITES
        ),
        "EmailConfiguration": Prop(empty={}, write=_POOL, warn="the sender of messages to users changes"),
        "EmailVerificationMessage": Prop(empty="", write=_POOL),
        "EmailVerificationSubject": Prop(empty="", write=_POOL),
        "EnabledMfas": Prop(_list_enabled_factors, response_path="mfa", write=_MFA_WRITES),
        "IssuerConfiguration": Prop(write=_POOL, warn="the token issuer changes"),
        "KeyConfiguration": Prop(write=_POOL, warn="the pool's encryption key changes"),
        "LambdaConfig": Prop(
            empty={}, write=_POOL, warn="the Lambda triggers for sign-up and sign-in change"
        ),
        "MfaConfiguration": Prop(
            empty="OFF",
            default="OFF",
            write=_MFA_WRITES,
            warn=RevertWarning("users sign in without a second factor", becomes("OFF", "OPTIONAL")),
            evidence="Terraform's aws_cognito_user_pool: mfa_configuration",
        ),
        "Policies": Prop(empty={}, write=_POOL, warn="password and sign-in requirements change"),
        "Policies.PasswordPolicy": Prop(initial_value=INITIAL_PASSWORD_POLICY, evidence=RECORDED),
        "Schema": Prop(
            non_empty(),
            response_path="SchemaAttributes",
            kind=ComparisonKind.AT_LEAST,
            initial_value=UNKNOWN,
            refuse="user attributes cannot be changed or removed",
            evidence=RECORDED,
            owned_by=_find_federation_attribute,
        ),
        "Schema.*.Name": Prop(kind=ComparisonKind.CUSTOM_NAME, evidence="SchemaAttributeType reference"),
        "SmsAuthenticationMessage": Prop(empty="", write=_POOL),
        "SmsConfiguration": Prop(empty={}, write=_POOL, warn="the sender of messages to users changes"),
        "SmsVerificationMessage": Prop(empty="", write=_POOL),
        "UserAttributeUpdateSettings": Prop(empty={}, write=_POOL),
        "UserPoolAddOns": Prop(empty={}, write=_POOL),
        "UserPoolName": Prop(response_path="Name", write=_POOL, request_path="PoolName"),
        "UserPoolTags": Prop(tag_map, empty={}, write=_TAGS),
        "UserPoolTier": Prop(
            empty="ESSENTIALS",
            earlier_defaults=("LITE",),
            write=_POOL,
            evidence="aws-cdk issue 36023: pools from before November 2024 are LITE",
        ),
        "UsernameAttributes": Prop(empty=[]),
        "UsernameConfiguration": Prop(empty={}),
        "VerificationMessageTemplate": Prop(empty={}, write=_POOL),
        "WebAuthnFactorConfiguration": Prop(
            response_path="mfa.WebAuthnConfiguration.FactorConfiguration", write=_MFA_WRITES
        ),
        "WebAuthnRelyingPartyID": Prop(
            response_path="mfa.WebAuthnConfiguration.RelyingPartyId", empty="", write=_MFA_WRITES
        ),
        "WebAuthnUserVerification": Prop(
            response_path="mfa.WebAuthnConfiguration.UserVerification", empty="", write=_MFA_WRITES
        ),
    },
    dependencies=POOL_DEPENDENCIES,
    writes=(_MFA_BEFORE_POOL, _POOL, _MFA_AFTER_POOL, _TAGS),
)
