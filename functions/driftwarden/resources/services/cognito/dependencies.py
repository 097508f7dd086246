"""The settings of user pools and app clients that depend on each other, and their initial values."""

from typing import Any, Final, NamedTuple

from driftwarden.core.model import ABSENT, Properties
from driftwarden.resources.spec.citations import ERROR_MESSAGE
from driftwarden.resources.spec.controllers import ControlledValue
from driftwarden.resources.spec.dependencies import Dependency, is_set, kept_equal, only_with
from driftwarden.resources.spec.responses import get_list, get_path
from driftwarden.resources.spec.siblings import list_or_empty

INITIAL_PASSWORD_POLICY: Final = {"MinimumLength": 8, "TemporaryPasswordValidityDays": 7} | dict.fromkeys(
    ("RequireLowercase", "RequireNumbers", "RequireSymbols", "RequireUppercase"), True
)
"""Applies only if the whole policy is omitted: a declared policy requires nothing that it does not name."""
_VERIFIED_BEFORE_UPDATE: Final = "UserAttributeUpdateSettings.AttributesRequireVerificationBeforeUpdate"


def _declare_message_copies(name: str, template_field: str) -> tuple[Dependency, ...]:
    evidence = "Terraform's aws_cognito_user_pool; crossplane-contrib/provider-upjet-aws issue 716"
    return kept_equal(name, f"VerificationMessageTemplate.{template_field}", evidence=evidence)


def _keep_auto_verified(pool: Properties) -> list[str]:
    names = get_list(pool, _VERIFIED_BEFORE_UPDATE)
    return [name for name in names if name in list_or_empty(pool.get("AutoVerifiedAttributes"))]


def _exceeds_tier(pool: Properties) -> bool:
    mode = get_path(pool, "UserPoolAddOns.AdvancedSecurityMode")
    return mode in ("AUDIT", "ENFORCED") and pool.get("UserPoolTier") != "PLUS"


POOL_DEPENDENCIES: Final = (
    *_declare_message_copies("EmailVerificationMessage", "EmailMessage"),
    *_declare_message_copies("EmailVerificationSubject", "EmailSubject"),
    *_declare_message_copies("SmsVerificationMessage", "SmsMessage"),
    # A template can declare either form alone, so removing the other must not remove the trigger.
    *kept_equal(
        "LambdaConfig.PreTokenGeneration",
        "LambdaConfig.PreTokenGenerationConfig.LambdaArn",
        is_removed_together=False,
        evidence="LambdaConfigType reference",
    ),
    only_with(
        "MfaConfiguration",
        "ON",
        "OPTIONAL",
        paths=("EnabledMfas",),
        value=[],
        evidence="Terraform's aws_cognito_user_pool",
    ),
    Dependency(
        (_VERIFIED_BEFORE_UPDATE,),
        on=("AutoVerifiedAttributes",),
        when=lambda pool: _keep_auto_verified(pool) != get_path(pool, _VERIFIED_BEFORE_UPDATE),
        reason="each of these attributes must be in AutoVerifiedAttributes",
        value=_keep_auto_verified,
        evidence=ERROR_MESSAGE,
    ),
    Dependency(
        ("UserPoolAddOns",),
        on=("UserPoolTier",),
        when=_exceeds_tier,
        reason="threat protection requires the tier PLUS",
        evidence="UserPoolAddOnsType reference",
    ),
    Dependency(
        ("Policies.SignInPolicy.AllowedFirstAuthFactors",),
        on=("UserPoolTier",),
        when=lambda pool: pool.get("UserPoolTier") == "LITE",
        reason="the tier LITE supports only passwords as the first sign-in factor",
        value=["PASSWORD"],
        evidence="SignInPolicyType reference",
    ),
    only_with(
        "EmailConfiguration.EmailSendingAccount",
        "DEVELOPER",
        paths=("EmailConfiguration.From",),
        evidence="the error in aws/aws-cdk #9739",
    ),
)


class _Validity(NamedTuple):
    amount: int
    unit: str


_DEFAULT_VALIDITY: Final = {
    "AccessToken": _Validity(1, "hours"),
    "IdToken": _Validity(1, "hours"),
    "RefreshToken": _Validity(30, "days"),
}
_UNIT_SECONDS: Final = {"seconds": 1, "minutes": 60, "hours": 3600, "days": 86400}


def get_initial_validity(token: str, client: Properties) -> Any:
    """Return a token's default validity in the client's unit, such as 60 for minutes, or else ABSENT."""
    default = _DEFAULT_VALIDITY[token]
    # A severity rule passes the value without its unit, and must not compare minutes with hours.
    if "TokenValidityUnits" not in client and client.get(f"{token}Validity") != default.amount:
        return ABSENT
    default_seconds = _UNIT_SECONDS[default.unit]
    unit_seconds = _UNIT_SECONDS.get(get_path(client, f"TokenValidityUnits.{token}"), default_seconds)
    return default.amount * default_seconds // unit_seconds or ABSENT


def resolve_validity_units(value: ControlledValue) -> Any:
    """Expect the default unit for a validity that was deployed without one, so that both are reverted.

    For example, `AccessTokenValidity: 2` without a unit means hours. If someone sets 30 minutes, restoring
    only the number would give 2 minutes.
    """
    implied = {}
    for token, default in _DEFAULT_VALIDITY.items():
        has_other_unit = get_path(value.actual, token) not in (ABSENT, default.unit)
        if has_other_unit and is_set(value.record.baseline, f"{token}Validity"):
            implied[token] = default.unit

    if not implied:
        return value.expected
    if value.expected is ABSENT:
        return implied
    if isinstance(value.expected, dict):
        return implied | value.expected
    return value.expected


def _build_validity_dependency(token: str) -> Dependency:
    unit = f"TokenValidityUnits.{token}"
    return Dependency(
        (f"{token}Validity",),
        on=(unit,),
        when=lambda client: not is_set(client, unit),
        reason="the revert removes its unit from TokenValidityUnits",
        value=_DEFAULT_VALIDITY[token].amount,
        evidence="UpdateUserPoolClient reference",
    )


_REFRESH_FLOW: Final = "ALLOW_REFRESH_TOKEN_AUTH"
_ROTATION: Final = "RefreshTokenRotation.Feature"


def _rotates_with_refresh_flow(client: Properties) -> bool:
    return get_path(client, _ROTATION) == "ENABLED" and _REFRESH_FLOW in get_list(client, "ExplicitAuthFlows")


CLIENT_DEPENDENCIES: Final = (
    Dependency(
        (_ROTATION,),
        on=("ExplicitAuthFlows",),
        when=_rotates_with_refresh_flow,
        reason=f"it cannot be combined with the flow {_REFRESH_FLOW}",
        value="DISABLED",
        evidence=ERROR_MESSAGE,
    ),
    Dependency(
        ("ExplicitAuthFlows",),
        on=(_ROTATION,),
        when=_rotates_with_refresh_flow,
        reason=f"the flow {_REFRESH_FLOW} cannot be combined with the rotation of refresh tokens",
        value=lambda client: [flow for flow in client["ExplicitAuthFlows"] if flow != _REFRESH_FLOW],
        evidence=ERROR_MESSAGE,
    ),
    *map(_build_validity_dependency, _DEFAULT_VALIDITY),
    Dependency(
        ("DefaultRedirectURI",),
        on=("CallbackURLs",),
        when=lambda client: client.get("DefaultRedirectURI") not in list_or_empty(client.get("CallbackURLs")),
        reason="it must be one of the CallbackURLs",
        evidence="UpdateUserPoolClient reference",
    ),
)
