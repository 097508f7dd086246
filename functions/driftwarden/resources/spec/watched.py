"""Declares the response fields that a person can edit, but that no template property describes.

An example is the `SuspendedProcesses` of an Auto Scaling group. No template says what to expect, so a scanner
compares such a watched field with its snapshot. The rules in `severity/rules/` rate a change by the
field's name. It is never reverted.
"""

from collections.abc import Callable, Mapping
from dataclasses import KW_ONLY, dataclass
from datetime import UTC, datetime
from typing import Any, Final

from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.formatting.timestamps import normalize_time
from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import OwnedElementsFinder, SiblingLookup

CREATION_MARKER: Final = "CreationMarker"
"""The watched field that changes when a resource is deleted and created again under its name."""
_MAX_SECONDS: Final = 10**11
"""A larger number is in milliseconds. As seconds, it would be in the year 5138."""


@dataclass(frozen=True, slots=True)
class WatchedField:
    """A response field that is compared with the snapshot.

    Attributes:
        read_from: Its response path, or a function of the read context. The order of a list is ignored.
        empty: The value if the response omits the field. Without one, an omitted field is not compared.
        safe: Values that become the expected one without a finding, so that leaving them is one. Each is
            safer than those before it. `[]` stands for the removal of any element.
        derived_from: The properties whose deploy can change it, besides one with the field's own name.
        owned_by: Yields the elements, or the value, that other resources declare: as they are, as
            predicates, or as ALL_ELEMENTS. An element's removal is then a finding only while it is declared.
        set_unseen_by: Like `owned_by`, for resources whose own scan cannot see the value. Its removal is a
            finding while one of them exists.
        controlled_by: Given the read and all stacks, whether a declared controller explains the live value.
        set_by: The operations that write the field. A CDK `AwsCustomResource` that calls one declares it.
        is_automatic: Whether AWS itself sets this value or element. That is no finding.
        unless_reported: The dotted path of a property that can show the same edit. While that differs, the
            field gets no new finding.
        is_used_by_deploys: Whether CloudFormation changes the field while it updates the resource.
    """

    read_from: str | Callable[[ResourceRead], Any]
    _: KW_ONLY
    empty: Any = ABSENT
    safe: tuple[Any, ...] = ()
    derived_from: tuple[str, ...] = ()
    owned_by: OwnedElementsFinder | None = None
    set_unseen_by: OwnedElementsFinder | None = None
    controlled_by: Callable[[ResourceRead, SiblingLookup], bool] | None = None
    set_by: tuple[str, ...] = ()
    is_automatic: Callable[[Any], bool] | None = None
    unless_reported: str = ""
    is_used_by_deploys: bool = False

    @property
    def owner_finders(self) -> list[OwnedElementsFinder]:
        """The functions that yield what other resources declare, whether or not they compare it."""
        return [find for find in (self.owned_by, self.set_unseen_by) if find]

    def is_safer(self, live: Any, stored: Any) -> bool:
        """Return whether a value is `safe`, and the stored one is not safer still."""
        if live not in self.safe:
            return False
        return stored not in self.safe[self.safe.index(live) + 1 :]

    def read(self, context: ResourceRead) -> Any:
        """Return the live value, or ABSENT. A list is sorted. Raises ReadError if its call was denied."""
        if callable(self.read_from):
            value = self.read_from(context)
        else:
            value = context.get(self.read_from)
        if value in (ABSENT, ""):
            return self.empty
        if value is UNKNOWN:
            return value
        if isinstance(value, list):
            return sorted(to_json_value(value), key=repr)
        return to_json_value(value)


def watch_elements(path: str, *fields: str, **options: Any) -> WatchedField:
    """Declare a list whose elements must stay the same.

    Args:
        path: The response path of the list.
        *fields: The dotted paths to watch in each element. By default, the whole element.
        **options: Other attributes of the `WatchedField`.
    """

    def read_elements(context: ResourceRead) -> list[Any]:
        elements = (select_fields(item, *fields) for item in context.get(path, []))
        return [element for element in elements if element is not ABSENT]

    return WatchedField(read_elements, empty=[], **options)


def watch_additions(path: str, *fields: str, **options: Any) -> WatchedField:
    """Declare a list from which elements may only be removed. The arguments are those of `watch_elements`."""
    return watch_elements(path, *fields, safe=([],), **options)


def select_fields(item: Any, *paths: str) -> Any:
    """Return the value at one dotted path, a map of the values at several, or ABSENT."""
    if len(paths) <= 1:
        return get_path(item, "".join(paths))
    found = {path: get_path(item, path) for path in paths}
    return {name: value for name, value in found.items() if value is not ABSENT} or ABSENT


def watch_creation(path: str) -> WatchedField:
    """Declare the creation marker: the id or time at a response path.

    Its value names the field, as in `{"TableId": "0f1e..."}`, because another reader may use another field.
    """
    name = path.rpartition(".")[2]

    def read_marker(context: ResourceRead) -> Any:
        value = context.get(path, "")
        if not value:
            return ABSENT
        if name.endswith("Id"):
            return {name: value}
        try:
            return {name: _parse_time(value).isoformat(timespec="milliseconds")}
        except OverflowError, ValueError:
            return ABSENT  # Without knowing its format, a new format would look like a new time.

    return WatchedField(read_marker)


def _parse_time(value: Any) -> datetime:
    """Return the UTC time of a datetime, an ISO 8601 text, or the seconds or milliseconds since 1970."""
    if isinstance(value, datetime):
        return value.astimezone(UTC)
    text = str(value)
    if text.replace(".", "", 1).isdigit():
        seconds = float(text)
        if seconds > _MAX_SECONDS:
            seconds /= 1000
        return datetime.fromtimestamp(seconds, UTC)

    # Cloud Control's handlers choose the precision of such a text.
    return normalize_time(datetime.fromisoformat(text))


def is_same_marker_field(stored: Any, live: Any) -> bool:
    """Return whether two creation markers come from the same field, so that they can be compared."""
    return isinstance(stored, Mapping) and isinstance(live, Mapping) and stored.keys() == live.keys()
