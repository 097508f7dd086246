"""Which stacks a configuration file selects. The command cannot import the model in `infra/`."""

from collections.abc import Sequence

from pydantic import BaseModel

from driftwarden.core.stack_query import ALL_REGIONS
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.fleet.discovery.definition import FleetDefinition, RegionPattern


class _Table(BaseModel):
    """The settings with which a table of an existing file selects stacks. `deploy` checks the others."""

    name: str = ""
    region: str = ""
    source: SourceKind | None = None
    include: list[str] = ["*"]
    regions: list[RegionPattern] = ["*"]
    role_arn: str = ""
    role_arns: list[str] = []
    organization_id: str = ""


class ExistingFile(BaseModel):
    """The tables of the file. Unknown settings are ignored."""

    defaults: _Table = _Table()
    stacks: list[_Table] = []
    fleets: list[_Table] = []

    def includes(self, pattern: str, regions: Sequence[str]) -> bool:
        """Return whether a fleet of the caller's account has this pattern, or `*`, in all these regions."""
        wanted = ["*"] if ALL_REGIONS in regions else regions
        for table in self.fleets:
            has_pattern = pattern in table.include or "*" in table.include
            has_regions = all(map(FleetDefinition(regions=table.regions).selects_region, wanted))
            if has_pattern and has_regions and not (table.role_arns or table.organization_id):
                return True
        return False

    def covers(self, ref: StackRef) -> bool:
        """Return whether a table selects this stack of the caller's account."""
        for table in self.stacks:
            is_named = table.name in ref.lineage and table.region == ref.region
            if is_named and (table.source or self.defaults.source) == ref.source and not table.role_arn:
                return True
        for table in self.fleets:
            source = table.source or self.defaults.source
            fleet = FleetDefinition(source=source, include=table.include, regions=table.regions)
            if fleet.selects(ref) and not (table.role_arns or table.organization_id):
                return True
        return False
