"""Generate the last section of `docs/permissions.md`. Run this module to update it."""

from __future__ import annotations

import json
import re
import tempfile
from pathlib import Path
from typing import Any, Final

from tests.infra.conftest import EXAMPLE, ROOT, SynthesizedApp, synthesize

PAGE: Final = ROOT.parent / "docs" / "permissions.md"
ROLES: Final = {
    "GatePlannerRole": "Planner: reads resources and creates plans",
    "GateRequesterRole": "Requester: publishes approval requests, reminders and outcomes",
    "GateRecorderRole": "Recorder: records decisions",
    "GateExecutorRole": "Executor: reads approved plans, locks stacks and assumes the revert role",
    "ChangesWatcherRole": "Change watcher: reads events and invokes scanners",
    "GateWriterRole": "Revert role: updates one resource per session",
}
_HEADING: Final = "## Statements of each role\n"
_HEADER: Final = f"""{_HEADING}
Generated from the example configuration by `python -m tests.infra.policy_page`; a test checks that it is
current. Sizes are characters without whitespace, in inline and managed policies together. Each
`Resource: *` statement is justified by a cdk-nag suppression on its role.
"""
_MAX_ACTIONS: Final = 12


def render_page(example: SynthesizedApp) -> str:
    """Return the page with its written sections unchanged and its last section generated."""
    written = PAGE.read_text(encoding="utf-8").partition(_HEADING)[0]
    roles = [_format_role(example, prefix, title) for prefix, title in ROLES.items()]
    return "\n".join([written + _HEADER, *roles])


def _format_role(example: SynthesizedApp, prefix: str, title: str) -> str:
    statements = [*example.get_allow_statements(prefix), *example.get_deny_statements(prefix)]
    size = len(json.dumps(statements, separators=(",", ":")))
    lines = [f"### {title}", "", f"`{prefix}`, {size:,} characters.", ""]
    return "\n".join([*lines, *(f"- {_format_statement(statement)}" for statement in statements), ""])


def _format_statement(statement: dict[str, Any]) -> str:
    effect = "may" if statement["Effect"] == "Allow" else "is denied"
    actions = _format_actions(statement.get("Action", []))
    if "NotAction" in statement:
        actions = f"all but {_format_actions(statement['NotAction'])}"
    resources = ", ".join(
        f"`{_format_value(item)}`" for item in _to_list(statement.get("Resource") or statement["NotResource"])
    )
    if "NotResource" in statement:
        resources = f"all but {resources}"
    condition = statement.get("Condition")
    condition_text = f", where `{_format_value(condition)}`" if condition else ""
    return f"{effect} {actions} on {resources}{condition_text}"


def _format_actions(actions: Any) -> str:
    names = _to_list(actions)
    shown = ", ".join(f"`{name}`" for name in names[:_MAX_ACTIONS])
    return f"{shown} and {len(names) - _MAX_ACTIONS} more" if len(names) > _MAX_ACTIONS else shown


def _to_list(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


def _format_value(value: Any) -> str:
    """Format a template value, showing references by logical id without the CDK's hash."""
    if isinstance(value, dict) and len(value) == 1:
        ((name, inner),) = value.items()
        if name == "Ref":
            return f"${{{_strip_hash(str(inner)).removeprefix('AWS::')}}}"
        if name == "Fn::GetAtt":
            return f"${{{'.'.join(map(_strip_hash, inner))}}}"
        if name == "Fn::Join":
            return str(inner[0]).join(_format_value(part) for part in inner[1])
    if isinstance(value, dict):
        return json.dumps({key: _format_nested(item) for key, item in value.items()})
    return str(value)


def _format_nested(value: Any) -> Any:
    if isinstance(value, list):
        return [_format_value(item) for item in value]
    if isinstance(value, dict) and not any(key in value for key in ("Ref", "Fn::GetAtt", "Fn::Join")):
        return {key: _format_nested(item) for key, item in value.items()}
    return _format_value(value)


def _strip_hash(name: str) -> str:
    return re.sub(r"[0-9A-F]{8}$", "", name)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        PAGE.write_text(render_page(synthesize(EXAMPLE, Path(folder))), encoding="utf-8")
