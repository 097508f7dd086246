"""Amazon Cognito user pools."""

from collections.abc import Iterator
from typing import Any

from driftwarden.core.model import UNKNOWN, ResourceState
from driftwarden.resources.services.cognito.children import USER_POOL_CHILDREN
from driftwarden.resources.services.cognito.dependencies import INITIAL_PASSWORD_POLICY, POOL_DEPENDENCIES
from driftwarden.resources.services.cognito.mfa_writes import MFA_AFTER_POOL, MFA_BEFORE_POOL, MFA_WRITES
from driftwarden.resources.services.cognito.pool_writes import UPDATE_POOL
from driftwarden.resources.spec.attached_values import attached_by, build_web_acl_call, build_web_acl_field
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.citations import LIVE_DEFAULT, RECORDED
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.controllers import accept_copy_of
from driftwarden.resources.spec.converters import non_empty, tag_map
from driftwarden.resources.spec.iam_actions import KEY_GRANT, KEY_USE
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import MatchByField, SiblingLookup, refers_to
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.warnings import RevertWarning, becomes
from driftwarden.resources.spec.watched import WatchedField
from driftwarden.resources.spec.writes import TagWrite

_FEDERATION_ATTRIBUTE = "identities"
_RECOVERY = [{"Priority": 1, "Name": "verified_email"}, {"Priority": 2, "Name": "verified_phone_number"}]


def _list_enabled_factors(response: dict[str, Any]) -> list[str]:
    """List the factors in a GetUserPoolMfaConfig response. Only software tokens have an `Enabled` flag."""
    factors = {
        "SMS_MFA": "SmsMfaConfiguration" in response,
        "SOFTWARE_TOKEN_MFA": get_path(response, "SoftwareTokenMfaConfiguration.Enabled") is True,
        "EMAIL_OTP": "EmailMfaConfiguration" in response,
    }
    return [name for name, enabled in factors.items() if enabled]


_TAGS = TagWrite("TagResource", "UntagResource", {"ResourceArn": "{main.Arn}"}, serialize_tags=tag_map)


def _is_standard_attribute(attribute: Any) -> bool:
    """Match an attribute that every pool has. The name of an added one has a prefix, such as `custom:`."""
    name = str(get_path(attribute, "Name"))
    return ":" not in name and name != _FEDERATION_ATTRIBUTE


def _find_cognito_attributes(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    """Cognito adds the standard attributes, and one more to a pool that has an identity provider."""
    yield _is_standard_attribute
    for provider in stack.find_by_type("AWS::Cognito::UserPoolIdentityProvider"):
        if refers_to(provider.properties.get("UserPoolId"), record):
            yield MatchByField("Name", _FEDERATION_ATTRIBUTE)


def _watch_domain(path: str) -> WatchedField:
    owned_by = attached_by("AWS::Cognito::UserPoolDomain", "UserPoolId", "Domain")
    return WatchedField(path, empty="", owned_by=owned_by, set_by=("CreateUserPoolDomain",))


def _build_copy(path: str, **options: Any) -> Prop:
    """Declare a value that Cognito also returns at another path. `options` are as in `Prop`."""
    return Prop(controlled_by=accept_copy_of(path), survives_deploy=True, evidence=RECORDED, **options)


def _is_registration_off(settings: Any) -> bool:
    """Match dynamic client registration that is off, as when Cognito starts to return the setting."""
    return str(settings.get("EnableStatus")).upper() == "DISABLED"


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
        build_web_acl_call("{Arn}", "cognito-idp:GetWebACLForResource"),
    ),
    children=USER_POOL_CHILDREN,
    derived_from={
        "EmailVerificationMessage": ("VerificationMessageTemplate",),
        "EmailVerificationSubject": ("VerificationMessageTemplate",),
        "SmsVerificationMessage": ("VerificationMessageTemplate",),
        "WebAuthnFactorConfiguration": ("EnabledMfas", "MfaConfiguration"),
    },
    non_schema_fields={
        "AcrConfiguration": WatchedField("AcrConfiguration"),
        "CustomDomain": _watch_domain("CustomDomain"),
        "DcrConfiguration": WatchedField("DcrConfiguration", empty={}, is_automatic=_is_registration_off),
        "Domain": _watch_domain("Domain"),
        "EmailMagicLinkMfaConfiguration": WatchedField(
            "mfa.EmailMagicLinkMfaConfiguration", empty={}, derived_from=("EnabledMfas", "MfaConfiguration")
        ),
        "WebAclArn": build_web_acl_field("firewall"),
    },
    properties={
        "AccountRecoverySetting": Prop(
            empty={}, initial_value={"RecoveryMechanisms": _RECOVERY}, write=UPDATE_POOL, evidence=RECORDED
        ),
        "AdminCreateUserConfig": Prop(empty={}, write=UPDATE_POOL),
        "AdminCreateUserConfig.AllowAdminCreateUserOnly": Prop(initial_value=False, evidence=RECORDED),
        "AdminCreateUserConfig.UnusedAccountValidityDays": Prop(
            unreadable_reason="Cognito returns the password policy's validity period instead",
            evidence="AdminCreateUserConfigType reference: no longer in use",
        ),
        "AliasAttributes": Prop(empty=[]),
        "AutoVerifiedAttributes": Prop(empty=[], write=UPDATE_POOL, never_defaulted=True, evidence=RECORDED),
        "DeletionProtection": Prop(
            empty="INACTIVE",
            write=UPDATE_POOL,
            warn=RevertWarning("deletion protection is disabled", becomes("INACTIVE"), restates=("D-DEL",)),
        ),
        "DeviceConfiguration": Prop(
            empty={}, enabled_by_presence=True, write=UPDATE_POOL, never_defaulted=True, evidence=RECORDED
        ),
        "EmailAuthenticationMessage": Prop(
            response_path="mfa.EmailMfaConfiguration.Message", empty="", write=MFA_WRITES
        ),
        "EmailAuthenticationSubject": Prop(
            response_path="mfa.EmailMfaConfiguration.Subject", empty="", write=MFA_WRITES
        ),
        "EmailConfiguration": Prop(
            empty={}, write=UPDATE_POOL, effect="the sender of messages to users changes"
        ),
        "EmailConfiguration.EmailSendingAccount": Prop(initial_value="COGNITO_DEFAULT", evidence=RECORDED),
        "EmailConfiguration.ReplyToEmailAddress": Prop(never_defaulted=True, evidence=RECORDED),
        "EmailVerificationMessage": _build_copy(
            "VerificationMessageTemplate.EmailMessage", empty="", write=UPDATE_POOL
        ),
        "EmailVerificationSubject": _build_copy(
            "VerificationMessageTemplate.EmailSubject", empty="", write=UPDATE_POOL
        ),
        "EnabledMfas": Prop(_list_enabled_factors, response_path="mfa", write=MFA_WRITES),
        "IssuerConfiguration": Prop(write=UPDATE_POOL, warn="the token issuer changes"),
        "KeyConfiguration": Prop(
            # As in the update handler.
            dependent_actions=(
                *KEY_USE,
                *KEY_GRANT,
                "kms:Encrypt",
                "kms:GenerateDataKeyWithoutPlaintext",
                "kms:ReEncryptFrom",
                "kms:ReEncryptTo",
            ),
            write=UPDATE_POOL,
            warn="the pool's encryption key changes",
        ),
        "LambdaConfig": Prop(
            empty={}, write=UPDATE_POOL, effect="the Lambda triggers for sign-up and sign-in change"
        ),
        "LambdaConfig.PreTokenGeneration": _build_copy("LambdaConfig.PreTokenGenerationConfig.LambdaArn"),
        "LambdaConfig.PreTokenGenerationConfig.LambdaArn": _build_copy("LambdaConfig.PreTokenGeneration"),
        "MfaConfiguration": Prop(
            empty="OFF",
            default="OFF",
            write=MFA_WRITES,
            warn=RevertWarning(
                "users can sign in without a second factor", becomes("OFF", "OPTIONAL"), restates=("I-MFA",)
            ),
            evidence="Terraform's aws_cognito_user_pool: mfa_configuration",
        ),
        "Policies": Prop(empty={}, write=UPDATE_POOL, effect="password and sign-in requirements change"),
        "Policies.PasswordPolicy": Prop(initial_value=INITIAL_PASSWORD_POLICY, evidence=RECORDED),
        "Policies.SignInPolicy.AllowedFirstAuthFactors": Prop(initial_value=["PASSWORD"], evidence=RECORDED),
        "Schema": Prop(
            non_empty(),
            response_path="SchemaAttributes",
            kind=ComparisonKind.AT_LEAST,
            initial_value=UNKNOWN,
            refuse="user attributes cannot be changed or removed",
            evidence=RECORDED,
            owned_by=_find_cognito_attributes,
        ),
        "Schema.*.Name": Prop(kind=ComparisonKind.CUSTOM_NAME, evidence="SchemaAttributeType reference"),
        "SmsAuthenticationMessage": Prop(empty="", write=UPDATE_POOL),
        "SmsConfiguration": Prop(
            empty={}, write=UPDATE_POOL, effect="the sender of messages to users changes"
        ),
        "SmsVerificationMessage": _build_copy(
            "VerificationMessageTemplate.SmsMessage", empty="", write=UPDATE_POOL
        ),
        "UserAttributeUpdateSettings": Prop(empty={}, write=UPDATE_POOL),
        "UserPoolAddOns": Prop(empty={}, write=UPDATE_POOL),
        "UserPoolAddOns.AdvancedSecurityMode": Prop(initial_value="OFF", evidence=RECORDED),
        "UserPoolName": Prop(response_path="Name", write=UPDATE_POOL, request_path="PoolName"),
        "UserPoolTags": Prop(tag_map, empty={}, write=_TAGS),
        "UserPoolTier": Prop(
            empty="ESSENTIALS",
            earlier_defaults=("LITE",),
            write=UPDATE_POOL,
            evidence="aws-cdk issue 36023: pools from before November 2024 are LITE",
        ),
        "UsernameAttributes": Prop(empty=[]),
        "UsernameConfiguration": Prop(empty={}),
        "VerificationMessageTemplate": Prop(empty={}, write=UPDATE_POOL),
        "VerificationMessageTemplate.DefaultEmailOption": Prop(
            initial_value="CONFIRM_WITH_CODE", evidence=LIVE_DEFAULT
        ),
        "VerificationMessageTemplate.EmailMessage": _build_copy("EmailVerificationMessage"),
        "VerificationMessageTemplate.EmailSubject": _build_copy("EmailVerificationSubject"),
        "VerificationMessageTemplate.SmsMessage": _build_copy("SmsVerificationMessage"),
        "WebAuthnFactorConfiguration": Prop(
            response_path="mfa.WebAuthnConfiguration.FactorConfiguration", write=MFA_WRITES
        ),
        "WebAuthnRelyingPartyID": Prop(
            response_path="mfa.WebAuthnConfiguration.RelyingPartyId", empty="", write=MFA_WRITES
        ),
        "WebAuthnUserVerification": Prop(
            response_path="mfa.WebAuthnConfiguration.UserVerification", empty="", write=MFA_WRITES
        ),
    },
    dependencies=POOL_DEPENDENCIES,
    writes=(MFA_BEFORE_POOL, UPDATE_POOL, MFA_AFTER_POOL, _TAGS),
    has_data=True,
)
