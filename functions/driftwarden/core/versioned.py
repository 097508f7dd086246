"""The compatibility rules of stored objects.

A release adds fields without changing `schemaVersion`, and every release keeps the fields that it does not
know. The version increases for a change that an older release must not ignore, such as a new enumeration
value. The model's `parse` must then convert the earlier versions (see `tests/support/releases`).
"""

from dataclasses import fields, replace
from io import BytesIO
from typing import Any, ClassVar, Final, Literal, Self, get_args

from pydantic import ConfigDict
from pydantic_core import from_json

from driftwarden.core.errors import DriftwardenError, UnsupportedVersion
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.json_model import JsonModel

_DESCRIPTIONS: Final = {
    "corrupt": "is corrupt",
    "outdated": "is outdated (an earlier version of Driftwarden wrote it)",
    "newer": "was written by a newer version of Driftwarden; upgrade to read or update it",
}


class InvalidObjectError(DriftwardenError):
    """A stored object cannot be used. The message follows the object's name, and never quotes `body`.

    A corrupt or outdated object is copied before it is replaced. A newer one is never replaced.
    """

    def __init__(self, body: bytes, condition: Literal["corrupt", "outdated", "newer"] = "corrupt") -> None:
        super().__init__(_DESCRIPTIONS[condition])
        self.body = body
        self.condition = condition

    @property
    def is_newer(self) -> bool:
        """Whether a later release wrote the object, so that it must not be replaced."""
        return self.condition == "newer"

    def raise_if_newer(self, bucket: str, key: str) -> None:
        """Raise `UnsupportedVersion` with the object's location if a later release wrote it."""
        if self.is_newer:
            raise UnsupportedVersion(f"s3://{bucket}/{key} {self}.") from None


class ExtensibleModel(JsonModel):
    """A part of a stored object. Unknown fields survive `model_copy` and serialization.

    Attributes:
        key_fields: The fields that identify the part. A model that is rebuilt as a list item needs them.
    """

    model_config = ConfigDict(extra="allow")
    key_fields: ClassVar[tuple[str, ...]] = ()

    def keep_unknown_fields(self, previous: Self | None) -> Self:
        """Return this model with the unknown fields, at any depth, of the one that it replaces."""
        merged: Self = _merge_unknown_fields(self, previous)
        return merged

    def to_dict(self) -> dict[str, Any]:
        """Return the fields that are set as JSON values with camelCase keys."""
        return self.model_dump(mode="json", by_alias=True, exclude_unset=True)


class VersionedModel(ExtensibleModel):
    """A stored object. A subclass declares its version as `schema_version: Literal[1] = 1`."""

    schema_version: int

    @classmethod
    def parse(cls, body: bytes) -> Self:
        """Parse and validate UTF-8 JSON.

        Raises:
            InvalidObjectError: The object is corrupt or has another version.
        """
        (supported,) = get_args(cls.model_fields["schema_version"].annotation)
        try:
            content = from_json(body)
            if not isinstance(content, dict):
                raise InvalidObjectError(body)
            version = content.get("schemaVersion")
            has_version = type(version) is int and version > 0
            if has_version and version > supported:
                raise InvalidObjectError(body, "newer")
            if (has_version and version < supported) or cls.is_outdated(content):
                raise InvalidObjectError(body, "outdated")
            return cls.model_validate(content)
        except ValueError:
            raise InvalidObjectError(body) from None

    @classmethod
    def is_outdated(cls, content: dict[str, Any]) -> bool:
        """Return whether unvalidated JSON has a layout from before 0.5.0, despite its `schemaVersion`."""
        return False

    def to_json_bytes(self) -> bytes:
        """Serialize to UTF-8 JSON with one field or list item per line, omitting unset fields.

        Items are converted one at a time, because a list can have tens of thousands.
        """
        lists = {}
        for name, field in type(self).model_fields.items():
            value = getattr(self, name)
            if isinstance(value, list) and value:
                lists[name] = field.alias

        stream = BytesIO()
        stream.write(b'{\n  "schemaVersion": %d' % self.schema_version)
        for key, value in self._dump(exclude={"schema_version", *lists}).items():
            stream.write(b",\n  %s: %s" % (dumps(key), dumps(value)))
        for name, alias in lists.items():
            separator = b",\n  %s: [" % dumps(alias)
            for item in getattr(self, name):
                # A copy with only this item is dumped, so that the field's own serializer applies.
                single = self.model_copy(update={name: [item]})
                (items,) = single._dump(include={name}).values()
                stream.write(b"%s\n    %s" % (separator, dumps(items[0])))
                separator = b","
            stream.write(b"\n  ]")
        stream.write(b"\n}\n")
        return stream.getvalue()

    def _dump(self, **selection: Any) -> dict[str, Any]:
        return self.model_dump(by_alias=True, exclude_unset=True, **selection)


def _merge_unknown_fields(new: Any, old: Any) -> Any:
    """Return `new` with the unknown fields of `old`, or `new` itself if it has them all.

    Both are traversed together. Dictionary entries are paired by key, and models by their `key_fields`. For
    example, a rebuilt row of the stack Shop gets the fields that a newer release added to Shop's old row.
    """
    if new is old or type(new) is not type(old):
        return new
    if hasattr(new, "key_fields"):
        if _get_key(new) != _get_key(old):
            return new
        return _merge_part(new, old)
    if isinstance(new, dict):
        changed = _merge_children(new, old)
        if not changed:
            return new
        return new | changed
    if isinstance(new, list | tuple) and new and getattr(new[0], "key_fields", ()):
        return _merge_items(new, old)
    return new


def _merge_items(new: Any, old: Any) -> Any:
    """Merge each item of a list or tuple with the old item that has the same key."""
    previous = {_get_key(item): item for item in old}
    merged = [_merge_unknown_fields(item, previous.get(_get_key(item))) for item in new]
    if all(after is before for after, before in zip(merged, new, strict=True)):
        return new
    return type(new)(merged)


def _merge_part(new: Any, old: Any) -> Any:
    """Merge two models, or two dataclasses. A dataclass keeps its own in `unknown_fields`, if it has any."""
    if isinstance(new, ExtensibleModel):
        changed = _merge_children(vars(new), vars(old)) | old.model_extra
        if not changed:
            return new
        return new.model_copy(update=changed)
    changed = _merge_children(_get_fields(new), _get_fields(old))
    if getattr(old, "unknown_fields", None):
        changed["unknown_fields"] = old.unknown_fields
    if not changed:
        return new
    return replace(new, **changed)


def _merge_children(new: dict[Any, Any], old: dict[Any, Any]) -> dict[Any, Any]:
    """Return the values of `new` that gain unknown fields."""
    changed = {}
    for key, value in new.items():
        if isinstance(value, str):
            continue
        merged = _merge_unknown_fields(value, old.get(key))
        if merged is not value:
            changed[key] = merged
    return changed


def _get_fields(part: Any) -> dict[str, Any]:
    return {field.name: getattr(part, field.name) for field in fields(part)}


def _get_key(part: Any) -> tuple[Any, ...]:
    return tuple(getattr(part, name) for name in part.key_fields)
