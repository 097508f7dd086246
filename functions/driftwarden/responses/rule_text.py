"""Write the ignore rule for a finding, and add or remove rules in the text of a file."""

import glob
import hashlib
import json
import re
import tomllib
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, Final

from driftwarden.core.errors import ConfigurationError
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import escape_pattern, format_path
from driftwarden.core.model import ABSENT, PropertyPath
from driftwarden.core.rules.ignore_rules import IgnoreRule
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stacks import StackId
from driftwarden.core.unmanaged import UNMANAGED_PATH, UNMANAGED_STACK
from driftwarden.resources.registry import get_declaration
from driftwarden.secrets.output.findings import strip_fingerprints
from driftwarden.secrets.output.pins import pin_texts
from driftwarden.secrets.output.shown import list_hidden_texts
from driftwarden.secrets.text.references import MASK

_TABLE_HEADER: Final = re.compile(r"\s*\[\[?\s*(ignore|severity|show|exclude|alerts|reminders)\s*\]")


def format_ignore_rule(
    stack: str | None,
    finding: Finding,
    reason: str = "managed outside the stack",
    *,
    pins_value: bool = False,
) -> list[str]:
    """Return the TOML lines of a rule that hides the finding, up to its current severity.

    For a low or medium finding, the rule matches any value at the path, unless `pins_value` is set.
    Any other rule matches only the current value.
    Without a `stack`, it matches every resource of the type, or of all types for a tag with any value.
    """
    level = finding.severity.highest_level
    path = format_path(finding.path)
    pins_value = pins_value or must_pin_value(finding)
    if stack is not None:
        scope = {"stack": glob.escape(stack), "logical_id": glob.escape(finding.logical_id)}
    elif finding.path[1:] and str(finding.path[0]).endswith("Tags") and not pins_value:
        scope = {"type": "*"}
    else:
        scope = {"type": glob.escape(finding.resource_type)}

    lines = ["[[ignore]]"]
    lines += [f"{key} = {_quote(pattern)}" for key, pattern in scope.items()]
    lines.append(f"path = {_quote(path)}")
    if pins_value:
        lines.append(_format_condition(_pin_hidden_texts(stack, finding)))
    lines.append(f"max_severity = '{level}'")
    lines.append(f"reason = {_quote(reason)}")
    return lines


def must_pin_value(finding: Finding) -> bool:
    """Return whether a rule for anyone's edit may match only the finding's current value."""
    # A masked path, such as `Tags.***`, can also be that of other entries.
    return finding.severity.highest_level.is_at_least(SeverityLevel.HIGH) or MASK in format_path(finding.path)


def is_in_address_list(finding: Finding) -> bool:
    """Return whether a finding is an element of a list such as a security group's rules."""
    declaration = get_declaration(finding.resource_type)
    return declaration is not None and len(finding.path) > 1 and finding.path[0] in declaration.address_lists


def format_author_rule(
    stack_pattern: str, logical_id: str, path: PropertyPath, role: str, level: SeverityLevel, reason: str
) -> list[str]:
    """Return the TOML lines of a rule that hides a role's values at a redacted path, up to `level`."""
    if level is SeverityLevel.CRITICAL:
        level = SeverityLevel.HIGH  # Such a rule never hides a critical value.
    return [
        "[[ignore]]",
        f"stack = {_quote(stack_pattern)}",
        f"logical_id = {_quote(glob.escape(logical_id))}",
        f"path = {_quote(format_path(path))}",
        f"by = {_quote(role)}",
        f"max_severity = '{level}'",
        f"reason = {_quote(reason)}",
    ]


def format_creator_rule(role: str, reason: str) -> list[str]:
    """Return the TOML lines of a rule that hides a role's unmanaged resources, unless they are critical."""
    return [
        "[[ignore]]",
        f"stack = '{UNMANAGED_STACK}'",
        "type = '*'",
        f"path = '{UNMANAGED_PATH}'",
        f"by = {_quote(role)}",
        "max_severity = 'low'",
        f"reason = {_quote(reason)}",
    ]


def limit_rule(lines: Sequence[str], stack: StackId) -> list[str]:
    """Return the TOML lines of a rule for one stack name, limited to that stack's account and region."""
    header, name, *rest = lines
    limits = {"account": stack.account, "region": stack.region}
    return [header, name, *(f"{key} = {_quote(value)}" for key, value in limits.items() if value), *rest]


def append_rule(text: str, lines: Sequence[str]) -> str:
    """Return a file's unchanged text, a blank line and a rule's TOML lines, with the file's line ends."""
    newline = "\r\n" if "\r\n" in text else "\n"
    while text and not text.endswith(("\n\n", "\n\r\n")):
        text += newline
    return text + newline.join([*lines, ""])


def remove_ignore_rules(text: str, rules: Sequence[IgnoreRule]) -> str:
    """Return a valid file without the tables of some of its rules. Comments outside those tables are kept.

    Raises:
        ConfigurationError: A rule is not written as a table with its own header.
    """
    lines = text.splitlines(keepends=True)
    starts = [rule.line - 1 for rule in rules if _TABLE_HEADER.match(lines[rule.line - 1])]
    for start in sorted(starts, reverse=True):
        del lines[_find_table(lines, start)]
    result = "".join(lines)

    # The edit is safe only if the parsed file lacks these rules and nothing else.
    expected = tomllib.loads(text)
    numbers = {rule.number for rule in rules}
    expected["ignore"] = [table for n, table in enumerate(expected["ignore"], 1) if n not in numbers]
    with suppress(tomllib.TOMLDecodeError):
        if {"ignore": []} | tomllib.loads(result) == expected:
            return result
    raise ConfigurationError(
        f"Remove {' and '.join(map(str, rules))} manually, because the CLI cannot safely edit a file with "
        "this layout. For the stored file, use `driftwarden rules show` and `rules store`."
    )


def _find_table(lines: Sequence[str], header: int) -> slice:
    """Return the lines of the table whose header is at an index, and one blank line before it."""
    end = header + 1
    while end < len(lines) and not _TABLE_HEADER.match(lines[end]):
        end += 1
    # Comments and blank lines at the end belong to the next table.
    while lines[end - 1].lstrip()[:1] in ("", "#"):
        end -= 1

    if header > 0 and not lines[header - 1].strip():
        return slice(header - 1, end)
    return slice(header, end)


def _pin_hidden_texts(stack: str | None, finding: Finding) -> Any:
    """Return the live value with a pin for each hidden text. The same value always yields the same rule."""
    hidden = set(list_hidden_texts(finding))
    salt = hashlib.sha256(repr((stack, finding.logical_id, finding.path)).encode()).hexdigest()[:16]
    return pin_texts(finding.live, hidden, salt)


def _format_condition(live: Any) -> str:
    if live is ABSENT:
        return "absent = true"
    line = f"value = {_format_value(live)}"
    if MASK in line:
        line += f"  # {MASK} matches any masked value"
    return line


def _format_value(value: Any) -> str:
    if isinstance(value, Mapping):
        fields = (
            f"{_format_key(name)} = {_format_value(item)}" for name, item in value.items() if item is not None
        )
        return f"{{ {', '.join(fields)} }}"
    if isinstance(value, list):
        return f"[{', '.join(map(_format_value, value))}]"
    if isinstance(value, int):
        return json.dumps(value)
    if isinstance(value, str):
        text = strip_fingerprints(value)
    else:
        text = json.dumps(value, default=repr)
    return _quote(escape_pattern(text))


def _format_key(name: str) -> str:
    if re.fullmatch(r"[A-Za-z0-9_-]+", name):
        return name
    return _quote(name)


def _quote(text: str) -> str:
    """Return a TOML string. The literal form needs no second level of escapes."""
    if text.isprintable() and "'" not in text:
        return f"'{text}'"
    escaped = "".join(map(_escape_char, text))
    return f'"{escaped}"'


def _escape_char(char: str) -> str:
    if char in ("\\", '"'):
        return f"\\{char}"
    if char.isprintable():
        return char
    return f"\\U{ord(char):08x}"
