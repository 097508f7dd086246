"""Run CLI commands against the buckets of the in-memory account."""

import csv
from pathlib import Path

from tests.support.cli.runner import CliResult, invoke_cli_without_capsys

BUCKETS = ("--control-bucket", "control")


def run(*arguments: str | Path) -> CliResult:
    return invoke_cli_without_capsys(*map(str, arguments), *BUCKETS)


def run_status(*arguments: str) -> str:
    result = invoke_cli_without_capsys("status", *arguments)
    assert result.status == 0, result.err
    return result.out


def list_rows(*arguments: str, column: str = "status") -> list[str]:
    lines = run_status("--format", "csv", *arguments).removeprefix("\ufeff").splitlines()
    return [row[column] for row in csv.DictReader(lines)]
