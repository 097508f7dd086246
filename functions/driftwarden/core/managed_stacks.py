"""The tools that manage CloudFormation stacks, and the changes that they make outside their templates.

A tool is recognized by the stack's name, because tags can be added later. Anyone can choose a name, so
routine changes must be narrow.

Sources: eksctl's `pkg/actions` (upgrade, scale and Karpenter tasks) and `associate_iam_oidc_provider.go`;
the Elastic Beanstalk Developer Guide, "Pausing and resuming Elastic Beanstalk environments"; amplify-cli
issue 6022; Landing Zone Accelerator issue 783; the Control Tower User Guide on decommissioning; the AWS
managed policies of Quick Setup, Config and DataZone; and the ECS console's stack names in public
repositories.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

from driftwarden.core.formatting.paths import matches_path, parse_path
from driftwarden.core.model import ABSENT, PropertyPath
from driftwarden.core.stacks import SourceKind, StackRef


@dataclass(frozen=True, slots=True)
class RoutineChange:
    """A change that a tool makes without updating its template.

    Attributes:
        paths: Path patterns as in ignore rules, separated by spaces.
        matches: Given the expected and the live value, returns whether the tool makes this change.
    """

    description: str
    resource_type: str
    paths: str
    matches: Callable[[Any, Any], bool] = lambda _expected, _live: True


@dataclass(frozen=True, slots=True)
class ManagingTool:
    """A tool that writes the templates of its stacks.

    Attributes:
        prefixes: How the names of its stacks start, separated by spaces.
        advice: What to do instead of a revert, without final punctuation.
        is_bootstrap: Its stacks only prepare an account for deploys, so few users list them.
    """

    name: str
    prefixes: str
    advice: str
    routine: tuple[RoutineChange, ...] = ()
    is_bootstrap: bool = False

    @property
    def note(self) -> str:
        """The tool and its advice for alerts and reports, without final punctuation."""
        return f"The stack is managed by {self.name}. {self.advice}"

    def find_routine_change(self, resource_type: str, path: PropertyPath, expected: Any, live: Any) -> str:
        """Return the description of the routine change that explains a difference, or ""."""
        for change in self.routine:
            if change.resource_type != resource_type:
                continue
            patterns = map(parse_path, change.paths.split())
            if any(matches_path(pattern, path) for pattern in patterns) and change.matches(expected, live):
                return change.description
        return ""


def _is_added(expected: Any, _live: Any) -> bool:
    return expected is ABSENT


def _is_higher(before: Any, after: Any) -> bool:
    """Compare two sizes or versions, such as 4 or `1.32.3-20250519`. Other values give False."""
    if not all(re.fullmatch(r"\d+([.-]\w+)*", str(value)) for value in (before, after)):
        return False
    old, new = ([int(part) for part in re.findall(r"\d+", str(value))] for value in (before, after))
    return old < new


def _is_same_family(expected: Any, live: Any) -> bool:
    """Match another revision of a task definition. A template may omit the ARN's prefix and the revision."""
    before, after = (re.sub(r":\d+$", "", str(value)) for value in (expected, live))
    return before in (after, after.rpartition("/")[2])


_GROUP: Final = "AWS::AutoScaling::AutoScalingGroup"
_CLUSTER: Final = "AWS::EKS::Cluster"
_NODEGROUP: Final = "AWS::EKS::Nodegroup"
_ECS_CHANGES: Final = (RoutineChange("a release", "AWS::ECS::Service", "TaskDefinition", _is_same_family),)
_BEANSTALK_CHANGES: Final = (
    RoutineChange("scaling", _GROUP, "MinSize DesiredCapacity"),
    RoutineChange("scaling", _GROUP, "MaxSize", lambda expected, live: _is_higher(live, expected)),
)
_EKSCTL_CHANGES: Final = (
    RoutineChange("an upgrade", _CLUSTER, "Version", _is_higher),
    RoutineChange("an upgrade", _NODEGROUP, "Version ReleaseVersion", _is_higher),
    RoutineChange("scaling", _NODEGROUP, "ScalingConfig"),
    RoutineChange("scaling", _GROUP, "MinSize MaxSize DesiredCapacity"),
    RoutineChange("a tag", _CLUSTER, 'Tags."alpha.eksctl.io/*"', _is_added),
    RoutineChange("a tag", "AWS::EC2::Subnet", 'Tags."kubernetes.io/cluster/*"', _is_added),
)
_BY_HAND: Final = "Restore the value manually"
_RESET: Final = "To undo a change, reset the landing zone or re-register the account's organizational unit"
_QUICK_SETUP: Final = "StackSet-AWS-QuickSetup- StackSet-SSMQuickSetup AWS-QuickSetup-"

TOOLS: Final = (
    ManagingTool("AWS Control Tower", "StackSet-AWSControlTower AWSControlTowerBP-", _RESET),
    ManagingTool("Landing Zone Accelerator", "AWSAccelerator-", "Ask its operators to restore the value"),
    ManagingTool("Systems Manager Quick Setup", _QUICK_SETUP, "Edit or recreate the configuration there"),
    ManagingTool("CloudFormation StackSets", "StackSet-", "Ask the stack set's owner to restore the value"),
    ManagingTool("Service Catalog", "SC-", "Ask the product's owner to update the provisioned product"),
    ManagingTool("AWS Config", "awsconfigconforms-", "Update or recreate the conformance pack"),
    ManagingTool("Amazon DataZone", "DataZone-", "Ask the domain's administrator to repair the environment"),
    ManagingTool(
        "the CDK CLI", "CDKToolkit", f"{_BY_HAND}, or bootstrap with a custom template", is_bootstrap=True
    ),
    ManagingTool("the SAM CLI", "aws-sam-cli-managed-", _BY_HAND, is_bootstrap=True),
    ManagingTool("AWS Amplify", "amplify-", f"{_BY_HAND}, but keep the trust policies that Amplify wrote"),
    ManagingTool("the ECS console", "ECS-Console-V2- Infra-ECS-Cluster-", f"{_BY_HAND} there", _ECS_CHANGES),
    ManagingTool("Elastic Beanstalk", "awseb-", "Reconfigure or rebuild the environment", _BEANSTALK_CHANGES),
    ManagingTool("eksctl", "eksctl-", "Restore the value manually or with eksctl", _EKSCTL_CHANGES),
)
"""The first match applies, so a tool that deploys stack sets comes before StackSets."""


def find_managing_tool(ref: StackRef) -> ManagingTool | None:
    """Return the tool that manages a stack, or None. A nested stack has the tool of its root."""
    if ref.source != SourceKind.CLOUDFORMATION:
        return None
    return next((tool for tool in TOOLS if ref.name.startswith(tuple(tool.prefixes.split()))), None)


def is_bootstrap_stack(ref: StackRef) -> bool:
    """Return whether the CDK CLI or the SAM CLI created the stack for its own use, as with `CDKToolkit`."""
    tool = find_managing_tool(ref)
    return tool is not None and tool.is_bootstrap
