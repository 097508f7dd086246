"""Recognizes the stacks that a failed deploy has left behind.

A stack whose creation failed has no outputs, and we do not know that AWS keeps its description. Its template
shows whose it is.
"""

from dataclasses import dataclass
from typing import Final

from botocore.exceptions import ClientError

from driftwarden.aws.error_codes import get_error_code
from driftwarden.core.deployment_outputs import DEPLOYMENT_OUTPUT
from driftwarden.core.property_paths import get_value
from driftwarden.deployment.lookup import Deployment, translate_aws_errors
from driftwarden.deployment.region_search import DescribedStack

_ROLLED_BACK: Final = "ROLLBACK_COMPLETE"
_FAILED_CREATIONS: Final = (_ROLLED_BACK, "ROLLBACK_FAILED")


@dataclass(frozen=True, slots=True, kw_only=True)
class NamedStack:
    """A stack that has the name of one of a deployment's stacks.

    Attributes:
        is_own: Whether it is shown to be a part of the deployment.
    """

    name: str
    status: str
    is_own: bool

    @property
    def has_failed_creation(self) -> bool:
        """Whether CloudFormation can only delete it."""
        return self.status in _FAILED_CREATIONS

    @property
    def may_be_deleted(self) -> bool:
        """A stack that was rolled back has no resources to lose. One whose rollback failed can have some."""
        return self.is_own or self.status == _ROLLED_BACK

    def describe(self) -> str:
        """Return sentences that name the stack and its state, and say if it may be someone else's."""
        text = f"Stack {self.name} is {self.status}."
        if self.has_failed_creation:
            text += " Its creation failed."
        if not self.is_own:
            text += " Nothing shows that `driftwarden deploy` created it."
        if self.status == _ROLLED_BACK:
            text += " Deleting it deletes no resources."
        return text


def list_named_stacks(deployment: Deployment) -> list[NamedStack]:
    """Return the stacks with the deployment's names, in an order in which they can be deleted.

    Raises:
        ConfigurationError: A request failed.
    """
    stacks = []
    for stack in (*deployment.possible_dependents, deployment.main):
        is_own = stack.is_own or _has_own_template(deployment, stack)
        stacks.append(NamedStack(name=stack.name, status=stack.status, is_own=is_own))
    return stacks


def _has_own_template(deployment: Deployment, stack: DescribedStack) -> bool:
    client = deployment.clients.retrying_client("cloudformation")
    with translate_aws_errors(f"read the template of stack {stack.name}"):
        try:
            template = client.get_template(StackName=stack.name).get("TemplateBody")
        except ClientError as error:
            # A stack can lack a template, as when its first change set was never executed.
            if get_error_code(error) != "ValidationError":
                raise
            return False
    # boto3 parses a JSON template. Ours are never YAML.
    return bool(get_value(template, ("Outputs", DEPLOYMENT_OUTPUT, "Value")) == deployment.main.name)
