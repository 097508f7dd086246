"""Adds and removes the rules of `accept` and `ignore`, in the stored rule file or in a local one."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from itertools import product
from pathlib import Path
from typing import Final

from driftwarden.core.errors import ConfigurationError, UsageError
from driftwarden.core.findings import Finding
from driftwarden.core.limits import MAX_RULE_FILE_BYTES
from driftwarden.core.rules.ignore_rules import IgnoreRule
from driftwarden.core.rules.rule_file import parse_rule_file
from driftwarden.core.showing import HIDDEN
from driftwarden.core.stacks import SourceKind
from driftwarden.core.text_files import decode_text, read_text, replace_text
from driftwarden.responses.rule_file import diff_rule_files, get_rule_file_body, save_rule_file
from driftwarden.responses.rule_lookup import RuleLookup
from driftwarden.responses.rule_matching import hides_finding, matches_location
from driftwarden.responses.rule_text import append_rule, remove_ignore_rules
from driftwarden.responses.selection import SelectedFinding
from driftwarden.responses.session import ResponseSession
from driftwarden.secrets.output.shown import hide
from driftwarden.state.control import ControlStore

LOCAL_RULE_NOTE: Final = "The rule will apply in every account and region that you scan with this file."


class RuleFileDraft:
    """A pending change of one rule file. Nothing is written before `save`.

    Attributes:
        location: The file's path or S3 URI.

    Raises:
        ConfigurationError: The file is invalid.
    """

    def __init__(self, location: str, kind: SourceKind, text: str, write: Callable[[str], None]) -> None:
        self.location = location
        self._kind = kind
        self._write = write
        self._old = text
        self._kept = text
        self._added: list[str] = []
        rules = self._parse(text)
        self._rules = RuleLookup(rules)
        self._by_effect = {_get_effect(rule): rule for rule in reversed(rules)}

    @property
    def _new(self) -> str:
        if not self._added:
            return self._kept
        return append_rule(self._kept, self._added)

    @property
    def has_changes(self) -> bool:
        return self._new != self._old

    def add(self, lines: Sequence[str], expires: str) -> IgnoreRule:
        """Append the TOML lines of a rule and return the rule, or return the one that makes it redundant."""
        if expires:
            lines = [*lines, f"expires = {expires}"]
        (rule,) = self._parse(append_rule("", lines))
        effect = _get_effect(rule)
        # A rule for all accounts or regions also covers this one's.
        for account, region in product((rule.account, "*"), (rule.region, "*")):
            if existing := self._by_effect.get(replace(effect, account=account, region=region)):
                return existing
        if self._added:
            self._added.append("")
        self._added += lines
        self._rules.add(rule)
        self._by_effect[effect] = rule
        return rule

    def list_other_values(self, item: SelectedFinding) -> list[IgnoreRule]:
        """Return the unexpired rules that pin another value at the finding's path."""
        today = datetime.now(UTC).date()
        candidates = self._rules.list_candidates(item)
        pinned = [rule for rule in candidates if rule.conditions and not rule.has_expired(today)]
        return [rule for rule in pinned if matches_location(rule, item) and not hides_finding(rule, item)]

    def list_longer_rules(self, rule: IgnoreRule, item: SelectedFinding) -> list[IgnoreRule]:
        """Return the file's rules that still hide the finding after a new rule has expired."""
        if rule.expires is None:
            return []
        candidates = self._rules.list_candidates(item)
        longer = [other for other in candidates if other.expires is None or other.expires > rule.expires]
        return [other for other in longer if hides_finding(other, item)]

    def remove(self, findings: Sequence[SelectedFinding], *, only_pinned: bool = False) -> list[IgnoreRule]:
        """Remove and return the rules that hide the findings. Raises UsageError if one of them has none."""
        by_number: dict[int, IgnoreRule] = {}
        for item in findings:
            rules = [rule for rule in self._rules.list_hiding(item) if rule.conditions or not only_pinned]
            if not rules:
                verb = "accepts" if only_pinned else "suppresses"
                raise UsageError(f"No rule in {self.location} {verb} the finding {item.id}.")
            by_number |= {rule.number: rule for rule in rules}
        removed = [by_number[number] for number in sorted(by_number)]
        self._kept = remove_ignore_rules(self._old, removed)
        return removed

    def build_diff(self) -> list[str]:
        """Return the unified diff. Raises ConfigurationError if the change would make the file invalid."""
        if len(self._new) > len(self._old) and len(self._new.encode(errors="replace")) > MAX_RULE_FILE_BYTES:
            raise ConfigurationError(
                f"Nothing was added, because {self.location} would exceed the limit of "
                f"{MAX_RULE_FILE_BYTES // 2**20} MB. Remove old rules, or combine them with wildcards."
            )
        try:
            self._parse(self._new)
        except ConfigurationError as error:
            problem = (
                "The rule was not added, because the file's layout does not allow appending an [[ignore]] "
                "table. Add the rule manually."
            )
            raise ConfigurationError(problem, *error.lines) from error
        return diff_rule_files(self._old.encode(), self._new.encode())

    def save(self) -> None:
        """Write the change. Raises DriftwardenError if that fails, or if the file has changed meanwhile."""
        self._write(self._new)

    def _parse(self, text: str) -> list[IgnoreRule]:
        rules = parse_rule_file(text.encode(errors="surrogatepass"), self.location, self._kind).rules
        return [rule for rule in rules if isinstance(rule, IgnoreRule)]


def _get_effect(rule: IgnoreRule) -> IgnoreRule:
    """Return a key that is equal for rules that hide the same."""
    return replace(rule, number=0, line=0, reason="")


def open_local_rules(session: ResponseSession, file: Path) -> RuleFileDraft:
    """Start a change of a local file, which may not exist yet. Raises ConfigurationError if it is invalid."""
    old = None
    if file.exists():
        old = read_text(file)

    def write(text: str) -> None:
        replace_text(file, old, text)
        session.out.print_line(
            f"✓ Wrote {file}. It applies only where you pass `--ignore-file {file}`. Scheduled scans do not "
            "read it."
        )

    return RuleFileDraft(str(file), SourceKind.CLOUDFORMATION, old or "", write)


def open_stored_rules(session: ResponseSession, control: ControlStore) -> RuleFileDraft:
    """Start a change of the rule file in a bucket. Raises ConfigurationError if it is invalid."""
    stored = control.fetch_rule_file()
    uri = control.ignore_rules_uri

    def write(text: str) -> None:
        save_rule_file(session.out, session.author, control, text, stored)

    try:
        return RuleFileDraft(uri, control.kind, decode_text(get_rule_file_body(stored), uri), write)
    except ConfigurationError as error:
        raise ConfigurationError(
            "The stored rule file is invalid. Download it with `driftwarden rules show`, fix it, and store "
            "it with `rules store`.",
            *error.lines,
        ) from error


def could_be_credential(finding: Finding) -> bool:
    """Return whether a finding's live value is hidden, so that a rule has a pin in its place."""
    return HIDDEN in str(hide(finding).live)


def format_credential_caution(item: SelectedFinding) -> str:
    """Return what the preview says before such a value is written to a local file."""
    return (
        f"The value of {item.location} could be a credential. The rule has only a salted hash of it, from "
        "which a weak password can still be guessed."
    )
