"""Console encoding and line wrapping."""

from __future__ import annotations

import io
import json
import re
import sys

import pytest

from driftwarden.cli.output.console import ConsoleOutput
from driftwarden.cli.output.streams import escape_unencodable_output
from driftwarden.core.difference import Difference
from driftwarden.core.model import Outcome, StackRef
from driftwarden.secrets import Redactor
from tests.support.reports.builders import make_report, make_resource


def _capture_stdout(monkeypatch: pytest.MonkeyPatch, encoding: str) -> io.BytesIO:
    raw = io.BytesIO()
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(raw, encoding=encoding, write_through=True))
    return raw


def test_unencodable_characters_are_escaped(monkeypatch: pytest.MonkeyPatch) -> None:
    raw = _capture_stdout(monkeypatch, "ascii")
    escape_unencodable_output(sys.stdout, sys.stderr)
    out = ConsoleOutput(json=False, redactor=Redactor())
    out.print_line("✓ Shop")
    assert raw.getvalue() == b"\\u2713 Shop\n"


def test_json_is_utf8_in_any_locale(monkeypatch: pytest.MonkeyPatch) -> None:
    raw = _capture_stdout(monkeypatch, "latin-1")
    ConsoleOutput(json=True, redactor=Redactor()).print_json({"name": "Müller"})
    assert json.loads(raw.getvalue().decode("utf-8")) == {"name": "Müller"}


class TestLineWrapping:
    REPORT = make_report(
        make_resource(
            logical_id="Role",
            resource_type="AWS::IAM::Role",
            outcome=Outcome.DRIFTED,
            changes=(
                Difference(
                    path=("Policies",),
                    expected=[],
                    live=[{"PolicyName": "a" * 30, "PolicyDocument": {"Statement": ["x" * 90]}}],
                ),
                Difference(path=("Description",), expected="old " * 20, live="new " * 20),
            ),
        ),
        ref=StackRef("Shop", "eu-west-1"),
    )

    @pytest.mark.parametrize("columns", [60, 80, 120])
    def test_terminal_wraps_with_hanging_indent(self, monkeypatch: pytest.MonkeyPatch, columns: int) -> None:
        raw = _capture_stdout(monkeypatch, "utf-8")
        monkeypatch.setenv("FORCE_COLOR", "1")
        monkeypatch.setenv("NO_COLOR", "1")
        monkeypatch.setenv("COLUMNS", str(columns))
        ConsoleOutput(json=False, redactor=Redactor()).print_reports([self.REPORT])
        lines = re.sub(r"\x1b\[[0-9;]*m", "", raw.getvalue().decode()).splitlines()
        assert max(map(len, lines)) <= columns
        start = next(number for number, line in enumerate(lines) if "PolicyName" in line)
        assert lines[start - 1] == "          + {"
        wrapped = [line for line in lines if "new new" in line]
        assert all(line.startswith(" " * 10) for line in wrapped)

    def test_piped_output_is_not_wrapped(self, monkeypatch: pytest.MonkeyPatch) -> None:
        raw = _capture_stdout(monkeypatch, "utf-8")
        ConsoleOutput(json=False, redactor=Redactor()).print_reports([self.REPORT])
        assert any(len(line) > 120 for line in raw.getvalue().decode().splitlines())
