"""Comparison rules for the Cognito types that Cloud Control reads."""

from functools import partial
from typing import Any

from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.core.property_paths import get_value, replace_value
from driftwarden.resources.services.cognito.children import CLIENT_SECRETS
from driftwarden.resources.services.cognito.dependencies import (
    CLIENT_DEPENDENCIES,
    get_initial_validity,
    resolve_validity_units,
)
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.citations import BUG_REPORT, LIVE_REVERT, RECORDED, TEMPLATE_REFERENCE
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList
from driftwarden.resources.spec.controllers import ControlledValue
from driftwarden.resources.spec.prop import TERRAFORM_SET, Prop
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler
from driftwarden.resources.spec.warnings import RevertWarning

USER_POOL_RESOURCE_SERVER = ResourceType(
    name="AWS::Cognito::UserPoolResourceServer", properties={"Scopes": TERRAFORM_SET}
)


USER_POOL_USER = ResourceType(
    name="AWS::Cognito::UserPoolUser",
    properties={
        "UserAttributes": Prop(
            kind=ComparisonKind.AT_LEAST, evidence="a recorded response also contains `sub`"
        ),
    },
)


def _build_validity_prop(token: str) -> Prop:
    return Prop(
        initial_value=partial(get_initial_validity, token),
        never_defaulted=True,
        inherited_from=("TokenValidityUnits",),
        evidence=TEMPLATE_REFERENCE,
    )


USER_POOL_CLIENT = ParentType(
    name="AWS::Cognito::UserPoolClient",
    service="cognito-idp",
    children=(CLIENT_SECRETS,),
    properties={
        "AccessTokenValidity": _build_validity_prop("AccessToken"),
        "AllowedOAuthFlowsUserPoolClient": Prop(initial_value=False, evidence=TEMPLATE_REFERENCE),
        "AuthSessionValidity": Prop(initial_value=3, evidence=RECORDED),
        "EnableTokenRevocation": Prop(
            initial_value=True,
            earlier_defaults=(False,),
            evidence='Cognito Developer Guide, "Revoking tokens": on for new clients, but not older ones',
        ),
        "ExplicitAuthFlows": Prop(never_defaulted=True, evidence=RECORDED),
        "IdTokenValidity": _build_validity_prop("IdToken"),
        "PreventUserExistenceErrors": Prop(initial_value="LEGACY", evidence=TEMPLATE_REFERENCE),
        "RefreshTokenRotation": Prop(
            initial_value={"Feature": "DISABLED", "RetryGracePeriodSeconds": 0},
            evidence="terraform-provider-aws pull request 47374: omitted, or this once it is turned off",
        ),
        "RefreshTokenValidity": _build_validity_prop("RefreshToken"),
        "SupportedIdentityProviders": Prop(never_defaulted=True, evidence=RECORDED),
        "TokenValidityUnits": Prop(
            controlled_by=resolve_validity_units,
            survives_deploy=True,
            evidence="UpdateUserPoolClient reference",
        ),
    },
    dependencies=CLIENT_DEPENDENCIES,
    update_handler=UpdateHandler(reset_values={"RefreshTokenValidity": 30}, evidence=LIVE_REVERT),
)


IDENTITY_POOL_ROLE_ATTACHMENT = ResourceType(
    name="AWS::Cognito::IdentityPoolRoleAttachment",
    properties={
        "RoleMappings.*.RulesConfiguration.Rules": Prop(
            kind=ComparisonKind.ORDERED, evidence="RulesConfigurationType reference"
        )
    },
)


def _resolve_encryption_certificate(value: ControlledValue) -> Any:
    """Expect the SAML encryption certificate that Cognito issues itself."""
    path = ("ActiveEncryptionCertificate",)
    return replace_value(value.expected, path, get_value(value.actual, path))


USER_POOL_IDENTITY_PROVIDER = ResourceType(
    name="AWS::Cognito::UserPoolIdentityProvider",
    # Cognito adds the endpoints that it finds in the metadata.
    reset_whole=("ProviderDetails",),
    properties={
        "AttributeMapping": Prop(initial_value=UNKNOWN, evidence=RECORDED),
        "ProviderDetails": Prop(
            controlled_by=_resolve_encryption_certificate, survives_deploy=True, evidence=BUG_REPORT
        ),
    },
)


IDENTITY_POOL = ResourceType(
    name="AWS::Cognito::IdentityPool",
    properties={
        "DeveloperProviderName": Prop(
            refuse=RevertWarning(
                "Cognito keeps the first developer provider name that a pool gets",
                lambda desired, live: live not in (ABSENT, "", desired),
            ),
            evidence="CreateIdentityPool reference",
        )
    },
    update_handler=UpdateHandler(reset_values={"AllowClassicFlow": False}, evidence=LIVE_REVERT),
    has_data=True,
)

LOG_DELIVERY = ResourceType(
    name="AWS::Cognito::LogDeliveryConfiguration",
    properties={
        "LogConfigurations": Prop(
            kind=KeyedList(("EventSource",)), evidence="LogConfigurationType reference"
        ),
    },
)
