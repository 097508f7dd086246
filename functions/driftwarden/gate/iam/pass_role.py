"""Service principals for the `iam:PassedToService` condition.

Source: each service's user guide. The principal is the lowercase service name unless listed here.
"""

from collections.abc import Iterable
from typing import Final

_PRINCIPALS: Final = {
    "ApiGatewayV2": ("apigateway",),
    "AppRunner": ("build.apprunner", "tasks.apprunner"),
    "ApplicationAutoScaling": ("application-autoscaling",),
    "AutoScaling": ("autoscaling", "ec2"),
    "Batch": ("batch", "ecs-tasks"),
    "BedrockAgentCore": ("bedrock-agentcore",),
    "Cognito": ("cognito-idp", "cognito-identity"),
    "DocDB": ("rds", "monitoring.rds"),
    "ECS": ("ecs", "ecs-tasks"),
    "EFS": ("elasticfilesystem",),
    "EMR": ("elasticmapreduce", "ec2"),
    "ElasticBeanstalk": ("elasticbeanstalk", "ec2"),
    "ElasticLoadBalancingV2": ("elasticloadbalancing",),
    "IAM": ("ec2",),
    "KinesisFirehose": ("firehose",),
    "Neptune": ("rds", "monitoring.rds"),
    "OpenSearchService": ("es",),
    "RDS": ("rds", "monitoring.rds"),
    "SES": ("ses",),
    "StepFunctions": ("states",),
}
_SERVICES_WITHOUT_ROLES: Final = frozenset(
    {"CloudFormation", "DynamoDB", "KMS", "Route53", "SQS", "SecretsManager"}
)


def list_service_principals(resource_types: Iterable[str]) -> tuple[str, ...]:
    """Return the sorted service principals that these resource types can pass a role to."""
    services = {name.split("::")[1] for name in resource_types if name.startswith("AWS::")}
    principals = set()
    for service in services - _SERVICES_WITHOUT_ROLES:
        for prefix in _PRINCIPALS.get(service, (service.lower(),)):
            principals.add(f"{prefix}.amazonaws.com")
    return tuple(sorted(principals))
