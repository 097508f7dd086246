"""Read the cases in `harmful_changes.txt` and `protections.txt`."""

import json
from pathlib import Path
from typing import Any


def read_cases(name: str) -> list[list[str]]:
    lines = Path(__file__).with_name(name).read_text(encoding="utf-8").splitlines()
    return [line.split(" | ") for line in lines if line and not line.startswith("#")]


CASES = read_cases("harmful_changes.txt")
PROTECTIONS = read_cases("protections.txt")


def build_properties(path: str, text: str) -> Any:
    *parents, name = path.split(".")
    value: Any = {} if text == "-" else {name: json.loads(text)}
    for parent in reversed(parents):
        value = [value] if parent == "*" else {parent: value}
    return value
