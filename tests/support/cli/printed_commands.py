"""Extracts the commands and JSON inputs that alerts and notifications print."""

import json
import re
import shlex
from typing import Any


def extract_commands(text: str) -> list[list[str]]:
    """Return the arguments of each `driftwarden` command, split as a shell would."""
    return [shlex.split(line) for line in re.findall(r":\s+driftwarden (.*)", text)]


def find_command(text: str, word: str) -> list[str]:
    """Return the only command that has `word` as an argument."""
    (command,) = (arguments for arguments in extract_commands(text) if word in arguments)
    return command


def find_input(text: str, label: str) -> Any:
    """Return the only JSON input that follows `label`."""
    (found,) = re.findall(rf"{re.escape(label)}:\s*(\{{.*)", text)
    return json.loads(found)
