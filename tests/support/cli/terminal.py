"""Runs the CLI in the test process on a pseudo-terminal of 80 columns, and answers its questions."""

from __future__ import annotations

import os
import re
import select
import signal
import sys
import termios
import threading
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Final

import pytest

from tests.support.cli.runner import CliResult, run_main

COLUMNS: Final = 80
CTRL_C: Final = "\x03"
CTRL_D: Final = "\x04"
QUESTION_ENDS: Final = ("[y/N] ", "[?]: ", "go back): ")
CONTROL_SEQUENCE: Final = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]|\r")
_TIMEOUT_SECONDS: Final = 300


def invoke_on_terminal(arguments: Sequence[str], answers: Sequence[str] = ()) -> CliResult:
    """Run the CLI. `out` is what the screen shows, including the answers. Each answer must be asked for."""
    screen, device = os.openpty()
    termios.tcsetwinsize(device, (24, COLUMNS))
    remaining = list(answers)
    # A background job ignores SIGINT.
    handler = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with ThreadPoolExecutor(1) as pool:
            shown = pool.submit(_answer_questions, screen, remaining)
            status = _run_on_device(device, arguments)
            text = shown.result()
    finally:
        signal.signal(signal.SIGINT, handler)
        os.close(screen)
    assert not remaining, text
    return CliResult(status=status, out=text, err="")


def _run_on_device(device: int, arguments: Sequence[str]) -> int:
    with (
        os.fdopen(device, encoding="utf-8") as reader,
        os.fdopen(os.dup(device), "w", encoding="utf-8", buffering=1) as writer,
        pytest.MonkeyPatch.context() as patch,
    ):
        for name, stream in (("stdin", reader), ("stdout", writer), ("stderr", writer)):
            patch.setattr(sys, name, stream)
        patch.setenv("COLUMNS", str(COLUMNS))
        patch.setenv("TERM", "xterm")
        patch.delenv("TTY_COMPATIBLE", raising=False)
        return run_main(arguments)


def _answer_questions(screen: int, answers: list[str]) -> str:
    received = b""
    text = ""
    with suppress(OSError):  # Linux raises this when the CLI has closed the terminal.
        while select.select([screen], [], [], _TIMEOUT_SECONDS)[0] and (part := os.read(screen, 65536)):
            received += part
            text = CONTROL_SEQUENCE.sub("", received.decode(errors="replace"))
            if text.endswith(QUESTION_ENDS):
                _enter(screen, answers)
        os.write(screen, CTRL_D.encode() * 10)  # The CLI waits at a question that is not in QUESTION_ENDS.
    return text


def _enter(screen: int, answers: list[str]) -> None:
    answer = CTRL_D
    if answers:
        answer = answers.pop(0)
    if answer == CTRL_C:
        # The terminal would send this signal if it were the controlling terminal of the test process.
        signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGINT)
    elif answer == CTRL_D:
        os.write(screen, answer.encode())
    else:
        os.write(screen, f"{answer}\n".encode())
