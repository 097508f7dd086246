"""The identity of a stack, and the origin of its declared state."""

from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum
from typing import TYPE_CHECKING, Final, NamedTuple

from driftwarden.core.grouping import group_by
from driftwarden.core.unmanaged import UNMANAGED_STACK

_CLOUDFORMATION_QUALIFIER: Final = "cfn."
"""Unambiguous, because neither the CDK nor CloudFormation allows a dot in a stack name."""


class SourceKind(StrEnum):
    """The tool that deploys a stack."""

    CDKD = "cdkd"
    CLOUDFORMATION = "cloudformation"


SOURCE_NAMES: Final = {SourceKind.CDKD: "cdkd", SourceKind.CLOUDFORMATION: "CloudFormation"}


def list_lineage(name: str) -> tuple[str, ...]:
    """Return a stack's name, then its ancestors' names. A nested stack is named `{parent}~{logicalId}`."""
    return tuple(name.rsplit("~", depth)[0] for depth in range(name.count("~") + 1))


def describe_stacks(name: str, *, account: str, region: str) -> str:
    """Join the patterns of a rule, as in `Shop-* in eu-* of account 111122223333`."""
    text = name
    if region != "*":
        text += f" in {region}"
    if account != "*":
        text += f" of account {account}"
    return text


@dataclass(frozen=True, slots=True, order=True)
class StackRef:
    """Identifies a stack within one account. One CDK app gives a stack the same name in both sources."""

    name: str
    region: str
    source: SourceKind

    @classmethod
    def from_qualified_name(cls, qualified_name: str, region: str) -> StackRef:
        """Parse a `qualified_name`."""
        if not qualified_name.startswith(_CLOUDFORMATION_QUALIFIER):
            return cls(qualified_name, region, SourceKind.CDKD)
        return cls(qualified_name.removeprefix(_CLOUDFORMATION_QUALIFIER), region, SourceKind.CLOUDFORMATION)

    @property
    def qualified_name(self) -> str:
        """The name in storage keys: `Shop` for a cdkd stack, and `cfn.Shop` for a CloudFormation stack."""
        if self.source == SourceKind.CDKD:
            return self.name
        return f"{_CLOUDFORMATION_QUALIFIER}{self.name}"

    @property
    def is_placeholder(self) -> bool:
        """Whether this stands for the resources of a region that belong to no stack."""
        return self.name == UNMANAGED_STACK and self.source == SourceKind.CLOUDFORMATION

    @property
    def has_unique_key(self) -> bool:
        """False for a cdkd stack named `cfn.Shop`, which has the keys and ids of a CloudFormation stack."""
        return self.from_qualified_name(self.qualified_name, self.region) == self

    @property
    def lineage(self) -> tuple[str, ...]:
        """See `list_lineage`."""
        return list_lineage(self.name)

    @property
    def root(self) -> StackRef:
        """The top-level stack in which this one is nested, or the stack itself."""
        return StackRef(self.lineage[-1], self.region, self.source)

    def is_nested_in(self, ancestor: StackRef) -> bool:
        """Return whether this stack is a descendant of `ancestor`."""
        return self.region == ancestor.region and self.qualified_name.startswith(
            f"{ancestor.qualified_name}~"
        )


@dataclass(frozen=True, slots=True, order=True)
class StackId:
    """Identifies a stack across accounts, in reports, histories, snapshots and metrics."""

    account: str
    region: str
    name: str
    source: SourceKind

    @classmethod
    def from_ref(cls, ref: StackRef, account: str) -> StackId:
        """Qualify a stack reference with its account id."""
        return cls(account=account, region=ref.region, name=ref.name, source=ref.source)

    @classmethod
    def for_unmanaged(cls, account: str, region: str) -> StackId:
        """Return a region's placeholder stack. Its source puts its acceptances in the control bucket."""
        return cls(account, region, UNMANAGED_STACK, SourceKind.CLOUDFORMATION)

    @property
    def ref(self) -> StackRef:
        """The stack's identity within its account."""
        return StackRef(self.name, self.region, self.source)

    @property
    def qualified_name(self) -> str:
        """See `StackRef.qualified_name`."""
        return self.ref.qualified_name

    @property
    def with_ancestors(self) -> tuple[StackId, ...]:
        """The stack, then the stacks in which it is nested, nearest first."""
        return tuple(StackId(self.account, self.region, name, self.source) for name in self.ref.lineage)

    @property
    def description(self) -> str:
        """The stack in a sentence, such as `Shop in eu-west-1 of account 111122223333`."""
        text = f"{self.name} in {self.region}"
        if self.account:
            text += f" of account {self.account}"
        return text


def label_stacks(stacks: Iterable[StackId]) -> dict[StackId, str]:
    """Return the name to show for each stack, with its account or region if the name alone is ambiguous.

    For example, `Shop 111122223333` if another account has a Shop in the same region.
    """
    labels = {}
    for name, namesakes in group_by(stacks, lambda stack: stack.name).items():
        has_several_accounts = len({stack.account for stack in namesakes}) > 1
        has_several_regions = len({stack.region for stack in namesakes}) > 1
        for stack in namesakes:
            words = [name]
            if has_several_accounts:
                words.append(stack.account)
            if has_several_regions:
                words.append(stack.region)
            labels[stack] = " ".join(words)
    return labels


class StackFieldsMixin:
    """Adds `stack_id` and `ref` to a model that has the fields `account`, `region`, `stack` and `source`."""

    if TYPE_CHECKING:  # Pydantic would make these the first fields of every model.
        account: str
        region: str
        stack: str
        source: SourceKind

    @property
    def stack_id(self) -> StackId:
        """The stack with its account."""
        return StackId(self.account, self.region, self.stack, self.source)

    @property
    def ref(self) -> StackRef:
        """The stack within its account."""
        return StackRef(self.stack, self.region, self.source)


@dataclass(frozen=True, slots=True, kw_only=True)
class StateOrigin:
    """Where a state was loaded from: an S3 object (cdkd) or a stack ARN (CloudFormation).

    Attributes:
        etag: Changes with every deployment. The object's ETag, or a hash of the stack's description.
        instance_hash: A hash of cdkd's `stackInstanceId`, which changes when the stack is created again.
            Empty for a stack that was first deployed before state version 13.
        last_modified: Time of the last deployment, in ISO 8601.
        is_first_deployment: Whether the stack was never updated. False for cdkd, which does not record it.
        is_own: Whether the stack is part of a Driftwarden deployment. Such a stack is never reverted.
        failed_stack: The name of the outermost CloudFormation stack whose last operation failed: this stack,
            or one in which it is nested. Nothing can then be accepted or reverted.
        failed_status: The status of that stack, such as `DELETE_FAILED`.
    """

    etag: str
    bucket: str = ""
    key: str = ""
    stack_arn: str = ""
    instance_hash: str = ""
    version_id: str | None = None
    last_modified: str | None = None
    is_first_deployment: bool = False
    is_own: bool = False
    failed_stack: str = ""
    failed_status: str = ""

    @property
    def location(self) -> str:
        """The stack ARN or the S3 URI."""
        return self.stack_arn or f"s3://{self.bucket}/{self.key}"


class StateLocation(NamedTuple):
    """Where cdkd stores the state of a stack."""

    bucket: str
    prefix: str
