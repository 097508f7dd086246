"""Converters between API values and CloudFormation property values.

`Converter.read` converts a response value to a property, or to ABSENT to omit it. `Converter.write` converts
a property to a request value. Calling a converter reads. A composed converter can write if all its parts can.
"""

import json
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, NamedTuple

from driftwarden.core.model import ABSENT

ConvertFunction = Callable[[Any], Any]


@dataclass(frozen=True, slots=True)
class Converter:
    """A two-way conversion. The service treats `write(read(x))` as equal to `x`."""

    read: ConvertFunction
    write: ConvertFunction

    def __call__(self, value: Any) -> Any:
        return self.read(value)


def _parse_number(value: Any) -> Any:
    try:
        number = float(value)
    except TypeError, ValueError:
        return ABSENT
    if not number.is_integer():
        return number
    return int(number)


def _parse_json(value: Any) -> Any:
    if not isinstance(value, str):
        return value
    try:
        return json.loads(value)
    except ValueError:
        return value


def _dump_json(value: Any) -> str:
    if isinstance(value, str):
        return value
    return json.dumps(value, separators=(",", ":"))


def _to_tag_list(tags: Any) -> list[dict[str, str]]:
    result = []
    for key, value in _iter_tags(tags):
        if not key or key.startswith("aws:"):
            continue
        if value is None:
            result.append({"Key": key, "Value": ""})
        else:
            result.append({"Key": key, "Value": value})
    return sorted(result, key=lambda tag: tag["Key"])


def _iter_tags(tags: Any) -> Iterator[tuple[Any, Any]]:
    """Yield each key and value of a tag map, or of a tag list in any service's spelling."""
    if isinstance(tags, Mapping):
        yield from tags.items()
        return
    for tag in tags:
        yield _get_first(tag, "Key", "key", "TagKey"), _get_first(tag, "Value", "value", "TagValue")


def _get_first(tag: Mapping[str, Any], *names: str) -> Any:
    return next((tag[name] for name in names if name in tag), None)


def _to_tag_map(tags: Any) -> dict[str, str]:
    return {tag["Key"]: tag["Value"] for tag in _to_tag_list(tags)}


def _to_string(value: Any) -> str:
    if isinstance(value, bool):
        return str(value).lower()
    return str(value)


number = Converter(read=_parse_number, write=_to_string)
"""Converts a number that the API represents as a string."""

flag = Converter(read=lambda value: _to_string(value) == "true", write=_to_string)
"""Converts a boolean that the API represents as a string."""

json_document = Converter(read=_parse_json, write=_dump_json)
"""Converts a JSON string to its parsed value. Invalid JSON is left unchanged."""

tag_list = Converter(read=_to_tag_list, write=_to_tag_list)
"""Converts tags in any API format to `[{Key, Value}]`, sorted and without `aws:` keys."""

tag_map = Converter(read=_to_tag_map, write=_to_tag_map)
"""Converts tags in any API format to a map, sorted and without `aws:` keys."""


def non_empty(convert: ConvertFunction | None = None) -> ConvertFunction:
    """Build a converter that maps empty input (None, "", [], {}) to ABSENT, else applies `convert`."""

    def read(value: Any) -> Any:
        if value is None or value in ("", [], {}):
            return ABSENT
        if not convert:
            return value
        return convert(value)

    if isinstance(convert, Converter):
        return Converter(read=read, write=convert.write)
    if convert:
        return read
    return Converter(read=read, write=lambda value: value)


def one_or_all(values: list[Any]) -> Any:
    """Convert a list to a property that has one value: ABSENT, that value, or else the whole list.

    The whole list differs from any declared value, so an added element is not lost.
    """
    if len(values) > 1:
        return values
    return next(iter(values), ABSENT)


def _build_converter(
    read: ConvertFunction, write: ConvertFunction, *parts: ConvertFunction | None
) -> ConvertFunction:
    """Return a two-way converter if every part is two-way, otherwise just `read`."""
    one_way = any(part is not None and not isinstance(part, Converter) for part in parts)
    if one_way:
        return read
    return Converter(read=read, write=write)


def to_request_value(convert: ConvertFunction | None, value: Any) -> Any:
    """Convert a property to its request value. Return it unchanged if `convert` is not a `Converter`."""
    if not isinstance(convert, Converter):
        return value
    return convert.write(value)


def drop_empty_result(convert: ConvertFunction) -> ConvertFunction:
    """Build a converter that applies `convert` and maps a falsy result to ABSENT."""
    return _build_converter(
        lambda value: convert(value) or ABSENT, lambda value: to_request_value(convert, value), convert
    )


class _Field(NamedTuple):
    """Where one property comes from in a `pick` converter."""

    api_name: str
    convert: ConvertFunction | None = None

    def read(self, response: Mapping[str, Any]) -> Any:
        value = response.get(self.api_name)
        if value is None:
            return ABSENT
        if self.convert:
            return self.convert(value)
        return value


def pick(*names: str, **renamed: str | tuple[str, ConvertFunction]) -> ConvertFunction:
    """Build a converter that keeps only the given fields of an object.

    Args:
        *names: Fields to copy unchanged.
        **renamed: `Property="ApiField"` or `Property=("ApiField", convert)`.
    """
    fields = {name: _Field(name) for name in names}
    for name, given in renamed.items():
        if isinstance(given, str):
            fields[name] = _Field(given)
        else:
            fields[name] = _Field(*given)

    def read(value: Mapping[str, Any]) -> dict[str, Any]:
        result = {}
        for name, field in fields.items():
            item = field.read(value)
            if item is not ABSENT:
                result[name] = item
        return result

    def write(value: Mapping[str, Any]) -> dict[str, Any]:
        request = {}
        for name, field in fields.items():
            if value.get(name) is not None:
                request[field.api_name] = to_request_value(field.convert, value[name])
        return request

    return _build_converter(read, write, *(field.convert for field in fields.values()))


def pick_camel(*names: str, **renamed: str | tuple[str, ConvertFunction]) -> ConvertFunction:
    """Build a `pick` converter for an API whose fields are the camelCase forms of `names`."""
    return pick(**{name: to_camel_case(name) for name in names}, **renamed)


def map_items(convert: ConvertFunction) -> ConvertFunction:
    """Build a converter that applies `convert` to every list element."""
    return _build_converter(
        lambda values: [convert(item) for item in values],
        lambda values: [to_request_value(convert, item) for item in values],
        convert,
    )


def chain(*converters: ConvertFunction) -> ConvertFunction:
    """Build a converter that reads with each converter in turn, and writes in the reverse order."""

    def read(value: Any) -> Any:
        for convert in converters:
            value = convert(value)
        return value

    def write(value: Any) -> Any:
        for convert in reversed(converters):
            value = to_request_value(convert, value)
        return value

    return _build_converter(read, write, *converters)


def pluck(field: str) -> ConvertFunction:
    """Build a converter that extracts a field from each element: `[{"Id": "a"}]` -> `["a"]`."""
    return lambda values: [item[field] for item in values if item.get(field) is not None]


def wrap_in(field: str) -> ConvertFunction:
    """Build a converter that wraps a value in an object: `"Active"` -> `{"Mode": "Active"}`."""
    return Converter(read=lambda value: {field: value}, write=lambda value: value[field])


def pick_with_defaults(defaults: Mapping[str, Any], *names: str) -> ConvertFunction:
    """Build a `pick` converter for `names` and the keys of `defaults`, filling in missing defaults."""
    picked = pick(*defaults, *names)
    return Converter(
        read=lambda value: {**defaults, **picked(value)}, write=lambda value: to_request_value(picked, value)
    )


def convert_fields(**converters: ConvertFunction) -> ConvertFunction:
    """Build a converter that converts the named fields and copies the rest."""

    def read(value: Mapping[str, Any]) -> dict[str, Any]:
        result = dict(value)
        for name, item in value.items():
            if name in converters:
                result[name] = converters[name](item)
        return result

    def write(value: Mapping[str, Any]) -> dict[str, Any]:
        return {name: to_request_value(converters.get(name), item) for name, item in value.items()}

    return _build_converter(read, write, *converters.values())


def rename_fields(names: Mapping[str, str]) -> Converter:
    """Build a converter that renames fields (API name -> property name) and copies the rest.

    A renamed field is read only under its API name, which the detection of unmodeled fields relies on.
    """
    api_names = {property_name: api_name for api_name, property_name in names.items()}
    return Converter(
        read=lambda value: {
            names.get(name, name): item for name, item in value.items() if name not in api_names
        },
        write=lambda value: {api_names.get(name, name): item for name, item in value.items()},
    )


def to_camel_case(name: str) -> str:
    """Lowercase the first letter of a PascalCase name."""
    return name[0].lower() + name[1:]


def capitalize_keys(*verbatim: str) -> Converter:
    """Build a recursive camelCase to PascalCase converter that skips the values of `verbatim` keys."""
    kept = frozenset(verbatim) | {item[:1].upper() + item[1:] for item in verbatim}
    return Converter(
        read=lambda value: recase_keys(value, str.upper, kept),
        write=lambda value: recase_keys(value, str.lower, kept),
    )


def recase_keys(value: Any, change_case: Callable[[str], str], verbatim: frozenset[str] = frozenset()) -> Any:
    """Change the case of each key's first letter, recursively, except in the values of `verbatim` keys."""
    if isinstance(value, list):
        return [recase_keys(item, change_case, verbatim) for item in value]
    if not isinstance(value, Mapping):
        return value

    result = {}
    for key, item in value.items():
        new_key = change_case(key[:1]) + key[1:]
        if key in verbatim:
            result[new_key] = item
        else:
            result[new_key] = recase_keys(item, change_case, verbatim)
    return result


def _format_timestamp(value: Any) -> Any:
    if not isinstance(value, datetime):
        return value
    utc = value.astimezone(UTC)
    return f"{utc:%Y-%m-%dT%H:%M:%S}.{utc.microsecond // 1000:03d}Z"


iso_time = Converter(read=_format_timestamp, write=lambda value: value)
"""Converts a datetime to ISO 8601 in UTC with milliseconds, which requests also accept."""


def wrap_items(field: str, convert: ConvertFunction) -> ConvertFunction:
    """Build a read-only converter that converts each element of a list and returns `{field: list}`."""
    return lambda values: {field: [convert(value) for value in values]}


def omit_field(name: str) -> Callable[[Any, Any], Any]:
    """Build a `to_capture_format` that drops an uncaptured field from an object, or from each in a list."""

    def convert(declared: Any, captured: Any) -> Any:
        if isinstance(declared, list):
            return [convert(item, captured) for item in declared]
        if isinstance(declared, Mapping):
            return {key: value for key, value in declared.items() if key != name}
        return declared

    return convert
