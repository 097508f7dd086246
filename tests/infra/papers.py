"""Generate `POLICIES.md` from the example configuration. Run this module to update it."""

from __future__ import annotations

import json
import re
import tempfile
from pathlib import Path
from typing import Any, Final

from tests.infra.conftest import EXAMPLE, ROOT, Synthesized, synthesize

PAGE: Final = ROOT / "POLICIES.md"
ROLES: Final = {
    "GatePlannerRole": "Planner: reads resources and creates plans",
    "GateRequesterRole": "Requester: publishes approval requests, reminders and outcomes",
    "GateRecorderRole": "Recorder: records decisions",
    "GateExecutorRole": "Executor: reads approved plans, locks stacks and assumes the revert role",
    "ChangesWatcherRole": "Change watcher: reads events and invokes scanners",
    "GateWriterRole": "Revert role: updates one resource per session",
}
_HEAD: Final = """# IAM permissions of the approval gate and the change watcher

Generated from the example configuration by `python -m tests.infra.policy_page`; a test checks that it is
current. Sizes are characters without whitespace; IAM allows 10,240 for all inline policies of a role. Each
`Resource: *` statement is justified by a cdk-nag suppression on its role.
"""
_MOST_ACTIONS: Final = 12


def page(example: Synthesized) -> str:
    """Render the Markdown page."""
    return "\n".join([_HEAD, *(_role(example, start, what) for start, what in ROLES.items())])


def _role(example: Synthesized, start: str, what: str) -> str:
    statements = [*example.policy_of(start), *example.denied_to(start)]
    size = len(json.dumps(statements, separators=(",", ":")))
    lines = [f"## {what}", "", f"`{start}`, {size:,} characters.", ""]
    return "\n".join([*lines, *(f"- {_statement(one)}" for one in statements), ""])


def _statement(statement: dict[str, Any]) -> str:
    effect = "may" if statement["Effect"] == "Allow" else "is denied"
    actions = _listed(statement.get("Action", []))
    if "NotAction" in statement:
        actions = f"all but {_listed(statement['NotAction'])}"
    where = ", ".join(f"`{_plain(one)}`" for one in _many(statement["Resource"]))
    condition = statement.get("Condition")
    when = f", where `{_plain(condition)}`" if condition else ""
    return f"{effect} {actions} on {where}{when}"


def _listed(actions: Any) -> str:
    named = _many(actions)
    shown = ", ".join(f"`{one}`" for one in named[:_MOST_ACTIONS])
    return f"{shown} and {len(named) - _MOST_ACTIONS} more" if len(named) > _MOST_ACTIONS else shown


def _many(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


def _plain(value: Any) -> str:
    """Format a template value, showing references by logical id without the CDK's hash."""
    if isinstance(value, dict) and len(value) == 1:
        ((name, inner),) = value.items()
        if name == "Ref":
            return f"${{{_unhashed(str(inner)).removeprefix('AWS::')}}}"
        if name == "Fn::GetAtt":
            return f"${{{'.'.join(map(_unhashed, inner))}}}"
        if name == "Fn::Join":
            return str(inner[0]).join(_plain(part) for part in inner[1])
    if isinstance(value, dict):
        return json.dumps({key: _plain_inside(item) for key, item in value.items()})
    return str(value)


def _plain_inside(value: Any) -> Any:
    if isinstance(value, list):
        return [_plain(item) for item in value]
    if isinstance(value, dict) and not any(key in value for key in ("Ref", "Fn::GetAtt", "Fn::Join")):
        return {key: _plain_inside(item) for key, item in value.items()}
    return _plain(value)


def _unhashed(name: str) -> str:
    return re.sub(r"[0-9A-F]{8}$", "", name)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        PAGE.write_text(page(synthesize(EXAMPLE, Path(folder))), encoding="utf-8")
