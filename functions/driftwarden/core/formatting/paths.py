r"""The notation of property paths in output, `--only` and rules.

Segments are separated by dots, and quoted if they have special characters: `Tags."karpenter.sh/discovery"`.
In a pattern, `*` matches any text within a segment. `\*` and the mask `***` are literal, so a printed path
matches only itself.
"""

import re
from typing import Final, overload

from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.model import PropertyPath
from driftwarden.core.redacted import PrintedPath, RedactedPath

_QUOTED: Final = r'"(?:[^"\\]|\\.)*"'
_SEGMENT: Final = re.compile(rf'(?:^|(?<=.)\.)({_QUOTED}|[^."\[\]]+)|\[(?:([0-9]{{1,9}})|({_QUOTED}|\*))\]')
"""Matches one segment: `.Name`, `."a.b"`, `[0]`, `["a.b"]` or `[*]`."""
_TOKEN: Final = re.compile(r"\\u[0-9a-f]{4}|\\U00(?:0[0-9a-f]|10)[0-9a-f]{4}|\\.|\*\*\*|.", re.DOTALL)
"""Matches an escape sequence, the mask `***`, or one character."""
_SPECIAL: Final = re.compile(r'\*\*\*|[*"\\]|[^ -~]')
_NEEDS_QUOTES: Final = re.compile(r"[.\[\]\\ ]|^$")


class Wildcard(str):
    """Text with at least one `*` that matches anything. `parts` are the literal texts around them."""

    parts: tuple[str, ...]

    def matches(self, text: str) -> bool:
        """Return whether the pattern matches all of `text`."""
        first, *middle, last = map(re.escape, self.parts)
        # Atomic groups prevent exponential backtracking, as in `fnmatch.translate`.
        inner = "".join(f"(?>.*?{part})" for part in middle)
        return re.fullmatch(f"{first}{inner}.*{last}", text, re.DOTALL) is not None


@overload
def format_path(path: RedactedPath) -> PrintedPath: ...
@overload
def format_path(path: PropertyPath) -> str: ...
def format_path(path: PropertyPath) -> str:
    """Format `("Rules", 0, "a.b")` as `Rules[0]."a.b"`. `parse_path` reverses it."""
    text = ""
    for segment in path:
        if isinstance(segment, int):
            text += f"[{segment}]"
            continue
        name = escape_pattern(segment)
        if _NEEDS_QUOTES.search(name):
            name = f'"{name}"'
        if text:
            text += "."
        text += name
    return text


def parse_printed_path(text: PrintedPath) -> RedactedPath:
    """Parse a path that was redacted before it was stored. See `parse_path`."""
    return RedactedPath(parse_path(text))


def parse_path(text: str) -> PropertyPath:
    """Split a path into segments. Those with an unescaped `*` are `Wildcard` strings.

    Raises:
        ValueError: The text is not a path. The empty text is the empty path.
    """
    segments: list[str | int] = []
    position = 0
    while position < len(text):
        if not (match := _SEGMENT.match(text, position)):
            raise ValueError("expected a property path; quote segments that contain dots or brackets")
        position = match.end()
        segments.append(_parse_segment(match))
    return tuple(segments)


def _parse_segment(match: re.Match[str]) -> str | int:
    dotted_name, index, bracketed_name = match.groups()
    if index:
        return int(index)
    name = dotted_name or bracketed_name
    if name.startswith('"'):
        name = name[1:-1]
    return parse_pattern(name)


def escape_pattern(text: str) -> str:
    """Return the notation of one segment or value, without quotes. `parse_pattern` reverses it."""
    if not isinstance(text, Wildcard):
        return _SPECIAL.sub(_escape_token, str(text))
    return "*".join(_SPECIAL.sub(_escape_token, part) for part in text.parts)


def parse_pattern(text: str) -> str:
    """Resolve the escapes in one segment or value. Return a `Wildcard` if it has an unescaped `*`."""
    parts = [""]
    for token in _TOKEN.findall(text):
        if token == "*":  # noqa: S105 - a lexical token
            parts.append("")
        else:
            parts[-1] += _unescape_token(token)
    if len(parts) == 1:
        return parts[0]
    wildcard = Wildcard("*".join(parts))
    wildcard.parts = tuple(parts)
    return wildcard


def matches_segment(pattern: str | int, segment: str | int) -> bool:
    """Return whether a segment equals a parsed one, or matches its wildcards."""
    if isinstance(pattern, Wildcard):
        return pattern.matches(str(segment))
    return pattern == segment


def matches_path(pattern: PropertyPath, path: PropertyPath) -> bool:
    """Return whether `path` or one of its ancestors matches a parsed path."""
    return len(path) >= len(pattern) and all(map(matches_segment, pattern, path))


def _unescape_token(token: str) -> str:
    if not token.startswith("\\"):
        return token
    if hex_digits := token[2:]:
        return chr(int(hex_digits, 16))
    return token[-1]


def _escape_token(match: re.Match[str]) -> str:
    text = match[0]
    if text in ("*", '"', "\\"):
        return f"\\{text}"
    if text.isprintable() and escape_controls(text) == text:
        return text
    if text <= "\uffff":
        return f"\\u{ord(text):04x}"
    return f"\\U{ord(text):08x}"
