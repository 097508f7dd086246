"""Apply user-defined severity overrides."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import date

from driftwarden.ignore import FileRule, SeverityRule
from driftwarden.model import Change, Finding, Path, Severity, StackReport


def overridden(report: StackReport, rules: Sequence[FileRule], today: date) -> StackReport:
    """Return the report with overridden severity levels. The last matching rule wins.

    A matching rule that has expired adds a warning to the report instead.
    """
    ours = [rule for rule in rules if isinstance(rule, SeverityRule)]
    if not ours:
        return report
    expired: dict[str, None] = {}
    findings = tuple(
        _overridden(report.ref.name, finding, ours, today, expired) for finding in report.findings
    )
    return replace(report, findings=findings, warnings=tuple(dict.fromkeys((*report.warnings, *expired))))


def _overridden(
    stack: str, finding: Finding, rules: Iterable[SeverityRule], today: date, expired: dict[str, None]
) -> Finding:
    mine = [rule for rule in rules if rule.concerns(stack, finding)]
    if not mine:
        return finding

    def judged(severity: Severity | None, path: Path) -> Severity | None:
        if severity is None:
            return None
        original = severity
        for rule in mine:
            if not rule.covers(path) or rule.rule not in ("", original.rule):
                continue
            if rule.has_expired(today):
                ask = f"; ask {rule.owner} to renew or remove it" if rule.owner else "; renew or remove it"
                expired[f"{rule} expired on {rule.expires} and no longer applies{ask}"] = None
                continue
            severity = replace(
                original,
                level=rule.level,
                reason=f"{original.reason}; {rule.level.value} because: {rule.reason}",
            )
        return severity

    def changes(found: Iterable[Change]) -> tuple[Change, ...]:
        return tuple(replace(one, severity=judged(one.severity, one.path)) for one in found)

    return replace(
        finding,
        changes=changes(finding.changes),
        appeared=changes(finding.appeared),
        deletion=judged(finding.deletion, ()),
    )
