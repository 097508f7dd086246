"""Severity rules for identity and authentication settings. See `grants` for policy documents."""

from __future__ import annotations

from typing import Final

from driftwarden.core.severity import SeverityLevel
from driftwarden.severity import triggers
from driftwarden.severity.rule import BuiltinRule

RULES: Final = (
    BuiltinRule(
        id="A-BOUND",
        types="IAM::Role IAM::User",
        paths="PermissionsBoundary",
        when=triggers.loses_value,
        level=SeverityLevel.HIGH,
        title="the permissions boundary was removed or replaced",
    ),
    BuiltinRule(
        id="A-SESS",
        types="IAM::Role",
        paths="MaxSessionDuration",
        when=triggers.increases,
        level=SeverityLevel.LOW,
        title="role sessions last longer",
    ),
    BuiltinRule(
        id="A-KEY",
        types="IAM::AccessKey",
        paths="Status",
        when=triggers.becomes("Active"),
        level=SeverityLevel.HIGH,
        title="an inactive access key was activated",
    ),
    BuiltinRule(
        id="A-GROUP",
        types="IAM::UserToGroupAddition IAM::Group IAM::User",
        paths="Users.* Groups.*",
        when=triggers.gains_value,
        level=SeverityLevel.HIGH,
        title="a user gains the group's permissions",
    ),
    BuiltinRule(
        id="A-OIDC",
        types="IAM::OIDCProvider",
        paths="ClientIdList.* ThumbprintList.* Url",
        when=triggers.gains_value,
        level=SeverityLevel.HIGH,
        title="another issuer or audience is trusted",
    ),
    BuiltinRule(
        id="A-IDP",
        types="IAM::SAMLProvider Cognito::UserPoolIdentityProvider RolesAnywhere::TrustAnchor",
        paths="SamlMetadataDocument ProviderDetails Source",
        when=triggers.undirected(triggers.is_changed, "no provider is safer by its name"),
        level=SeverityLevel.HIGH,
        title="another identity provider may be trusted",
    ),
    BuiltinRule(
        id="A-ATTACH",
        types="IAM::ManagedPolicy IAM::Policy EKS::AccessEntry Cognito::IdentityPoolRoleAttachment "
        "Cognito::UserPoolGroup RolesAnywhere::Profile",
        paths="Roles Users Groups AccessPolicies KubernetesGroups RoleMappings RoleArn RoleArns",
        when=triggers.gains_value,
        level=SeverityLevel.HIGH,
        title="a principal gains permissions",
    ),
    BuiltinRule(
        id="A-ADMIN",
        types="EKS::AccessEntry",
        paths="AccessPolicies.*.PolicyArn",
        when=triggers.gains_substring("/amazoneksclusteradminpolicy"),
        level=SeverityLevel.CRITICAL,
        title="administrator access is granted",
    ),
    BuiltinRule(
        id="A-PRINCIPAL",
        types="*",
        paths="**.*Principal **.*Principals **.*PrincipalArn **.*PrincipalIdentifier **.SshPublicKeys",
        when=triggers.gains_value,
        level=SeverityLevel.HIGH,
        title="another principal or key gets access",
    ),
    BuiltinRule(
        id="A-ROLE",
        types="*",
        paths="**.*RoleArn **.*RoleARN **.*ExecutionRole **.ServiceRole **.IamInstanceProfile IamRoles",
        when=triggers.undirected(triggers.gains_value, "a role's permissions are not read"),
        level=SeverityLevel.HIGH,
        title="the resource has the permissions of another role",
    ),
    BuiltinRule(
        id="A-INSTP",
        types="EC2::Instance IAM::InstanceProfile",
        paths="IamInstanceProfile Roles.*",
        when=triggers.undirected(triggers.gains_value, "a role's permissions are not read"),
        level=SeverityLevel.HIGH,
        title="the instance has the permissions of another role",
    ),
    BuiltinRule(
        id="I-MFA",
        types="Cognito::UserPool",
        paths="MfaConfiguration",
        when=triggers.becomes("OFF") | triggers.changes_from("ON"),
        level=SeverityLevel.HIGH,
        title="MFA is not required",
        controls="Cognito.5",
    ),
    BuiltinRule(
        id="I-PWD",
        types="Cognito::UserPool",
        paths="**.PasswordPolicy.Require* **.PasswordPolicy.MinimumLength **.PasswordHistorySize",
        when=triggers.turns_off | triggers.decreases | triggers.becomes_unset,
        level=SeverityLevel.MEDIUM,
        title="weaker passwords are accepted",
        controls="Cognito.3 IAM.7",
    ),
    BuiltinRule(
        id="I-THREAT",
        types="Cognito::UserPool",
        paths="UserPoolAddOns.AdvancedSecurityMode",
        when=triggers.changes_from("ENFORCED"),
        level=SeverityLevel.MEDIUM,
        title="threat protection is not enforced",
        controls="Cognito.1",
    ),
    BuiltinRule(
        id="I-TRIG",
        types="Cognito::UserPool",
        paths="LambdaConfig.**",
        when=triggers.undirected(triggers.is_changed, "code cannot be ranked"),
        level=SeverityLevel.HIGH,
        title="different Lambda triggers control sign-in",
    ),
    BuiltinRule(
        id="I-APIKEY",
        types="AppSync::ApiKey",
        paths="Expires",
        when=triggers.increases,
        level=SeverityLevel.MEDIUM,
        title="the API key expires later",
    ),
)
