"""Severity rules for code, runtime configuration, capacity and event routing."""

from __future__ import annotations

import re
from typing import Any, Final

from driftwarden.model import Level
from driftwarden.severity.rule import Rule, changed, either, gone, leaves, off, on, replaced, to_zero

_SCALED: Final = (
    "Lambda::Function Lambda::Alias Lambda::Version ECS::Service "
    "AutoScaling::AutoScalingGroup ApplicationAutoScaling::ScalableTarget"
)
_CAPACITY: Final = (
    "ReservedConcurrentExecutions DesiredCount DesiredCapacity MaxSize MinSize MaxCapacity MinCapacity"
)


def _older(before: Any, after: Any) -> bool:
    ours, theirs = _version(before), _version(after)
    return bool(ours and theirs and theirs < ours)


def _version(value: Any) -> list[int]:
    return [int(part) for part in re.findall(r"\d+", value)] if isinstance(value, str) else []


RULES: Final = (
    Rule(
        id="B-CODE",
        types="Lambda::Function",
        paths="Code.** CodeSha256 Runtime Handler Layers.* Architectures.* PackageType ImageConfig.**",
        when=changed,
        level=Level.HIGH,
        reason="the code or runtime differs from the deployment",
        controls="Lambda.2",
        both_ways=True,
    ),
    Rule(
        id="B-LAMROLE",
        types="Lambda::Function ECS::TaskDefinition StepFunctions::StateMachine Glue::Job CodeBuild::Project",
        paths="Role TaskRoleArn ExecutionRoleArn RoleArn ServiceRole",
        when=changed,
        level=Level.HIGH,
        reason="the execution role changed",
        both_ways=True,
    ),
    Rule(
        id="B-ENV",
        types="Lambda::Function",
        paths=" ".join(
            f"Environment.Variables.*{word}*"
            for word in ("URL", "ENDPOINT", "SECRET", "PASSW", "TOKEN", "KEY")
        ),
        when=changed,
        level=Level.HIGH,
        reason="a credential or endpoint variable changed",
        both_ways=True,
    ),
    Rule(
        id="B-ENV",
        types="Lambda::Function ECS::TaskDefinition CodeBuild::Project",
        paths="Environment.Variables.** **.Environment.** **.EnvironmentVariables.**",
        when=changed,
        level=Level.MEDIUM,
        reason="environment settings changed",
        controls="ECS.8 CodeBuild.2",
        both_ways=True,
    ),
    Rule(
        id="B-IMAGE",
        types="ECS::TaskDefinition ECS::Service AppRunner::Service",
        paths="**.Image TaskDefinition **.ImageIdentifier",
        when=changed,
        level=Level.HIGH,
        reason="the container image or task definition changed",
        both_ways=True,
    ),
    Rule(
        id="B-TASKSEC",
        types="ECS::TaskDefinition",
        paths="**.Privileged",
        when=on,
        level=Level.HIGH,
        reason="the container can reach the host",
        controls="ECS.4",
    ),
    Rule(
        id="B-TASKSEC",
        types="ECS::TaskDefinition",
        paths="NetworkMode PidMode",
        when=lambda before, after: after == "host" and before != "host",
        level=Level.HIGH,
        reason="the container can reach the host",
        controls="ECS.1 ECS.3",
    ),
    Rule(
        id="B-TASKSEC",
        types="ECS::TaskDefinition",
        paths="**.ReadonlyRootFilesystem",
        when=off,
        level=Level.HIGH,
        reason="the container's root file system is writable",
        controls="ECS.5",
    ),
    Rule(
        id="B-TASKSEC",
        types="ECS::TaskDefinition",
        paths="**.ContainerDefinitions.*.User",
        when=changed,
        level=Level.HIGH,
        reason="the container runs as another user",
        both_ways=True,
    ),
    Rule(
        id="B-EXEC",
        types="ECS::Service",
        paths="EnableExecuteCommand",
        when=on,
        level=Level.HIGH,
        reason="commands can be run inside the containers",
    ),
    Rule(
        id="B-VPC",
        types="Lambda::Function ECS::Service RDS::* EC2::Instance",
        paths=(
            "VpcConfig.** **.SecurityGroupIds.* **.SubnetIds.* **.SecurityGroups.* **.Subnets.* "
            "VPCSecurityGroups.* SubnetId DBSubnetGroupName"
        ),
        when=changed,
        level=Level.HIGH,
        reason="the subnets or security groups changed",
        controls="Lambda.3",
        both_ways=True,
    ),
    Rule(
        id="B-PIPE",
        types="CodeBuild::Project CodePipeline::Pipeline",
        paths="Source.** SecondarySources.** Stages.** ArtifactStore.** ArtifactStores.** Artifacts.**",
        when=changed,
        level=Level.HIGH,
        reason="the pipeline's sources, stages or artifacts changed",
        both_ways=True,
    ),
    Rule(
        id="B-SFN",
        types="StepFunctions::StateMachine",
        paths="DefinitionString Definition.** DefinitionString.**",
        when=changed,
        level=Level.HIGH,
        reason="the state machine definition changed",
        both_ways=True,
    ),
    Rule(
        id="B-TARGET",
        types=(
            "Events::Rule Scheduler::Schedule Pipes::Pipe Lambda::EventSourceMapping "
            "SNS::Subscription S3::Bucket"
        ),
        paths="Targets.*.Arn Target.Arn Target FunctionName NotificationConfiguration.** EventPattern.**",
        when=either(gone, replaced),
        level=Level.HIGH,
        reason="events are redirected or dropped",
        both_ways=True,
    ),
    Rule(
        id="B-SCHED",
        types="Events::Rule Scheduler::Schedule Pipes::Pipe Lambda::EventSourceMapping",
        paths="State Enabled DesiredState",
        when=either(off, leaves("RUNNING")),
        level=Level.HIGH,
        reason="the trigger is disabled",
    ),
    Rule(
        id="B-ZERO",
        types=_SCALED,
        paths=_CAPACITY,
        when=to_zero,
        level=Level.HIGH,
        reason="capacity is set to zero",
    ),
    Rule(
        id="B-SCALE",
        types=_SCALED,
        paths=_CAPACITY,
        when=changed,
        level=Level.MEDIUM,
        reason="capacity changed",
        both_ways=True,
    ),
    Rule(
        id="B-AZ",
        types="RDS::* AutoScaling::AutoScalingGroup ElasticLoadBalancingV2::LoadBalancer ElastiCache::*",
        paths="MultiAZ MultiAZEnabled AutomaticFailoverEnabled",
        when=off,
        level=Level.MEDIUM,
        reason="automatic failover is disabled",
        controls="RDS.5 RDS.15",
    ),
    Rule(
        id="B-AZ",
        types="AutoScaling::AutoScalingGroup ElasticLoadBalancingV2::LoadBalancer",
        paths="AvailabilityZones.* VPCZoneIdentifier.* Subnets.*",
        when=gone,
        level=Level.MEDIUM,
        reason="an Availability Zone or subnet was removed",
        controls="AutoScaling.2",
    ),
    Rule(
        id="B-ENGINE",
        types="RDS::* DocDB::* Neptune::* ElastiCache::* Redshift::*",
        paths="EngineVersion",
        when=_older,
        level=Level.MEDIUM,
        reason="the engine version was downgraded",
    ),
    Rule(
        id="B-ENGINE",
        types="RDS::* DocDB::* Neptune::* ElastiCache::* Redshift::*",
        paths="AutoMinorVersionUpgrade",
        when=off,
        level=Level.MEDIUM,
        reason="automatic minor version upgrades are disabled",
        controls="RDS.13 RDS.35 CIS-2.2.2",
    ),
    Rule(
        id="B-TUNE",
        types="*",
        paths="**.Timeout **.MemorySize **.InstanceType **.DBInstanceClass **.AllocatedStorage **.LogLevel",
        when=changed,
        level=Level.MEDIUM,
        reason="behaviour or cost differs",
        both_ways=True,
    ),
)
