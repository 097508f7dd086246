"""Severity rules for encryption at rest and in transit, keys and certificates."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

from driftwarden.model import Level
from driftwarden.regex import regex
from driftwarden.severity.rule import Rule, becomes, changed, either, gone, is_nothing, leaves, off, replaced

_AWS_KEY: Final = regex(r"(?:^|[:/])alias/aws/|^(?:sse-s3|aes256|aws_owned)$", re.IGNORECASE)
_KEY_PATHS: Final = (
    "**.KmsKeyId **.KMSKeyId **.KmsMasterKeyId **.KMSMasterKeyId **.KMSMasterKeyID **.KmsKeyArn **.KmsKey "
    "**.KMSKeyArn **.KmsKeyIdentifier **.SSEKMSKeyId"
)
_TLS_RANKS: Final[Mapping[str, int]] = {"ssl": 0, "1.0": 1, "1.1": 2, "1.2": 3, "1.3": 4}


def _to_aws_key(before: Any, after: Any) -> bool:
    return _is_customers(before) and not _is_customers(after)


def _is_customers(value: Any) -> bool:
    return isinstance(value, str) and not is_nothing(value) and not _AWS_KEY.search(value)


def _to_another_account(before: Any, after: Any) -> bool:
    ours, theirs = _account(before), _account(after)
    return bool(ours and theirs and ours != theirs)


def _account(key: Any) -> str:
    match = re.match(r"arn:[^:]+:kms:[^:]*:(\d{12}):", key) if isinstance(key, str) else None
    return match.group(1) if match else ""


def _older_tls(before: Any, after: Any) -> bool:
    ours, theirs = _tls(before), _tls(after)
    return ours is not None and theirs is not None and theirs < ours


def _tls(value: Any) -> tuple[int, str] | None:
    """Return a sort key (TLS version, date) from a security policy's name, or None for other values."""
    if not isinstance(value, str) or not re.search(r"tls|ssl|elb", value, re.IGNORECASE):
        return None
    if value.upper().startswith("SSL"):
        return (0, value)
    version = re.search(
        r"TLS(?:13|V?1)?[-._]?(1)[-._]?([0-3])(?=\D|$)", value.replace("TLS13-", "TLS-"), re.IGNORECASE
    )
    year = re.search(r"20\d\d[-_]?\d\d|20\d\d", value)
    rank = _TLS_RANKS.get(f"1.{version.group(2)}", 1) if version else 1
    return (rank, year.group() if year else "")


RULES: Final = (
    Rule(
        id="E-KMS-DEL",
        types="KMS::Key",
        paths="KeyState",
        when=becomes("PendingDeletion", "PendingReplicaDeletion"),
        level=Level.CRITICAL,
        reason="data encrypted with this key becomes unreadable",
        controls="KMS.3",
    ),
    Rule(
        id="E-KMS-OFF",
        types="KMS::Key",
        paths="Enabled",
        when=off,
        level=Level.HIGH,
        reason="the key is disabled: requests that use it fail",
    ),
    Rule(
        id="E-KMS-ROT",
        types="KMS::Key",
        paths="EnableKeyRotation",
        when=off,
        level=Level.MEDIUM,
        reason="the key no longer rotates",
        controls="KMS.4 CIS-3.6",
    ),
    Rule(
        id="E-ALIAS",
        types="KMS::Alias",
        paths="TargetKeyId",
        when=changed,
        level=Level.HIGH,
        reason="the alias points to a different key",
        both_ways=True,
    ),
    Rule(
        id="E-REST-OFF",
        types="*",
        paths=(
            "**.SqsManagedSseEnabled **.StorageEncrypted **.Encrypted **.AtRestEncryptionEnabled "
            "**.EncryptionAtRestOptions.Enabled **.SSEEnabled **.SSESpecification.** **.SseSpecification.** "
            "**.ClusterSideEncryptionEnabled **.EncryptAtRest.** **.EncryptionConfiguration.EncryptionType"
        ),
        when=off,
        level=Level.HIGH,
        reason="encryption at rest is disabled",
        controls="SQS.1 RDS.3 RDS.27 EFS.1 Redshift.10 DynamoDB.3 DocumentDB.1 Neptune.1 OpenSearch.1",
    ),
    Rule(
        id="E-REST-OFF",
        types="Kinesis::Stream KinesisFirehose::DeliveryStream",
        paths="**.EncryptionType **.NoEncryptionConfig",
        when=either(gone, becomes("NONE", "NoEncryption")),
        level=Level.HIGH,
        reason="encryption at rest is disabled",
        controls="Kinesis.1",
    ),
    Rule(
        id="E-KEY-OTHER",
        types="*",
        paths=_KEY_PATHS,
        when=_to_another_account,
        level=Level.CRITICAL,
        reason="another account controls the encryption key",
        both_ways=True,
    ),
    Rule(
        id="E-KEY-AWS",
        types="SNS::Topic",
        paths="KmsMasterKeyId",
        when=gone,
        level=Level.HIGH,
        reason="encryption at rest is disabled",
        controls="SNS.1",
    ),
    Rule(
        id="E-KEY-AWS",
        types="*",
        paths=_KEY_PATHS,
        when=_to_aws_key,
        level=Level.HIGH,
        reason="the KMS key policy no longer protects the data",
        controls="S3.17",
    ),
    Rule(
        id="E-KEY-AWS",
        types="S3::Bucket",
        paths="**.SSEAlgorithm",
        when=leaves("aws:kms", "aws:kms:dsse"),
        level=Level.HIGH,
        reason="the KMS key policy no longer protects the data",
        controls="S3.17",
    ),
    Rule(
        id="E-KEY-OTHER",
        types="*",
        paths=_KEY_PATHS,
        when=replaced,
        level=Level.MEDIUM,
        reason="the encryption key changed",
        both_ways=True,
    ),
    Rule(
        id="E-TLS-LOW",
        types="*",
        paths=(
            "**.SslPolicy **.MinimumProtocolVersion **.SecurityPolicy **.SecurityPolicyName "
            "**.TLSSecurityPolicy"
        ),
        when=_older_tls,
        level=Level.HIGH,
        reason="the TLS policy was downgraded",
        controls="ELB.17 CloudFront.15 CloudFront.10",
    ),
    Rule(
        id="E-TLS-OFF",
        types=(
            "ElasticLoadBalancingV2::* ElasticLoadBalancing::LoadBalancer CloudFront::Distribution "
            "OpenSearchService::Domain Elasticsearch::Domain"
        ),
        paths=(
            "Protocol **.RedirectConfig.Protocol **.ViewerProtocolPolicy **.OriginProtocolPolicy "
            "Listeners.*.Protocol"
        ),
        when=either(
            lambda before, after: (
                str(before).upper() in ("HTTPS", "TLS", "SSL") and str(after).upper() in ("HTTP", "TCP")
            ),
            leaves("https-only", "redirect-to-https"),
        ),
        level=Level.HIGH,
        reason="encryption in transit is not enforced",
        controls="ELB.1 ELB.18 CloudFront.3 CloudFront.9",
    ),
    Rule(
        id="E-TLS-OFF",
        types="*",
        paths=(
            "**.EnforceHTTPS **.TransitEncryptionEnabled **.RequireTLS **.EncryptionInTransit "
            "**.TransitEncryption"
        ),
        when=off,
        level=Level.HIGH,
        reason="encryption in transit is not enforced",
    ),
    Rule(
        id="E-CERT",
        types="*",
        paths="**.Certificates.** **.CertificateArn **.AcmCertificateArn **.IamCertificateId",
        when=changed,
        level=Level.MEDIUM,
        reason="the certificate changed",
        both_ways=True,
    ),
    Rule(
        id="E-DB-TLS",
        types="RDS::DBParameterGroup RDS::DBClusterParameterGroup Redshift::ClusterParameterGroup",
        paths="Parameters.*force_ssl Parameters.require_secure_transport Parameters.require_ssl",
        when=lambda before, after: (
            str(before).lower() in ("1", "on", "true") and str(after).lower() in ("0", "off", "false")
        ),
        level=Level.HIGH,
        reason="unencrypted connections are allowed",
        controls="RDS.38 RDS.39 Redshift.2",
    ),
)
