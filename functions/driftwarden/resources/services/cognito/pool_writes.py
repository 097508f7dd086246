"""Revert a user pool's settings with UpdateUserPool.

The operation resets omitted fields, so each request carries the whole configuration. Cognito also returns
some settings in two places, whose copies in a request must agree (see `dependencies.py`).
"""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT
from driftwarden.resources.services.cognito.children import (
    POOL_ID,
)
from driftwarden.resources.services.cognito.mfa_writes import (
    check_factors,
    removes_only_factors,
)
from driftwarden.resources.spec.converters import tag_map
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceUpdate
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.writes import RequestBody, Write

_PRESERVED_FIELDS: Final = ("AcrConfiguration", "DcrConfiguration", "MfaConfiguration")
"""Live fields that every UpdateUserPool request must resend."""

_DEFAULTED_PROPERTIES: Final = frozenset({"DeletionProtection", "UserPoolTier"})
"""Properties for which the reader supplies a default, which is not sent unless they drifted."""

_CLEARED: Final = {
    "DeletionProtection": "INACTIVE",
    "UserAttributeUpdateSettings": {"AttributesRequireVerificationBeforeUpdate": []},
    "UserPoolAddOns": {"AdvancedSecurityMode": "OFF"},
}
"""Values that clear a field, which Cognito may keep if it is omitted (Terraform's aws_cognito_user_pool)."""


def _finalize_pool_request(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Add live fields that no property covers, because UpdateUserPool resets omitted fields."""
    for name in (*_PRESERVED_FIELDS, *(_DEFAULTED_PROPERTIES - update.drifted)):
        request[name] = update.get(f"main.{name}")

    request["UserPoolTags"] = tag_map(update.get("main.UserPoolTags", {}))
    if removes_only_factors(update):
        # `MFA_BEFORE_POOL` has already run, so resending the mode that was read would undo it.
        request["MfaConfiguration"] = update.desired.get("MfaConfiguration") or "OFF"

    for name, value in _CLEARED.items():
        if update.live.get(name) and update.is_unset(name):
            request[name] = value

    _deduplicate_validity_days(update, request)
    return {name: value for name, value in request.items() if value not in (ABSENT, "", [], {})}


def _check_pool(update: CheckedUpdate) -> None:
    check_factors(update)
    _check_sender_key(update)
    _check_sms_sender_stays(update)


def _check_sms_sender_stays(update: CheckedUpdate) -> None:
    senders = ("SmsConfiguration.SnsCallerArn", "SmsConfiguration.EumsSms")
    if any(map(update.differs, senders)) and all(map(update.is_unset, senders)):
        raise UpdateFailed(
            "Cognito keeps the SMS role if an update omits it, and no value clears it. To stop the messages, "
            "remove Cognito from the role's trust policy. Then accept the edit"
        )


def _check_sender_key(update: CheckedUpdate) -> None:
    """Refuse to remove the KMS key that a remaining custom sender needs to decrypt codes."""
    key = "LambdaConfig.KMSKeyID"
    senders = ("LambdaConfig.CustomEmailSender", "LambdaConfig.CustomSMSSender")
    if update.differs(key) and update.is_unset(key) and not all(map(update.is_unset, senders)):
        raise UpdateFailed(
            f"a custom sender needs {key}, which the revert would remove. Remove the sender too, or keep "
            "the key"
        )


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


UPDATE_POOL = Write(
    "UpdateUserPool",
    POOL_ID,
    body=RequestBody.ALL_CONFIGURED_PROPERTIES,
    check=_check_pool,
    finalize_request=_finalize_pool_request,
)
