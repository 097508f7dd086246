"""Tests for RecordedOutput."""

import pytest

from driftwarden.cli.output.recorded import RecordedOutput
from driftwarden.core.errors import UsageError
from driftwarden.secrets.by_value.redact import Redactor


def test_text_is_redacted_and_not_printed(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FORCE_COLOR", "1")
    redactor = Redactor()
    redactor.add("Vb27kQe90sLm4431")
    out = RecordedOutput(redactor)
    with out.show_progress("reading"):
        out.print_line("line Vb27kQe90sLm4431")
        out.defer_note(lambda: "note Vb27kQe90sLm4431")
        for _ in range(2):
            out.warn("Failed.", "Cause: Vb27kQe90sLm4431")
    assert out.warnings == ["Failed. Cause: ***"]
    assert capsys.readouterr() == ("", "")


def test_question_is_an_error() -> None:
    with pytest.raises(UsageError, match="needs a terminal"):
        RecordedOutput(Redactor()).confirm("Continue?")
