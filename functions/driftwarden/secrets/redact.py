"""Redact known secret values from all output.

Create one `Redactor` per scan. Pass it to the resolver and to everything that emits text (reports, alerts,
logs, errors, metrics, plans), and call `clear` at the end. The `entropy` module decides which values are
redacted.
"""

from __future__ import annotations

import dataclasses
import hmac
import json
import secrets
import threading
from collections.abc import Iterable, Mapping
from typing import Any, Final

from driftwarden.model import Change, Finding, IgnoredChange, Path, SecretText, Severity, StackReport
from driftwarden.secrets.commonplace import LEAST, is_distinctive
from driftwarden.secrets.embedded import encoded_texts, hides_spellings
from driftwarden.secrets.encodings import spellings
from driftwarden.secrets.escapes import views
from driftwarden.secrets.looks import veil_text
from driftwarden.secrets.needles import Needles, Span, merged, replaced
from driftwarden.secrets.parts import parts_of
from driftwarden.secrets.references import MASK, TOKEN
from driftwarden.wording.plain_text import escape_controls

_KEY_BYTES: Final = 32


class Redactor:
    """Collects the secrets seen during a scan and masks them in output. Thread-safe.

    Recorded dynamic references stay readable, even if a secret's value occurs in them. Low-entropy secrets
    are not searched for; `mask_changes` masks those by path.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._added: set[tuple[str, str]] = set()
        self._known: set[str] = set()
        self._needles = Needles()
        self._references: set[str] = set()
        self._key = secrets.token_bytes(_KEY_BYTES)

    def add(self, secret: str, name: str = "") -> None:
        """Register a secret for redaction.

        Args:
            secret: The plaintext value. If it is JSON, its field values are registered too.
            name: The secret's name, used to exempt user names and hosts.
        """
        with self._lock:
            if (secret, name) in self._added:
                return
            self._added.add((secret, name))
            for part in parts_of(secret, name) - self._known:
                self._known.add(part)
                if is_distinctive(part):
                    for needle in spellings(part):
                        if len(needle) >= LEAST:
                            self._needles.add(needle)

    def add_references(self, texts: Iterable[str]) -> None:
        """Register dynamic references that must not be redacted."""
        with self._lock:
            self._references.update(texts)

    def forget(self) -> None:
        """Discard all secrets and references, and rotate the fingerprint key."""
        with self._lock:
            self._added = set()
            self._known = set()
            self._needles = Needles()
            self._references = set()
            self._key = secrets.token_bytes(_KEY_BYTES)

    def redact_text(self, text: str) -> str:
        """Replace known secrets, including encoded ones, and recognizable credentials with `***`."""
        spans = self._found(text)
        if not spans:
            return veil_text(text)
        kept = [found.span() for found in TOKEN.finditer(text) if found.group() in self._references]
        spans = [(a, b) for a, b in spans if not any(c <= a and b <= d for c, d in kept)]
        return veil_text(replaced(text, merged(spans), MASK))

    def safe_text(self, text: str) -> str:
        """Redact a string and escape its control characters for a terminal, log or alert."""
        return escape_controls(self.redact_text(text))

    def redact(self, value: Any) -> Any:
        """Return a redacted copy of a JSON value. Map keys and numbers are redacted too."""
        if isinstance(value, SecretText):
            return MASK
        if isinstance(value, str):
            return self.redact_text(value)
        if isinstance(value, Mapping):
            return self._redacted_map(value)
        if isinstance(value, list | tuple):
            return [self.redact(item) for item in value]
        if isinstance(value, int | float) and not isinstance(value, bool):
            return MASK if str(value) in self._known and is_distinctive(str(value)) else value
        return value

    def redact_path(self, path: Path) -> Path:
        """Return the path with its keys redacted."""
        return tuple(self.redact_text(part) if isinstance(part, str) else part for part in path)

    def redact_change(self, change: Change) -> Change:
        """Return the change with its path, values and severity reason redacted."""
        return dataclasses.replace(
            change,
            path=self.redact_path(change.path),
            state=self.redact(change.state),
            aws=self.redact(change.aws),
            severity=self._redacted_severity(change.severity),
        )

    def redact_report(self, report: StackReport) -> StackReport:
        """Return the report with its values, paths, reasons and warnings redacted.

        Call this after all resources are compared, because one resource can contain another's secret. Logical
        ids, types and stack names are not redacted.
        """
        return dataclasses.replace(
            report,
            findings=tuple(map(self._redacted_finding, report.findings)),
            warnings=tuple(map(self.redact_text, report.warnings)),
        )

    def fingerprint(self, value: Any) -> str:
        """Return four hexadecimal digits that are equal for equal values within this scan.

        The HMAC key is random and never stored, so a fingerprint cannot be used to guess the value.
        """
        text = json.dumps(value, sort_keys=True, default=repr)
        return hmac.new(self._key, text.encode(), "sha256").hexdigest()[:4]

    def _found(self, text: str) -> list[Span]:
        """Find secrets in the raw text, in Base64 runs, and under up to three layers of escaping."""
        spans = self._needles.find(text)
        if self._known and len(text) >= LEAST:
            if hides_spellings(text):
                spans += (span for span, plain in encoded_texts(text) if self._needles.find(plain))
            for plain, layers in views(text):
                for found in self._needles.find(plain):
                    span = found
                    for layer in reversed(layers):
                        span = layer.original(span)
                    spans.append(span)
        return spans

    def _redacted_map(self, value: Mapping[str, Any]) -> dict[str, Any]:
        clean: dict[str, Any] = {}
        for key, item in value.items():
            name = self.redact_text(key)
            count = 2
            while name in clean:
                name, count = f"{self.redact_text(key)} ({count})", count + 1
            clean[name] = self.redact(item)
        return clean

    def _redacted_severity(self, severity: Severity | None) -> Severity | None:
        """Redact the reason, which can include free text from a user's override."""
        if severity is None:
            return None
        return dataclasses.replace(severity, reason=self.redact_text(severity.reason))

    def _redacted_finding(self, finding: Finding) -> Finding:
        return dataclasses.replace(
            finding,
            changes=tuple(map(self.redact_change, finding.changes)),
            reason=self.redact_text(finding.reason),
            masked=tuple(map(self.redact_path, finding.masked)),
            unanswered=tuple(
                dataclasses.replace(each, path=self.redact_path(each.path)) for each in finding.unanswered
            ),
            appeared=tuple(map(self.redact_change, finding.appeared)),
            recalled=tuple(
                dataclasses.replace(each, path=self.redact_path(each.path)) for each in finding.recalled
            ),
            deletion=self._redacted_severity(finding.deletion),
            ignored=tuple(
                IgnoredChange(change=self.redact_change(each.change), reason=self.redact_text(each.reason))
                for each in finding.ignored
            ),
        )
