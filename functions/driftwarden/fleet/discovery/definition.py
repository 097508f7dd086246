"""The keys of a `[[fleets]]` table that locate stacks, and the state sources that they give."""

from collections.abc import Callable, Iterable, Mapping
from fnmatch import fnmatchcase
from itertools import product
from typing import Annotated, Any

from pydantic import BaseModel, Field, StringConstraints

from driftwarden.core.arns import parse_arn
from driftwarden.core.settings import (
    TABLE_CONFIG,
    BucketName,
    LaxSourceKind,
    OwnerName,
    Prefix,
    RoleArn,
    StringFormat,
)
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.fleet.discovery.sources import StateSource

ShortString = Annotated[str, StringConstraints(min_length=1, max_length=256)]
RegionPattern = Annotated[str, StringFormat(r"[^,\s]{1,256}", "one region or pattern, such as `eu-*`")]
OrganizationId = Annotated[str, StringFormat(r"o-[a-z0-9]{10,32}", "an organization id: `o-...`")]
UnitId = Annotated[
    str, StringFormat(r"r-[a-z0-9]{4,32}|ou-[a-z0-9]{4,32}-[a-z0-9]{8,32}", "an id: `ou-...` or `r-...`")
]
RoleLister = Callable[[str], Iterable[str]]
"""Returns the reader role ARNs of the accounts in an organization or unit."""


class SourceSettings(BaseModel):
    """The settings that locate stacks. They can be set in `[defaults]`, `[[stacks]]` and `[[fleets]]`."""

    model_config = TABLE_CONFIG

    source: LaxSourceKind | None = None
    """The tool that deploys the stacks. A `[[stacks]]` table needs it.

    A fleet covers both tools by default.
    """
    state_bucket: BucketName | None = None
    """cdkd state bucket. If unset, `cdkd-state-{account}`. A default applies only in the hub account."""
    state_prefix: Prefix = "cdkd"
    """Key prefix of the state in the bucket."""
    owner: OwnerName | None = None
    """Owner used to route alerts through `alert_owners`, unless the owner tag is set."""

    @property
    def is_remote(self) -> bool:
        """Whether the stacks are read through roles in other accounts."""
        return False


class FleetDefinition(SourceSettings):
    """The settings of a `[[fleets]]` table that stack discovery needs."""

    name: str = ""
    organization_id: OrganizationId | None = None
    """Scan the active accounts of this organization, through the roles that its stack sets create."""
    units: list[UnitId] = []
    """Limit the organization to these organizational units and the units below them."""
    revert_units: list[UnitId] = []
    """The units, or the root, whose accounts get a revert role. Required to revert in an organization."""
    revert_sources: list[LaxSourceKind] = []
    """The sources that `revert` covers. If empty, the fleet's `source`, or else only CloudFormation."""
    role_arns: list[RoleArn] = []
    """Reader roles in other accounts. Without these or an organization, this account is scanned."""
    regions: Annotated[list[RegionPattern], Field(min_length=1)] = ["*"]
    """Glob patterns of the regions to scan."""
    include: Annotated[list[ShortString], Field(min_length=1)] = ["*"]
    """Glob patterns of the stack names to scan."""
    owners: dict[ShortString, ShortString] = {}
    """Owners by stack name pattern. The first match takes precedence over `owner`."""
    unmanaged_resources: bool | None = None
    """Report new resources that belong to no stack. On by default, unless `include` limits the stacks."""

    @property
    def reports_unmanaged(self) -> bool:
        """The setting `unmanaged_resources`, or its default."""
        if self.unmanaged_resources is None:
            return "*" in self.include
        return self.unmanaged_resources

    @property
    def is_remote(self) -> bool:
        return bool(self.role_arns or self.organization_id)

    @property
    def parents(self) -> list[str]:
        """The ids of the units whose accounts are scanned, or else of the organization, if any."""
        if self.units:
            return self.units
        if self.organization_id:
            return [self.organization_id]
        return []

    @property
    def kinds(self) -> tuple[SourceKind, ...]:
        """The sources that the fleet covers."""
        if self.source:
            return (self.source,)
        return tuple(SourceKind)

    @property
    def revert_kinds(self) -> tuple[SourceKind, ...]:
        """The sources that reverts cover if they are on. Whoever can write cdkd's state can forge a stack."""
        return tuple(self.revert_sources or [self.source or SourceKind.CLOUDFORMATION])

    def selects_region(self, region: str) -> bool:
        """Return whether a region matches one of the fleet's patterns."""
        return any(fnmatchcase(region, pattern) for pattern in self.regions)

    def selects(self, ref: StackRef) -> bool:
        """Return whether the stack has one of the fleet's sources, and matches its patterns."""
        source = StateSource(
            kind=ref.source, state_prefix="", include=tuple(product(self.include, self.regions))
        )
        return ref.source in self.kinds and source.includes(ref)


def build_fleet_sources(fleet: Mapping[str, Any], list_roles: RoleLister = lambda _: ()) -> list[StateSource]:
    """Return one state source per role and source of a fleet.

    Args:
        fleet: The `FleetDefinition` keys of one `[[fleets]]` table, including those that it inherits.
        list_roles: Called for each of the fleet's `parents`.

    Raises:
        pydantic.ValidationError: The table is invalid.
    """
    table = FleetDefinition.model_validate(fleet)
    member_roles = {role for parent in table.parents for role in list_roles(parent)}
    owners = list(table.owners.items())
    if table.owner:
        owners.append(("*", table.owner))

    sources = []
    for role_arn, kind in product(_select_roles(table, member_roles), table.kinds):
        source = StateSource(
            kind=kind,
            is_required=table.source is not None and role_arn not in member_roles,
            fleet=table.name,
            role_arn=role_arn,
            state_bucket=table.state_bucket,
            state_prefix=table.state_prefix,
            include=tuple(product(table.include, table.regions)),
            owners=tuple(owners),
        )
        sources.append(source)
    return sources


def _select_roles(table: FleetDefinition, member_roles: set[str]) -> list[str | None]:
    """Return the roles to assume. None stands for the caller's own credentials."""
    if not table.is_remote:
        return [None]
    # A role that the table names replaces the organization's role in that account.
    named_accounts = {parse_arn(role).account for role in table.role_arns}
    others = sorted(role for role in member_roles if parse_arn(role).account not in named_accounts)
    return [*table.role_arns, *others]
