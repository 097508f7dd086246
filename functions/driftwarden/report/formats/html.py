"""A self-contained, keyboard-accessible HTML report that works offline and without JavaScript."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from driftwarden.model import Level
from driftwarden.report.formats.rows import Row, Scan
from driftwarden.wording.moments import timestamp
from driftwarden.wording.plain_json import dumps
from driftwarden.wording.plain_text import escape_controls

_MOST_LINES: Final = 400
_KINDS: Final = {
    "drifted": "differs from the recorded state",
    "undeclared": "added outside the template",
    "recalled": "changed since the snapshot",
    "deleted": "deleted in AWS, still recorded in state",
}


def written(scans: Sequence[Scan]) -> bytes:
    """Render all stacks as one HTML page."""
    from driftwarden.report.page import rendered

    rows = [row for scan in scans for row in scan.rows]
    found = Counter(row.severity for row in rows)
    first = scans[0] if scans else None
    return rendered(
        "report.html.j2",
        names=_names(scans),
        account=first.account if first else "",
        finished=timestamp(first.finished) if first else "",
        counts=[(level.value, found[level]) for level in Level],
        uncompared=sum(len(scan.stack["notCompared"]) for scan in scans),
        total=len(rows),
        types=sorted({escape_controls(row.resource_type) for row in rows}),
        stacks=[_stack(scan) for scan in scans],
    )


def _names(scans: Sequence[Scan]) -> str:
    if len(scans) == 1:
        return escape_controls(f"{scans[0].name} ({scans[0].region})")
    return f"{len(scans)} stacks"


def _stack(scan: Scan) -> dict[str, Any]:
    groups = list(_groups(scan.stack))
    told, mood = _verdict(scan)
    return {
        "name": escape_controls(scan.name),
        "region": escape_controls(scan.region),
        "verdict": told,
        "css_class": mood,
        "rows": [_row(row) for row in scan.rows],
        "groups": groups,
    }


def _verdict(scan: Scan) -> tuple[str, str]:
    """Return the summary and its CSS class, which is `good` only for a complete, clean scan."""
    stack = scan.stack
    checked = len(stack["clean"])
    if scan.rows:
        return f"{len(scan.rows):,} findings, most severe first; {checked:,} resources are in sync.", ""
    if stack["notCompared"] or stack["notSupported"]:
        return f"No drift was found, but not everything was compared ({checked:,} were).", "medium"
    if not checked:
        return "Nothing was compared.", "medium"
    return f"All {checked:,} resources are in sync.", "good"


def _row(row: Row) -> dict[str, Any]:
    return {
        "key": row.key,
        "level": row.severity.value,
        "age": row.age,
        "actor": row.by,
        "logical_id": escape_controls(row.logical_id),
        "type": escape_controls(row.resource_type),
        "path": escape_controls(row.path),
        "kind": _KINDS[row.kind],
        "reason": escape_controls(row.reason),
        "rule_ids": ", ".join((row.rule, *row.controls)) if row.rule else "",
        "sides": list(_sides(row)) if row.kind != "deleted" else [],
    }


def _sides(row: Row) -> Iterator[dict[str, Any]]:
    """Yield the recorded and live values as `(diff marker, line)` pairs."""
    # Imported lazily: a clean stack has no diffs.
    from difflib import SequenceMatcher

    before, after = (_lines(row.sides, name) for name in ("stateValue", "awsValue"))
    left: list[tuple[str, str]] = []
    right: list[tuple[str, str]] = []
    for tag, i, j, k, m in SequenceMatcher(None, before, after, autojunk=False).get_opcodes():
        same = tag == "equal"
        left += [("" if same else "-", line) for line in before[i:j]]
        right += [("" if same else "+", line) for line in after[k:m]]
    yield {"name": "Recorded", "lines": left or [("", "(nothing)")]}
    yield {"name": "Live", "lines": right or [("", "(nothing)")]}


def _lines(sides: Mapping[str, Any], name: str) -> list[str]:
    if name not in sides:
        return []
    lines = dumps(sides[name], indent=True).decode().split("\n")
    if len(lines) > _MOST_LINES:
        left_out = len(lines) - _MOST_LINES
        return [*lines[:_MOST_LINES], f"... ({left_out:,} more lines; see the JSON report)"]
    return lines


def _groups(stack: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    def named(entry: Mapping[str, Any], more: str = "") -> str:
        return escape_controls(f"{entry['logicalId']} ({entry['type']}){more}")

    hidden = {e["logicalId"]: e["mayHide"] for e in stack.get("severities", []) if "mayHide" in e}
    uncompared = [
        named(
            entry,
            f": {entry['cause']}"
            + (f"; potential severity: {hidden[name]}" if (name := entry["logicalId"]) in hidden else ""),
        )
        for entry in stack["notCompared"]
    ]
    ignored = [
        named(entry, f" {change['path']}: {change['reason']}")
        for entry in stack.get("ignored", [])
        for change in entry["changes"]
    ]
    masked = [named(entry, f": {', '.join(entry['paths'])}") for entry in stack.get("masked", [])]
    partly = [
        named(entry, f" {each['path']}: {each['reason']}")
        for entry in stack.get("partlyCompared", [])
        for each in entry["paths"]
    ]
    groups: tuple[tuple[str, list[str], bool], ...] = (
        ("Not fully compared", uncompared, True),
        ("Declared properties that AWS does not return", partly, False),
        ("Warnings", list(map(escape_controls, stack.get("warnings", []))), True),
        ("Accepted by ignore rules", ignored, False),
        ("NoEcho values, which cannot be compared", masked, False),
        ("Drift unknown: unsupported resource type", list(map(named, stack["notSupported"])), False),
        ("No properties to compare", list(map(named, stack["skipped"])), False),
        ("In sync", list(map(named, stack["clean"])), False),
    )
    for title, entries, is_open in groups:
        if entries:
            yield {"title": title, "entries": entries, "open": is_open}
