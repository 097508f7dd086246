"""User-defined rules that ignore changes or override their severity.

A rule file is TOML, with one table per rule:

    [[ignore]]
    stack = "Shop-*"                        # optional; supports the wildcards `*` and `?`
    logical_id = "Cache"                    # or type = "AWS::ElastiCache::*"; at least one is required
    path = 'Parameters."rds.force_ssl"'     # includes nested paths; `*` matches one segment
    reason = "tuned during the migration"
    owner = "team-data"                     # optional
    expires = 2026-03-31                    # optional; the last day on which the rule applies

    [[severity]]
    type = "AWS::SQS::Queue"                # stack, logical_id, type and path as above; each is optional
    rule = "D-QUEUE"                        # optional; only changes classified by this built-in rule
    level = "critical"                      # the new severity: critical, high, medium or low
    reason = "contains customer orders"
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date, datetime
from fnmatch import fnmatchcase
from typing import Any

from driftwarden.errors import ConfigurationError
from driftwarden.frozen import dataclass
from driftwarden.model import Change, Finding, IgnoredChange, Level, Outcome, Path, StackReport
from driftwarden.regex import regex
from driftwarden.wording.plain_text import says_something

KEYS = ("stack", "logical_id", "type", "path", "reason", "owner", "expires")
SEVERITY_KEYS = (*KEYS, "rule", "level")
KINDS = ("ignore", "severity")
STEP = regex(r"""(?:^|\.)(?:"((?:[^"\\]|\\.)*)"|([^."\[\]]+))|\[(?:(\d+)|"((?:[^"\\]|\\.)*)"|(\*))\]""")


@dataclass(frozen=True, slots=True, kw_only=True)
class FileRule:
    """A rule from a file. `number` is 1-based within its kind; `line` is the line of its table header."""

    number: int
    line: int
    stack: str
    logical_id: str
    resource_type: str
    path: Path
    reason: str
    owner: str = ""
    expires: date | None = None

    def concerns(self, stack: str, finding: Finding) -> bool:
        """Return whether the stack, logical id and type patterns all match."""
        return (
            fnmatchcase(stack, self.stack)
            and fnmatchcase(finding.logical_id, self.logical_id)
            and fnmatchcase(finding.resource_type, self.resource_type)
        )

    def covers(self, path: Path) -> bool:
        """Return whether `path` matches the rule's path or is nested in it."""
        return len(path) >= len(self.path) and all(
            wanted in ("*", step) for wanted, step in zip(self.path, path, strict=False)
        )

    def has_expired(self, today: date) -> bool:
        return self.expires is not None and today > self.expires


@dataclass(frozen=True, slots=True, kw_only=True)
class IgnoreRule(FileRule):
    """A rule that ignores matching changes."""

    def __str__(self) -> str:
        return f"ignore rule {self.number} (line {self.line}: {self.reason})"


@dataclass(frozen=True, slots=True, kw_only=True)
class SeverityRule(FileRule):
    """A severity override. If `rule` is set, it applies only to changes classified by that rule id."""

    level: Level
    rule: str = ""

    def __str__(self) -> str:
        return f"severity rule {self.number} (line {self.line}: {self.reason})"


def parse_rules(text: str, source: str = "the ignore file") -> tuple[FileRule, ...]:
    """Parse a TOML rule file. `source` names the file in error messages.

    Raises:
        ConfigurationError: The file is invalid. The message names the rule and line.
    """
    # Imported lazily, because most deployments have no rule file.
    import tomllib

    try:
        document = tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        raise ConfigurationError(f"{source} is not TOML: {error}") from error
    lines = text.splitlines()
    strange = [key for key in document if key not in KINDS]
    if strange:
        line = _line_of(lines, 0, len(lines), strange[0])
        raise ConfigurationError(
            f"{source}, line {line}: only [[ignore]] and [[severity]] tables belong here, not {strange[0]!r}"
        )
    return tuple(rule for kind in KINDS for rule in _rules_of(kind, document.get(kind, []), lines, source))


def _rules_of(kind: str, tables: Any, lines: Sequence[str], source: str) -> Iterator[FileRule]:
    if not isinstance(tables, list) or not all(isinstance(table, dict) for table in tables):
        raise ConfigurationError(f"{source}: write each rule as a separate table under [[{kind}]]")
    header = re.compile(rf"^\s*\[\[\s*{kind}\s*\]\]")
    starts = [number for number, line in enumerate(lines) if header.match(line)][: len(tables)]
    starts += [0] * (len(tables) - len(starts))
    for number, table in enumerate(tables, start=1):
        start = starts[number - 1]
        end = next(
            (n for n in range(start + 1, len(lines)) if lines[n].lstrip().startswith("[[")), len(lines)
        )
        read = _Table(source, number, table, lines, start, end)
        yield read.rule() if kind == "ignore" else read.severity()


class RuleUse:
    """Tracks which ignore rules matched across the scans of one run."""

    def __init__(self) -> None:
        self._of_use: dict[IgnoreRule, bool] = {}

    def note(self, rule: IgnoreRule, *, found: bool) -> None:
        """Record whether a rule matched in a scan of stacks that it applies to."""
        self._of_use[rule] = found or self._of_use.get(rule, False)

    def idle(self) -> list[str]:
        """Return a warning for each rule that matched in no scan."""
        return [_idle(rule) for rule, found in self._of_use.items() if not found]


def apply_rules(
    reports: Sequence[StackReport], file_rules: Sequence[FileRule], today: date, use: RuleUse | None = None
) -> tuple[StackReport, ...]:
    """Move the changes that ignore rules match to each finding's `ignored`.

    A resource with no changes left becomes clean, or not compared if its comparison was incomplete.

    Args:
        reports: Reports to filter.
        file_rules: Parsed rules. Severity rules are skipped.
        today: Date for expiry checks. A matching expired rule only adds a warning.
        usage: Collects matches across scans. Without it, an unused rule adds a warning to the first report
            that it applies to.
    """
    rules = [rule for rule in file_rules if isinstance(rule, IgnoreRule)]
    used: set[int] = set()
    done = [_under_rules(report, rules, today, used) for report in reports]
    for rule in rules:
        first = next((n for n, r in enumerate(done) if fnmatchcase(r.ref.name, rule.stack)), None)
        if first is None:
            continue
        if use is not None:
            use.note(rule, found=rule.number in used)
        elif rule.number not in used:
            done[first] = replace(done[first], warnings=(*done[first].warnings, _idle(rule)))
    return tuple(done)


def _idle(rule: IgnoreRule) -> str:
    return f"{rule} matches nothing in this scan{_ask(rule, 'remove it, if unneeded')}"


def _under_rules(
    report: StackReport, rules: Sequence[IgnoreRule], today: date, used: set[int]
) -> StackReport:
    warnings: dict[str, None] = dict.fromkeys(report.warnings)
    findings = []
    for finding in report.findings:
        ours = [rule for rule in rules if rule.concerns(report.ref.name, finding)]
        hiding: list[IgnoreRule] = []
        for rule in ours:
            if not any(rule.covers(change.path) for change in (*finding.changes, *finding.appeared)):
                continue
            used.add(rule.number)
            if rule.has_expired(today):
                over = f"{rule} expired on {rule.expires} and no longer applies"
                warnings[over + _ask(rule, "renew or remove it")] = None
            else:
                hiding.append(rule)
        findings.append(_sorted_out(finding, hiding) if hiding else finding)
    return replace(report, findings=tuple(findings), warnings=tuple(warnings))


def _ask(rule: IgnoreRule, what: str) -> str:
    return f"; ask {rule.owner} to {what}" if rule.owner else f"; {what}"


def _sorted_out(finding: Finding, rules: Sequence[IgnoreRule]) -> Finding:
    ignored = [*finding.ignored]

    def kept(changes: Iterable[Change]) -> Iterator[Change]:
        for change in changes:
            rule = next((rule for rule in rules if rule.covers(change.path)), None)
            if rule is None:
                yield change
            else:
                ignored.append(IgnoredChange(change=change, reason=rule.reason))

    changes, appeared = tuple(kept(finding.changes)), tuple(kept(finding.appeared))
    outcome = finding.outcome
    if outcome is Outcome.DRIFTED and not changes:
        outcome = Outcome.CLEAN if finding.cause is None else Outcome.NOT_COMPARED
    return replace(finding, outcome=outcome, changes=changes, appeared=appeared, ignored=tuple(ignored))


@dataclass(frozen=True, slots=True)
class _Table:
    """One TOML table, with its position for error messages."""

    source: str
    number: int
    table: Mapping[str, Any]
    lines: Sequence[str]
    start: int
    end: int

    def rule(self) -> IgnoreRule:
        self._check(KEYS)
        if "logical_id" not in self.table and "type" not in self.table:
            raise self._error("logical_id or type is required", "")
        return IgnoreRule(**self._common(), path=self._path())

    def severity(self) -> SeverityRule:
        self._check(SEVERITY_KEYS)
        if not {"logical_id", "type", "path", "rule"} & set(self.table):
            raise self._error("one of logical_id, type, path or rule is required", "")
        level = self._text("level")
        if level not in tuple(Level):
            raise self._error(f"level must be one of {', '.join(Level)}", "level")
        path = self._path() if "path" in self.table else ()
        return SeverityRule(
            **self._common(), path=path, level=Level(level), rule=self._text("rule", "").upper()
        )

    def _check(self, known: Sequence[str]) -> None:
        for key in self.table:
            if key not in known:
                raise self._error(f"unknown key {key!r}; valid keys are {', '.join(known)}", key)

    def _common(self) -> dict[str, Any]:
        return {
            "number": self.number,
            "line": self.start + 1,
            "stack": self._text("stack", "*"),
            "logical_id": self._text("logical_id", "*"),
            "resource_type": self._text("type", "*"),
            "reason": self._reason(),
            "owner": self._text("owner", ""),
            "expires": self._date(),
        }

    def _text(self, key: str, default: str | None = None) -> str:
        value = self.table.get(key, default)
        if not isinstance(value, str) or (not value.strip() and default is None):
            raise self._error(f"{key} must be a non-empty string", key)
        return value

    def _reason(self) -> str:
        text = self._text("reason")
        if not says_something(text):
            raise self._error("reason is not meaningful; explain why the difference is expected", "reason")
        return text

    def _path(self) -> Path:
        text = self._text("path")
        steps = path_of(text)
        if not steps:
            raise self._error(
                f"the path {text!r} is invalid; quote segments that contain dots or brackets", "path"
            )
        return steps

    def _date(self) -> date | None:
        value = self.table.get("expires")
        if isinstance(value, datetime):
            return value.date()
        if value is None or isinstance(value, date):
            return value
        try:
            return date.fromisoformat(value)
        except (TypeError, ValueError) as error:
            raise self._error("expires must be a date, as in 2026-03-31", "expires") from error

    def _error(self, what: str, key: str) -> ConfigurationError:
        line = _line_of(self.lines, self.start, self.end, key) if key else self.start + 1
        return ConfigurationError(f"{self.source}, rule {self.number}, line {line}: {what}")


def path_of(text: str) -> Path:
    """Split a path such as `Rules[0]."a.b"` into segments. Return () if it is invalid."""
    steps: list[str | int] = []
    position = 0
    for match in STEP.finditer(text):
        if match.start() != position:
            break
        position = match.end()
        quoted, plain, index, key, any_step = match.groups()
        steps.append(
            int(index) if index else _unquoted(quoted or key) if quoted or key else plain or any_step
        )
    return tuple(steps) if position == len(text) else ()


def _unquoted(text: str) -> str:
    return re.sub(r"\\(.)", r"\1", text)


def _line_of(lines: Sequence[str], start: int, end: int, key: str) -> int:
    """Return the 1-based line that sets `key`, or the table's first line."""
    pattern = re.compile(rf"""^\s*\[*["']?{re.escape(key)}["']?\s*(=|\]|\.)""")
    found = (number for number in range(start, end) if pattern.match(lines[number]))
    return next(found, start) + 1
