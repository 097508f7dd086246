"""The places in which a fleet's stacks are listed.

A state source is an account's CloudFormation, or a state bucket of cdkd. A fleet of three accounts and both
tools has six.
"""

from dataclasses import dataclass
from fnmatch import fnmatchcase

from driftwarden.core.arns import parse_arn
from driftwarden.core.stacks import SourceKind, StackRef, list_lineage


@dataclass(frozen=True, slots=True, kw_only=True)
class StateSource:
    """A state bucket or an account's CloudFormation, the credentials to read it, and a filter on its stacks.

    Attributes:
        is_required: False if the account need not use this source: the fleet names none, or an organization.
        include: `(name, region)` glob pairs.
        owners: `(name glob, owner)` pairs. The first match wins.
    """

    kind: SourceKind
    is_required: bool = True
    fleet: str = ""
    role_arn: str | None = None
    state_bucket: str | None = None
    state_prefix: str
    include: tuple[tuple[str, str], ...]
    owners: tuple[tuple[str, str], ...] = ()

    def __str__(self) -> str:
        parts = []
        if self.fleet:
            parts.append(f"fleet {self.fleet}")
        if self.role_arn:
            parts.append(f"role {self.role_arn}")
        if self.kind == SourceKind.CLOUDFORMATION:
            parts.append("CloudFormation")
        elif self.state_bucket:
            parts.append(f"bucket {self.state_bucket}")
        return ", ".join(parts) or "the caller's own account"

    @property
    def account(self) -> str:
        """The id of the role's account, or "" without a role."""
        if not self.role_arn:
            return ""
        return parse_arn(self.role_arn).account

    @property
    def key(self) -> tuple[SourceKind, str | None, str | None, str]:
        """Identifies the source. It equals the `FleetMember.source_key` of its stacks."""
        return self.kind, self.role_arn, self.state_bucket, self.state_prefix

    def includes(self, ref: StackRef) -> bool:
        """Return whether the stack passes the filter. Legacy state without a region matches any region."""
        return ref.source == self.kind and any(_matches(ref, pair) for pair in self.include)

    def get_owner(self, name: str) -> str:
        """Return the owner of the first pattern that matches the stack or an ancestor, or ""."""
        lineage = list_lineage(name)
        for pattern, owner in self.owners:
            if any(fnmatchcase(stack, pattern) for stack in lineage):
                return owner
        return ""


def _matches(ref: StackRef, patterns: tuple[str, str]) -> bool:
    name, region = patterns
    if ref.region and not fnmatchcase(ref.region, region):
        return False
    return any(fnmatchcase(stack, name) for stack in ref.lineage)


def build_region_source(region: str) -> StateSource:
    """Return the source of all CloudFormation stacks of the caller in a region, which can be a pattern."""
    return StateSource(kind=SourceKind.CLOUDFORMATION, state_prefix="", include=(("*", region),))
