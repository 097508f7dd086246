"""Numbering of a plan's runs. Step Functions reserves an execution name for 90 days."""

from __future__ import annotations

from itertools import count
from typing import Any

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.aws.error_codes import format_aws_error
from driftwarden.core.errors import GateError
from driftwarden.gate.run_names import build_run_name, list_run_names
from runtime.gate import GateEnvironment


def find_next_run(stack: str, plan_id: str, environment: GateEnvironment) -> dict[str, Any]:
    """Find the plan's open run or its next unused run number.

    Concurrent requests get the same name, and Step Functions starts only one of them. Stored documents
    outlive execution history, so numbers with a decision are skipped; otherwise old results would count for
    the new run.

    Returns:
        `number`, the execution `name`, and `outcome`, which is `planned` or `alreadyOpen`.

    Raises:
        GateError: DescribeExecution failed.
    """
    for number in count(1):
        names = list_run_names(stack, plan_id, number)
        statuses = {name: _fetch_status(name, plan_id, environment) for name in names}
        for name, status in statuses.items():
            if status == "RUNNING":
                return {"outcome": "alreadyOpen", "number": number, "name": name}
        if not any(statuses.values()) and not environment.audit_store.is_decided(plan_id, number):
            return {"outcome": "planned", "number": number, "name": build_run_name(stack, plan_id, number)}
    raise AssertionError("unreachable")


def _fetch_status(name: str, plan_id: str, environment: GateEnvironment) -> str:
    """Return the status of the run with this name, or "" if there is none."""
    client = environment.clients.retrying_client("stepfunctions")
    arn_prefix = environment.run_arn.replace(":stateMachine:", ":execution:")
    try:
        return client.describe_execution(executionArn=f"{arn_prefix}:{name}")["status"]
    except client.exceptions.ExecutionDoesNotExist:
        return ""
    except (BotoCoreError, ClientError) as error:
        raise GateError(
            f"Failed to check whether plan {plan_id} has an open run ({format_aws_error(error)}). Allow "
            "states:DescribeExecution on the executions of the state machine."
        ) from error
