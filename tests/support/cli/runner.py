"""Helpers for fake AWS credentials and for running the CLI in the test process."""

import io
import json
import logging
import os
from collections.abc import Sequence
from contextlib import redirect_stderr, redirect_stdout
from dataclasses import dataclass
from typing import Any

import pytest


def use_fake_credentials(monkeypatch: pytest.MonkeyPatch, region: str | None = None) -> None:
    """Replace all AWS and cdkd environment variables with emulator credentials."""
    for name in [name for name in os.environ if name.startswith(("AWS_", "CDKD_"))]:
        monkeypatch.delenv(name)
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
        monkeypatch.setenv(name, "testing-credentials")
    if region:
        monkeypatch.setenv("AWS_REGION", region)
        monkeypatch.setenv("AWS_DEFAULT_REGION", region)


@dataclass(frozen=True, slots=True, kw_only=True)
class CliResult:
    """The exit status and output of a CLI run."""

    status: int
    out: str
    err: str

    @property
    def output(self) -> str:
        return self.out + self.err

    @property
    def reports(self) -> Any:
        return json.loads(self.out)


def invoke_cli(capsys: pytest.CaptureFixture[str], *arguments: str) -> CliResult:
    """Run the CLI and capture its output with `capsys`."""
    status = run_main(arguments)
    captured = capsys.readouterr()
    return CliResult(status=status, out=captured.out, err=captured.err)


def invoke_cli_without_capsys(*arguments: str) -> CliResult:
    """Run the CLI and capture its output, for fixtures that outlive a single test."""
    out, err = io.BytesIO(), io.BytesIO()
    with (
        redirect_stdout(io.TextIOWrapper(out, "utf-8", write_through=True)),
        redirect_stderr(io.TextIOWrapper(err, "utf-8", write_through=True)),
    ):
        status = run_main(arguments)
        return CliResult(status=status, out=out.getvalue().decode(), err=err.getvalue().decode())


def run_main(arguments: Sequence[str]) -> int:
    """Run the CLI with the current streams, and return its exit status."""
    from driftwarden.cli.main import main  # Imported lazily: most tests do not need the CLI.

    with pytest.raises(SystemExit) as exit_info:
        main(arguments)
    log = logging.getLogger("driftwarden")
    log.handlers.clear()
    log.setLevel(logging.NOTSET)
    return int(exit_info.value.code or 0)
