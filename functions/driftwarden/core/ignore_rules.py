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
from dataclasses import dataclass, replace
from datetime import date, datetime
from fnmatch import fnmatchcase
from typing import Any

from driftwarden.core.errors import ConfigurationError
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.sanitize import has_readable_text
from driftwarden.core.model import Change, Finding, IgnoredChange, Outcome, Path, SeverityLevel, StackReport

IGNORE_KEYS = ("stack", "logical_id", "type", "path", "reason", "owner", "expires")
SEVERITY_KEYS = (*IGNORE_KEYS, "rule", "level")
RULE_KINDS = ("ignore", "severity")
PATH_SEGMENT = re.compile(
    r"""(?:^|\.)(?:"((?:[^"\\]|\\.)*)"|([^."\[\]]+))|\[(?:(\d+)|"((?:[^"\\]|\\.)*)"|(\*))\]"""
)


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

    def matches_resource(self, stack: str, finding: Finding) -> bool:
        """Return whether the stack, logical id and type patterns all match."""
        return (
            fnmatchcase(stack, self.stack)
            and fnmatchcase(finding.logical_id, self.logical_id)
            and fnmatchcase(finding.resource_type, self.resource_type)
        )

    def covers(self, path: Path) -> bool:
        """Return whether `path` matches the rule's path or is nested in it."""
        if format_path(path) == format_path(self.path):
            return True  # Reports print a key with dots, such as a DNS name, without quotes.
        return len(path) >= len(self.path) and all(
            pattern in ("*", segment) for pattern, segment in zip(self.path, path, strict=False)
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

    level: SeverityLevel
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
    unknown = [key for key in document if key not in RULE_KINDS]
    if unknown:
        line = _find_line(lines, 0, len(lines), unknown[0])
        raise ConfigurationError(
            f"{source}, line {line}: only [[ignore]] and [[severity]] tables belong here, not {unknown[0]!r}"
        )
    return tuple(
        rule for kind in RULE_KINDS for rule in _parse_tables(kind, document.get(kind, []), lines, source)
    )


def _parse_tables(kind: str, tables: Any, lines: Sequence[str], source: str) -> Iterator[FileRule]:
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
        parser = _RuleTable(source, number, table, lines, start, end)
        yield parser.parse_ignore_rule() if kind == "ignore" else parser.parse_severity_rule()


class RuleUsage:
    """Tracks which ignore rules matched across the scans of one run."""

    def __init__(self) -> None:
        self._matched: dict[IgnoreRule, bool] = {}

    def record(self, rule: IgnoreRule, *, matched: bool) -> None:
        """Record whether a rule matched in a scan of stacks that it applies to."""
        self._matched[rule] = matched or self._matched.get(rule, False)

    def list_unused_warnings(self) -> list[str]:
        """Return a warning for each rule that matched in no scan."""
        return [_format_unused_warning(rule) for rule, matched in self._matched.items() if not matched]


def apply_rules(
    reports: Sequence[StackReport],
    file_rules: Sequence[FileRule],
    today: date,
    usage: RuleUsage | None = None,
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
    filtered = [_apply_to_report(report, rules, today, used) for report in reports]
    for rule in rules:
        first = next((n for n, r in enumerate(filtered) if fnmatchcase(r.ref.name, rule.stack)), None)
        if first is None:
            continue
        if usage is not None:
            usage.record(rule, matched=rule.number in used)
        elif rule.number not in used:
            filtered[first] = replace(
                filtered[first], warnings=(*filtered[first].warnings, _format_unused_warning(rule))
            )
    return tuple(filtered)


def _format_unused_warning(rule: IgnoreRule) -> str:
    return f"{rule} matches nothing in this scan{_format_advice(rule, 'remove it, if unneeded')}"


def _apply_to_report(
    report: StackReport, rules: Sequence[IgnoreRule], today: date, used: set[int]
) -> StackReport:
    warnings: dict[str, None] = dict.fromkeys(report.warnings)
    findings = []
    for finding in report.findings:
        matching = [rule for rule in rules if rule.matches_resource(report.ref.name, finding)]
        active: list[IgnoreRule] = []
        for rule in matching:
            if not any(rule.covers(change.path) for change in finding.differences):
                continue
            used.add(rule.number)
            if rule.has_expired(today):
                expired = f"{rule} expired on {rule.expires} and no longer applies"
                warnings[expired + _format_advice(rule, "renew or remove it")] = None
            else:
                active.append(rule)
        findings.append(_apply_to_finding(finding, active) if active else finding)
    return replace(report, findings=tuple(findings), warnings=tuple(warnings))


def _format_advice(rule: IgnoreRule, action: str) -> str:
    return f"; ask {rule.owner} to {action}" if rule.owner else f"; {action}"


def _apply_to_finding(finding: Finding, rules: Sequence[IgnoreRule]) -> Finding:
    ignored = [*finding.ignored]

    def filter_changes(changes: Iterable[Change]) -> Iterator[Change]:
        for change in changes:
            rule = next((rule for rule in rules if rule.covers(change.path)), None)
            if rule is None:
                yield change
            else:
                ignored.append(IgnoredChange(change=change, reason=rule.reason))

    changes, appeared = tuple(filter_changes(finding.changes)), tuple(filter_changes(finding.appeared))
    mismatches = tuple(filter_changes(finding.mismatches))
    outcome = finding.outcome
    if outcome is Outcome.DRIFTED and not changes:
        outcome = Outcome.CLEAN if finding.cause is None else Outcome.NOT_COMPARED
    return replace(
        finding,
        outcome=outcome,
        changes=changes,
        appeared=appeared,
        mismatches=mismatches,
        ignored=tuple(ignored),
    )


@dataclass(frozen=True, slots=True)
class _RuleTable:
    """One TOML table, with its position for error messages."""

    source: str
    number: int
    table: Mapping[str, Any]
    lines: Sequence[str]
    start: int
    end: int

    def parse_ignore_rule(self) -> IgnoreRule:
        self._check_keys(IGNORE_KEYS)
        if "logical_id" not in self.table and "type" not in self.table:
            raise self._build_error("logical_id or type is required", "")
        return IgnoreRule(**self._parse_common_fields(), path=self._parse_path())

    def parse_severity_rule(self) -> SeverityRule:
        self._check_keys(SEVERITY_KEYS)
        if not {"logical_id", "type", "path", "rule"} & set(self.table):
            raise self._build_error("one of logical_id, type, path or rule is required", "")
        level = self._parse_string("level")
        if level not in tuple(SeverityLevel):
            raise self._build_error(f"level must be one of {', '.join(SeverityLevel)}", "level")
        path = self._parse_path() if "path" in self.table else ()
        return SeverityRule(
            **self._parse_common_fields(),
            path=path,
            level=SeverityLevel(level),
            rule=self._parse_string("rule", "").upper(),
        )

    def _check_keys(self, known: Sequence[str]) -> None:
        for key in self.table:
            if key not in known:
                raise self._build_error(f"unknown key {key!r}; valid keys are {', '.join(known)}", key)

    def _parse_common_fields(self) -> dict[str, Any]:
        return {
            "number": self.number,
            "line": self.start + 1,
            "stack": self._parse_string("stack", "*"),
            "logical_id": self._parse_string("logical_id", "*"),
            "resource_type": self._parse_string("type", "*"),
            "reason": self._parse_reason(),
            "owner": self._parse_string("owner", ""),
            "expires": self._parse_expiry(),
        }

    def _parse_string(self, key: str, default: str | None = None) -> str:
        value = self.table.get(key, default)
        if not isinstance(value, str) or (not value.strip() and default is None):
            raise self._build_error(f"{key} must be a non-empty string", key)
        return value

    def _parse_reason(self) -> str:
        text = self._parse_string("reason")
        if not has_readable_text(text):
            raise self._build_error(
                "reason is not meaningful; explain why the difference is expected", "reason"
            )
        return text

    def _parse_path(self) -> Path:
        text = self._parse_string("path")
        segments = parse_property_path(text)
        if not segments:
            raise self._build_error(
                f"the path {text!r} is invalid; quote segments that contain dots or brackets", "path"
            )
        return segments

    def _parse_expiry(self) -> date | None:
        value = self.table.get("expires")
        if isinstance(value, datetime):
            return value.date()
        if value is None or isinstance(value, date):
            return value
        try:
            return date.fromisoformat(value)
        except (TypeError, ValueError) as error:
            raise self._build_error("expires must be a date, as in 2026-03-31", "expires") from error

    def _build_error(self, message: str, key: str) -> ConfigurationError:
        line = _find_line(self.lines, self.start, self.end, key) if key else self.start + 1
        return ConfigurationError(f"{self.source}, rule {self.number}, line {line}: {message}")


def parse_property_path(text: str) -> Path:
    """Split a path such as `Rules[0]."a.b"` into segments. Return () if it is invalid."""
    segments: list[str | int] = []
    position = 0
    for match in PATH_SEGMENT.finditer(text):
        if match.start() != position:
            break
        position = match.end()
        quoted, plain, index, key, wildcard = match.groups()
        segments.append(
            int(index) if index else _unescape(quoted or key) if quoted or key else plain or wildcard
        )
    return tuple(segments) if position == len(text) else ()


def _unescape(text: str) -> str:
    return re.sub(r"\\(.)", r"\1", text)


def _find_line(lines: Sequence[str], start: int, end: int, key: str) -> int:
    """Return the 1-based line that sets `key`, or the table's first line."""
    pattern = re.compile(rf"""^\s*\[*["']?{re.escape(key)}["']?\s*(=|\]|\.)""")
    matched = (number for number in range(start, end) if pattern.match(lines[number]))
    return next(matched, start) + 1
