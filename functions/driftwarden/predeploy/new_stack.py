"""What a deployment would send for one stack, and how to get that from a change set."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from driftwarden.core.errors import StateError, StateUnreadable
from driftwarden.core.formatting.names import format_untrusted
from driftwarden.state.cloudformation.api import StackApi
from driftwarden.state.cloudformation.description import StackDescription
from driftwarden.state.template.inputs import StackInputs
from driftwarden.state.template.parser import Template, parse_template

_NO_CHANGES = ("didn't contain changes", "No updates are to be performed")
"""The status reasons with which CloudFormation fails a change set that would change nothing."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NewStack:
    """The input of a deployment. It is untrusted, and can contain secrets.

    Attributes:
        name: The stack's name. Empty for a nested stack.
        display_name: Its path in a CDK app, such as `Prod/Shop`.
        account: Empty for the account of the credentials.
        region: Empty for the default region.
        template: None if the deployed template is used again.
        parameters: The values that replace the deployed ones. They can contain tokens.
        kept_parameters: Deployed values that are used again. Any other parameter gets its default. None
            for all: `cdk deploy` keeps the deployed ones, whereas cdkd records none.
        secret_parameters: The parameters to which a parent stack passes a secret.
        resolved_parameters: The values of SSM parameter types, if CloudFormation has already read them.
        tags: None if the deployed stack tags are kept.
        dependencies: The display names of the stacks that are deployed before it.
        listed_changes: For a change set, whether each resource that it lists is replaced, by logical id.
        find_nested: Returns a nested stack, given its logical id and `TemplateURL`. None means that its
            template is not available. Raises StateError if it is unreadable.
        find_asset: Returns the local file or directory that is uploaded under an S3 key, or None.
    """

    name: str = ""
    display_name: str = ""
    account: str = ""
    region: str = ""
    template: Template | None = None
    parameters: Mapping[str, Any] = field(default_factory=dict, repr=False)
    kept_parameters: Mapping[str, str] | None = field(default=None, repr=False)
    secret_parameters: frozenset[str] = frozenset()
    resolved_parameters: Mapping[str, str] = field(default_factory=dict, repr=False)
    tags: Mapping[str, str] | None = field(default=None, repr=False)
    dependencies: tuple[str, ...] = ()
    listed_changes: Mapping[str, bool] | None = None
    find_nested: Callable[[str, str], NewStack | None] = lambda _logical_id, _url: None
    find_asset: Callable[[str], Path | None] = lambda _key: None

    @property
    def is_change_set(self) -> bool:
        """Whether it comes from a change set, for which CloudFormation has already found the changes."""
        return self.listed_changes is not None


def read_change_set(api: StackApi, stack: str, name: str) -> NewStack:
    """Read a change set, whose template has its transforms expanded.

    Args:
        api: CloudFormation in the stack's region.
        stack: The stack's name or ARN.
        name: The change set's name or ARN.

    Raises:
        StateError: The change set is missing, unreadable or not ready.
    """
    change_set = api.describe_change_set(stack, name)
    status_reason = change_set.get("StatusReason", "")
    if change_set["Status"] == "FAILED" and any(text in status_reason for text in _NO_CHANGES):
        return NewStack(
            name=change_set["StackName"], region=api.region, listed_changes={}, find_nested=_find_unchanged
        )
    if change_set["Status"] != "CREATE_COMPLETE":
        raise StateError(
            f"Change set {format_untrusted(name)} is {change_set['Status']}. Use one that is CREATE_COMPLETE."
        )
    if change_set.get("ExecutionStatus", "").startswith(("OBSOLETE", "EXECUTE_")):
        raise StateError(f"Change set {format_untrusted(name)} can no longer be executed. Create a new one.")

    changes = {}
    for entry in change_set["Changes"]:
        if change := entry.get("ResourceChange"):
            changes[change["LogicalResourceId"]] = change

    def find_nested(logical_id: str, url: str) -> NewStack | None:
        if logical_id not in changes:
            return _find_unchanged(logical_id, url)
        if not (nested := changes[logical_id].get("ChangeSetId")):
            raise StateUnreadable("Create the change set with --include-nested-stacks.")
        return read_change_set(api, changes[logical_id]["PhysicalResourceId"], nested)

    tags = None
    if "Tags" in change_set:
        tags = StackDescription(change_set).tags
    inputs = StackInputs.from_description(change_set, {})
    return NewStack(
        name=change_set["StackName"],
        region=api.region,
        template=parse_template(api.get_template(stack, name)),
        parameters=inputs.parameters,
        resolved_parameters=inputs.resolved_parameters,
        tags=tags,
        listed_changes={key: change.get("Replacement") == "True" for key, change in changes.items()},
        find_nested=find_nested,
    )


def _find_unchanged(_logical_id: str, _url: str) -> NewStack:
    return NewStack(listed_changes={}, find_nested=_find_unchanged)
