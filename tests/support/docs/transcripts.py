"""Parse the commands and outputs that a page shows, and compare them with real output.

In a `console` block, a line that starts with `$ ` is a command, and the lines below it are all of its output.
A `text` block is a message that arrives in another terminal. `...` stands for any text, and for any number of
lines if it is alone on its line.
"""

import re
from dataclasses import dataclass, field
from typing import Final

_ID: Final = r"\b(?=\d*[a-f])[0-9a-f]{8,}\b"
"""Excludes numbers, such as the account id."""
_VARYING: Final = (
    r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d)?",
    r"(?<=127\.0\.0\.1:|localhost:)\d+",
    r"\b\d+m\b",
)
"""Times, the emulator's port, and ages."""
_TOKEN: Final = re.compile(f"({'|'.join((re.escape('...'), _ID, *_VARYING))})")


@dataclass(frozen=True, slots=True)
class Step:
    """A command and its output, or a message if `command` is None."""

    command: str | None
    lines: list[str]


def parse_steps(page: str) -> list[Step]:
    """Return a step for each command and message. A block that would not be checked is an error."""
    blocks = re.findall(r"^```(\w*)\n(.*?)^```$", page, re.MULTILINE | re.DOTALL)
    assert page.count("```") == 2 * len(blocks), "a block is indented or not closed"
    steps = []
    for language, text in blocks:
        if language == "text":
            steps.append(Step(None, text.splitlines()))
            continue
        assert (language, text[:2]) == ("console", "$ "), f"this block would not be checked:\n{text}"
        for part in re.split(r"^\$ ", text, flags=re.MULTILINE)[1:]:
            command, *lines = part.splitlines()
            steps.append(Step(command, lines))
    return steps


@dataclass(slots=True)
class OutputMatcher:
    """Compares shown lines with real output, and learns the real id behind each shown id."""

    ids: dict[str, str] = field(default_factory=dict)

    def replace_ids(self, command: str) -> str:
        """Return a command with the real ids. Ids that no output has shown stay, so that it fails."""
        return re.sub(_ID, lambda found: self.ids.get(found[0], found[0]), command)

    def match(self, lines: list[str], output: str) -> bool:
        """Return whether the lines describe all of the output, in which each line ends with a newline."""
        groups: set[str] = set()
        pattern = "".join(
            r"(?:.*\n)*?" if line.strip() == "..." else self._translate(line, groups) for line in lines
        )
        found = re.fullmatch(pattern, output)
        if found:
            self.ids |= {name.removeprefix("_"): real for name, real in found.groupdict().items()}
        return found is not None

    def explain_mismatch(self, lines: list[str], output: str) -> str:
        """Name the shown lines that the output lacks. The others still teach their ids to later steps."""
        missing = [f"  {line}" for line in lines if not self.match(["...", line, "..."], output)]
        problem = "\n".join(["The output lacks these lines:", *missing])
        return f"{problem if missing else 'The output has more lines, or another order.'}\nOutput:\n{output}"

    def _translate(self, line: str, groups: set[str]) -> str:
        parts = _TOKEN.split(line.rstrip())
        parts[::2] = map(re.escape, parts[::2])
        parts[1::2] = [self._translate_token(token, groups) for token in parts[1::2]]
        return "".join(parts) + r" *\n"

    def _translate_token(self, token: str, groups: set[str]) -> str:
        if token == "...":
            return ".*"
        if not re.fullmatch(_ID, token):
            return re.sub(r"\d+", r"\\d+", token)
        if token in self.ids:
            return self.ids[token]
        if token in groups:
            return f"(?P=_{token})"
        groups.add(token)
        return f"(?P<_{token}>[0-9a-f]{{{len(token)}}})"
