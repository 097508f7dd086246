"""Classify IAM policy changes by the access that they add or remove.

`recorded` holds the expected statements. `find_uncovered(a, b)` returns what `a` applies to and `b` does not,
so `added` is the access that only the live policy allows.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import filterfalse
from typing import Any, Final

from driftwarden.compare.severity.access_levels import AccessLevel, find_access_level
from driftwarden.compare.severity.escalation import classify_new_escalation
from driftwarden.compare.severity.policies import (
    Statement,
    applies_to_all_resources,
    extract_statements,
    find_uncovered,
    get_actions,
    get_principals,
    has_wildcard_principal,
    is_allow,
    is_public,
    iter_conditions,
    restricts_callers,
)
from driftwarden.compare.severity.rule import build_severity
from driftwarden.compare.severity.values import is_unset
from driftwarden.core.difference import Difference
from driftwarden.core.model import Path, Properties, Severity, SeverityLevel
from driftwarden.core.severity import LEAKED_KEY_RULE

_TRUST_POLICY: Final = "AssumeRolePolicyDocument"
_OPEN_WITHOUT_POLICY: Final = frozenset(
    {"AWS::EC2::VPCEndpoint", "AWS::EFS::FileSystem", "AWS::RolesAnywhere::Profile", "AWS::Transfer::User"}
)
"""Types that are unrestricted without a policy (see ModifyVpcEndpoint, DeleteFileSystemPolicy,
and the session policies of CreateProfile and CreateUser).
"""
_POLICY_PROPERTY: Final = re.compile(r"(?:FileSystem|Session)?Policy(?:Document)?|ManagedPolicyArns")
"""The properties that hold a policy, such as `PolicyDocument` or `SessionPolicy`."""
_PUBLIC_CONTROLS: Final = {
    "AWS::SQS::QueuePolicy": "SQS.3",
    "AWS::SNS::TopicPolicy": "SNS.4",
    "AWS::KMS::Key": "KMS.5",
    "AWS::Lambda::Permission": "Lambda.1",
}
_SOURCE_CONDITION_KEYS: Final = frozenset({"aws:sourcearn", "aws:sourceaccount"})
_TRUST_CONDITION_KEYS: Final = _SOURCE_CONDITION_KEYS | {"sts:externalid", "aws:multifactorauthpresent"}
_AUDIT_SERVICES: Final = frozenset(
    f"{name}.amazonaws.com" for name in ("cloudtrail", "config", "delivery.logs", "guardduty")
)
_RESTRICTIVE_POLICY_NAME: Final = re.compile("deny|quarantine|guardrail|mfa", re.IGNORECASE)
"""A managed policy's statements are not read, so only its name can show that it restricts."""
_QUARANTINE_POLICY: Final = re.compile(r":aws:policy/AWSCompromisedKeyQuarantine(?:V\d+)?$")
"""AWS attaches these when it finds that credentials are exposed (AWS Managed Policy Reference)."""
_LEAKED_KEY: Final = build_severity(
    LEAKED_KEY_RULE, SeverityLevel.HIGH, "an access key has leaked: this is AWS's quarantine policy"
)
_USER_POLICY: Final = build_severity(
    "A-USERPOL", SeverityLevel.HIGH, "permissions are attached directly to a user", "IAM.2 CIS-1.14"
)
_ADMIN: Final = build_severity(
    "A-ADMIN", SeverityLevel.CRITICAL, "administrator access is granted", "IAM.1 CIS-1.15"
)
_ESCALATION: Final = build_severity("A-ESC", SeverityLevel.CRITICAL, "the policy allows privilege escalation")
_SCOPED_ESCALATION: Final = replace(_ESCALATION, level=SeverityLevel.HIGH)
_DATA_ACCESS: Final = build_severity("A-DATA", SeverityLevel.HIGH, "data can be read from any resource")
_SERVICE_WILDCARD: Final = build_severity(
    "A-SVCWILD", SeverityLevel.HIGH, "all actions of a service are allowed", "IAM.21"
)
_PLAIN_HTTP: Final = build_severity(
    "P-S3-TLS", SeverityLevel.MEDIUM, "unencrypted HTTP requests are allowed", "S3.5 CIS-2.1.1"
)
_CONFUSED_DEPUTY: Final = build_severity(
    "P-RES-SVC", SeverityLevel.HIGH, "a source restriction was removed (confused deputy risk)", "Lambda.1"
)
_BUCKET_ADMIN: Final = build_severity(
    "P-S3-POL-X", SeverityLevel.HIGH, "a new principal can change bucket permissions", "S3.6"
)
_WIDER_RESOURCE_POLICY: Final = build_severity(
    "P-RES-X", SeverityLevel.HIGH, "the resource policy grants additional access"
)
_RESOURCE_METADATA: Final = build_severity("P-RES-X", SeverityLevel.MEDIUM, "more metadata can be listed")
_LOCKOUT: Final = build_severity("A-LOCKOUT", SeverityLevel.HIGH, "the policy denies everyone all access")
_LOG_DELIVERY: Final = build_severity(
    "L-DELIVERY", SeverityLevel.HIGH, "audit logs may no longer be delivered"
)
_PUBLIC_WRITE: Final = build_severity(
    "P-S3-POL-W", SeverityLevel.CRITICAL, "the bucket is publicly writable", "S3.3"
)
_PUBLIC_READ: Final = build_severity(
    "P-S3-POL-R", SeverityLevel.CRITICAL, "the bucket is publicly readable", "S3.2"
)
_PUBLIC_POLICY: Final = build_severity(
    "P-RES-PUB", SeverityLevel.CRITICAL, "the resource policy allows public access"
)
_TRUSTS_ANYONE: Final = build_severity("A-TRUST-ANY", SeverityLevel.CRITICAL, "anyone can assume this role")
_TRUSTS_MATCHING: Final = build_severity(
    "A-TRUST-ANY", SeverityLevel.HIGH, "anyone who meets the condition can assume this role"
)
_TRUSTS_FEDERATED: Final = build_severity(
    "A-TRUST-OIDC", SeverityLevel.CRITICAL, "additional federated identities can assume this role"
)
_TRUST_CONDITION: Final = build_severity(
    "A-TRUST-COND", SeverityLevel.HIGH, "a trust policy condition was removed"
)
_TRUSTS_ACCOUNT: Final = build_severity(
    "A-TRUST-ACC", SeverityLevel.HIGH, "another account or service can assume this role"
)
_POWER_USER: Final = build_severity("A-POWER", SeverityLevel.HIGH, "power user access is granted")
_NARROWER: Final = build_severity(
    "A-NARROW", SeverityLevel.LOW, "fewer permissions than deployed: may break the application"
)
_REMOVED_DENY: Final = build_severity(
    "A-DENY", SeverityLevel.HIGH, "a policy restriction was removed or weakened"
)
_WIDER: Final = build_severity("A-WIDE", SeverityLevel.HIGH, "additional permissions are granted")
_GRANTS: Final = {
    AccessLevel.METADATA: build_severity("A-WIDE", SeverityLevel.MEDIUM, "more metadata can be listed"),
    AccessLevel.READ: replace(_WIDER, reason="more data can be read"),
    AccessLevel.WRITE: replace(_WIDER, reason="more write actions are allowed"),
    AccessLevel.PERMISSIONS: replace(_WIDER, reason="permissions can be managed or passed on"),
    AccessLevel.UNKNOWN: _WIDER,
}
_MANAGED_POLICY_RULES: Final = {
    "AdministratorAccess": _ADMIN,
    "IAMFullAccess": _ADMIN,
    "PowerUserAccess": _POWER_USER,
    # These allow `iam:PutRolePolicy` or `sso:CreateAccountAssignment` on all resources.
    "AdministratorAccess-Amplify": _ESCALATION,
    "AWSSSOMasterAccountAdministrator": _ESCALATION,
    "AWSSSOMemberAccountAdministrator": _ESCALATION,
}
"""By the name of an AWS managed policy."""


def classify_policies(resource_type: str, path: Path, before: Any, after: Any) -> list[Severity] | None:
    """Classify the differences between the policy statements in two values.

    Returns:
        The severities. An empty list if the statements are equivalent, or None if neither value contains a
        statement.
    """
    recorded = extract_statements(before)
    live = extract_statements(after)
    if not recorded and not live:
        # A masked policy may have had a Deny, so its removal is rated as if it did.
        is_secret_policy = before == "***" and path and _POLICY_PROPERTY.fullmatch(str(path[-1]))
        if is_secret_policy and is_unset(after):
            return [_REMOVED_DENY]
        return None
    if not live and resource_type in _OPEN_WITHOUT_POLICY:
        return [_REMOVED_DENY]
    added = find_uncovered(filter(is_allow, live), filter(is_allow, recorded))
    if path and path[0] == _TRUST_POLICY:
        severities = [*_classify_trust_policy(recorded, added)]
    elif any("Principal" in statement or "NotPrincipal" in statement for statement in (*recorded, *live)):
        severities = [
            *_classify_resource_policy(resource_type, recorded, added),
            *_classify_blocked_access(recorded, live),
        ]
    else:
        severities = [*_classify_identity_policy(resource_type, recorded, live, added)]
    severities += _classify_removed_denies(recorded, live)
    if severities:
        return severities
    if find_uncovered(recorded, live) or find_uncovered(live, recorded):
        return [_NARROWER]
    return []


def classify_managed_policies(resource_type: str, change: Difference) -> list[Severity]:
    """Classify the differences between two lists of managed policy ARNs."""
    recorded = _to_string_set(change.expected)
    live = _to_string_set(change.live)
    # A change can be one element. Its `parent` has the whole list, which shows what the policy replaced.
    detached = recorded - _to_string_set((change.parent or change).live)
    severities = []
    for arn in live - recorded:
        name = arn.rsplit("/", 1)[-1]
        if _QUARANTINE_POLICY.search(arn):
            severities.append(_LEAKED_KEY)
        elif any(_includes_policy(wider, arn) for wider in detached):
            severities.append(_NARROWER)
        elif name in _MANAGED_POLICY_RULES:
            severities.append(_MANAGED_POLICY_RULES[name])
        elif resource_type == "AWS::IAM::User":
            severities.append(_USER_POLICY)
        else:
            severities.append(_WIDER)

    removed = recorded - live
    removed_names = (arn.rsplit("/", 1)[-1] for arn in removed)
    is_unrestricted = bool(recorded) and not live and resource_type in _OPEN_WITHOUT_POLICY
    if is_unrestricted or any(map(_RESTRICTIVE_POLICY_NAME.search, removed_names)):
        severities.append(_REMOVED_DENY)
    if removed and not severities:
        return [_NARROWER]
    return severities


def _includes_policy(wide: str, narrow: str) -> bool:
    """Return whether an AWS managed policy allows all that another policy does, judging by their ARNs."""
    is_full_version = ":aws:policy/" in wide and wide == re.sub(r"ReadOnly(Access)?$", "FullAccess", narrow)
    return is_full_version or wide.endswith(":aws:policy/AdministratorAccess")


def classify_first_policy(resource_type: str, change: Difference, declared: Properties) -> list[Severity]:
    """Rate a policy as stricter if the resource had none and was unrestricted. Otherwise return nothing."""
    if resource_type not in _OPEN_WITHOUT_POLICY or not _POLICY_PROPERTY.fullmatch(str(change.path[0])):
        return []
    policies = [change.expected, *(declared[name] for name in declared if _POLICY_PROPERTY.fullmatch(name))]
    statements = extract_statements(change.live)
    is_unsafe = any(
        is_public(item) or (not is_allow(item) and _denies_everything(item)) for item in statements
    )
    if all(map(is_unset, policies)) and not is_unsafe:
        return [_NARROWER]
    return []


def _classify_identity_policy(
    resource_type: str, recorded: Sequence[Statement], live: Sequence[Statement], added: Sequence[Statement]
) -> Iterator[Severity]:
    if not added:
        return
    if any(_is_admin(statement) for statement in added):
        yield _ADMIN

    escalation = classify_new_escalation(recorded, live)
    if escalation is _ESCALATION.level:
        yield _ESCALATION
    elif escalation:
        yield _SCOPED_ESCALATION

    for statement in added:
        yield _classify_grant(resource_type, statement)


def _classify_grant(resource_type: str, statement: Statement) -> Severity:
    """Rate one Allow statement that was added to an identity policy."""
    level = find_access_level(statement)
    severity = _GRANTS[level]
    is_wide = applies_to_all_resources(statement)
    if level is AccessLevel.METADATA:
        return severity
    if any(action.endswith(":*") for action in get_actions(statement)):
        return _SERVICE_WILDCARD
    if is_wide and level is AccessLevel.READ:
        return _DATA_ACCESS
    if resource_type == "AWS::IAM::User":
        return _USER_POLICY
    if is_wide:
        return replace(severity, reason=f"{severity.reason}, on all resources")
    return severity


def _is_admin(statement: Statement) -> bool:
    return applies_to_all_resources(statement) and any(
        action.strip("*:") == "" for action in get_actions(statement)
    )


def _classify_removed_denies(recorded: Sequence[Statement], live: Sequence[Statement]) -> Iterator[Severity]:
    lost = find_uncovered(filterfalse(is_allow, recorded), filterfalse(is_allow, live))
    is_about_tls = ["aws:securetransport" in _get_condition_keys(statement) for statement in lost]
    if any(is_about_tls):
        yield _PLAIN_HTTP
    if not all(is_about_tls):
        yield _REMOVED_DENY


def _classify_resource_policy(
    resource_type: str, recorded: Sequence[Statement], added: Sequence[Statement]
) -> Iterator[Severity]:
    recorded_principals = {name for statement in recorded for name in get_principals(statement)}
    for statement in added:
        if is_public(statement):
            yield _classify_public_statement(resource_type, statement)
        elif get_principals(statement, "Service") and _is_condition_removed(
            recorded, statement, _SOURCE_CONDITION_KEYS
        ):
            yield _CONFUSED_DEPUTY
        elif (level := find_access_level(statement)) is AccessLevel.METADATA:
            yield _RESOURCE_METADATA
        elif (
            resource_type == "AWS::S3::BucketPolicy"
            and level is AccessLevel.PERMISSIONS
            and not get_principals(statement) <= recorded_principals
        ):
            yield _BUCKET_ADMIN
        else:
            yield _WIDER_RESOURCE_POLICY


def _classify_blocked_access(recorded: Sequence[Statement], live: Sequence[Statement]) -> Iterator[Severity]:
    """Rate a resource policy that locks everyone out or stops an audit service from writing."""
    # AWS recommends source conditions on these grants, so adding one does not count as revoking it.
    granted: list[Statement] = []
    for statement in live:
        if _SOURCE_CONDITION_KEYS & _get_condition_keys(statement):
            granted.append({**statement, "Condition": {}})
        else:
            granted.append(statement)

    revoked = find_uncovered(filter(is_allow, recorded), granted)
    denied = find_uncovered(filterfalse(is_allow, live), recorded)
    if any(map(_denies_everything, denied)):
        yield _LOCKOUT
    if any(get_principals(item, "Service") & _AUDIT_SERVICES for item in (*revoked, *denied)):
        yield _LOG_DELIVERY


def _denies_everything(statement: Statement) -> bool:
    return (
        has_wildcard_principal(statement)
        and "Condition" not in statement
        and any(action.rpartition(":")[2] == "*" for action in get_actions(statement))
    )


def _classify_public_statement(resource_type: str, statement: Statement) -> Severity:
    if resource_type == "AWS::S3::BucketPolicy":
        if find_access_level(statement) > AccessLevel.READ:
            return _PUBLIC_WRITE
        return _PUBLIC_READ
    if control := _PUBLIC_CONTROLS.get(resource_type):
        return replace(_PUBLIC_POLICY, controls=(control,))
    return _PUBLIC_POLICY


def _classify_trust_policy(recorded: Sequence[Statement], added: Sequence[Statement]) -> Iterator[Severity]:
    for statement in added:
        if has_wildcard_principal(statement):
            if restricts_callers(statement):
                yield _TRUSTS_MATCHING
            else:
                yield _TRUSTS_ANYONE
        elif get_principals(statement, "Federated"):
            yield _TRUSTS_FEDERATED
        elif _is_condition_removed(recorded, statement, _TRUST_CONDITION_KEYS):
            yield _TRUST_CONDITION
        else:
            yield _TRUSTS_ACCOUNT


def _is_condition_removed(
    recorded: Sequence[Statement], added: Statement, condition_keys: frozenset[str]
) -> bool:
    """Return whether the same principals were restricted by one of `condition_keys` and no longer are."""
    missing = condition_keys - _get_condition_keys(added)
    same_principals = (item for item in recorded if get_principals(item) == get_principals(added))
    return any(missing & _get_condition_keys(item) for item in same_principals)


def _get_condition_keys(statement: Statement) -> set[str]:
    return {key for key, _ in iter_conditions(statement)}


def _to_string_set(value: Any) -> set[str]:
    if not isinstance(value, list | tuple):
        return set()
    return {str(item) for item in value}
