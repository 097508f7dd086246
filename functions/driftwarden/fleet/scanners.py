"""Finds the deployed scanner of a stack, and invokes it."""

from __future__ import annotations

import json
from dataclasses import dataclass, replace
from typing import Any

from driftwarden.core.errors import DriftwardenError, UsageError
from driftwarden.core.model import StackId
from driftwarden.fleet.deployment import Deployment, FleetScanTarget, StackScanTarget, translate_aws_errors
from driftwarden.fleet.inventory import build_scan_request


@dataclass(frozen=True, slots=True)
class StackScanner:
    """The Lambda function that scans a stack, and the event for a full scan."""

    arn: str
    event: dict[str, Any]


def find_stack_scanner(deployment: Deployment, stack: StackId) -> StackScanner:
    """Return the scanner of a listed stack, of a stack nested in one, or of a stack that a fleet found.

    Raises:
        UsageError: The stack is not watched.
        PublishError: A fleet's inventory could not be read.
    """
    listed = {target.stack_id: target for target in deployment.list_targets(StackScanTarget)}
    for name in stack.ref.lineage:
        if target := listed.get(replace(stack, name=name)):
            return StackScanner(target.arn, target.event | {"stack": stack.name, "region": stack.region})
    for fleet in deployment.list_targets(FleetScanTarget):
        inventory = fleet.load_inventory(deployment.reports)
        for member in inventory.members if inventory else ():
            if member.stack_id == stack:
                return StackScanner(fleet.scanner_arn, build_scan_request(fleet.name, stack))
    raise UsageError(f"Stack {stack.description} is not watched.")


def invoke_scanner(deployment: Deployment, scanner: StackScanner, **fields: Any) -> dict[str, Any]:
    """Invoke a scanner, wait for it, and return its response. `fields` are added to the event.

    Raises:
        DriftwardenError: The request or the scan failed.
    """
    with translate_aws_errors("run the scan"):
        response = deployment.clients.long_running_lambda_client().invoke(
            FunctionName=scanner.arn, Payload=json.dumps(scanner.event | fields).encode()
        )
        body: dict[str, Any] = json.loads(response["Payload"].read())
    if response.get("FunctionError"):
        raise DriftwardenError(f"The scan failed: {body.get('errorMessage', 'see the log of the scanner')}")
    return body
