"""Read `--parameters` and `--tags` in the forms that a deploy job already has.

Each of these sets `Stage` and `Wait`:

    Stage=live Wait=30                                                  SAM
    ParameterKey=Stage,ParameterValue=live ParameterKey=Wait,...        the AWS CLI's shorthand
    [{"ParameterKey": "Stage", "ParameterValue": "live"}, ...]          the AWS CLI's JSON
    ["Stage=live", "Wait=30"]                                           `aws cloudformation deploy`
    {"Parameters": {"Stage": "live", "Wait": "30"}, "Tags": {...}}      CodePipeline

No error repeats a value, or a part of one that might be a key, because a value can be a secret.
"""

import json
import os.path
import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final, NamedTuple, TypeAlias

from driftwarden.core.errors import UsageError
from driftwarden.core.formatting.names import format_untrusted
from driftwarden.core.limits import MAX_PARAMETER_FILE_BYTES
from driftwarden.core.pasted import explain_syntax_error
from driftwarden.core.text_files import read_text

_Pair: TypeAlias = tuple[str, str | None]
"""A key and its value. None keeps the deployed value."""


class _Option(NamedTuple):
    name: str
    section: str
    key_field: str
    value_field: str
    key_pattern: str


_PARAMETERS: Final = _Option(
    "--parameters", "Parameters", "ParameterKey", "ParameterValue", r"(?:[\w/-]+:)?[A-Za-z0-9]+"
)
_TAGS: Final = _Option("--tags", "Tags", "Key", "Value", r"[\w.:/+@-]+")
_FILE_PREFIX: Final = "file://"
_QUOTED: Final = re.compile(r""""(?:\\.|[^"\\])*"|'[^']*'""", re.DOTALL)
_WORD: Final = re.compile(
    rf"""\s*([^\s=]+)=({_QUOTED.pattern}|(?!["'])(?>(?:\\ |\S)*))(?:\s+|\Z)""", re.DOTALL
)
"""One pair in a list of SAM's."""


@dataclass(slots=True)
class UpdateInputs:
    """The parameters and stack tags of a stack update.

    Attributes:
        parameters: Values by `[STACK:]NAME`. None keeps the deployed value.
        tags: None if the deployed tags are kept.
        from_json: The parameters that JSON has set. Several templates can share one file.
    """

    parameters: dict[str, str | None] = field(default_factory=dict, repr=False)
    tags: dict[str, str] | None = field(default=None, repr=False)
    from_json: set[str] = field(default_factory=set)

    def add_tags(self, pairs: Iterable[_Pair]) -> None:
        self.tags = (self.tags or {}) | {key: value or "" for key, value in _collect(pairs, "--tags").items()}


def read_update_inputs(
    parameters: Sequence[str], tags: Sequence[str], declared: Collection[str]
) -> UpdateInputs:
    """Read the values of both options. A later one overrides the keys of an earlier one.

    Args:
        parameters: The values of `--parameters`.
        tags: The values of `--tags`.
        declared: The names of the templates' parameters. They tell a list from one value with spaces.

    Raises:
        ConfigurationError: A file is unreadable.
        UsageError: A value is malformed or ambiguous.
    """
    inputs = UpdateInputs()
    for text in parameters:
        if not _is_json(text):
            inputs.parameters |= _collect(_parse_text(text, _PARAMETERS, declared), _PARAMETERS.name)
            continue
        document, source = _load_json(text, _PARAMETERS)
        values = _collect(_iter_section(document, _PARAMETERS, source), source)
        inputs.parameters |= values
        inputs.from_json.update(values)
        if _has_sections(document) and document.get(_TAGS.section):
            inputs.add_tags(_iter_section(document, _TAGS, source))

    for text in tags:
        if _is_json(text):
            document, source = _load_json(text, _TAGS)
            inputs.add_tags(_iter_section(document, _TAGS, source))
        else:
            inputs.add_tags(_parse_text(text, _TAGS, ()))
    return inputs


def _collect(pairs: Iterable[tuple[str, Any]], source: str) -> dict[str, Any]:
    values: dict[str, Any] = {}
    for key, value in pairs:
        if values.setdefault(key, value) != value:
            raise UsageError(f"{source} has two different values for {format_untrusted(key)}.")
    return values


def _is_json(text: str) -> bool:
    is_path = "=" not in text and os.path.isfile(text)  # noqa: PTH113 (`Path` raises for a long text.)
    return is_path or text.lstrip().startswith((_FILE_PREFIX, "[", "{"))


def _load_json(text: str, option: _Option) -> tuple[Any, str]:
    """Return a file's content or inline JSON, with numbers as they are written, and its name for errors."""
    source = f"The value of {option.name}"
    if not text.lstrip().startswith(("[", "{")):
        path = Path(text.strip().removeprefix(_FILE_PREFIX))
        source = format_untrusted(path)
        text = read_text(path, MAX_PARAMETER_FILE_BYTES)
    try:
        document = json.loads(
            text, parse_int=str, parse_float=str, object_pairs_hook=lambda pairs: _collect(pairs, source)
        )
    except json.JSONDecodeError as error:
        problem = f"{source} is not valid JSON at line {error.lineno}, column {error.colno}: {error.msg}."
        raise UsageError(problem + _explain_json_error(text, error)) from None
    except RecursionError:
        raise UsageError(f"{source} is nested too deeply.") from None
    return document, source


def _explain_json_error(text: str, error: json.JSONDecodeError) -> str:
    rest = text[error.pos :]
    if rest.startswith(("//", "/*", "#")):
        return " JSON allows no comments."
    if rest.startswith(("]", "}")) and text[: error.pos].rstrip().endswith(","):
        return " Remove the comma before the closing bracket."
    return explain_syntax_error(text, error.lineno, error.colno)


def _has_sections(document: Any) -> bool:
    """Tell CodePipeline's file, or that of `--cli-input-json`, from a plain map of values."""
    if not isinstance(document, Mapping):
        return False
    return any(
        isinstance(document.get(name), Mapping | list) for name in ("Parameters", "Tags", "StackPolicy")
    )


def _iter_section(document: Any, option: _Option, source: str) -> Iterator[_Pair]:
    entries = document
    if _has_sections(document):
        for name in document:
            if name != option.section and name.strip().casefold() == option.section.casefold():
                raise UsageError(f'{source}: write the key "{option.section}" exactly like that.')
        entries = document.get(option.section, {})

    if isinstance(entries, Mapping):
        for key, value in entries.items():
            yield key, _to_text(value, key, source)
    elif isinstance(entries, list):
        for number, entry in enumerate(entries, start=1):
            yield _parse_entry(entry, option, f"{source}, entry {number}")
    else:
        raise UsageError(f"{source} must have a list or a map of {option.section.lower()}.")


def _parse_entry(entry: Any, option: _Option, source: str) -> _Pair:
    if isinstance(entry, str) and entry.find("=") > 0:
        key, _, value = entry.partition("=")
        return key, value
    if isinstance(entry, Mapping) and isinstance(name := entry.get(option.key_field), str) and name:
        keeps_value = option is _PARAMETERS and entry.get("UsePreviousValue") in (True, "true")
        if keeps_value and entry.get(option.value_field):
            raise UsageError(f"{source} has both a {option.value_field} and UsePreviousValue. Remove one.")
        if keeps_value:
            return name, None
        if option.value_field in entry:
            return name, _to_text(entry[option.value_field], name, source)
    raise UsageError(
        f'{source} must be "KEY=VALUE", or have a {option.key_field} and a {option.value_field}.'
    )


def _to_text(value: Any, key: str, source: str) -> str:
    if isinstance(value, bool):
        return json.dumps(value)
    if not isinstance(value, str):
        raise UsageError(f"{source}: the value of {format_untrusted(key)} must be text or a number.")
    return value


def _parse_text(text: str, option: _Option, declared: Collection[str]) -> list[_Pair]:
    fields = rf"(?:{option.key_field}|{option.value_field})="
    if re.match(rf"\s*{fields}", text) and ("," in text or option is _PARAMETERS):
        entries = re.split(rf"(?<=\s)(?={option.key_field}=)", text.strip())
        return [_parse_shorthand(entry.strip(), option) for entry in entries]

    key, separator, value = text.lstrip().partition("=")
    if not (key and separator):
        raise UsageError(
            f"Each value of {option.name} must have the form KEY=VALUE, or name a JSON file that exists."
        )
    if _QUOTED.fullmatch(value.strip()):
        return [(key, _unquote(value.strip()))]

    words = _split_words(text)
    if option is _PARAMETERS:
        is_list = all(name.rpartition(":")[2] in declared for name, _ in words)
        after_commas = re.findall(r"[,;]\s*([A-Za-z0-9]+)=", value)
        has_comma_list = any(name in declared for name in after_commas)
        if not has_comma_list and _is_compound_value(value, declared):
            return [(key, value)]
    else:
        # Nothing declares tags, and a tag's value can have spaces and equals signs.
        is_list = all(_QUOTED.fullmatch(item) for _, item in words)
        has_comma_list = bool(re.search(rf",\s*{option.key_pattern}=", value))
    if len(words) > 1 and is_list and not has_comma_list:
        return [(_unquote(name), _unquote(item)) for name, item in words]
    if has_comma_list or re.search(rf"\s{option.key_pattern}=", value):
        raise _build_ambiguity_error(option, key)
    return [(key, value)]


def _is_compound_value(value: str, declared: Collection[str]) -> bool:
    """Recognize JSON, or pairs such as `host=db port=5432`, if no parameter of the templates follows."""
    later = {name.casefold() for name in re.findall(r"\s(?:[\w/-]+:)?([A-Za-z0-9]+)=", value)}
    return bool(re.match(r"[{\[]|[\w.-]+=[^\s=]", value)) and later.isdisjoint(map(str.casefold, declared))


def _build_ambiguity_error(option: _Option, key: str) -> UsageError:
    advice = (
        f"Repeat {option.name} for each KEY=VALUE, or for one value, write '{format_untrusted(key)}=\"...\"'."
    )
    if option is _PARAMETERS:
        advice = f"A list must be separated by spaces, and have only the template's parameters. {advice}"
    return UsageError(
        f"{option.name}: what follows {format_untrusted(key)}= could be one value or a list. {advice}"
    )


def _parse_shorthand(text: str, option: _Option) -> _Pair:
    key = rf"{option.key_field}=(?P<key>[^,]+)"
    if option is _PARAMETERS and (match := re.fullmatch(rf"{key},\s*UsePreviousValue=(?i:true)", text)):
        return _unquote(match["key"]), None
    match = re.fullmatch(rf"{key},\s*{option.value_field}=(?P<value>.*)", text, re.DOTALL)
    if match and _QUOTED.fullmatch(match["value"]):
        return _unquote(match["key"]), _unquote(match["value"])
    if match and not re.search(r"(?<!\\),\s*\w+=|\s\w+=", match["value"]):
        return _unquote(match["key"]), _unquote(match["value"]).replace("\\,", ",")
    raise UsageError(
        f"{option.name}: write each entry as {option.key_field}=KEY,{option.value_field}=VALUE, and put a "
        "value that has an equals sign in quotes."
    )


def _split_words(text: str) -> list[tuple[str, str]]:
    """Return the pairs of a list that is separated by spaces, with their quotes, or [] for another text."""
    words = []
    position = 0
    while position < len(text):
        match = _WORD.match(text, position)
        if match is None:
            return []
        words.append((match[1], match[2]))
        position = match.end()
    return words


def _unquote(text: str) -> str:
    if _QUOTED.fullmatch(text):
        return text[1:-1].replace(f"\\{text[0]}", text[0])
    return text.replace("\\ ", " ")
