"""Edits that wait for a revert in a `MemoryDeployment` with many resources or many other stacks."""

from datetime import UTC, datetime
from typing import Any

from tests.support.memory.tool_estate import build_queue, build_role
from tests.support.scan.cloudtrail_records import build_record
from tests.support.ui.deployment import MemoryDeployment

_POLICY = "arn:aws:iam::aws:policy/AdministratorAccess"
_DOCUMENT = {"Statement": [{"Effect": "Allow", "Action": "sqs:*", "Resource": "*"}]}


def deploy_other_stacks(deployment: MemoryDeployment, count: int) -> None:
    """Deploy stacks that each have a queue, and a role with an inline policy."""
    properties = {"PolicyName": "p", "Roles": [{"Ref": "Role"}], "PolicyDocument": _DOCUMENT}
    for number in range(count):
        deployment.account.deploy(
            f"App{number}",
            Role=build_role(f"app{number}"),
            Queue=build_queue(f"app{number}"),
            Policy=("AWS::IAM::Policy", f"p{number}", properties),
        )


def attach_policy(deployment: MemoryDeployment) -> list[str]:
    """Attach a policy to the role of a new stack `Shop`, and return the id of the finding."""
    deployment.watch(Queue=build_queue("Shop"), Role=build_role("shop"))
    deployment.scan()
    deployment.account.resources["shop"]["ManagedPolicyArns"] = [_POLICY]
    request = {"roleName": "shop", "policyArn": _POLICY}
    deployment.log_write(build_record("iam", "AttachRolePolicy", request), "ops")
    return [finding["id"] for finding in deployment.scan()[-1]["findings"]]


def edit_queues(deployment: MemoryDeployment, count: int) -> None:
    """Edit each queue of a new stack `Shop`, and scan it."""
    deployment.watch(**{f"Q{number:03}": build_queue(f"q{number}") for number in range(count)})
    deployment.scan()
    for number in range(count):
        deployment.edit_queue(f"q{number}", "ops", VisibilityTimeout=60)
    deployment.scan()


def nest_stacks(deployment: MemoryDeployment, count: int) -> None:
    """Deploy a stack `Shop` with nested stacks that each have a queue, and edit the queue of the first."""
    resources = {}
    for number in range(count):
        stack = deployment.account.deploy(f"Shop-Part{number}", Queue=build_queue(f"part{number}"))
        resources[f"Part{number}"] = ("AWS::CloudFormation::Stack", stack.arn, {})
    deployment.watch(Queue=build_queue("Shop"), **resources)
    deployment.edit_queue("part0", VisibilityTimeout=60)


def request_revert(deployment: MemoryDeployment, **request: Any) -> dict[str, Any]:
    """Return the planner's response for a request that waits for approval."""
    with deployment.enter_handler():
        plan = deployment.gate.plan(requestedBy="ann", **request)
        deployment.gate.request_approval(plan, token=plan["name"], requested_at=datetime.now(UTC))
    return plan


def approve_revert(deployment: MemoryDeployment, **request: Any) -> dict[str, Any]:
    """Return the planner's response for a request that was approved, but not executed."""
    plan = request_revert(deployment, **request)
    with deployment.enter_handler():
        deployment.gate.decide(plan)
    return plan
