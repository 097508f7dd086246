"""The values of one resource update. A revert adds the requests, and a scan only runs the checks."""

from typing import Any

from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.read.context import ReadContext
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.warnings import becomes_empty


class UpdateValues:
    """A resource's properties before and after an update.

    Attributes:
        desired: All desired properties. Contains plaintext secrets: use it only in requests.
        live: All live properties.
        drifted: Names of the top-level properties to write.
        omitted: Dotted paths of the fields that AWS removes or sets because others change. They are not sent.
        removed_children: For a dry run, the identities of the children that are removed before the update.
    """

    def __init__(
        self,
        read_context: ReadContext,
        desired: Properties,
        live: Properties,
        drifted: frozenset[str],
        omitted: frozenset[str] = frozenset(),
    ) -> None:
        self.read_context = read_context
        self.record: ResourceState = read_context.record
        self.id = read_context.id
        self.id_parts = read_context.id_parts
        self.region = read_context.region
        self.desired = desired
        self.live = live
        self.drifted = drifted
        self.omitted = omitted
        self.removed_children: frozenset[str] = frozenset()

    @property
    def account(self) -> str:
        """The caller's AWS account id."""
        return self.read_context.account

    def get_desired(self, path: str) -> Any:
        """Return the desired value at a dotted path, or ABSENT."""
        return get_path(self.desired, path)

    def get_values(self, name: str, empty: Any = None) -> tuple[Any, Any]:
        """Return the desired and live value of a top-level property, with `empty` for a falsy one."""
        return self.desired.get(name) or empty, self.live.get(name) or empty

    def is_unset(self, path: str) -> bool:
        """Return whether the baseline leaves a dotted path unconfigured."""
        return becomes_empty(self.get_desired(path), ABSENT)

    def differs(self, path: str) -> bool:
        """Return whether the property or nested field at a dotted path drifted and must be written."""
        if path in self.omitted:
            return False
        top = path.partition(".")[0]
        return top in self.drifted and (top == path or self.get_desired(path) != get_path(self.live, path))
