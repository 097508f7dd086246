"""Console encoding and line wrapping."""

from __future__ import annotations

import io
import json
import re
import sys

import pytest

from driftwarden.cli.console import Output, write_any_text
from driftwarden.model import Change, Finding, Outcome, StackRef, StackReport
from driftwarden.secrets import Redactor


def _stdout(monkeypatch: pytest.MonkeyPatch, encoding: str) -> io.BytesIO:
    raw = io.BytesIO()
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(raw, encoding=encoding, write_through=True))
    return raw


def test_unencodable_characters_are_escaped(monkeypatch: pytest.MonkeyPatch) -> None:
    raw = _stdout(monkeypatch, "ascii")
    write_any_text(sys.stdout, sys.stderr)
    out = Output(json=False, redactor=Redactor())
    out.say("✓ Shop")
    assert raw.getvalue() == b"\\u2713 Shop\n"


def test_json_is_utf8_in_any_locale(monkeypatch: pytest.MonkeyPatch) -> None:
    raw = _stdout(monkeypatch, "latin-1")
    Output(json=True, redactor=Redactor()).payload({"name": "Müller"})
    assert json.loads(raw.getvalue().decode("utf-8")) == {"name": "Müller"}


class TestATerminal:
    REPORT = StackReport(
        ref=StackRef("Shop", "eu-west-1"),
        findings=(
            Finding(
                logical_id="Role",
                resource_type="AWS::IAM::Role",
                outcome=Outcome.DRIFTED,
                changes=(
                    Change(
                        path=("Policies",),
                        state=[],
                        aws=[{"PolicyName": "a" * 30, "PolicyDocument": {"Statement": ["x" * 90]}}],
                    ),
                    Change(path=("Description",), state="old " * 20, aws="new " * 20),
                ),
            ),
        ),
    )

    @pytest.mark.parametrize("columns", [60, 80, 120])
    def test_terminal_wraps_with_hanging_indent(self, monkeypatch: pytest.MonkeyPatch, columns: int) -> None:
        raw = _stdout(monkeypatch, "utf-8")
        monkeypatch.setenv("FORCE_COLOR", "1")
        monkeypatch.setenv("NO_COLOR", "1")
        monkeypatch.setenv("COLUMNS", str(columns))
        Output(json=False, redactor=Redactor()).reports([self.REPORT])
        lines = re.sub(r"\x1b\[[0-9;]*m", "", raw.getvalue().decode()).splitlines()
        assert max(map(len, lines)) <= columns
        start = next(number for number, line in enumerate(lines) if "PolicyName" in line)
        assert lines[start - 1] == "          + {"
        folded = [line for line in lines if "new new" in line]
        assert all(line.startswith(" " * 10) for line in folded)

    def test_piped_output_is_not_wrapped(self, monkeypatch: pytest.MonkeyPatch) -> None:
        raw = _stdout(monkeypatch, "utf-8")
        Output(json=False, redactor=Redactor()).reports([self.REPORT])
        assert any(len(line) > 120 for line in raw.getvalue().decode().splitlines())
