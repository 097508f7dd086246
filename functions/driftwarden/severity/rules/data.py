"""Severity rules for deletion protection, versioning, backups and retention."""

from __future__ import annotations

from typing import Any, Final

from driftwarden.model import Level
from driftwarden.severity.rule import (
    Rule,
    becomes,
    came,
    changed,
    either,
    fell,
    gone,
    leaves,
    lower,
    number,
    off,
    on,
    replaced,
    to_zero,
)

_RETENTION: Final = "BackupRetentionPeriod SnapshotRetentionLimit AutomatedSnapshotRetentionPeriod"
_KEEPERS: Final = "RDS::* DocDB::* Neptune::* Redshift::* ElastiCache::*"
_BACKUP_CONTROLS: Final = "RDS.11 DocumentDB.2 Neptune.5 Redshift.3 ElastiCache.1"


def _expires_earlier(before: Any, after: Any) -> bool:
    return lower(before, after) or (number(before) is None and number(after) is not None)


RULES: Final = (
    Rule(
        id="D-DEL",
        types="*",
        paths="**.DeletionProtection **.DeletionProtectionEnabled DisableApiTermination DisableApiStop",
        when=off,
        level=Level.HIGH,
        reason="deletion or stop protection is disabled",
        controls="RDS.7 RDS.8 DocumentDB.5 Neptune.4 DynamoDB.6 ELB.6 Cognito.6",
    ),
    Rule(
        id="D-BACKUP",
        types=_KEEPERS,
        paths=_RETENTION,
        when=either(to_zero, gone),
        level=Level.HIGH,
        reason="automated backups are disabled",
        controls=_BACKUP_CONTROLS,
    ),
    Rule(
        id="D-BACKUP",
        types=_KEEPERS,
        paths=_RETENTION,
        when=lower,
        level=Level.MEDIUM,
        reason="backup retention was shortened",
        controls=_BACKUP_CONTROLS,
    ),
    Rule(
        id="D-PITR",
        types="DynamoDB::*",
        paths="**.PointInTimeRecoveryEnabled",
        when=off,
        level=Level.HIGH,
        reason="point-in-time recovery is disabled",
        controls="DynamoDB.2",
    ),
    Rule(
        id="D-PLAN",
        types="Backup::BackupPlan DLM::LifecyclePolicy",
        paths="**",
        when=changed,
        level=Level.HIGH,
        reason="backups may stop or expire earlier",
        both_ways=True,
    ),
    Rule(
        id="D-VAULT",
        types="Backup::BackupVault",
        paths="LockConfiguration.**",
        when=either(gone, lower),
        level=Level.CRITICAL,
        reason="Vault Lock was weakened: backups can be deleted",
    ),
    Rule(
        id="D-EFS",
        types="EFS::FileSystem",
        paths="BackupPolicy.Status",
        when=off,
        level=Level.HIGH,
        reason="automatic backups are disabled",
        controls="EFS.2",
    ),
    Rule(
        id="D-VERS",
        types="S3::Bucket",
        paths="VersioningConfiguration.Status",
        when=off,
        level=Level.HIGH,
        reason="versioning is disabled: overwritten data is lost",
        controls="S3.14",
    ),
    Rule(
        id="D-LOCK",
        types="S3::Bucket",
        paths="ObjectLockConfiguration.** ObjectLockEnabled",
        when=either(gone, lower, leaves("COMPLIANCE"), off),
        level=Level.CRITICAL,
        reason="Object Lock was weakened: objects can be deleted",
        controls="S3.15",
    ),
    Rule(
        id="D-MFADEL",
        types="S3::Bucket",
        paths="**.MfaDelete **.MFADelete",
        when=off,
        level=Level.HIGH,
        reason="MFA delete is disabled",
        controls="S3.20 CIS-2.1.2",
    ),
    Rule(
        id="D-LIFE",
        types="S3::Bucket",
        paths=(
            "LifecycleConfiguration.**.ExpirationInDays LifecycleConfiguration.**.NoncurrentDays "
            "LifecycleConfiguration.**.ExpirationDate"
        ),
        when=_expires_earlier,
        level=Level.HIGH,
        reason="a lifecycle rule deletes objects earlier",
    ),
    Rule(
        id="D-REPL",
        types="S3::Bucket",
        paths="ReplicationConfiguration.**.Bucket ReplicationConfiguration.**.Account",
        when=either(replaced, came),
        level=Level.HIGH,
        reason="objects are replicated to a new destination",
    ),
    Rule(
        id="D-REPL",
        types="S3::Bucket",
        paths="ReplicationConfiguration.**",
        when=gone,
        level=Level.MEDIUM,
        reason="replication settings were removed",
    ),
    Rule(
        id="D-TTL",
        types="DynamoDB::*",
        paths="TimeToLiveSpecification.Enabled",
        when=on,
        level=Level.HIGH,
        reason="TTL changed: items may be deleted",
    ),
    Rule(
        id="D-TTL",
        types="DynamoDB::*",
        paths="TimeToLiveSpecification.AttributeName",
        when=either(came, replaced),
        level=Level.HIGH,
        reason="TTL changed: items may be deleted",
    ),
    Rule(
        id="D-STREAM",
        types="Kinesis::Stream",
        paths="RetentionPeriodHours",
        when=fell,
        level=Level.MEDIUM,
        reason="stream records expire earlier",
        controls="Kinesis.3",
    ),
    Rule(
        id="D-QUEUE",
        types="SQS::Queue",
        paths="MessageRetentionPeriod",
        when=fell,
        level=Level.MEDIUM,
        reason="messages expire earlier",
    ),
    Rule(
        id="D-QUEUE",
        types="SQS::Queue SNS::Subscription Lambda::Function",
        paths="RedrivePolicy.** RedrivePolicy DeadLetterConfig.**",
        when=either(gone, replaced),
        level=Level.MEDIUM,
        reason="dead-letter settings were removed or changed",
    ),
    Rule(
        id="D-SECRET",
        types="SecretsManager::Secret",
        paths="DeletedDate",
        when=came,
        level=Level.CRITICAL,
        reason="the secret is scheduled for deletion",
    ),
    Rule(
        id="D-SECRET",
        types="SecretsManager::Secret SecretsManager::RotationSchedule",
        paths="RotationEnabled RotationRules.** RotationLambdaARN",
        when=either(off, gone, becomes("false")),
        level=Level.HIGH,
        reason="secret rotation is disabled",
        controls="SecretsManager.1",
    ),
)
