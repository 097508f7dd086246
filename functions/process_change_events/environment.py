"""Environment variables of the change event function."""

from pydantic import Field, Json

from driftwarden.core.stacks import StackId, StackRef
from runtime.environment import FunctionEnvironment
from runtime.settings_layer import read_settings_layer


class ChangeEventEnvironment(FunctionEnvironment):
    """Configuration of the change event function.

    Attributes:
        watched: The listed stacks, as `{account}/{region}/{qualified name}`. An empty account means the
            function's own. Only the keys of an object count.
        fleets: Names of the fleets with change events. Their scans are sent to the FIFO queue `scan_queue`.
        own_roles: ARNs of the roles that perform reverts.
    """

    reports_bucket_owner: str = Field(alias="REPORTS_BUCKET_OWNER", pattern=r"^\d{12}$")
    watched: Json[list[str] | dict[str, str]] = Field(
        alias="WATCHED_STACKS", default_factory=read_settings_layer, validate_default=True
    )
    fleets: Json[list[str]] = Field(alias="WATCHED_FLEETS", default=[])
    scan_queue: str = Field(alias="SCAN_QUEUE", default="")
    own_roles: Json[list[str]] = Field(alias="OWN_ROLES", default=[])

    @property
    def stacks(self) -> set[StackId]:
        """The listed stacks."""
        stacks = set()
        for key in self.watched:
            account, region, name = key.split("/", 2)
            ref = StackRef.from_qualified_name(name, region)
            stacks.add(StackId.from_ref(ref, account or self.reports_bucket_owner))
        return stacks
