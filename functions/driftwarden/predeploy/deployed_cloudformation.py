"""Answer a new template's references, such as `!GetAtt Queue.Arn`, from a deployed CloudFormation stack."""

import re
from typing import Any

from driftwarden.core.model import ResourceState, StackState
from driftwarden.keep.template.next_values import mark_undetermined
from driftwarden.predeploy.deployed import SSM_REFERENCE, AccountAccess, DeployedStack
from driftwarden.secrets.resolve.fetch import ResolvedReference
from driftwarden.secrets.text.references import MASK
from driftwarden.state.cloudformation.source import CloudFormationSource
from driftwarden.state.template.inputs import NO_CONSUMER
from driftwarden.state.template.stack_outputs import OutputReference
from driftwarden.state.template.unknowns import SECRET


class CloudFormationStack(DeployedStack):
    """A CloudFormation stack. See `DeployedStack` for the methods."""

    def __init__(self, state: StackState, access: AccountAccess, source: CloudFormationSource) -> None:
        super().__init__(state, access)
        self._loader = source.open_loader(state.ref)
        self.inputs = self._loader.inputs
        self.evaluator = self._loader.resolver.evaluator

    def get_attribute(self, logical_id: str, name: str) -> Any:
        return self._loader.resolver.get_attribute(logical_id, name)

    def get_output(self, name: str) -> Any:
        output = self._loader.get_output(name)
        if output == MASK:
            return SECRET
        return output

    def get_export(self, name: str) -> Any:
        return self._loader.get_export(name)

    def get_stack_output(self, reference: OutputReference) -> Any:
        value = self._loader.get_stack_output(reference, NO_CONSUMER).value
        if value == MASK:
            return SECRET + mark_undetermined(self.access.reasons, reference.label, "it is a secret")
        return value

    def list_zones(self, region: str) -> Any:
        return self._loader.resolver.evaluator.evaluate({"Fn::GetAZs": region})

    def _rewrite_text(self, text: str, record: ResourceState) -> str:
        """An update reads `ssm` references again, so a newer parameter changes the resource."""

        def check(match: re.Match[str]) -> str:
            resolution = self.access.secrets.resolve_token(match[0], self.state, record.resolved_at)
            if isinstance(resolution, ResolvedReference):
                return match[0]
            reason = "its parameter is unreadable, or changed after the last stack update"
            return mark_undetermined(self.access.reasons, "an ssm reference", reason)

        return SSM_REFERENCE.sub(check, text)
