"""Severity rules for code, runtime configuration, capacity and event routing."""

import re
from typing import Final

from driftwarden.core.severity import SeverityLevel
from driftwarden.severity import directions, triggers
from driftwarden.severity.rule import BuiltinRule
from driftwarden.severity.values import to_text

_ROOT_USER: Final = re.compile(r"(?:root|0+)(?::.*)?", re.IGNORECASE)


def _becomes_root(before: object, after: object) -> bool:
    """Match a container's `user` or `user:group`."""
    return bool(_ROOT_USER.fullmatch(to_text(after))) and not _ROOT_USER.fullmatch(to_text(before))


RULES: Final = (
    BuiltinRule(
        id="B-CODE",
        types="Lambda::Function",
        paths="Runtime",
        when=triggers.is_downgraded,
        level=SeverityLevel.HIGH,
        title="an older runtime may lack security fixes",
        controls="Lambda.2",
    ),
    BuiltinRule(
        id="B-CODE",
        types="Lambda::Function",
        paths="Code.** CodeSha256 Runtime Handler Layers.* Architectures.* PackageType ImageConfig.**",
        when=triggers.undirected(triggers.is_changed, "code cannot be ranked"),
        level=SeverityLevel.HIGH,
        title="the code or runtime differs from the deployed one",
        controls="Lambda.2",
    ),
    BuiltinRule(
        id="B-CODE",
        types="EC2::* AutoScaling::LaunchConfiguration SageMaker::*",
        paths="**.UserData **.ImageId LifecycleConfigName **.LifecycleConfigArns OnCreate OnStart "
        "DefaultVersion",
        when=triggers.undirected(triggers.is_changed, "code cannot be ranked"),
        level=SeverityLevel.HIGH,
        title="instances start with another script or image",
    ),
    BuiltinRule(
        id="B-CODE",
        types="AppSync::* CloudFront::* Glue::Job MWAA::Environment SSM::Document Synthetics::Canary",
        paths="Code *MappingTemplate FunctionCode **.*FunctionAssociations Command.ScriptLocation "
        "DefaultArguments.--extra-* DefaultArguments.--additional-python-modules *S3Path Content",
        when=triggers.undirected(triggers.is_changed, "code cannot be ranked"),
        level=SeverityLevel.HIGH,
        title="the code differs from the deployed code",
    ),
    BuiltinRule(
        id="B-CODE",
        types="Lambda::Function",
        paths="Environment.Variables.AWS_LAMBDA_EXEC_WRAPPER Environment.Variables.BASH_ENV "
        "Environment.Variables.JAVA_TOOL_OPTIONS Environment.Variables.LD_* "
        "Environment.Variables.NODE_OPTIONS Environment.Variables.PYTHONPATH "
        "Environment.Variables.PYTHONWARNINGS Environment.Variables.HTTP*_PROXY "
        "Environment.Variables.http*_proxy",
        when=triggers.undirected(triggers.gains_value, "code cannot be ranked"),
        level=SeverityLevel.HIGH,
        title="the variable can load other code or redirect requests",
    ),
    BuiltinRule(
        id="B-CODE",
        types="Lambda::Alias SSM::Association SSM::MaintenanceWindowTask",
        paths="FunctionVersion RoutingConfig.**.FunctionVersion Name DocumentVersion Parameters Targets "
        "TaskArn TaskInvocationParameters",
        when=triggers.undirected(triggers.is_changed, "code cannot be ranked"),
        level=SeverityLevel.HIGH,
        title="other code runs, or it runs on other targets",
    ),
    BuiltinRule(
        id="B-LOOP",
        types="Lambda::Function",
        paths="RecursiveLoop",
        when=triggers.becomes("Allow"),
        level=SeverityLevel.HIGH,
        title="the function can invoke itself without limit",
    ),
    BuiltinRule(
        id="B-LAMROLE",
        types="Lambda::Function ECS::TaskDefinition StepFunctions::StateMachine Glue::Job CodeBuild::Project",
        paths="Role TaskRoleArn ExecutionRoleArn RoleArn ServiceRole",
        when=triggers.undirected(triggers.is_changed, "a role's permissions are not read"),
        level=SeverityLevel.HIGH,
        title="the workload has the permissions of another role",
    ),
    BuiltinRule(
        id="B-ENV",
        types="Lambda::Function",
        paths=" ".join(
            f"Environment.Variables.*{word}*"
            for word in ("URL", "ENDPOINT", "SECRET", "PASSW", "TOKEN", "KEY")
        ),
        when=triggers.undirected(triggers.gains_value, "only the workload knows what a variable means"),
        level=SeverityLevel.HIGH,
        consequence="the workload may use another credential or endpoint",
    ),
    BuiltinRule(
        id="B-ENV",
        types="Lambda::Function ECS::TaskDefinition CodeBuild::Project",
        paths="**.Environment.** **.EnvironmentVariables.**",
        when=triggers.undirected(triggers.is_changed, "only the workload knows what a variable means"),
        level=SeverityLevel.MEDIUM,
        published="the workload runs with different environment settings",
        controls="ECS.8 CodeBuild.2",
    ),
    BuiltinRule(
        id="B-IMAGE",
        types="ECS::TaskDefinition ECS::Service ECS::ExpressGatewayService AppRunner::Service "
        "Batch::JobDefinition CodeBuild::Project",
        paths="**.Image TaskDefinition CodeSource **.ImageIdentifier",
        when=triggers.undirected(triggers.is_changed, "code cannot be ranked"),
        level=SeverityLevel.HIGH,
        title="containers run another image or task definition",
    ),
    BuiltinRule(
        id="B-TASKSEC",
        types="ECS::TaskDefinition CodeBuild::Project",
        paths="**.Privileged Environment.PrivilegedMode",
        when=triggers.turns_on,
        level=SeverityLevel.HIGH,
        title="the container can reach the host",
        controls="ECS.4",
    ),
    BuiltinRule(
        id="B-TASKSEC",
        types="ECS::TaskDefinition",
        paths="NetworkMode PidMode",
        when=triggers.becomes("host"),
        level=SeverityLevel.HIGH,
        title="the container can reach the host",
        controls="ECS.1 ECS.3",
    ),
    BuiltinRule(
        id="B-TASKSEC",
        types="ECS::TaskDefinition",
        paths="**.ReadonlyRootFilesystem",
        when=triggers.turns_off,
        level=SeverityLevel.HIGH,
        title="the container's root file system is writable",
        controls="ECS.5",
    ),
    BuiltinRule(
        id="B-TASKSEC",
        types="ECS::TaskDefinition",
        paths="ContainerDefinitions.*.User",
        when=triggers.Trigger("becomes `root` or `0`, with any group", _becomes_root)
        | triggers.becomes_unset,
        level=SeverityLevel.HIGH,
        title="the container may run as root",
    ),
    BuiltinRule(
        id="B-EXEC",
        types="ECS::Service",
        paths="EnableExecuteCommand",
        when=triggers.turns_on,
        level=SeverityLevel.HIGH,
        title="commands can be run inside the containers",
    ),
    BuiltinRule(
        id="B-VPC",
        types="Lambda::Function ECS::Service RDS::* EC2::Instance",
        paths=(
            "VpcConfig.** **.SecurityGroupIds.* **.SubnetIds.* **.SecurityGroups.* **.Subnets.* "
            "VPCSecurityGroups.* SubnetId DBSubnetGroupName"
        ),
        when=triggers.undirected(triggers.is_changed, "the network's rules are not read"),
        level=SeverityLevel.HIGH,
        title="other subnets or security groups control network access",
        controls="Lambda.3",
    ),
    BuiltinRule(
        id="B-PIPE",
        types="CodeBuild::Project CodePipeline::Pipeline",
        paths="Source.** SecondarySources.** Stages.** ArtifactStore.** ArtifactStores.** Artifacts.** "
        "Triggers.**",
        when=triggers.undirected(triggers.is_changed, "code cannot be ranked"),
        level=SeverityLevel.HIGH,
        title="the pipeline's sources, triggers, stages or artifacts changed",
    ),
    BuiltinRule(
        id="B-SFN",
        types="StepFunctions::StateMachine",
        paths="DefinitionString Definition.**",
        when=triggers.undirected(triggers.is_changed, "code cannot be ranked"),
        level=SeverityLevel.HIGH,
        title="executions follow a different definition",
    ),
    BuiltinRule(
        id="B-TARGET",
        types=(
            "Events::Rule Scheduler::Schedule Pipes::Pipe Lambda::EventSourceMapping "
            "SNS::Subscription S3::Bucket"
        ),
        paths="Targets.*.Arn Target FunctionName NotificationConfiguration.** EventPattern.**",
        when=triggers.undirected(triggers.loses_value, "any destination may be the wrong one"),
        level=SeverityLevel.HIGH,
        title="events are redirected or dropped",
        untrue_for=directions.widens_filter,
    ),
    BuiltinRule(  # It comes before the next rule, whose path contains the filter.
        id="B-TARGET",
        types="S3::Bucket",
        paths="NotificationConfiguration.*Configurations.*.Filter",
        when=triggers.undirected(triggers.becomes_set, "filters cannot be ranked"),
        level=SeverityLevel.HIGH,
        title="a new filter may drop events",
        untrue_for=directions.is_in_new_notification,
    ),
    BuiltinRule(
        id="B-TARGET",
        types="Events::Rule S3::Bucket DynamoDB::GlobalTable ECR::ReplicationConfiguration "
        "SecretsManager::Secret",
        paths="Targets.*.Arn NotificationConfiguration.*Configurations Replica*.**.Region",
        when=triggers.undirected(triggers.becomes_set, "any destination may be the wrong one"),
        level=SeverityLevel.HIGH,
        title="events or data are also sent to another target",
    ),
    BuiltinRule(
        id="B-TARGET",
        types="ApiGateway::Method ApiGatewayV2::Integration ApiGatewayV2::Route Events::ApiDestination "
        "KinesisFirehose::* Lambda::EventInvokeConfig Logs::SubscriptionFilter "
        "Lambda::Function SNS::Subscription SQS::Queue",
        paths="Integration.Uri IntegrationUri InvocationEndpoint **.BucketARN "
        "**.EndpointConfiguration.Url DestinationConfig.*.Destination DestinationArn "
        "RedrivePolicy.deadLetterTargetArn DeadLetterConfig.TargetArn",
        when=triggers.undirected(triggers.is_replaced, "any destination may be the wrong one"),
        level=SeverityLevel.HIGH,
        title="requests or data go to another destination",
    ),
    BuiltinRule(
        id="B-TARGET",
        types="Route53Resolver::ResolverRule EC2::TrafficMirrorSession SES::ReceiptRule",
        paths="TargetIps TrafficMirrorTargetId Rule.Actions",
        when=triggers.undirected(triggers.gains_value, "any destination may be the wrong one"),
        level=SeverityLevel.HIGH,
        title="requests or data go to another destination",
    ),
    BuiltinRule(
        id="B-HEALTH-CHECK",
        types="Route53::HealthCheck",
        paths="Disabled",
        when=triggers.turns_on,
        level=SeverityLevel.HIGH,
        title="the health check is disabled",
        consequence="Route 53 treats it as always healthy, so DNS does not fail over",
    ),
    BuiltinRule(
        id="B-FILTER",
        types="Events::Rule Lambda::EventSourceMapping Logs::SubscriptionFilter Pipes::Pipe "
        "SNS::Subscription",
        paths="Targets.*.Input* **.FilterCriteria EventPattern FilterPattern FilterPolicy",
        when=triggers.undirected(triggers.gains_value, "filters cannot be ranked"),
        level=SeverityLevel.HIGH,
        title="events may be dropped or rewritten",
        untrue_for=directions.widens_filter,
    ),
    BuiltinRule(
        id="B-SCHED",
        types="Events::Rule Scheduler::Schedule Pipes::Pipe Lambda::EventSourceMapping",
        paths="State Enabled DesiredState",
        when=triggers.turns_off | triggers.changes_from("RUNNING"),
        level=SeverityLevel.HIGH,
        title="the trigger is disabled",
    ),
    BuiltinRule(
        id="B-SCALE",
        types="Lambda::Function Lambda::Alias Lambda::Version ECS::Service AutoScaling::AutoScalingGroup "
        "ApplicationAutoScaling::ScalableTarget",
        paths="ReservedConcurrentExecutions DesiredCount DesiredCapacity MaxSize MinSize MaxCapacity "
        "MinCapacity",
        when=triggers.undirected(triggers.is_changed, "more costs money, and less risks availability"),
        level=SeverityLevel.MEDIUM,
        published="capacity changed",
    ),
    BuiltinRule(
        id="B-AZ",
        types="RDS::* AutoScaling::AutoScalingGroup ElasticLoadBalancingV2::LoadBalancer ElastiCache::*",
        paths="MultiAZ MultiAZEnabled AutomaticFailoverEnabled",
        when=triggers.turns_off,
        level=SeverityLevel.MEDIUM,
        title="automatic failover is disabled",
        controls="RDS.5 RDS.15",
    ),
    BuiltinRule(
        id="B-AZ",
        types="AutoScaling::AutoScalingGroup ElasticLoadBalancingV2::LoadBalancer",
        paths="AvailabilityZones.* VPCZoneIdentifier.* Subnets.*",
        when=triggers.becomes_unset,
        level=SeverityLevel.MEDIUM,
        title="an Availability Zone or subnet was removed",
        controls="AutoScaling.2",
    ),
    BuiltinRule(
        id="B-ENGINE",
        types="RDS::* DocDB::* Neptune::* ElastiCache::* AmazonMQ::Broker EKS::Cluster MSK::Cluster "
        "OpenSearchService::Domain",
        paths="EngineVersion KafkaVersion Version",
        when=triggers.is_downgraded,
        level=SeverityLevel.HIGH,
        title="an older version may lack security fixes",
    ),
    BuiltinRule(
        id="B-ENGINE",
        types="*",
        paths="AutoMinorVersionUpgrade AllowVersionUpgrade",
        when=triggers.turns_off,
        level=SeverityLevel.HIGH,
        title="security fixes are no longer installed automatically",
        controls="RDS.13 RDS.35 CIS-2.2.2",
    ),
    BuiltinRule(
        id="B-TUNE",
        types="*",
        paths="**.Timeout **.MemorySize **.InstanceType **.DBInstanceClass **.AllocatedStorage Runtime",
        when=triggers.undirected(triggers.is_changed, "more costs money, and less risks availability"),
        level=SeverityLevel.MEDIUM,
        published="behaviour or cost differs",
    ),
    BuiltinRule(
        id="B-SIGNIN",
        types="Cognito::UserPoolClient",
        paths="AllowedOAuthFlows ExplicitAuthFlows",
        when=triggers.undirected(triggers.becomes_unset, "an added flow is another way to sign in"),
        level=SeverityLevel.HIGH,
        title="a sign-in flow was removed",
        consequence="users who depend on it cannot sign in",
    ),
)
