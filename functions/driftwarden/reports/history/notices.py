"""Tracks notices and the ignore file across scans, so that each notice is alerted once."""

from __future__ import annotations

import hashlib
from collections.abc import Iterator, Mapping
from fnmatch import fnmatchcase
from typing import Final

from driftwarden.core.formatting.paths import format_path
from driftwarden.core.ignore_rules import FileRule, SeverityRule
from driftwarden.reports.document import Notice
from driftwarden.reports.history.evidence import ScanEvidence
from driftwarden.reports.history.model import FindingHistory

_MAX_PENDING: Final = 1_000
_LASTING_KINDS: Final = frozenset({"findingHidden", "corruptObject"})


def track_notices(history: FindingHistory, evidence: ScanEvidence) -> FindingHistory:
    """Return the history with the scan's new notices and any rule changes queued for an alert."""
    reported, active = evidence.document.notices, set(history.active_notices)
    rules = _describe_rules(evidence)
    pending = [*history.pending_notices, *(notice for notice in reported if notice not in active)]
    if rules is not None and history.rules is not None:
        pending += _iter_rule_changes(history.rules, rules)
    lasting = [notice for notice in reported if notice.kind in _LASTING_KINDS]
    lasting += (notice for notice in history.active_notices if not evidence.was_compared(notice.logical_id))
    return history.model_copy(
        update={
            "rules": history.rules if rules is None else rules,
            "pending_notices": sorted(dict.fromkeys(pending), key=lambda n: n.severity.rank)[:_MAX_PENDING],
            "active_notices": list(dict.fromkeys(lasting)),
        }
    )


def _describe_rules(evidence: ScanEvidence) -> dict[str, str] | None:
    """Describe the rules that can apply to the stack. Rules for other stacks are alerted there."""
    inputs = evidence.inputs
    if inputs.rules is None:
        return None
    texts = (
        _describe_rule(rule) for rule in inputs.rules if fnmatchcase(evidence.document.stack, rule.stack)
    )
    return {
        hashlib.sha256(text.encode()).hexdigest()[:32]: inputs.redactor.sanitize_text(text) for text in texts
    }


def _describe_rule(rule: FileRule) -> str:
    effect = (
        f"rate {rule.rule or 'changes'} as {rule.level.value}"
        if isinstance(rule, SeverityRule)
        else "ignore changes"
    )
    return (
        f"{effect} at {format_path(rule.path) or '*'} of {rule.logical_id} (type {rule.resource_type}, "
        f"owner {rule.owner or 'not set'}, expires {rule.expires or 'never'}): {rule.reason}"
    )


def _iter_rule_changes(before: Mapping[str, str], after: Mapping[str, str]) -> Iterator[Notice]:
    for verb, rules, others in (("now applies", after, before), ("no longer applies", before, after)):
        for digest, text in rules.items():
            if digest not in others:
                yield Notice(
                    kind="rulesChanged", message=f"The ignore file changed. This rule {verb}: {text}"
                )
