"""A deployed stack as its deploy tool, CloudFormation or cdkd, sees it.

A new template refers to what is deployed, as in `!GetAtt Queue.Arn`. CloudFormation answers that from the
deployed template and its resources, and cdkd from its state file. `DeployedStack` hides the difference.
"""

import re
from abc import ABC, abstractmethod
from dataclasses import dataclass
from typing import Any, Final

from driftwarden.aws.clients import Clients
from driftwarden.core.model import ResourceState, StackState
from driftwarden.core.property_paths import map_leaves
from driftwarden.keep.template.next_values import mark_undetermined
from driftwarden.secrets.resolve.fetch import ResolvedReference
from driftwarden.secrets.resolve.resolvers import LiveResolver
from driftwarden.state.source import StackSource
from driftwarden.state.template.evaluator import Evaluator
from driftwarden.state.template.inputs import StackInputs
from driftwarden.state.template.stack_outputs import OutputReference
from driftwarden.state.template.unknowns import SECRET, UnknownReasons

SSM_REFERENCE: Final = re.compile(r"\{\{resolve:ssm:[^{}]+\}\}")


@dataclass(frozen=True, slots=True, kw_only=True)
class AccountAccess:
    """What the stacks of one check share."""

    source: StackSource
    clients: Clients
    secrets: LiveResolver
    reasons: UnknownReasons


class DeployedStack(ABC):
    """Answers a new template's references to what is deployed. Lookups raise `ValueUnavailable`.

    Attributes:
        inputs: The pseudo parameters, and the parameter values that a deploy keeps.
        evaluator: Evaluates the deployed template. None for cdkd, which stores only its results.
    """

    inputs: StackInputs
    evaluator: Evaluator | None = None

    def __init__(self, state: StackState, access: AccountAccess) -> None:
        self.state = state
        self.access = access

    @property
    def is_cdkd(self) -> bool:
        """Whether cdkd deploys the stack, so that there is no deployed template."""
        return self.evaluator is None

    @abstractmethod
    def get_attribute(self, logical_id: str, name: str) -> Any:
        """Return a resource's attribute, or its `Ref` if `name` is `REF_ATTRIBUTE`."""

    @abstractmethod
    def get_output(self, name: str) -> Any:
        """Return an output of the stack."""

    @abstractmethod
    def get_export(self, name: str) -> Any:
        """Return an export of another stack. Raises StateError if that stack cannot be loaded."""

    @abstractmethod
    def get_stack_output(self, reference: OutputReference) -> Any:
        """Return the current output of another stack. Raises StateError if that stack cannot be loaded."""

    @abstractmethod
    def list_zones(self, region: str) -> Any:
        """Return the result of `Fn::GetAZs`."""

    @abstractmethod
    def _rewrite_text(self, text: str, record: ResourceState) -> str:
        """Apply what the tool does to a string before it looks for changes."""

    def rewrite(self, value: Any, record: ResourceState) -> Any:
        """Return a new value of `record` in the form that the tool compares with the deployed one."""

        def rewrite_leaf(leaf: Any) -> Any:
            if isinstance(leaf, str):
                return self._rewrite_text(leaf, record)
            return leaf

        return map_leaves(value, rewrite_leaf)

    def read_parameter(self, name: str) -> str:
        """Return the current value of a Parameter Store parameter that is not a secret, or a token."""
        resolution = self.access.secrets.resolve_token(f"{{{{resolve:ssm:{name}}}}}", self.state)
        if isinstance(resolution, ResolvedReference):
            if resolution.secret:
                return SECRET
            return resolution.text
        return mark_undetermined(self.access.reasons, f"SSM parameter {name}", resolution.reason)
