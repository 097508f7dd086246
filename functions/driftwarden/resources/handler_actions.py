"""The writes that a revert role gets by default, because AWS makes them with the caller's credentials.

Each is a dependent action or in the `update` permissions of its type's registry schema. Types are left out
if their update passes a role, reads or shares a secret, or runs code on instances. The member account's role
has room for few more.
"""

from typing import Final

from driftwarden.resources.spec.iam_actions import LOG_DELIVERY

_SCALING: Final = "application-autoscaling:"
_BALANCING: Final = "elasticloadbalancing:"

HANDLER_ACTIONS: Final[dict[str, tuple[str, ...]]] = {
    "AWS::ApiGateway::RestApi": ("apigateway:UpdateRestApiPolicy",),
    "AWS::ApiGatewayV2::Stage": LOG_DELIVERY,
    "AWS::AppSync::ApiKey": ("appsync:UpdateApiKey",),
    "AWS::AppSync::FunctionConfiguration": ("appsync:UpdateFunction",),
    "AWS::AppSync::Resolver": ("appsync:UpdateResolver",),
    "AWS::ApplicationAutoScaling::ScalableTarget": (f"{_SCALING}RegisterScalableTarget",),
    "AWS::ApplicationAutoScaling::ScalingPolicy": (f"{_SCALING}PutScalingPolicy",),
    "AWS::Athena::WorkGroup": ("athena:UpdateWorkGroup",),
    "AWS::AutoScaling::LifecycleHook": (),
    "AWS::AutoScaling::ScalingPolicy": ("autoscaling:PutScalingPolicy",),
    "AWS::AutoScaling::ScheduledAction": ("autoscaling:PutScheduledUpdateGroupAction",),
    "AWS::Backup::BackupPlan": ("backup:UpdateBackupPlan",),
    "AWS::CertificateManager::Certificate": ("acm:AddTagsToCertificate", "acm:RemoveTagsFromCertificate"),
    "AWS::CloudFront::CachePolicy": ("cloudfront:UpdateCachePolicy",),
    "AWS::CloudFront::Function": ("cloudfront:PublishFunction", "cloudfront:UpdateFunction"),
    "AWS::CloudFront::OriginRequestPolicy": ("cloudfront:UpdateOriginRequestPolicy",),
    "AWS::CloudFront::ResponseHeadersPolicy": ("cloudfront:UpdateResponseHeadersPolicy",),
    "AWS::CloudWatch::CompositeAlarm": ("cloudwatch:PutCompositeAlarm",),
    "AWS::CloudWatch::Dashboard": ("cloudwatch:PutDashboard",),
    "AWS::Cognito::IdentityPool": ("cognito-identity:UpdateIdentityPool",),
    "AWS::Cognito::UserPoolClient": ("cognito-idp:UpdateUserPoolClient",),
    "AWS::Cognito::UserPoolGroup": ("cognito-idp:UpdateGroup",),
    "AWS::Cognito::UserPoolResourceServer": ("cognito-idp:UpdateResourceServer",),
    "AWS::Config::ConfigRule": ("config:PutConfigRule",),
    "AWS::EC2::DHCPOptions": (),
    "AWS::EC2::FlowLog": (),
    "AWS::EC2::NetworkInterface": ("ec2:ModifyNetworkInterfaceAttribute",),
    "AWS::EC2::VPCEndpoint": ("ec2:ModifyVpcEndpoint",),
    "AWS::EC2::Volume": ("ec2:ModifyVolume", "ec2:ModifyVolumeAttribute"),
    "AWS::EFS::MountTarget": ("ec2:ModifyNetworkInterfaceAttribute",),
    "AWS::ElastiCache::ReplicationGroup": ("elasticache:ModifyReplicationGroup",),
    "AWS::ElasticLoadBalancing::LoadBalancer": (f"{_BALANCING}ConfigureHealthCheck",),
    "AWS::ElasticLoadBalancingV2::ListenerRule": (
        f"{_BALANCING}ModifyRule",
        f"{_BALANCING}SetRulePriorities",
    ),
    "AWS::Events::ApiDestination": ("events:UpdateApiDestination",),
    "AWS::Events::Archive": ("events:UpdateArchive",),
    # GetDataAccess issues credentials for a table's files, which the handler may read and write.
    "AWS::Glue::Table": ("glue:UpdateTable", "lakeformation:GetDataAccess"),
    "AWS::Lambda::Alias": ("lambda:UpdateAlias",),
    "AWS::Logs::MetricFilter": ("logs:PutMetricFilter",),
    "AWS::Logs::SubscriptionFilter": ("logs:PutSubscriptionFilter",),
    "AWS::RDS::DBClusterParameterGroup": (
        "rds:ModifyDBClusterParameterGroup",
        "rds:ResetDBClusterParameterGroup",
    ),
    "AWS::RDS::DBParameterGroup": ("rds:ModifyDBParameterGroup", "rds:ResetDBParameterGroup"),
    "AWS::Route53::HealthCheck": ("route53:UpdateHealthCheck",),
    "AWS::WAFv2::IPSet": ("wafv2:UpdateIPSet",),
    "AWS::WAFv2::WebACL": ("wafv2:UpdateWebACL",),
}
"""IAM actions by type. The role also gets the handlers' reads; a type with no actions needs only those."""
