"""Keeps the hidden values of a plan from viewers, who may read every audit record.

A plan with free text is stored twice: whole under `values/`, and under `plans/` as a copy to read. Its id is
a hash of its content, so the whole plan also gets a `salt`, without which nobody can test a guess.
"""

import json
from collections.abc import Iterator
from typing import Any, Final

from driftwarden.core.errors import UsageError
from driftwarden.core.formatting.truncate import format_json
from driftwarden.core.showing import HIDDEN
from driftwarden.gate.documents import PlanDocument, shorten_id
from driftwarden.remediation.model.plan import PlanContent
from driftwarden.wording.hidden_values import has_showable_value

_OMITTED: Final = frozenset({"plainFields", "writtenHash", "driftHashes", "linkedHashes", "salt"})
_VALUES: Final = frozenset({"from", "to"})


def hide_plan(document: PlanDocument) -> PlanDocument:
    """Return the copy for viewers, without free text and without the hashes that cover any."""
    content = _hide(json.loads(document.to_json_bytes()))
    for entry in (*content["plan"]["resources"], *content["plan"].get("removals", ())):
        entry["liveHash"] = ""
    return PlanDocument.parse(json.dumps(content | {"isHidden": True}).encode())


def require_whole_plan(document: PlanDocument) -> None:
    """Raise UsageError for the viewers' copy. It cannot be checked against the id that an approval names."""
    if document.is_hidden:
        raise UsageError(
            f"Plan {shorten_id(document.plan_id)} ({document.plan.stack}) was not approved, because you may "
            "not read its hidden values, and so cannot check it against its id. Use the approver policy."
        )


def hides_values(plan: PlanContent) -> bool:
    """Return whether an email hides a value that the plan changes."""
    return any(HIDDEN in line for line, _ in _iter_changes(plan))


def has_showable_write(plan: PlanContent) -> bool:
    """Return whether a `[[show]]` entry would publish a hidden value that the plan changes."""
    return any(has_showable_value([line], physical_id) for line, physical_id in _iter_changes(plan))


def _iter_changes(plan: PlanContent) -> Iterator[tuple[str, str]]:
    """Yield a line for each change that may have hidden text, with the physical id of its resource."""
    for entry in (*plan.resources, *plan.removals):
        for item in entry.writes:
            lines = list(item.fields or [f"{item.path}: {format_json(item.shown)}"])
            lines += [f"{change.path}: {format_json(change.shown)}" for change in item.dependents]
            yield from ((line, entry.physical_id) for line in lines)


def _hide(node: Any) -> Any:
    if isinstance(node, list):
        return list(map(_hide, node))
    if not isinstance(node, dict):
        return node
    values = {name: node[name] for name in _VALUES & node.keys()} | node.get("shown", {})
    return {name: _hide(item) for name, item in node.items() if name not in _OMITTED} | values
