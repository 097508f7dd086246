"""Severity rules for encryption at rest and in transit, keys and certificates."""

import re
from typing import Any, Final

from driftwarden.core.arns import find_arn
from driftwarden.core.severity import SeverityLevel
from driftwarden.severity import triggers
from driftwarden.severity.rule import BuiltinRule
from driftwarden.severity.values import is_unset

_AWS_KEY: Final = re.compile(r"(?:^|[:/])alias/aws/|^(?:sse-s3|aes256|aws_owned)$", re.IGNORECASE)
"""A key that AWS manages or owns, such as `alias/aws/sqs` or `AES256`."""
_TLS_POLICY: Final = re.compile(r"tls|ssl|elb|securitypolicy", re.IGNORECASE)
_TLS_VERSION: Final = re.compile(r"TLSV?(?:13|1)?[-._]?(1)[-._]?([0-3])(?=\D|$)", re.IGNORECASE)
"""`TLS_1_2`, `TLS-1-2` or `TLSv1.2`. The groups are the major and the minor version."""
_POLICY_DATE: Final = re.compile(r"20\d\d[-_]?\d\d|20\d\d")
"""`2021-06` or `2021`."""
_KEY_PATHS: Final = (
    "**.KmsKeyId **.KMSKeyId **.KmsMasterKeyId **.KMSMasterKeyId **.KMSMasterKeyID **.KmsKeyArn **.KmsKey "
    "**.KMSKeyArn **.KmsKeyIdentifier"
)
_WEAK_CERTIFICATE: Final = triggers.becomes("RSA_1024", "rds-ca-2015", "rds-ca-2019")


def _drops_customer_key(before: Any, after: Any) -> bool:
    return _is_customer_key(before) and not _is_customer_key(after)


def _is_customer_key(value: Any) -> bool:
    return isinstance(value, str) and not is_unset(value) and not _AWS_KEY.search(value)


def _changes_key_account(before: Any, after: Any) -> bool:
    recorded = _get_key_account(before)
    live = _get_key_account(after)
    return bool(recorded and live and recorded != live)


def _get_key_account(key: Any) -> str:
    arn = find_arn(key, "kms")
    if arn and arn.has_account_id:
        return arn.account
    return ""


def _drops_tls(before: Any, after: Any) -> bool:
    return str(before).upper() in ("HTTPS", "TLS", "SSL") and str(after).upper() in ("HTTP", "TCP")


def _is_tls_downgrade(before: Any, after: Any) -> bool:
    recorded = _rank_tls_policy(before)
    live = _rank_tls_policy(after)
    return recorded is not None and live is not None and live < recorded


def _rank_tls_policy(value: Any) -> tuple[int, str] | None:
    """Return a sort key (TLS version, date) from a security policy's name, or None for other values."""
    if not isinstance(value, str) or not _TLS_POLICY.search(value):
        return None
    if value.upper().startswith("SSL"):
        return (0, value)

    rank = 1  # SSL is 0, TLS 1.0 is 1, and TLS 1.3 is 4.
    if version := _TLS_VERSION.search(value.replace("TLS13-", "TLS-")):
        _, minor = version.groups()
        rank += int(minor)
    if date := _POLICY_DATE.search(value):
        return (rank, date.group())
    return (rank, "")


RULES: Final = (
    BuiltinRule(
        id="E-KMS-OFF",
        types="KMS::Key",
        paths="Enabled",
        when=triggers.turns_off,
        level=SeverityLevel.HIGH,
        title="the key is disabled",
        consequence="requests that use it fail",
    ),
    BuiltinRule(
        id="E-KMS-ROT",
        types="KMS::Key",
        paths="EnableKeyRotation",
        when=triggers.turns_off,
        level=SeverityLevel.HIGH,
        title="the key no longer rotates",
        controls="KMS.4 CIS-3.6",
    ),
    BuiltinRule(
        id="E-ALIAS",
        types="KMS::Alias",
        paths="TargetKeyId",
        when=triggers.undirected(triggers.is_changed, "a key's policy is not read"),
        level=SeverityLevel.HIGH,
        title="the alias points to a different key",
    ),
    BuiltinRule(
        id="E-REST-OFF",
        types="Redshift::Cluster OpenSearchService::Domain Elasticsearch::Domain",
        paths="Encrypted EncryptionAtRestOptions.Enabled",
        when=triggers.turns_off,
        level=SeverityLevel.CRITICAL,
        title="the cluster's data and snapshots are not encrypted",
        controls="Redshift.10 OpenSearch.1",
    ),
    BuiltinRule(
        id="E-REST-OFF",
        types="*",
        paths=(
            "**.SqsManagedSseEnabled **.StorageEncrypted **.Encrypted **.AtRestEncryptionEnabled "
            "**.EncryptionAtRestOptions.Enabled **.SSEEnabled **.SSESpecification.** **.SseSpecification.** "
            "**.EncryptionConfiguration.EncryptionType"
        ),
        when=triggers.turns_off,
        level=SeverityLevel.HIGH,
        title="encryption at rest is disabled",
        controls="SQS.1 RDS.3 RDS.27 EFS.1 DynamoDB.3 DocumentDB.1 Neptune.1",
    ),
    BuiltinRule(
        id="E-REST-OFF",
        types="Kinesis::Stream KinesisFirehose::DeliveryStream",
        paths="**.EncryptionType **.NoEncryptionConfig",
        when=triggers.becomes_unset | triggers.becomes("NONE", "NoEncryption"),
        level=SeverityLevel.HIGH,
        title="encryption at rest is disabled",
        controls="Kinesis.1",
    ),
    BuiltinRule(
        id="E-KEY-OTHER",
        types="*",
        paths=_KEY_PATHS,
        when=triggers.undirected(
            triggers.Trigger("moves to another account", _changes_key_account), "a key's policy is not read"
        ),
        level=SeverityLevel.CRITICAL,
        title="another account controls the encryption key",
    ),
    BuiltinRule(
        id="E-KEY-AWS",
        types="SNS::Topic",
        paths="KmsMasterKeyId",
        when=triggers.becomes_unset,
        level=SeverityLevel.HIGH,
        title="encryption at rest is disabled",
        controls="SNS.1",
    ),
    BuiltinRule(
        id="E-KEY-AWS",
        types="*",
        paths=f"{_KEY_PATHS} **.*EncryptionKey **.*EncryptionKeyArn **.*Encryption*.KeyId "
        "**.*Encryption*.KeyARN",
        when=triggers.Trigger("is no longer a customer managed key", _drops_customer_key),
        level=SeverityLevel.HIGH,
        title="the KMS key policy no longer protects the data",
        controls="S3.17",
    ),
    BuiltinRule(
        id="E-KEY-AWS",
        types="S3::Bucket",
        paths="**.SSEAlgorithm",
        when=triggers.changes_from("aws:kms", "aws:kms:dsse"),
        level=SeverityLevel.HIGH,
        title="the KMS key policy no longer protects the data",
        controls="S3.17",
    ),
    BuiltinRule(
        id="E-KEY-OTHER",
        types="*",
        paths=_KEY_PATHS,
        when=triggers.undirected(triggers.is_replaced, "a key's policy is not read"),
        level=SeverityLevel.MEDIUM,
        title="a different key controls access to the data",
    ),
    BuiltinRule(
        id="E-TLS-LOW",
        types="*",
        paths=(
            "**.SslPolicy **.MinimumProtocolVersion **.SecurityPolicy **.SecurityPolicyName "
            "**.TLSSecurityPolicy"
        ),
        when=triggers.Trigger("allows older TLS versions", _is_tls_downgrade, safest="TLSv1.3_2099"),
        level=SeverityLevel.HIGH,
        title="the TLS policy was downgraded",
        controls="ELB.17 CloudFront.15 CloudFront.10",
    ),
    BuiltinRule(
        id="E-TLS-LOW",
        types="CloudFront::Distribution",
        paths="**.OriginSSLProtocols",
        when=triggers.becomes("SSLv3", "TLSv1", "TLSv1.1"),
        level=SeverityLevel.HIGH,
        title="the TLS policy was downgraded",
        controls="CloudFront.10",
    ),
    BuiltinRule(
        id="E-TLS-OFF",
        types=(
            "ElasticLoadBalancingV2::* ElasticLoadBalancing::LoadBalancer CloudFront::Distribution "
            "OpenSearchService::Domain Elasticsearch::Domain"
        ),
        paths=(
            "Protocol **.RedirectConfig.Protocol **.ViewerProtocolPolicy **.OriginProtocolPolicy "
            "Listeners.*.Protocol"
        ),
        when=triggers.Trigger("changes from HTTPS or TLS to HTTP or TCP", _drops_tls, safest="TLS")
        | triggers.changes_from("https-only", "redirect-to-https"),
        level=SeverityLevel.HIGH,
        title="encryption in transit is not enforced",
        controls="ELB.1 ELB.18 CloudFront.3 CloudFront.9",
    ),
    BuiltinRule(
        id="E-TLS-OFF",
        types="ApiGateway::Method",
        paths="Integration.*.InsecureSkipVerification",
        when=triggers.turns_on,
        level=SeverityLevel.HIGH,
        title="the issuer of the backend's certificate is not verified",
    ),
    BuiltinRule(
        id="E-TLS-OFF",
        types="*",
        paths=(
            "**.EnforceHTTPS **.TransitEncryptionEnabled **.RequireTLS **.EncryptionInTransit "
            "**.TransitEncryption"
        ),
        when=triggers.turns_off,
        level=SeverityLevel.HIGH,
        title="encryption in transit is not enforced",
    ),
    BuiltinRule(
        id="E-CERT",
        types="*",
        paths="**.Certificates.** **.CertificateArn **.AcmCertificateArn **.IamCertificateId",
        when=triggers.undirected(triggers.is_changed, "certificates cannot be ranked"),
        level=SeverityLevel.MEDIUM,
        title="clients receive a different certificate",
    ),
    BuiltinRule(
        id="E-CERT",
        types="CertificateManager::Certificate RDS::DBInstance DocDB::DBInstance",
        paths="KeyAlgorithm CACertificateIdentifier",
        # AWS chooses an undeclared value, and `rds-ca-2019` was once its default.
        when=triggers.Trigger(
            f"is declared and {_WEAK_CERTIFICATE.description}",
            lambda old, new: not is_unset(old) and _WEAK_CERTIFICATE(old, new),
        ),
        level=SeverityLevel.HIGH,
        title="the certificate is weak or has expired",
    ),
    BuiltinRule(
        id="E-DB-PARAMS",
        types="RDS::DBCluster RDS::DBInstance DocDB::DBCluster Neptune::DBCluster Redshift::Cluster",
        paths="*ParameterGroupName",
        when=triggers.undirected(triggers.is_replaced, "the group's parameters are not read"),
        level=SeverityLevel.HIGH,
        title="another parameter group controls TLS and audit logging",
    ),
    BuiltinRule(
        id="E-DB-TLS",
        types="RDS::DBParameterGroup RDS::DBClusterParameterGroup Redshift::ClusterParameterGroup",
        paths="Parameters.*force_ssl Parameters.require_secure_transport Parameters.require_ssl",
        when=triggers.becomes("0", "off", "false") | triggers.turns_off,
        level=SeverityLevel.HIGH,
        title="unencrypted connections are allowed",
        controls="RDS.38 RDS.39 Redshift.2",
    ),
)
