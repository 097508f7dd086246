"""Severity rules for watched fields, which no template property describes (`resources/spec/watched.py`)."""

from typing import Final

from driftwarden.core.severity import SeverityLevel
from driftwarden.resources.spec.watched import CREATION_MARKER
from driftwarden.severity import triggers
from driftwarden.severity.rule import BuiltinRule

_DATA_TYPES: Final = (
    "Backup::*Vault Cassandra::* CodeArtifact::* CodeCommit::* DAX::* DocDB*::* DSQL::* DynamoDB::* "
    "ECR::*Repository ElastiCache::* Glue::Database Glue::Table Kendra::* Kinesis::Stream "
    "KinesisFirehose::* KinesisVideo::* Lightsail::* Location::* Logs::LogGroup MemoryDB::* MSK::* "
    "Neptune*::* OpenSearch*::* QLDB::* RDS::DBCluster RDS::DBInstance Redshift*::* S3*::* "
    "SageMaker::FeatureGroup SageMaker::NotebookInstance SQS::Queue Timestream::*"
)
_RECREATED: Final = triggers.undirected(triggers.is_changed, "any new resource starts empty")
_CHANGED: Final = triggers.undirected(triggers.is_changed, "any value may be the wrong one")

RULES: Final = (
    BuiltinRule(
        id="D-RECREATED",
        types=_DATA_TYPES,
        paths=CREATION_MARKER,
        when=_RECREATED,
        level=SeverityLevel.HIGH,
        title="another resource has the name, as after a restore or a switchover",
        consequence="check its data",
    ),
    BuiltinRule(
        id="D-RECREATED",
        types="IAM::Role IAM::User",
        paths=CREATION_MARKER,
        when=_RECREATED,
        level=SeverityLevel.HIGH,
        title="the principal was created again under its name",
        consequence="policies that named it no longer apply",
    ),
    BuiltinRule(
        id="D-RECREATED",
        types="*",
        paths=CREATION_MARKER,
        when=_RECREATED,
        level=SeverityLevel.MEDIUM,
        title="the resource was created again under its name",
    ),
    BuiltinRule(
        id="D-COPY",
        types="DocDB::DBCluster DynamoDB::Table KMS::Key Neptune::DBCluster RDS::DB* SecretsManager::Secret",
        paths="CrossAccountReplicas ReadReplicaClusters ReadReplicas ReplicaRegions Replicas",
        when=triggers.gains_value,
        level=SeverityLevel.HIGH,
        title="a replica was added",
        consequence="it has access settings of its own",
    ),
    BuiltinRule(
        id="D-KEY-MATERIAL",
        types="KMS::Key",
        paths="KeyMaterialDeleted KeyMaterialValidTo",
        when=triggers.gains_value,
        level=SeverityLevel.HIGH,
        title="the key material was deleted, or will expire",
    ),
    BuiltinRule(
        id="D-MFA",
        types="S3::Bucket",
        paths="MFADelete",
        when=triggers.turns_off,
        level=SeverityLevel.HIGH,
        title="MFA delete is disabled",
        consequence="versions can be deleted without a second factor",
        controls="S3.20",
    ),
    BuiltinRule(
        id="D-ROTATION",
        types="SecretsManager::Secret",
        paths="Rotation",
        when=_CHANGED,
        level=SeverityLevel.HIGH,
        title="rotation changed",
        consequence="it may have stopped, or another function may read and set the secret",
    ),
    BuiltinRule(
        id="D-VOLUME",
        types="EC2::Instance",
        paths="AttachedVolumes RootVolumeId",
        when=triggers.gains_value,
        level=SeverityLevel.HIGH,
        title="another volume is attached",
        consequence="the instance can run other code or read other data",
    ),
    BuiltinRule(
        id="P-ASSOCIATION",
        types="EC2::InternetGateway EC2::NetworkAcl EC2::RouteTable",
        paths="Associations Attachments PropagatingVgws",
        when=triggers.gains_value,
        level=SeverityLevel.HIGH,
        title="an added association changes where traffic can go",
    ),
    BuiltinRule(
        id="P-DHCP",
        types="EC2::VPC",
        paths="DhcpOptionsId",
        when=_CHANGED,
        level=SeverityLevel.HIGH,
        title="instances may use other DNS servers",
    ),
    BuiltinRule(
        id="P-INTERFACE",
        types="EC2::EIP EC2::Instance",
        paths="AttachedInterfaces NetworkInterfaceId",
        when=triggers.gains_value,
        level=SeverityLevel.HIGH,
        title="another network interface receives the traffic",
    ),
    BuiltinRule(
        id="P-INTERFACE",
        types="EC2::Instance",
        paths="ElasticIps",
        when=triggers.gains_value,
        level=SeverityLevel.HIGH,
        title="the instance has another public address",
    ),
    BuiltinRule(
        id="P-FILTER",
        types="EC2::NatGateway EC2::Subnet EC2::VPC",
        paths="AttachedAppliances BlockPublicAccess NetworkFirewallAssociations",
        when=triggers.undirected(triggers.loses_value, "another filter may block less"),
        level=SeverityLevel.HIGH,
        title="internet traffic may no longer be blocked or inspected",
    ),
    BuiltinRule(
        id="P-WAF-SWAP",
        types="ApiGateway::Stage AppSync::GraphQLApi Cognito::UserPool ElasticLoadBalancingV2::LoadBalancer",
        paths="WebAclArn",
        when=triggers.undirected(triggers.is_replaced, "another web ACL may block less"),
        level=SeverityLevel.HIGH,
        title="another web ACL filters the requests",
    ),
    BuiltinRule(
        id="P-ENTRY",
        types="BedrockAgentCore::Runtime Cognito::UserPool RDS::DBCluster",
        paths="AllowedPorts CustomDomain DcrConfiguration Domain EnableInternetAccessGateway",
        when=triggers.gains_value,
        level=SeverityLevel.HIGH,
        title="the resource can be reached in another way",
    ),
    BuiltinRule(
        id="P-REVOKED",
        types="CertificateManager::Certificate",
        paths="Revoked",
        when=triggers.turns_on,
        level=SeverityLevel.HIGH,
        title="the certificate was revoked",
        consequence="clients reject it",
    ),
    BuiltinRule(
        id="A-CHECK",
        types="ApiGateway::* FSx::FileSystem",
        paths="JwtConfiguration RootSquashConfiguration UnauthorizedCacheControl",
        when=_CHANGED,
        level=SeverityLevel.HIGH,
        title="more clients may be authorized",
    ),
    BuiltinRule(
        id="A-CHECK",
        types="BedrockAgentCore::Runtime ElastiCache::CacheCluster",
        paths="AuthTokenEnabled RequireMMDSV2",
        when=triggers.turns_off,
        level=SeverityLevel.HIGH,
        title="requests no longer need a token",
    ),
    BuiltinRule(
        id="L-ACTIVITY",
        types="RDS::DB*",
        paths="ActivityStream.Started",
        when=triggers.turns_off,
        level=SeverityLevel.HIGH,
        title="database activity is no longer recorded",
    ),
    BuiltinRule(
        id="B-SUSPENDED",
        types="AutoScaling::AutoScalingGroup",
        paths="SuspendedProcesses",
        when=triggers.gains_value,
        level=SeverityLevel.HIGH,
        title="the group may not scale or replace failed instances",
    ),
)
