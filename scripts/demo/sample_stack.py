"""Deploys the CloudFormation stacks of the demo, the tutorial and the end-to-end tests."""

from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

from botocore.exceptions import WaiterError

from driftwarden.core.errors import DriftwardenError
from driftwarden.core.text_files import read_text

TEMPLATE: Final = Path(__file__).with_name("sample-stack.yaml")


class SampleStack:
    """A stack that nothing uses. Its default template has one queue.

    Args:
        name: Name of the stack.
        get_client: Returns the boto3 client of a service.
    """

    def __init__(self, name: str, get_client: Callable[[str], Any]) -> None:
        self.name = name
        self._get_client = get_client

    def create(self, template: Path = TEMPLATE) -> None:
        """Create the stack and wait until it is complete.

        Raises:
            DriftwardenError: The stack was not created. The message has the reasons from its events.
        """
        self._deploy("create", template)

    def update(self, template: Path) -> None:
        """Deploy another template. Waits and raises like `create`."""
        self._deploy("update", template)

    def _deploy(self, action: str, template: Path) -> None:
        client = self._get_client("cloudformation")
        getattr(client, f"{action}_stack")(
            StackName=self.name, TemplateBody=read_text(template), Capabilities=["CAPABILITY_NAMED_IAM"]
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

    def get_physical_id(self, logical_id: str) -> str:
        """Return the physical id of one of the stack's resources."""
        response = self._get_client("cloudformation").describe_stack_resource(
            StackName=self.name, LogicalResourceId=logical_id
        )
        return str(response["StackResourceDetail"]["PhysicalResourceId"])
