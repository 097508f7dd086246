"""Reads a resource's watched fields, and decides which of their changes are edits.

`resources/spec/watched.py` describes how a type declares its watched fields.
"""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import cached_property
from typing import Any, Final

from driftwarden.compare.owners.foreign_values import check_candidates, iter_declarations
from driftwarden.core.answer import NO, Answer
from driftwarden.core.errors import ReadError
from driftwarden.core.model import ABSENT, UNKNOWN, ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.read.context import ReadContext
from driftwarden.read.unmodeled import is_unmodeled_path
from driftwarden.resources.spec.attached_values import names_resource
from driftwarden.resources.spec.sdk_calls import find_sdk_calls
from driftwarden.resources.spec.siblings import ALL_ELEMENTS, list_or_empty
from driftwarden.resources.spec.watched import CREATION_MARKER, WatchedField, is_same_marker_field

DECLARED: Final = "(declared by another resource)"
"""Stands for a value that another resource sets. A deploy may remove it with that resource."""


class _AllDeclarations:
    """Looks in all stacks. A resource whose deploy is running may already have set its value."""

    def __init__(self, context: ComparisonContext) -> None:
        self.context = context
        self.requested_types: set[str] = set()

    def find_by_type(self, *type_names: str) -> Iterator[ResourceState]:
        self.requested_types.update(type_names)
        return iter_declarations(self.context, *type_names)


class WatchedValues:
    """The watched fields of one read. Other stacks are read only if one of them could explain a value."""

    def __init__(self, read: ReadContext, context: ComparisonContext) -> None:
        self._read = read
        self._stacks = _AllDeclarations(context)

    @property
    def fields(self) -> Mapping[str, WatchedField]:
        """The declarations of the reader that made the read, by name."""
        return self._read.spec.non_schema_fields

    @cached_property
    def values(self) -> dict[str, Any]:
        """The values to store, by name. One that was not read is UNKNOWN."""
        if not self._read.responses:
            return {}
        values = {name: self._read_field(field) for name, field in self.fields.items()}
        unread = values.keys() & {*self._read.optional_failures, *self._read.omitted_names}
        values |= dict.fromkeys(unread, UNKNOWN)
        return {name: value for name, value in values.items() if value is not ABSENT}

    def iter_presumed(self) -> Iterator[str]:
        """Yield the fields with something that counts as AWS's own by its name, which anyone can choose."""
        for name, field in self.fields.items():
            if field.is_automatic and self._read.responses:
                with suppress(ReadError):
                    value = field.read(self._read)
                    names = [
                        item for item in list_or_empty(value) or [value] if item and isinstance(item, str)
                    ]
                    if any(map(field.is_automatic, names)):
                        yield name

    def merge(self, name: str, stored: Any) -> Any:
        """Return the value to expect: the live one to adopt a change, or `stored` to report it."""
        live = self.values.get(name, ABSENT)
        if live is UNKNOWN:
            return stored
        if stored == live or ABSENT in (stored, live):
            return live
        if name == CREATION_MARKER and not is_same_marker_field(stored, live):
            return live

        field = self.fields[name]
        if isinstance(live, list):
            return self._merge_elements(field, list_or_empty(stored), live)
        if live == DECLARED:
            return live
        # Either a deploy removed the value with its owner, or the owner's own scan reports the loss.
        if stored == DECLARED and live == field.empty and not self._has_unseeing_owner(field):
            return live
        if field.is_safer(live, stored) or self._is_explained(field, live):
            return live
        return stored

    def check_other_stacks(self, name: str) -> Answer:
        """Return unknown if a stack that is unreadable or being deployed may own a field, or else no."""
        finders = self.fields[name].owner_finders
        if not finders:
            return NO
        stacks = _AllDeclarations(self._stacks.context)
        for find_owned in finders:
            list(find_owned(self._read.record, stacks))  # Search only to learn which types it asks for.
        return check_candidates(stacks.context, sorted(stacks.requested_types), lambda _: False)

    def _merge_elements(self, field: WatchedField, stored: list[Any], live: list[Any]) -> list[Any]:
        expected = [item for item in live if item in stored or self._is_explained(field, item)]
        if [] not in field.safe:
            removed = [item for item in stored if item not in live]
            expected += [
                item for item in removed if not field.owner_finders or self._is_declared(field, item)
            ]
        return sorted(expected, key=repr)

    def _read_field(self, field: WatchedField) -> Any:
        try:
            value = field.read(self._read)
        except ReadError:
            return UNKNOWN
        if value is UNKNOWN or (value in (ABSENT, field.empty) and self._is_unmodeled(field)):
            return UNKNOWN
        # By the time that a value is removed, its owner is gone too. So record now that it has one.
        is_removal_reported = field.empty is not ABSENT and field.empty not in field.safe
        is_set = value != field.empty and not isinstance(value, list)
        if is_removal_reported and is_set and self._is_declared(field, value):
            return DECLARED
        return value

    def _is_unmodeled(self, field: WatchedField) -> bool:
        """Return whether the installed botocore is too old to return a field."""
        return isinstance(field.read_from, str) and is_unmodeled_path(self._read, field.read_from)

    def _is_explained(self, field: WatchedField, value: Any) -> bool:
        """Return whether AWS or a stack set a value or an element."""
        if value == field.empty:
            return False
        if field.is_automatic and field.is_automatic(value):
            return True
        if field.controlled_by and field.controlled_by(self._read, self._stacks):
            return True
        return self._is_declared(field, value)

    def _is_declared(self, field: WatchedField, value: Any) -> bool:
        record = self._read.record
        for find_owned in field.owner_finders:
            if any(_matches(item, value) for item in find_owned(record, self._stacks)):
                return True
        return any(value in texts or not isinstance(value, str) for texts in self._iter_requests(field))

    def _has_unseeing_owner(self, field: WatchedField) -> bool:
        """Return whether a resource declares a field, but would not report the removal of its value."""
        if field.set_unseen_by and any(field.set_unseen_by(self._read.record, self._stacks)):
            return True
        return any(self._iter_requests(field))

    def _iter_requests(self, field: WatchedField) -> Iterator[list[str]]:
        """Yield the texts of each request with which a custom resource sets a field of this resource."""
        for operation in field.set_by:
            for call in find_sdk_calls(self._stacks, operation):
                texts = list(iter_strings(call.request))
                if any(names_resource(text, self._read.record) for text in texts):
                    yield texts


def _matches(declared: Any, value: Any) -> bool:
    if callable(declared):
        return bool(declared(value))
    return declared in (ALL_ELEMENTS, value)
