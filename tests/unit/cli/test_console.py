"""Console encoding and line wrapping."""

import io
import json
import re
import sys

import pytest

from driftwarden.cli.output.console import ConsoleOutput
from driftwarden.cli.output.streams import escape_unencodable_output
from driftwarden.core.difference import Difference
from driftwarden.core.formatting.lines import StyledLine
from driftwarden.core.model import Outcome
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.secrets.by_value.redact import Redactor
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


def test_piped_output_is_utf8_on_windows(monkeypatch: pytest.MonkeyPatch) -> None:
    raw = _capture_stdout(monkeypatch, "cp1252")
    with monkeypatch.context() as windows:
        windows.setattr(sys, "platform", "win32")
        escape_unencodable_output(sys.stdout)
    sys.stdout.write("✗ Shop \ud800")
    assert raw.getvalue().decode() == "✗ Shop \\ud800"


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
                    live=[{"PolicyName": "a" * 20, "PolicyDocument": {"Statement": ["x " * 45]}}],
                ),
                Difference(path=("Description",), expected="old " * 20, live="new " * 20),
            ),
        ),
        ref=StackRef("Shop", "eu-west-1", SourceKind.CDKD),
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
        assert lines[lines.index("      +/- Policies:") + 1].startswith("          Policies: added")
        wrapped = [line for line in lines if "new new" in line]
        assert all(line.startswith(" " * 10) for line in wrapped)

    def test_piped_output_is_not_wrapped(self, monkeypatch: pytest.MonkeyPatch) -> None:
        raw = _capture_stdout(monkeypatch, "utf-8")
        ConsoleOutput(json=False, redactor=Redactor()).print_reports([self.REPORT])
        assert any(len(line) > 120 for line in raw.getvalue().decode().splitlines())


REVERT = "driftwarden drift Shop --revert --only 022bb9bfc733-95bb9161abb3197d21bb9606 --reason 'undo it'"
LINK = "https://console.aws.amazon.com/cloudtrailv2/home?region=eu-west-1#/events/a80fea37-f852-4225-9616"
COPIED_TEXTS = [
    ("To undo it with your own permissions: {}", REVERT),
    ("        {}", REVERT),
    ("Nothing was changed. Run `{}`, and then scan again.", REVERT),
    ("A stray ` is in this value. Run `{}` now.", REVERT),
    ("the console has it at {} for 90 days", LINK),
    ("clients see the old stage: {}", "aws apigateway create-deployment --rest-api-id a1 --stage-name prod"),
    ("Review it, then run: {}", "driftwarden deploy --config infra/watched-stacks.toml --profile prod"),
    ("In the CDK app, run `{}`, then deploy", "cdkd orphan Shop/Orders/Resource"),
    ("start the state machine with: {}", '{"findings": ["022bb9bfc733-95bb"], "reason": "undo drift"}'),
    ("The finding is critical. To keep it, add {}.", "--only 022bb9bfc733-95bb9161abb3197d21bb9606"),
]


def _open_terminal(monkeypatch: pytest.MonkeyPatch, columns: int) -> tuple[ConsoleOutput, io.BytesIO]:
    raw = _capture_stdout(monkeypatch, "utf-8")
    monkeypatch.setattr(sys, "stderr", sys.stdout)
    monkeypatch.setenv("FORCE_COLOR", "1")
    monkeypatch.setenv("COLUMNS", str(columns))
    return ConsoleOutput(json=False, redactor=Redactor()), raw


@pytest.mark.parametrize(("sentence", "copied"), COPIED_TEXTS)
def test_commands_and_links_are_whole_at_any_width(
    monkeypatch: pytest.MonkeyPatch, sentence: str, copied: str
) -> None:
    text = sentence.format(copied)
    for columns in range(1, len(text) + 10, 3):
        out, raw = _open_terminal(monkeypatch, columns)
        out.print_line(text)
        out.print_lines([StyledLine(f"high  {text}", margin=6)])
        out.print_error(text)
        assert raw.getvalue().decode().count(copied) == 3, columns


def test_text_around_a_long_command_is_still_wrapped(monkeypatch: pytest.MonkeyPatch) -> None:
    out, raw = _open_terminal(monkeypatch, 30)
    out.print_line(f"Nothing was changed in this stack. Run `{REVERT}` again.")
    assert raw.getvalue().decode().splitlines() == [
        "Nothing was changed in",
        "    this stack. Run",
        f"    `{REVERT}`",
        "    again.",
    ]


def test_line_of_a_rule_is_not_wrapped(monkeypatch: pytest.MonkeyPatch) -> None:
    out, raw = _open_terminal(monkeypatch, 20)
    out.print_lines([StyledLine("reason = 'managed outside the stack'", may_wrap=False)])
    assert raw.getvalue() == b"reason = 'managed outside the stack'\n"
