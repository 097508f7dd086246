"""Check that a revert of a listener or rule does not send traffic to a target group without targets.

For example, CodeDeploy has moved a service to the green group, and someone then shows a maintenance page. The
template still forwards to the blue group, which is empty, so that revert is refused. Any other group may be
empty on purpose, so the plan only warns.
"""

from typing import Final, NamedTuple

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.core.model import Properties, ResourceState
from driftwarden.core.severity import SeverityLevel
from driftwarden.remediation.model.items import RefusalStep
from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.remediation.write.dry_run import Blocker
from driftwarden.resources.spec.blue_green import find_target_group_pairs, list_gaining_groups
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.warnings import UpdateWarning
from driftwarden.scan.resource.scanner import ResourceScanner

_ACTIONS: Final = {
    "AWS::ElasticLoadBalancingV2::Listener": "DefaultActions",
    "AWS::ElasticLoadBalancingV2::ListenerRule": "Actions",
}


class TargetCheck(NamedTuple):
    """The refusals of an update, by property name, and its warnings."""

    blockers: dict[str, Blocker]
    warnings: list[UpdateWarning]


def check_target_groups(
    scanner: ResourceScanner, record: ResourceState, desired: DesiredProperties, live: Properties
) -> TargetCheck:
    """Read the targets of each group that would get more traffic, and judge the update by them."""
    check = TargetCheck({}, [])
    name = _ACTIONS.get(record.resource_type, "")
    if name not in desired.drifted:
        return check

    for arn in list_gaining_groups(live.get(name), desired.values.get(name)):
        if not (problem := _find_problem(scanner, arn)):
            continue
        group = arn.partition("/")[2].partition("/")[0] or arn
        effect = f"the revert sends traffic to the target group {group}, {problem}"
        pairs = find_target_group_pairs(scanner.context, scanner.context.other_stacks)
        if any(pair.contains(arn) for pair in pairs):
            reason = (
                f"{effect}. Blue/green deployments switch between that group and another group, so restore "
                "the action manually, with the group that has the service's tasks"
            )
            check.blockers[name] = Blocker(RefusalKind.REFUSED, reason, RefusalStep.IN_REASON)
        else:
            text = f"{effect}. Requests fail while the group is empty"
            check.warnings.append(UpdateWarning(text, (name,), SeverityLevel.HIGH))
    return check


def _find_problem(scanner: ResourceScanner, arn: str) -> str:
    try:
        response = scanner.access.clients.retrying_client("elbv2").describe_target_health(TargetGroupArn=arn)
    except BotoCoreError, ClientError:
        return "whose targets could not be read with elasticloadbalancing:DescribeTargetHealth"
    targets = response.get("TargetHealthDescriptions", ())
    if all(get_path(target, "TargetHealth.State") == "draining" for target in targets):
        return "which has no targets"
    return ""
