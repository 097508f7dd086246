"""Severity rules for identity and authentication settings. See `grants` for policy documents."""

from __future__ import annotations

from typing import Final

from driftwarden.compare.severity.rule import (
    BuiltinRule,
    becomes,
    becomes_set,
    becomes_unset,
    changes_from,
    increases,
    is_changed,
    is_replaced,
    match_any,
)
from driftwarden.core.model import SeverityLevel

RULES: Final = (
    BuiltinRule(
        id="A-BOUND",
        types="IAM::Role IAM::User",
        paths="PermissionsBoundary",
        when=match_any(becomes_unset, is_replaced),
        level=SeverityLevel.HIGH,
        reason="the permissions boundary was removed or replaced",
    ),
    BuiltinRule(
        id="A-SESS",
        types="IAM::Role",
        paths="MaxSessionDuration",
        when=increases,
        level=SeverityLevel.LOW,
        reason="role sessions last longer",
    ),
    BuiltinRule(
        id="A-KEY",
        types="IAM::AccessKey",
        paths="Status",
        when=becomes("Active"),
        level=SeverityLevel.HIGH,
        reason="an inactive access key was activated",
    ),
    BuiltinRule(
        id="A-GROUP",
        types="IAM::UserToGroupAddition IAM::Group IAM::User",
        paths="Users.* Groups.*",
        when=match_any(becomes_set, is_replaced),
        level=SeverityLevel.HIGH,
        reason="a user gains the group's permissions",
    ),
    BuiltinRule(
        id="A-OIDC",
        types="IAM::OIDCProvider",
        paths="ClientIdList.* ThumbprintList.* Url",
        when=match_any(becomes_set, is_replaced),
        level=SeverityLevel.HIGH,
        reason="another issuer or audience is trusted",
    ),
    BuiltinRule(
        id="A-INSTP",
        types="EC2::Instance IAM::InstanceProfile",
        paths="IamInstanceProfile Roles.*",
        when=is_changed,
        level=SeverityLevel.HIGH,
        reason="the instance has the permissions of another role",
        symmetric=True,
    ),
    BuiltinRule(
        id="I-MFA",
        types="Cognito::UserPool",
        paths="MfaConfiguration",
        when=becomes("OFF"),
        level=SeverityLevel.HIGH,
        reason="MFA is not required",
        controls="Cognito.5",
    ),
    BuiltinRule(
        id="I-MFA",
        types="Cognito::UserPool",
        paths="MfaConfiguration",
        when=changes_from("ON"),
        level=SeverityLevel.MEDIUM,
        reason="MFA is not required",
        controls="Cognito.5",
    ),
    BuiltinRule(
        id="I-PWD",
        types="Cognito::UserPool",
        paths="Policies.PasswordPolicy.**",
        when=is_changed,
        level=SeverityLevel.MEDIUM,
        reason="weaker passwords may be accepted",
        controls="Cognito.3 IAM.7",
        symmetric=True,
    ),
    BuiltinRule(
        id="I-THREAT",
        types="Cognito::UserPool",
        paths="UserPoolAddOns.AdvancedSecurityMode",
        when=changes_from("ENFORCED"),
        level=SeverityLevel.MEDIUM,
        reason="threat protection is not enforced",
        controls="Cognito.1",
    ),
    BuiltinRule(
        id="I-TRIG",
        types="Cognito::UserPool",
        paths="LambdaConfig.**",
        when=is_changed,
        level=SeverityLevel.HIGH,
        reason="different Lambda triggers control sign-in",
        symmetric=True,
    ),
    BuiltinRule(
        id="I-APIKEY",
        types="AppSync::ApiKey",
        paths="Expires",
        when=increases,
        level=SeverityLevel.MEDIUM,
        reason="the API key expires later",
    ),
)
