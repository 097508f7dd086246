"""What a deploy would send for one stack."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, TypeAlias

from driftwarden.state.template.parser import Template

AssetFinder: TypeAlias = Callable[[str], Path | None]


def find_no_asset(_key: str) -> None:
    """The `AssetFinder` of a stack without local files."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ChangeSet:
    """The logical ids that a change set lists, imports, or lists with `Replacement` `True` or `False`.

    A change set that `is_drift_aware` compares the template with the live resources, and reverts their drift.
    """

    listed: frozenset[str] = frozenset()
    imported: frozenset[str] = frozenset()
    replaced: frozenset[str] = frozenset()
    not_replaced: frozenset[str] = frozenset()
    is_drift_aware: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class NewStack:
    """The input of a deploy. It is untrusted, and can contain secrets.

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
        change_set: The changes that CloudFormation has found, if the stack comes from a change set.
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
    change_set: ChangeSet | None = None
    find_nested: Callable[[str, str], NewStack | None] = lambda _logical_id, _url: None
    find_asset: AssetFinder = find_no_asset
