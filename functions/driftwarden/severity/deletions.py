"""Severity of deleted resources by type."""

from __future__ import annotations

from fnmatch import fnmatchcase
from typing import Final

from driftwarden.model import Level, Severity

_GUARDS: Final = (
    ("CloudTrail::Trail", "L-TRAIL", Level.CRITICAL, "API activity is no longer logged", ("CloudTrail.1",)),
    ("GuardDuty::Detector", "L-GD", Level.CRITICAL, "threat detection is disabled", ("GuardDuty.1",)),
    ("KMS::Key", "E-KMS-DEL", Level.CRITICAL, "data encrypted with this key becomes unreadable", ("KMS.3",)),
    ("Backup::BackupVault", "D-VAULT", Level.CRITICAL, "the backup vault was deleted", ()),
    ("SecretsManager::Secret", "D-SECRET", Level.CRITICAL, "the secret was deleted", ()),
    ("WAFv2::*", "P-WAF-OFF", Level.HIGH, "WAF protection was removed", ()),
    ("CloudWatch::*Alarm", "L-ALARM-OFF", Level.HIGH, "the alarm no longer sends notifications", ()),
    ("Backup::*", "D-PLAN", Level.HIGH, "backups are no longer created", ()),
    ("DLM::LifecyclePolicy", "D-PLAN", Level.HIGH, "backups are no longer created", ()),
    ("*::*Policy", "A-DENY", Level.HIGH, "the policy's Deny statements no longer apply", ()),
    ("EC2::NetworkAclEntry", "P-NACL", Level.HIGH, "traffic it denied may now be allowed", ()),
    ("EC2::Route", "P-ROUTE-GONE", Level.MEDIUM, "the destination may be unreachable", ()),
    ("*::Alias", "G3", Level.MEDIUM, "the alias no longer resolves", ()),
    ("Logs::LogStream", "G3", Level.MEDIUM, "the log stream was deleted", ()),
    ("*", "G3", Level.HIGH, "the resource was deleted", ()),
)


def judge_deletion(resource_type: str) -> Severity:
    """Return the severity of deleting a resource of this type."""
    name = resource_type.removeprefix("AWS::")
    rule, level, reason, controls = next(row[1:] for row in _GUARDS if fnmatchcase(name, row[0]))
    return Severity(level=level, reason=reason, rule=rule, controls=controls)
