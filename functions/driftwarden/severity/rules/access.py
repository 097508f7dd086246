"""Severity rules for identity and authentication settings. See `grants` for policy documents."""

from __future__ import annotations

from typing import Final

from driftwarden.model import Level
from driftwarden.severity.rule import Rule, becomes, came, changed, either, gone, higher, leaves, replaced

RULES: Final = (
    Rule(
        id="A-BOUND",
        types="IAM::Role IAM::User",
        paths="PermissionsBoundary",
        when=either(gone, replaced),
        level=Level.HIGH,
        reason="the permissions boundary was removed or replaced",
    ),
    Rule(
        id="A-SESS",
        types="IAM::Role",
        paths="MaxSessionDuration",
        when=higher,
        level=Level.LOW,
        reason="role sessions last longer",
    ),
    Rule(
        id="A-KEY",
        types="IAM::AccessKey",
        paths="Status",
        when=becomes("Active"),
        level=Level.HIGH,
        reason="an inactive access key was activated",
    ),
    Rule(
        id="A-GROUP",
        types="IAM::UserToGroupAddition IAM::Group IAM::User",
        paths="Users.* Groups.*",
        when=either(came, replaced),
        level=Level.HIGH,
        reason="a user gains the group's permissions",
    ),
    Rule(
        id="A-OIDC",
        types="IAM::OIDCProvider",
        paths="ClientIdList.* ThumbprintList.* Url",
        when=either(came, replaced),
        level=Level.HIGH,
        reason="another issuer or audience is trusted",
    ),
    Rule(
        id="A-INSTP",
        types="EC2::Instance IAM::InstanceProfile",
        paths="IamInstanceProfile Roles.*",
        when=changed,
        level=Level.HIGH,
        reason="the instance role changed",
        both_ways=True,
    ),
    Rule(
        id="I-MFA",
        types="Cognito::UserPool",
        paths="MfaConfiguration",
        when=becomes("OFF"),
        level=Level.HIGH,
        reason="MFA is not required",
        controls="Cognito.5",
    ),
    Rule(
        id="I-MFA",
        types="Cognito::UserPool",
        paths="MfaConfiguration",
        when=leaves("ON"),
        level=Level.MEDIUM,
        reason="MFA is not required",
        controls="Cognito.5",
    ),
    Rule(
        id="I-PWD",
        types="Cognito::UserPool",
        paths="Policies.PasswordPolicy.**",
        when=changed,
        level=Level.MEDIUM,
        reason="the password policy changed",
        controls="Cognito.3 IAM.7",
        both_ways=True,
    ),
    Rule(
        id="I-THREAT",
        types="Cognito::UserPool",
        paths="UserPoolAddOns.AdvancedSecurityMode",
        when=leaves("ENFORCED"),
        level=Level.MEDIUM,
        reason="threat protection is not enforced",
        controls="Cognito.1",
    ),
    Rule(
        id="I-TRIG",
        types="Cognito::UserPool",
        paths="LambdaConfig.**",
        when=changed,
        level=Level.HIGH,
        reason="the authentication Lambda triggers changed",
        both_ways=True,
    ),
    Rule(
        id="I-APIKEY",
        types="AppSync::ApiKey",
        paths="Expires",
        when=higher,
        level=Level.MEDIUM,
        reason="the API key expires later",
    ),
)
