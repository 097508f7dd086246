"""The CloudFormation stack of `make smoke` and `make emulator`, and harmless edits to it."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

from botocore.exceptions import WaiterError

from driftwarden.core.errors import DriftwardenError

TEMPLATE: Final = Path(__file__).with_name("sample-stack.yaml")
EDITED_VALUES: Final = {"DelaySeconds": "10", "VisibilityTimeout": "90"}


class SampleStack:
    """A stack with one queue that nothing uses.

    Args:
        name: Name of the stack.
        get_client: Returns the boto3 client of a service.
    """

    def __init__(self, name: str, get_client: Callable[[str], Any]) -> None:
        self.name = name
        self._get_client = get_client

    def create(self) -> None:
        """Create the stack and wait until it is complete.

        Raises:
            DriftwardenError: The stack was not created. The message has the reasons from its events.
        """
        self._deploy("create", TEMPLATE)

    def update(self, template: Path) -> None:
        """Deploy another template. Waits and raises like `create`."""
        self._deploy("update", template)

    def _deploy(self, action: str, template: Path) -> None:
        client = self._get_client("cloudformation")
        getattr(client, f"{action}_stack")(
            StackName=self.name, TemplateBody=template.read_text(encoding="utf-8")
        )
        try:
            client.get_waiter(f"stack_{action}_complete").wait(
                StackName=self.name, WaiterConfig={"Delay": 2, "MaxAttempts": 300}
            )
        except WaiterError as error:
            events = client.describe_stack_events(StackName=self.name)["StackEvents"]
            reasons = [
                event.get("ResourceStatusReason") for event in events if "FAILED" in event["ResourceStatus"]
            ]
            raise DriftwardenError(f"Stack {self.name} was not {action}d: {reasons or error}") from error

    def edit(self) -> None:
        """Set `EDITED_VALUES` outside CloudFormation."""
        self._get_client("sqs").set_queue_attributes(QueueUrl=self._get_queue_url(), Attributes=EDITED_VALUES)

    def read_values(self) -> dict[str, str]:
        """Return the live values for the keys of `EDITED_VALUES`, without using Driftwarden's readers."""
        response = self._get_client("sqs").get_queue_attributes(
            QueueUrl=self._get_queue_url(), AttributeNames=list(EDITED_VALUES)
        )
        return dict(response["Attributes"])

    def _get_queue_url(self) -> str:
        response = self._get_client("cloudformation").describe_stack_resource(
            StackName=self.name, LogicalResourceId="Queue"
        )
        return str(response["StackResourceDetail"]["PhysicalResourceId"])
