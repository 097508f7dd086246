"""Amazon Cognito."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT, UNKNOWN
from driftwarden.resources.answers import dig
from driftwarden.resources.caution import Caution, becomes
from driftwarden.resources.comparing import Keyed, Kind
from driftwarden.resources.contexts import Update
from driftwarden.resources.convert import non_empty, tag_map
from driftwarden.resources.sources import RECORDED, TERRAFORM
from driftwarden.resources.spec import Call, Prop, ResourceType, Tags, Write


def _enabled_factors(answer: dict[str, Any]) -> list[str]:
    """List the factors in a GetUserPoolMfaConfig response. Only software tokens have an `Enabled` flag."""
    factors = {
        "SMS_MFA": "SmsMfaConfiguration" in answer,
        "SOFTWARE_TOKEN_MFA": dig(answer, "SoftwareTokenMfaConfiguration.Enabled") is True,
        "EMAIL_OTP": "EmailMfaConfiguration" in answer,
    }
    return [name for name, enabled in factors.items() if enabled]


_KEPT: Final = ("AcrConfiguration", "DcrConfiguration", "MfaConfiguration")
"""Live fields that every UpdateUserPool request must resend."""

_STOOD_FOR: Final = frozenset({"DeletionProtection", "UserPoolTier"})
"""Properties for which the reader supplies a default, which is not sent unless they drifted."""

_TEXTS: Final = {
    "EmailVerificationMessage": "EmailMessage",
    "EmailVerificationSubject": "EmailSubject",
    "SmsVerificationMessage": "SmsMessage",
}
"""Legacy fields and their equivalents in VerificationMessageTemplate."""


def _check_factors(update: Update) -> None:
    """Reject, before any write, combinations that Cognito would refuse halfway through the update."""
    mode = update.desired.get("MfaConfiguration") or "OFF"
    if mode == "OFF" and update.desired.get("EnabledMfas") and "EnabledMfas" in update.drifted:
        raise UpdateFailed("second factors cannot be set while multi-factor authentication is off")
    first = update.wanted("Policies.SignInPolicy.AllowedFirstAuthFactors")
    if mode == "ON" and first is not ABSENT and {"EMAIL_OTP", "SMS_OTP"} & set(first):
        raise UpdateFailed("one-time passwords cannot be a first factor where a second one is required")


def _whole_pool(update: Update, request: dict[str, Any]) -> dict[str, Any]:
    """Add live fields that no property covers, because UpdateUserPool resets omitted fields."""
    request |= {name: update.get(f"main.{name}") for name in (*_KEPT, *(_STOOD_FOR - update.drifted))}
    request["UserPoolTags"] = tag_map(update.get("main.UserPoolTags", {}))
    _keep_sender_key(update, request)
    _agree_on_texts(update, request)
    _choose_expiry(update, request)
    return {name: value for name, value in request.items() if value not in (ABSENT, "", [], {})}


def _keep_sender_key(update: Update, request: dict[str, Any]) -> None:
    """Keep the KMS key that custom senders need to decrypt codes."""
    triggers, key = request.get("LambdaConfig"), update.get("main.LambdaConfig.KMSKeyID")
    if not isinstance(triggers, Mapping) or key is ABSENT or "KMSKeyID" in triggers:
        return
    if {"CustomSMSSender", "CustomEmailSender"} & triggers.keys():
        request["LambdaConfig"] = {**triggers, "KMSKeyID": key}


def _agree_on_texts(update: Update, request: dict[str, Any]) -> None:
    """Set both copies of each verification message from the one that drifted."""
    template = request.get("VerificationMessageTemplate")
    held: dict[str, Any] = dict(template) if isinstance(template, Mapping) else {}
    for older, newer in _TEXTS.items():
        if older in update.drifted and "VerificationMessageTemplate" not in update.drifted:
            held[newer] = request.get(older, ABSENT)
        elif older not in update.drifted and "VerificationMessageTemplate" in update.drifted:
            request[older] = held.get(newer, ABSENT)
    request["VerificationMessageTemplate"] = {
        name: value for name, value in held.items() if value not in (ABSENT, "")
    }


def _choose_expiry(update: Update, request: dict[str, Any]) -> None:
    """Send the validity period only in the password policy. Cognito returns it twice but accepts it once."""
    found, policy = request.get("AdminCreateUserConfig"), dig(request, "Policies.PasswordPolicy")
    if not isinstance(found, Mapping) or not isinstance(policy, Mapping):
        return
    if "TemporaryPasswordValidityDays" not in policy or "UnusedAccountValidityDays" not in found:
        return
    users = dict(found)
    days = users.pop("UnusedAccountValidityDays")
    request["AdminCreateUserConfig"] = users
    if "AdminCreateUserConfig" in update.drifted and "Policies" not in update.drifted:
        password = {**policy, "TemporaryPasswordValidityDays": days}
        request["Policies"] = {**request["Policies"], "PasswordPolicy": password}


def _whole_mfa(update: Update, request: dict[str, Any]) -> dict[str, Any]:
    """Build the full MFA configuration, because SetUserPoolMfaConfig resets omitted fields."""
    mode = update.desired.get("MfaConfiguration") or "OFF"
    # Cognito rejects factors when MFA is OFF, so undeclared factors are removed too.
    factors = [] if mode == "OFF" else update.desired.get("EnabledMfas") or []
    request |= {
        "MfaConfiguration": mode,
        "WebAuthnConfiguration": _web_authn(update),
        "SmsMfaConfiguration": _sms(update) if "SMS_MFA" in factors else ABSENT,
        "EmailMfaConfiguration": _email(update) if "EMAIL_OTP" in factors else ABSENT,
    }
    if mode != "OFF" or update.get("mfa.SoftwareTokenMfaConfiguration.Enabled", False):
        request["SoftwareTokenMfaConfiguration"] = {"Enabled": "SOFTWARE_TOKEN_MFA" in factors}
    return {k: v for k, v in request.items() if v not in (ABSENT, {})}


def _sms(update: Update) -> dict[str, Any]:
    texts = {"SmsAuthenticationMessage": update.desired.get("SmsAuthenticationMessage")}
    sender = {"SmsConfiguration": update.desired.get("SmsConfiguration")}
    stated = {name: value for name, value in {**texts, **sender}.items() if value}
    return {**update.get("mfa.SmsMfaConfiguration", {}), **stated}


def _email(update: Update) -> dict[str, Any]:
    members = {"Message": "EmailAuthenticationMessage", "Subject": "EmailAuthenticationSubject"}
    return {name: update.desired[source] for name, source in members.items() if update.desired.get(source)}


def _web_authn(update: Update) -> dict[str, Any]:
    members = {
        "RelyingPartyId": "WebAuthnRelyingPartyID",
        "UserVerification": "WebAuthnUserVerification",
        "FactorConfiguration": "WebAuthnFactorConfiguration",
    }
    stated = {name: update.desired[source] for name, source in members.items() if update.desired.get(source)}
    kept = {k: v for k, v in update.get("mfa.WebAuthnConfiguration", {}).items() if k not in members}
    return {**kept, **stated}


_NAMED: Final = {"UserPoolId": "{id}"}
_POOL = Write("UpdateUserPool", _NAMED, style="put", check=_check_factors, complete=_whole_pool)
_MFA = Write("SetUserPoolMfaConfig", _NAMED, style="bare", check=_check_factors, complete=_whole_mfa)
_TAGS = Tags("TagResource", "UntagResource", {"ResourceArn": "{main.Arn}"}, pairs=tag_map)

USER_POOL = ResourceType(
    name="AWS::Cognito::UserPool",
    service="cognito-idp",
    gone=("ResourceNotFoundException",),
    calls=(
        Call("DescribeUserPool", {"UserPoolId": "{id}"}, at="UserPool"),
        Call(
            "GetUserPoolMfaConfig", {"UserPoolId": "{id}"}, into="mfa", absent=("ResourceNotFoundException",)
        ),
    ),
    properties={
        "AccountRecoverySetting": Prop(empty={}, write=_POOL),
        "AdminCreateUserConfig": Prop(empty={}, write=_POOL),
        "AdminCreateUserConfig.UnusedAccountValidityDays": Prop(
            unread="Cognito returns the password policy's validity period instead",
            held=True,
            evidence="AdminCreateUserConfigType reference: no longer in use",
        ),
        "AliasAttributes": Prop(empty=[]),
        "AutoVerifiedAttributes": Prop(empty=[], write=_POOL),
        "DeletionProtection": Prop(
            empty="INACTIVE",
            write=_POOL,
            warn=Caution("deletion protection is disabled", becomes("INACTIVE")),
        ),
        "DeviceConfiguration": Prop(empty={}, write=_POOL),
        "EmailAuthenticationMessage": Prop(at="mfa.EmailMfaConfiguration.Message", empty="", write=_MFA),
        "EmailAuthenticationSubject": Prop(at="mfa.EmailMfaConfiguration.Subject", empty="", write=_MFA),
        "EmailConfiguration": Prop(empty={}, write=_POOL, warn="the sender of messages to users changes"),
        "EmailVerificationMessage": Prop(empty="", write=_POOL),
        "EmailVerificationSubject": Prop(empty="", write=_POOL),
        "EnabledMfas": Prop(_enabled_factors, at="mfa", write=_MFA),
        "IssuerConfiguration": Prop(write=_POOL, warn="the token issuer changes"),
        "KeyConfiguration": Prop(write=_POOL, warn="the pool's encryption key changes"),
        "LambdaConfig": Prop(
            empty={}, write=_POOL, warn="the Lambda triggers for sign-up and sign-in change"
        ),
        "MfaConfiguration": Prop(
            empty="OFF",
            default="OFF",
            write=_MFA,
            warn=Caution("users sign in without a second factor", becomes("OFF", "OPTIONAL")),
            evidence="Terraform's aws_cognito_user_pool: mfa_configuration",
        ),
        "Policies": Prop(empty={}, write=_POOL, warn="password and sign-in requirements change"),
        "Schema": Prop(
            non_empty(),
            at="SchemaAttributes",
            kind=Kind.AT_LEAST,
            filled=UNKNOWN,
            refuse="user attributes cannot be changed or removed",
            evidence=RECORDED,
        ),
        "Schema.*.Name": Prop(kind=Kind.CUSTOM_NAME, evidence="SchemaAttributeType reference"),
        "SmsAuthenticationMessage": Prop(empty="", write=_POOL),
        "SmsConfiguration": Prop(empty={}, write=_POOL, warn="the sender of messages to users changes"),
        "SmsVerificationMessage": Prop(empty="", write=_POOL),
        "UserAttributeUpdateSettings": Prop(empty={}, write=_POOL),
        "UserPoolAddOns": Prop(empty={}, write=_POOL),
        "UserPoolName": Prop(at="Name", write=_POOL, to="PoolName"),
        "UserPoolTags": Prop(tag_map, empty={}, write=_TAGS),
        "UserPoolTier": Prop(empty="ESSENTIALS", write=_POOL),
        "UsernameAttributes": Prop(empty=[]),
        "UsernameConfiguration": Prop(empty={}),
        "VerificationMessageTemplate": Prop(empty={}, write=_POOL),
        "WebAuthnFactorConfiguration": Prop(at="mfa.WebAuthnConfiguration.FactorConfiguration", write=_MFA),
        "WebAuthnRelyingPartyID": Prop(at="mfa.WebAuthnConfiguration.RelyingPartyId", empty="", write=_MFA),
        "WebAuthnUserVerification": Prop(
            at="mfa.WebAuthnConfiguration.UserVerification", empty="", write=_MFA
        ),
    },
    writes=(_POOL, _MFA, _TAGS),
)

LOG_DELIVERY = ResourceType(
    name="AWS::Cognito::LogDeliveryConfiguration",
    properties={
        "LogConfigurations": Prop(kind=Keyed(("EventSource",)), evidence="LogConfigurationType reference"),
    },
)

USER_POOL_RESOURCE_SERVER = ResourceType(
    name="AWS::Cognito::UserPoolResourceServer",
    properties={"Scopes": Prop(kind=Kind.SET, evidence=TERRAFORM)},
)


USER_POOL_USER = ResourceType(
    name="AWS::Cognito::UserPoolUser",
    properties={
        "UserAttributes": Prop(kind=Kind.AT_LEAST, evidence="a recorded response also contains `sub`"),
    },
)

USER_POOL_CLIENT = ResourceType(
    name="AWS::Cognito::UserPoolClient",
    properties={
        "EnableTokenRevocation": Prop(filled=True, evidence=RECORDED),
        "ExplicitAuthFlows": Prop(users_own=True, evidence=RECORDED),
    },
)


TYPES = (
    USER_POOL,
    LOG_DELIVERY,
    USER_POOL_RESOURCE_SERVER,
    USER_POOL_USER,
    USER_POOL_CLIENT,
)
