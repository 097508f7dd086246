"""Classify IAM policy changes by the access that they add or remove."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, Final

from driftwarden.model import Level, Path, Severity
from driftwarden.severity.escalation import new_escalation
from driftwarden.severity.policies import (
    Statement,
    actions,
    allows,
    conditions,
    grants,
    is_anybody,
    is_bound,
    is_public,
    on_everything,
    only_in,
    principals,
    principals_of,
    statements,
)
from driftwarden.severity.rule import control_ids

_TRUST: Final = "AssumeRolePolicyDocument"
_PUBLIC_CONTROLS: Final = {
    "AWS::SQS::QueuePolicy": "SQS.3",
    "AWS::SNS::TopicPolicy": "SNS.4",
    "AWS::KMS::Key": "KMS.5",
    "AWS::Lambda::Permission": "Lambda.1",
}
# Actions that let another account change access to a bucket (Security Hub control S3.6).
_REOPENING: Final = (
    "s3:deletebucketpolicy",
    "s3:putbucketacl",
    "s3:putbucketpolicy",
    "s3:putencryptionconfiguration",
    "s3:putobjectacl",
)
_DATA: Final = (
    "secretsmanager:getsecretvalue",
    "ssm:getparameter",
    "s3:getobject",
    "dynamodb:getitem",
    "dynamodb:scan",
    "kms:decrypt",
)
_SERVICE_GUARDS: Final = frozenset({"aws:sourcearn", "aws:sourceaccount"})
_TRUST_GUARDS: Final = _SERVICE_GUARDS | {"sts:externalid", "aws:multifactorauthpresent"}
# AWS managed policy name -> (rule id, level, reason, controls).
_MANAGED: Final = {
    "AdministratorAccess": ("A-ADMIN", Level.CRITICAL, "administrator access is granted", "IAM.1 CIS-1.15"),
    "IAMFullAccess": ("A-ADMIN", Level.CRITICAL, "administrator access is granted", "IAM.1 CIS-1.15"),
    "PowerUserAccess": ("A-POWER", Level.HIGH, "power user access is granted", ""),
}


def judge_policies(resource_type: str, path: Path, before: Any, after: Any) -> list[Severity] | None:
    """Classify the differences between the policy statements in two values.

    Returns:
        The severities. An empty list if the statements are equivalent, or None if neither value contains a
        statement.
    """
    ours, theirs = statements(before), statements(after)
    if not ours and not theirs:
        return None
    gained = only_in([one for one in theirs if allows(one)], [one for one in ours if allows(one)])
    if path and path[0] == _TRUST:
        found = [*_trust(ours, theirs, gained), *_guards_gone(ours, theirs)]
    elif any("Principal" in one or "NotPrincipal" in one for one in (*ours, *theirs)):
        found = [*_resource_policy(resource_type, ours, theirs, gained), *_guards_gone(ours, theirs)]
    else:
        found = [*_identity_policy(resource_type, ours, theirs, gained), *_guards_gone(ours, theirs)]
    lost = only_in(ours, theirs) or only_in(theirs, ours)
    return found or ([_NARROWER] if lost else [])


def judge_managed(resource_type: str, before: Any, after: Any) -> list[Severity]:
    """Classify the differences between two lists of managed policy ARNs."""
    ours, theirs = _names(before), _names(after)
    found = []
    for arn in theirs - ours:
        name = arn.rsplit("/", 1)[-1]
        if name in _MANAGED:
            rule, level, reason, controls = _MANAGED[name]
            found.append(_severity(rule, level, reason, controls))
        elif resource_type == "AWS::IAM::User":
            found.append(
                _severity(
                    "A-USERPOL", Level.HIGH, "permissions are attached directly to a user", "IAM.2 CIS-1.14"
                )
            )
        else:
            found.append(_WIDER)
    return found or ([_NARROWER] if ours - theirs else [])


def _severity(rule: str, level: Level, reason: str, controls: str = "") -> Severity:
    return Severity(level=level, reason=reason, rule=rule, controls=control_ids(controls))


_NARROWER: Final = _severity(
    "A-NARROW", Level.LOW, "fewer permissions than deployed: may break the application"
)
_WIDER: Final = _severity("A-WIDE", Level.HIGH, "more permissions than deployed")


def _identity_policy(
    resource_type: str, ours: Sequence[Statement], theirs: Sequence[Statement], gained: Sequence[Statement]
) -> Iterator[Severity]:
    if any(_is_everything(one) for one in gained):
        yield _severity("A-ADMIN", Level.CRITICAL, "administrator access is granted", "IAM.1 CIS-1.15")
    if level := new_escalation(ours, theirs):
        yield _severity("A-ESC", level, "the policy allows privilege escalation")
    for one in gained:
        if on_everything(one) and any(grants(one, action) for action in _DATA):
            controls = "KMS.1 KMS.2" if grants(one, "kms:decrypt") else ""
            yield _severity("A-DATA", Level.HIGH, "data can be read from any resource", controls)
        elif any(action.endswith(":*") for action in actions(one)):
            yield _severity("A-SVCWILD", Level.HIGH, "all actions of a service are allowed", "IAM.21")
        elif resource_type == "AWS::IAM::User":
            yield _severity(
                "A-USERPOL", Level.HIGH, "permissions are attached directly to a user", "IAM.2 CIS-1.14"
            )
        else:
            yield _WIDER


def _is_everything(statement: Statement) -> bool:
    return on_everything(statement) and any(action.strip("*:") == "" for action in actions(statement))


def _guards_gone(ours: Sequence[Statement], theirs: Sequence[Statement]) -> Iterator[Severity]:
    denied = [[one for one in side if not allows(one)] for side in (ours, theirs)]
    lost = only_in(*denied)
    if any(key == "aws:securetransport" for one in lost for key, _ in conditions(one)):
        yield _severity("P-S3-TLS", Level.MEDIUM, "unencrypted HTTP requests are allowed", "S3.5 CIS-2.1.1")
        lost = [one for one in lost if not any(key == "aws:securetransport" for key, _ in conditions(one))]
    negated = [
        sum(len({"NotAction", "NotResource", "NotPrincipal"} & {*one}) for one in s) for s in (ours, theirs)
    ]
    if lost or negated[1] > negated[0]:
        yield _severity("A-DENY", Level.HIGH, "a policy restriction was removed or weakened")


def _resource_policy(
    resource_type: str, ours: Sequence[Statement], theirs: Sequence[Statement], gained: Sequence[Statement]
) -> Iterator[Severity]:
    known = {name for one in ours for name in principals(one)}
    for one in gained:
        if is_public(one):
            yield _public(resource_type, one)
        elif principals_of(one, "Service") and _guard_lost(ours, one, _SERVICE_GUARDS):
            yield _severity(
                "P-RES-SVC", Level.HIGH, "a source restriction was removed (confused deputy risk)", "Lambda.1"
            )
        elif resource_type == "AWS::S3::BucketPolicy" and any(grants(one, each) for each in _REOPENING):
            if not principals(one) <= known:
                yield _severity(
                    "P-S3-POL-X", Level.HIGH, "a new principal can change bucket permissions", "S3.6"
                )
            else:
                yield _severity("P-RES-X", Level.HIGH, "the resource policy grants additional access")
        else:
            yield _severity("P-RES-X", Level.HIGH, "the resource policy grants additional access")


def _public(resource_type: str, statement: Statement) -> Severity:
    if resource_type == "AWS::S3::BucketPolicy":
        writes = any(
            grants(statement, action) for action in ("s3:putobject", "s3:deleteobject", "s3:putbucketpolicy")
        )
        if writes:
            return _severity("P-S3-POL-W", Level.CRITICAL, "the bucket is publicly writable", "S3.3")
        return _severity("P-S3-POL-R", Level.CRITICAL, "the bucket is publicly readable", "S3.2")
    controls = _PUBLIC_CONTROLS.get(resource_type, "")
    return _severity("P-RES-PUB", Level.CRITICAL, "the resource policy allows public access", controls)


def _trust(
    ours: Sequence[Statement], theirs: Sequence[Statement], gained: Sequence[Statement]
) -> Iterator[Severity]:
    for one in gained:
        if is_anybody(one):
            level = Level.HIGH if is_bound(one) else Level.CRITICAL
            yield _severity("A-TRUST-ANY", level, "anyone can assume this role")
        elif principals_of(one, "Federated"):
            yield _severity(
                "A-TRUST-OIDC", Level.CRITICAL, "additional federated identities can assume this role"
            )
        elif _guard_lost(ours, one, _TRUST_GUARDS):
            yield _severity("A-TRUST-COND", Level.HIGH, "a trust policy condition was removed")
        else:
            yield _severity("A-TRUST-ACC", Level.HIGH, "another account or service can assume this role")


def _guard_lost(ours: Sequence[Statement], gained: Statement, guards: frozenset[str]) -> bool:
    """Return whether the same principals were restricted by one of `condition_keys` and no longer are."""
    kept = {key for key, _ in conditions(gained)}
    return any(
        principals(before) == principals(gained) and ({key for key, _ in conditions(before)} & guards) - kept
        for before in ours
    )


def _names(value: Any) -> set[str]:
    return {str(item) for item in value} if isinstance(value, list | tuple) else set()
