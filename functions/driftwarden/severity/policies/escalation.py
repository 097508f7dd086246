"""Detect IAM privilege escalation paths (sources: pathfinding.cloud, prowler, cloudsplaining).

A path is a set of actions that together let a principal gain more permissions. In the tables, whitespace
separates the paths, and `+` joins the actions of one path.
"""

from collections.abc import Iterable, Sequence
from functools import lru_cache
from typing import Final

from driftwarden.core.severity import SeverityLevel
from driftwarden.severity.policies.elements import (
    Statement,
    applies_to_all_resources,
    get_actions,
    get_resources,
    has_wildcard_resource,
    is_allow,
    matches_action,
)
from driftwarden.severity.values import is_masked

_SINGLE_ACTIONS: Final = """
iam:PutUserPolicy iam:PutGroupPolicy iam:PutRolePolicy iam:AttachUserPolicy iam:AttachGroupPolicy
iam:AttachRolePolicy iam:CreatePolicyVersion iam:SetDefaultPolicyVersion iam:UpdateAssumeRolePolicy
iam:CreateAccessKey iam:CreateLoginProfile iam:UpdateLoginProfile iam:AddUserToGroup
iam:DeleteRolePermissionsBoundary iam:DeleteUserPermissionsBoundary lambda:UpdateFunctionCode
lambda:UpdateFunctionConfiguration glue:UpdateDevEndpoint cloudformation:UpdateStack codebuild:StartBuild
codebuild:StartBuildBatch ssm:SendCommand ssm:StartSession apprunner:UpdateService
ec2-instance-connect:SendSSHPublicKey sagemaker:CreatePresignedNotebookInstanceUrl
"""
_ACTION_COMBINATIONS: Final = """
ecs:ExecuteCommand+ecs:DescribeTasks
ec2:ModifyInstanceAttribute+ec2:StopInstances+ec2:StartInstances
ec2:CreateLaunchTemplateVersion+ec2:ModifyLaunchTemplate
"""
# Combined with iam:PassRole, these run code under the passed role.
_PASS_ROLE_COMBINATIONS: Final = """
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
"""  # noqa: S105
_IAM_RESOURCES: Final = {"role": "role", "group": "group", "policyversion": "policy"}
"""The resource type of these paths' IAM actions, by a word in their name. The others apply to a user."""


def _parse_combinations(words: str, *extra_actions: str) -> list[tuple[str, ...]]:
    return [(*word.lower().split("+"), *extra_actions) for word in words.split()]


ESCALATION_PATHS: Final = (
    *_parse_combinations(_SINGLE_ACTIONS),
    *_parse_combinations(_ACTION_COMBINATIONS),
    *_parse_combinations(_PASS_ROLE_COMBINATIONS, "iam:passrole"),
)


def find_escalations(statements: Sequence[Statement]) -> dict[tuple[str, ...], SeverityLevel]:
    """Return the allowed escalation paths: critical if every action covers all resources, otherwise high."""
    granting = [statement for statement in statements if is_allow(statement) and _may_escalate(statement)]
    denied = [item for item in statements if not is_allow(item) and "Condition" not in item]

    levels_by_path: dict[tuple[str, ...], SeverityLevel] = {}
    for actions in ESCALATION_PATHS:
        levels = [_classify_action(action, granting, denied) for action in actions]
        if not all(levels):
            continue
        if all(level is SeverityLevel.CRITICAL for level in levels):
            levels_by_path[actions] = SeverityLevel.CRITICAL
        else:
            levels_by_path[actions] = SeverityLevel.HIGH
    return levels_by_path


def _may_escalate(statement: Statement) -> bool:
    """Return False if no path has one of the statement's actions, which spares trying it for each path."""
    return "NotAction" in statement or any(map(_is_in_any_path, get_actions(statement)))


@lru_cache(maxsize=4096)
def _is_in_any_path(pattern: str) -> bool:
    return any(matches_action({"Action": pattern}, action) for path in ESCALATION_PATHS for action in path)


def classify_new_escalation(before: Sequence[Statement], after: Sequence[Statement]) -> SeverityLevel | None:
    """Return the highest level among added or widened escalation paths, or None if there are none."""
    return min(find_new_escalations(before, after).values(), key=lambda level: level.rank, default=None)


def find_new_escalations(
    before: Sequence[Statement], after: Sequence[Statement]
) -> dict[tuple[str, ...], SeverityLevel]:
    """Return the level of each escalation path that was added or widened."""
    # A masked resource reads like a wildcard, which would make a new path look old.
    known = [item for item in before if not (is_allow(item) and is_masked(get_resources(item)))]
    # A path also widens when it loses its conditions, such as a list of the policies that may be attached.
    unconditional = _compare_paths(_remove_conditional_grants(known), _remove_conditional_grants(after))
    return unconditional | _compare_paths(known, after)


def applies_to_every_target(statement: Statement, action: str) -> bool:
    """Return whether a grant has all resources that an escalating action applies to, such as every role."""
    if not action.startswith("iam:"):
        return applies_to_all_resources(statement)
    kind = next((kind for word, kind in _IAM_RESOURCES.items() if word in action), "user")
    return applies_to_all_resources(statement, "iam", f"{kind}/*")


def _compare_paths(
    before: Sequence[Statement], after: Sequence[Statement]
) -> dict[tuple[str, ...], SeverityLevel]:
    old_paths = find_escalations(before)
    return {
        actions: level
        for actions, level in find_escalations(after).items()
        if actions not in old_paths or old_paths[actions].rank > level.rank
    }


def _remove_conditional_grants(statements: Iterable[Statement]) -> list[Statement]:
    return [item for item in statements if not (is_allow(item) and "Condition" in item)]


def _classify_action(
    action: str, granting: Iterable[Statement], denied: Iterable[Statement]
) -> SeverityLevel | None:
    """Return critical if the action is allowed on all resources, high if on some, and otherwise None."""
    denies = [statement for statement in denied if matches_action(statement, action)]
    if any(map(has_wildcard_resource, denies)):
        return None
    matching = [statement for statement in granting if matches_action(statement, action)]
    is_limited = any("NotResource" in statement for statement in denies)
    if not is_limited and any(applies_to_every_target(statement, action) for statement in matching):
        return SeverityLevel.CRITICAL
    if not matching:
        return None
    return SeverityLevel.HIGH
