"""Severity of deleted resources by type."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from driftwarden.compare.severity.grants import classify_policies
from driftwarden.compare.severity.rule import build_severity, matches_types
from driftwarden.compare.severity.values import is_masked
from driftwarden.core.model import ABSENT, Properties, Severity, SeverityLevel

_GRANT_TYPES: Final = "EC2::SecurityGroup*gress Lambda::*Permission"
_POLICY_TYPES: Final = (
    "IAM::Policy IAM::RolePolicy IAM::UserPolicy IAM::GroupPolicy S3::BucketPolicy S?S::*Policy"
)
"""Types without which nothing is allowed that was not before, unless they have a Deny statement."""
_REVOKED: Final = build_severity("G3", SeverityLevel.MEDIUM, "a grant was deleted: its clients may fail")
_POLICY_REVOKED: Final = replace(_REVOKED, rule="A-DENY")
DELETION_RULES: Final = (
    (
        "CloudTrail::Trail",
        "L-TRAIL",
        SeverityLevel.CRITICAL,
        "API activity is no longer logged",
        ("CloudTrail.1",),
    ),
    ("CloudTrail::EventDataStore", "L-TRAIL", SeverityLevel.CRITICAL, "API activity is no longer logged", ()),
    (
        "Config::ConfigurationRecorder Detective::Graph Macie::Session SecurityHub::Hub*",
        "L-DETECT",
        SeverityLevel.CRITICAL,
        "a security service is disabled",
        (),
    ),
    ("GuardDuty::Detector", "L-GD", SeverityLevel.CRITICAL, "threat detection is disabled", ("GuardDuty.1",)),
    (
        "KMS::Key",
        "E-KMS-DEL",
        SeverityLevel.CRITICAL,
        "data encrypted with this key becomes unreadable",
        ("KMS.3",),
    ),
    ("Backup::*BackupVault", "D-VAULT", SeverityLevel.CRITICAL, "the backup vault was deleted", ()),
    ("SecretsManager::Secret", "D-SECRET", SeverityLevel.CRITICAL, "the secret was deleted", ()),
    ("WAFv2::*", "P-WAF-OFF", SeverityLevel.HIGH, "WAF protection was removed", ()),
    ("CloudWatch::*Alarm", "L-ALARM-OFF", SeverityLevel.HIGH, "the alarm no longer sends notifications", ()),
    ("Backup::*", "D-PLAN", SeverityLevel.HIGH, "backups are no longer created", ()),
    ("DLM::LifecyclePolicy", "D-PLAN", SeverityLevel.HIGH, "backups are no longer created", ()),
    ("*::*Policy", "A-DENY", SeverityLevel.HIGH, "what the policy allows or denies no longer applies", ()),
    ("EC2::NetworkAclEntry", "P-NACL", SeverityLevel.HIGH, "traffic it denied may now be allowed", ()),
    ("EC2::Route", "P-ROUTE-GONE", SeverityLevel.MEDIUM, "the destination may be unreachable", ()),
    ("*::Alias", "G3", SeverityLevel.MEDIUM, "the alias no longer resolves", ()),
    ("Logs::LogStream", "G3", SeverityLevel.MEDIUM, "the log stream was deleted", ()),
    ("*", "G3", SeverityLevel.HIGH, "the resource was deleted", ()),
)


def classify_deletion(resource_type: str, declared: Properties | None = None) -> Severity:
    """Return the severity of deleting a resource of this type. `declared` are its properties, if known."""
    if matches_types(resource_type, _GRANT_TYPES):
        return _REVOKED
    if matches_types(resource_type, _POLICY_TYPES) and not is_masked(str(declared)):
        lost = classify_policies(resource_type, (), declared, ABSENT)
        if lost and all(item.level is SeverityLevel.LOW for item in lost):
            return _POLICY_REVOKED
    rule, level, reason, controls = next(
        row[1:] for row in DELETION_RULES if matches_types(resource_type, row[0])
    )
    return Severity(level=level, reason=reason, rule=rule, controls=controls)
