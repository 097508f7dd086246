"""Protocols for the contexts passed to a declaration's read and update functions.

`ReadContext` and `UpdateContext` implement them in higher layers.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Protocol

from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.resources.spec.warnings import UpdateWarning


class _ResourceContext(Protocol):
    """What reads and updates know about their resource."""

    @property
    def id(self) -> str: ...

    @property
    def id_parts(self) -> list[str]:
        """The parts of a composite physical id, or a list of just the id."""

    @property
    def region(self) -> str: ...

    @property
    def account(self) -> str: ...

    @property
    def record(self) -> ResourceState: ...

    def get(self, path: str, default: Any = ABSENT) -> Any:
        """Return the value at a dotted path such as `main.Arn` or `props.Name`, or `default`."""

    def fill(self, template: Any) -> Any:
        """Replace the placeholders in a request template. Return ABSENT if one has no value."""


class ResourceRead(_ResourceContext, Protocol):
    """Context for reading one resource: its state entry, the responses so far, and API access."""

    responses: dict[str, Any]
    policy_copies: Mapping[str, Any]
    skipped_targets: frozenset[str]

    @property
    def properties(self) -> Properties:
        """The template properties."""

    @property
    def siblings(self) -> Mapping[str, ResourceState]: ...

    def call(
        self,
        operation: str,
        params: Mapping[str, Any],
        *,
        not_configured_codes: tuple[str, ...] = (),
        paginate_path: str = "",
        region: str = "",
    ) -> Any:
        """Call a declared read operation. Return its response, or ABSENT on a listed error code."""


class CheckedUpdate(_ResourceContext, Protocol):
    """What the condition and the check of a write can use. A scan runs them too, without `call_read`."""

    @property
    def desired(self) -> Properties: ...

    @property
    def live(self) -> Properties: ...

    @property
    def drifted(self) -> frozenset[str]:
        """The names of the drifted top-level properties."""

    @property
    def removed_children(self) -> frozenset[str]:
        """The identities of the children that still exist, but are removed before this update is sent."""

    def get_desired(self, path: str) -> Any:
        """Return the desired value at a dotted path, or ABSENT."""

    def get_values(self, name: str, empty: Any = None) -> tuple[Any, Any]:
        """Return the desired and live value of a top-level property, with `empty` for a falsy one."""

    def is_unset(self, path: str) -> bool:
        """Return whether the baseline leaves a dotted path unconfigured."""

    def differs(self, path: str) -> bool:
        """Return whether the property or nested field at a dotted path drifted."""

    def call_read(
        self, operation: str, params: Mapping[str, Any], *, not_configured_codes: tuple[str, ...] = ()
    ) -> Any:
        """Call a declared read operation. Return its response, or ABSENT on a listed error code."""


class ResourceUpdate(CheckedUpdate, Protocol):
    """Context for reverting one resource. `desired` has plaintext secrets: use it only in requests.

    Planning runs the same functions as a dry run, in which `call` sends nothing and `poll` returns False.
    `get` and `fill` use the responses of the preceding read.
    """

    @property
    def read_context(self) -> ResourceRead: ...

    @property
    def warnings(self) -> list[UpdateWarning]:
        """What the requests do besides reverting. The plan shows what a writer appends."""

    def diff_entries(self, path: str, key: str) -> tuple[list[Any], list[Any]]:
        """Compare the desired and live entries of a list.

        Args:
            path: Dotted path of the list property.
            key: The field that identifies an entry.

        Returns:
            The desired entries that are missing or changed, and the extra live entries.
        """

    def diff_tags(self, property_name: str = "Tags") -> tuple[dict[str, str], list[str]]:
        """Return the tags to set and the keys to remove."""

    def build_patch(self, stored: Properties) -> Sequence[Mapping[str, Any]]:
        """Return the Cloud Control patch for the model `stored`, or raise UpdateNotSupported."""

    def call(
        self,
        operation: str,
        params: Mapping[str, Any],
        *,
        already_applied_codes: tuple[str, ...] = (),
        region: str = "",
    ) -> Any:
        """Call a declared write operation.

        Args:
            operation: API operation name.
            params: Request parameters.
            already_applied_codes: Error codes that mean that the change is already applied.
            region: Overrides the resource's region.

        Returns:
            The response, or ABSENT on one of `already_applied_codes`.

        Raises:
            UpdateWithheld: The request would write a mask or reference. Nothing was sent.
            UpdateFailed: The request failed.
        """

    def wait(self, condition: Callable[[ResourceUpdate], bool]) -> None:
        """Poll the type's main call until the condition is true. Times out like `poll`."""

    def advise_on_denial(self, message: str) -> str:
        """Return what to do about a denial that AWS reports for the last write, after accepting it."""

    def poll(self, condition: Callable[[], bool]) -> bool:
        """Call a function until it returns true. On timeout, return False; later requests then fail."""


@dataclass(frozen=True, slots=True)
class ExpectedProperties:
    """A condition that is true if any of these properties is declared or captured."""

    names: tuple[str, ...]

    def __call__(self, context: ResourceRead) -> bool:
        captured = context.record.cdkd_capture or {}
        return any(context.get(f"props.{name}") is not ABSENT or captured.get(name) for name in self.names)


def stack_expects(*names: str) -> ExpectedProperties:
    """Build the `Call.when` of properties that are read only if the stack expects them.

    The type reference lists them. A setting that runs code, or copies, exposes or deletes data, needs
    `Call.optional` or a child collection instead.
    """
    return ExpectedProperties(names)
