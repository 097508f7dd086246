"""Severity rules for code, runtime configuration, capacity and event routing."""

from __future__ import annotations

import re
from typing import Any, Final

from driftwarden.compare.severity.rule import (
    BuiltinRule,
    becomes,
    becomes_set,
    becomes_unset,
    becomes_zero,
    changes_from,
    is_changed,
    is_replaced,
    match_any,
    turns_off,
    turns_on,
)
from driftwarden.core.model import SeverityLevel

_SCALABLE_TYPES: Final = (
    "Lambda::Function Lambda::Alias Lambda::Version ECS::Service "
    "AutoScaling::AutoScalingGroup ApplicationAutoScaling::ScalableTarget"
)
_CAPACITY_PATHS: Final = (
    "ReservedConcurrentExecutions DesiredCount DesiredCapacity MaxSize MinSize MaxCapacity MinCapacity"
)


def _is_downgrade(before: Any, after: Any) -> bool:
    recorded, live = _parse_version(before), _parse_version(after)
    return bool(recorded and live and live < recorded)


def _parse_version(value: Any) -> list[int]:
    return [int(part) for part in re.findall(r"\d+", value)] if isinstance(value, str) else []


RULES: Final = (
    BuiltinRule(
        id="B-CODE",
        types="Lambda::Function",
        paths="Code.** CodeSha256 Runtime Handler Layers.* Architectures.* PackageType ImageConfig.**",
        when=is_changed,
        level=SeverityLevel.HIGH,
        reason="the code or runtime differs from the deployment",
        controls="Lambda.2",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-CODE",
        types="EC2::* AutoScaling::LaunchConfiguration SageMaker::*",
        paths="**.UserData **.ImageId LifecycleConfigName **.LifecycleConfigArns OnCreate OnStart "
        "DefaultVersion",
        when=is_changed,
        level=SeverityLevel.HIGH,
        reason="instances start with another script or image",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-CODE",
        types="AppSync::* CloudFront::* Glue::Job MWAA::Environment SSM::Document Synthetics::Canary",
        paths="Code *MappingTemplate FunctionCode **.*FunctionAssociations Command.ScriptLocation "
        "DefaultArguments.--extra-* DefaultArguments.--additional-python-modules *S3Path Content",
        when=is_changed,
        level=SeverityLevel.HIGH,
        reason="the code differs from the deployment",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-CODE",
        types="Lambda::Function",
        paths="Environment.Variables.AWS_LAMBDA_EXEC_WRAPPER Environment.Variables.BASH_ENV "
        "Environment.Variables.JAVA_TOOL_OPTIONS Environment.Variables.LD_* "
        "Environment.Variables.NODE_OPTIONS Environment.Variables.PYTHONPATH "
        "Environment.Variables.PYTHONWARNINGS Environment.Variables.HTTP*_PROXY "
        "Environment.Variables.http*_proxy",
        when=match_any(becomes_set, is_replaced),
        level=SeverityLevel.HIGH,
        reason="the variable can load other code or redirect requests",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-CODE",
        types="Lambda::Alias SSM::Association SSM::MaintenanceWindowTask",
        paths="FunctionVersion RoutingConfig.**.FunctionVersion Name DocumentVersion Parameters Targets "
        "TaskArn TaskInvocationParameters",
        when=is_changed,
        level=SeverityLevel.HIGH,
        reason="other code runs, or it runs on other targets",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-LOOP",
        types="Lambda::Function",
        paths="RecursiveLoop",
        when=becomes("Allow"),
        level=SeverityLevel.HIGH,
        reason="the function can invoke itself without limit",
    ),
    BuiltinRule(
        id="B-LAMROLE",
        types="Lambda::Function ECS::TaskDefinition StepFunctions::StateMachine Glue::Job CodeBuild::Project",
        paths="Role TaskRoleArn ExecutionRoleArn RoleArn ServiceRole",
        when=is_changed,
        level=SeverityLevel.HIGH,
        reason="the workload has the permissions of another role",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-ENV",
        types="Lambda::Function",
        paths=" ".join(
            f"Environment.Variables.*{word}*"
            for word in ("URL", "ENDPOINT", "SECRET", "PASSW", "TOKEN", "KEY")
        ),
        when=is_changed,
        level=SeverityLevel.HIGH,
        reason="the workload may use another credential or endpoint",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-ENV",
        types="Lambda::Function ECS::TaskDefinition CodeBuild::Project",
        paths="Environment.Variables.** **.Environment.** **.EnvironmentVariables.**",
        when=is_changed,
        level=SeverityLevel.MEDIUM,
        reason="the workload runs with different environment settings",
        controls="ECS.8 CodeBuild.2",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-IMAGE",
        types="ECS::TaskDefinition ECS::Service AppRunner::Service Batch::JobDefinition CodeBuild::Project",
        paths="**.Image TaskDefinition **.ImageIdentifier",
        when=is_changed,
        level=SeverityLevel.HIGH,
        reason="containers run another image or task definition",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-TASKSEC",
        types="ECS::TaskDefinition CodeBuild::Project",
        paths="**.Privileged Environment.PrivilegedMode",
        when=turns_on,
        level=SeverityLevel.HIGH,
        reason="the container can reach the host",
        controls="ECS.4",
    ),
    BuiltinRule(
        id="B-TASKSEC",
        types="ECS::TaskDefinition",
        paths="NetworkMode PidMode",
        when=lambda before, after: after == "host" and before != "host",
        level=SeverityLevel.HIGH,
        reason="the container can reach the host",
        controls="ECS.1 ECS.3",
    ),
    BuiltinRule(
        id="B-TASKSEC",
        types="ECS::TaskDefinition",
        paths="**.ReadonlyRootFilesystem",
        when=turns_off,
        level=SeverityLevel.HIGH,
        reason="the container's root file system is writable",
        controls="ECS.5",
    ),
    BuiltinRule(
        id="B-TASKSEC",
        types="ECS::TaskDefinition",
        paths="**.ContainerDefinitions.*.User",
        when=is_changed,
        level=SeverityLevel.HIGH,
        reason="the container runs as another user",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-EXEC",
        types="ECS::Service",
        paths="EnableExecuteCommand",
        when=turns_on,
        level=SeverityLevel.HIGH,
        reason="commands can be run inside the containers",
    ),
    BuiltinRule(
        id="B-VPC",
        types="Lambda::Function ECS::Service RDS::* EC2::Instance",
        paths=(
            "VpcConfig.** **.SecurityGroupIds.* **.SubnetIds.* **.SecurityGroups.* **.Subnets.* "
            "VPCSecurityGroups.* SubnetId DBSubnetGroupName"
        ),
        when=is_changed,
        level=SeverityLevel.HIGH,
        reason="other subnets or security groups control network access",
        controls="Lambda.3",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-PIPE",
        types="CodeBuild::Project CodePipeline::Pipeline",
        paths="Source.** SecondarySources.** Stages.** ArtifactStore.** ArtifactStores.** Artifacts.** "
        "Triggers.**",
        when=is_changed,
        level=SeverityLevel.HIGH,
        reason="the pipeline's sources, triggers, stages or artifacts changed",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-SFN",
        types="StepFunctions::StateMachine",
        paths="DefinitionString Definition.** DefinitionString.**",
        when=is_changed,
        level=SeverityLevel.HIGH,
        reason="executions follow a different definition",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-TARGET",
        types=(
            "Events::Rule Scheduler::Schedule Pipes::Pipe Lambda::EventSourceMapping "
            "SNS::Subscription S3::Bucket"
        ),
        paths="Targets.*.Arn Target.Arn Target FunctionName NotificationConfiguration.** EventPattern.**",
        when=match_any(becomes_unset, is_replaced),
        level=SeverityLevel.HIGH,
        reason="events are redirected or dropped",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-TARGET",
        types="Events::Rule S3::Bucket DynamoDB::GlobalTable ECR::ReplicationConfiguration "
        "SecretsManager::Secret",
        paths="Targets.*.Arn NotificationConfiguration.*Configurations Replica*.**.Region",
        when=becomes_set,
        level=SeverityLevel.HIGH,
        reason="events or data are also sent to another target",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-TARGET",
        types="ApiGateway::Method ApiGatewayV2::Integration ApiGatewayV2::Route Events::ApiDestination "
        "KinesisFirehose::* Lambda::EventInvokeConfig Logs::SubscriptionFilter",
        paths="Integration.Uri IntegrationUri InvocationEndpoint **.BucketARN "
        "**.EndpointConfiguration.Url DestinationConfig.*.Destination DestinationArn",
        when=is_replaced,
        level=SeverityLevel.HIGH,
        reason="requests or data go to another destination",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-TARGET",
        types="Route53Resolver::ResolverRule EC2::TrafficMirrorSession SES::ReceiptRule",
        paths="TargetIps TrafficMirrorTargetId Rule.Actions",
        when=match_any(becomes_set, is_replaced),
        level=SeverityLevel.HIGH,
        reason="requests or data go to another destination",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-TARGET",
        types="SQS::Queue SNS::Subscription Lambda::Function",
        paths="RedrivePolicy.deadLetterTargetArn DeadLetterConfig.TargetArn",
        when=match_any(becomes_set, is_replaced),
        level=SeverityLevel.HIGH,
        reason="failed messages go to another destination",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-FILTER",
        types="Events::Rule Lambda::EventSourceMapping Logs::SubscriptionFilter Pipes::Pipe "
        "SNS::Subscription",
        paths="Targets.*.Input* **.FilterCriteria EventPattern FilterPattern FilterPolicy",
        when=match_any(becomes_set, is_replaced),
        level=SeverityLevel.HIGH,
        reason="events may be dropped or rewritten",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-SCHED",
        types="Events::Rule Scheduler::Schedule Pipes::Pipe Lambda::EventSourceMapping",
        paths="State Enabled DesiredState",
        when=match_any(turns_off, changes_from("RUNNING")),
        level=SeverityLevel.HIGH,
        reason="the trigger is disabled",
    ),
    BuiltinRule(
        id="B-ZERO",
        types=_SCALABLE_TYPES,
        paths=_CAPACITY_PATHS,
        when=becomes_zero,
        level=SeverityLevel.HIGH,
        reason="capacity is set to zero",
    ),
    BuiltinRule(
        id="B-SCALE",
        types=_SCALABLE_TYPES,
        paths=_CAPACITY_PATHS,
        when=is_changed,
        level=SeverityLevel.MEDIUM,
        reason="capacity changed",
        symmetric=True,
    ),
    BuiltinRule(
        id="B-AZ",
        types="RDS::* AutoScaling::AutoScalingGroup ElasticLoadBalancingV2::LoadBalancer ElastiCache::*",
        paths="MultiAZ MultiAZEnabled AutomaticFailoverEnabled",
        when=turns_off,
        level=SeverityLevel.MEDIUM,
        reason="automatic failover is disabled",
        controls="RDS.5 RDS.15",
    ),
    BuiltinRule(
        id="B-AZ",
        types="AutoScaling::AutoScalingGroup ElasticLoadBalancingV2::LoadBalancer",
        paths="AvailabilityZones.* VPCZoneIdentifier.* Subnets.*",
        when=becomes_unset,
        level=SeverityLevel.MEDIUM,
        reason="an Availability Zone or subnet was removed",
        controls="AutoScaling.2",
    ),
    BuiltinRule(
        id="B-ENGINE",
        types="RDS::* DocDB::* Neptune::* ElastiCache::* Redshift::*",
        paths="EngineVersion",
        when=_is_downgrade,
        level=SeverityLevel.MEDIUM,
        reason="the engine version was downgraded",
    ),
    BuiltinRule(
        id="B-ENGINE",
        types="RDS::* DocDB::* Neptune::* ElastiCache::* Redshift::*",
        paths="AutoMinorVersionUpgrade",
        when=turns_off,
        level=SeverityLevel.MEDIUM,
        reason="automatic minor version upgrades are disabled",
        controls="RDS.13 RDS.35 CIS-2.2.2",
    ),
    BuiltinRule(
        id="B-TUNE",
        types="*",
        paths="**.Timeout **.MemorySize **.InstanceType **.DBInstanceClass **.AllocatedStorage **.LogLevel",
        when=is_changed,
        level=SeverityLevel.MEDIUM,
        reason="behaviour or cost differs",
        symmetric=True,
    ),
)
