"""Detect IAM privilege escalation paths (sources: pathfinding.cloud, prowler, cloudsplaining)."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from driftwarden.model import Level
from driftwarden.severity.policies import Statement, allows, grants, on_everything

_ALONE: Final = """
iam:PutUserPolicy iam:PutGroupPolicy iam:PutRolePolicy iam:AttachUserPolicy iam:AttachGroupPolicy
iam:AttachRolePolicy iam:CreatePolicyVersion iam:SetDefaultPolicyVersion iam:UpdateAssumeRolePolicy
iam:CreateAccessKey iam:CreateLoginProfile iam:UpdateLoginProfile iam:AddUserToGroup
iam:DeleteRolePermissionsBoundary iam:DeleteUserPermissionsBoundary lambda:UpdateFunctionCode
lambda:UpdateFunctionConfiguration glue:UpdateDevEndpoint cloudformation:UpdateStack codebuild:StartBuild
codebuild:StartBuildBatch ssm:SendCommand ssm:StartSession apprunner:UpdateService
ec2-instance-connect:SendSSHPublicKey sagemaker:CreatePresignedNotebookInstanceUrl
"""
_TOGETHER: Final = """
ecs:ExecuteCommand+ecs:DescribeTasks
ec2:ModifyInstanceAttribute+ec2:StopInstances+ec2:StartInstances
ec2:CreateLaunchTemplateVersion+ec2:ModifyLaunchTemplate
"""
# Combined with iam:PassRole, these run code under the passed role.
_WITH_A_ROLE: Final = """
ec2:RunInstances ec2:RequestSpotInstances lambda:CreateFunction+lambda:InvokeFunction
lambda:CreateFunction+lambda:CreateEventSourceMapping lambda:CreateFunction+lambda:AddPermission
glue:CreateDevEndpoint glue:CreateJob+glue:StartJobRun glue:CreateJob+glue:CreateTrigger
glue:UpdateJob+glue:StartJobRun glue:UpdateJob+glue:CreateTrigger cloudformation:CreateStack
cloudformation:CreateChangeSet+cloudformation:ExecuteChangeSet
cloudformation:CreateStackSet+cloudformation:CreateStackInstances cloudformation:UpdateStackSet
codebuild:CreateProject+codebuild:StartBuild ecs:RegisterTaskDefinition+ecs:RunTask
ecs:RegisterTaskDefinition+ecs:CreateService ecs:RegisterTaskDefinition+ecs:StartTask
autoscaling:CreateAutoScalingGroup+autoscaling:CreateLaunchConfiguration
autoscaling:UpdateAutoScalingGroup+autoscaling:CreateLaunchConfiguration sagemaker:CreateNotebookInstance
sagemaker:CreateTrainingJob sagemaker:CreateProcessingJob apprunner:CreateService
bedrock-agentcore:CreateAgentRuntime bedrock-agentcore:CreateCodeInterpreter
datapipeline:CreatePipeline+datapipeline:PutPipelineDefinition
"""


def _sets(words: str, *more: str) -> list[tuple[str, ...]]:
    return [(*word.lower().split("+"), *more) for word in words.split()]


SETS: Final = (*_sets(_ALONE), *_sets(_TOGETHER), *_sets(_WITH_A_ROLE, "iam:passrole"))


def escalations(statements: Sequence[Statement]) -> dict[tuple[str, ...], Level]:
    """Return the allowed escalation paths: critical if every action covers all resources, otherwise high."""
    granting = [one for one in statements if allows(one)]
    denied = [one for one in statements if not allows(one) and on_everything(one) and "Condition" not in one]
    found: dict[tuple[str, ...], Level] = {}
    for actions in SETS:
        reach = [_reach(action, granting, denied) for action in actions]
        if all(reach):
            everywhere = all(level is Level.CRITICAL for level in reach)
            found[actions] = Level.CRITICAL if everywhere else Level.HIGH
    return found


def new_escalation(before: Sequence[Statement], after: Sequence[Statement]) -> Level | None:
    """Return the highest level among added or widened escalation paths, or None if there are none."""
    ours, theirs = escalations(before), escalations(after)
    new: Iterable[Level] = (
        level for actions, level in theirs.items() if actions not in ours or ours[actions].rank > level.rank
    )
    return min(new, key=lambda level: level.rank, default=None)


def _reach(action: str, granting: Iterable[Statement], denied: Iterable[Statement]) -> Level | None:
    if any(grants(one, action) for one in denied):
        return None
    holding = [one for one in granting if grants(one, action)]
    if any(on_everything(one) for one in holding):
        return Level.CRITICAL
    return Level.HIGH if holding else None
