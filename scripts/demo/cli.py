"""Runs the commands of a demo against the emulator."""

import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from scripts.demo.walkthrough import CheckFailed
from scripts.emulator.server import Emulator

_CLI: Final = Path(sys.executable).with_name("driftwarden")


def run_cli(
    emulator: Emulator, *arguments: str, status: int = 0, credentials: Mapping[str, str] | None = None
) -> None:
    """Run `driftwarden` without output. Raises CheckFailed if it has another exit status.

    `credentials` are environment variables that replace those of the emulator's administrator.
    """
    result = subprocess.run(  # noqa: S603
        [_CLI, *arguments],
        env={**emulator.environment, **(credentials or {})},
        # In a terminal, `revert approve` would ask a question that the captured output hides.
        stdin=subprocess.DEVNULL,
        capture_output=True,
        encoding="utf-8",
        check=False,
    )
    if result.returncode != status:
        output = f"{result.stdout}{result.stderr}"
        raise CheckFailed(f"The exit status was {result.returncode} instead of {status}:\n{output}")
