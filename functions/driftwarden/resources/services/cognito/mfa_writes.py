"""Revert a user pool's multi-factor authentication with SetUserPoolMfaConfig.

A factor is an MFA method in `EnabledMfas`, such as `SMS_MFA`.
"""

from dataclasses import replace
from typing import Any

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT
from driftwarden.resources.services.cognito.children import (
    POOL_ID,
)
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceUpdate
from driftwarden.resources.spec.writes import RequestBody, Write


def check_factors(update: CheckedUpdate) -> None:
    """Reject, before any write, combinations that Cognito would refuse halfway through the update."""
    mode = update.desired.get("MfaConfiguration") or "OFF"
    if mode == "OFF" and update.desired.get("EnabledMfas") and "EnabledMfas" in update.drifted:
        raise UpdateFailed("second factors cannot be set while multi-factor authentication is off")
    first = update.get_desired("Policies.SignInPolicy.AllowedFirstAuthFactors")
    if mode == "ON" and first is not ABSENT and {"EMAIL_OTP", "SMS_OTP"} & set(first):
        raise UpdateFailed(
            "one-time passwords cannot be a first factor while multi-factor authentication is required"
        )


def removes_only_factors(update: CheckedUpdate) -> bool:
    """Match a revert that disables factors. That must come before their SMS or email settings are removed."""
    desired, live = map(set, update.get_values("EnabledMfas", ()))
    return desired < live


def _finalize_mfa_request(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Build the full MFA configuration, because SetUserPoolMfaConfig resets omitted fields."""
    mode = update.desired.get("MfaConfiguration") or "OFF"
    request["MfaConfiguration"] = mode
    request["WebAuthnConfiguration"] = _build_webauthn_config(update)
    # No template can declare magic links. Like passkeys, they also serve a sign-in without MFA.
    request["EmailMagicLinkMfaConfiguration"] = update.get("mfa.EmailMagicLinkMfaConfiguration", ABSENT)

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
        elif update.differs(name):
            config.pop(name, None)
    return config


def _build_email_config(update: ResourceUpdate) -> dict[str, Any]:
    fields = {"Message": "EmailAuthenticationMessage", "Subject": "EmailAuthenticationSubject"}
    return {
        name: update.desired[property_name]
        for name, property_name in fields.items()
        if update.desired.get(property_name)
    }


def _build_webauthn_config(update: ResourceUpdate) -> dict[str, Any]:
    fields = {
        "RelyingPartyId": "WebAuthnRelyingPartyID",
        "UserVerification": "WebAuthnUserVerification",
        "FactorConfiguration": "WebAuthnFactorConfiguration",
    }
    configured = {
        name: update.desired[property_name]
        for name, property_name in fields.items()
        if update.desired.get(property_name)
    }
    kept = {
        name: value
        for name, value in update.get("mfa.WebAuthnConfiguration", {}).items()
        if name not in fields
    }
    return {**kept, **configured}


# The MFA request has two positions in `writes`, and at most one runs. It normally follows UpdateUserPool,
# which restores the SMS and email settings that factors use. If it only removes factors, it comes first.
MFA_AFTER_POOL = Write(
    "SetUserPoolMfaConfig",
    POOL_ID,
    body=RequestBody.CUSTOM,
    check=check_factors,
    when=lambda update: not removes_only_factors(update),
    finalize_request=_finalize_mfa_request,
)
MFA_BEFORE_POOL = replace(MFA_AFTER_POOL, when=removes_only_factors)
MFA_WRITES = (MFA_BEFORE_POOL, MFA_AFTER_POOL)
