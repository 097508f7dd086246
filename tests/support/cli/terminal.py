"""Runs the CLI in the test process on a pseudo-terminal of 80 columns, and answers its questions."""

import os
import re
import select
import signal
import sys
import termios
import threading
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Final

import pytest

from tests.support.cli.runner import CliResult, run_main

COLUMNS: Final = 80
CTRL_C: Final = "\x03"
CTRL_D: Final = "\x04"
QUESTION_ENDS: Final = ("[y/N] ", "[?]: ", "go back): ")
CONTROL_SEQUENCE: Final = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]|\r")
_TIMEOUT_SECONDS: Final = 300
_END_OF_OUTPUT: Final = b"\0"
"""Closing the terminal cannot mark the end, because unread output can be lost then."""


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
            try:
                status = _run_on_device(device, arguments)
            finally:
                os.write(device, _END_OF_OUTPUT)
            text = shown.result()
    finally:
        signal.signal(signal.SIGINT, handler)
        os.close(device)
        os.close(screen)
    assert not remaining, text
    return CliResult(status=status, out=text, err="")


def _run_on_device(device: int, arguments: Sequence[str]) -> int:
    with (
        os.fdopen(os.dup(device), encoding="utf-8") as reader,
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
    while select.select([screen], [], [], _TIMEOUT_SECONDS)[0]:
        received += os.read(screen, 65536)
        text = CONTROL_SEQUENCE.sub("", received.removesuffix(_END_OF_OUTPUT).decode(errors="replace"))
        if received.endswith(_END_OF_OUTPUT):
            return text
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
        _interrupt_prompt()
        # A signal that arrives just before the read is handled only when the read returns.
        os.write(screen, CTRL_D.encode())
    elif answer == CTRL_D:
        os.write(screen, answer.encode())
    else:
        os.write(screen, f"{answer}\n".encode())


def _interrupt_prompt() -> None:
    """Send SIGINT once the CLI waits for the answer. Its question appears a moment before that."""
    main_thread = threading.main_thread().ident or 0
    while sys._current_frames()[main_thread].f_code.co_name != "prompt":
        time.sleep(0.01)
    signal.pthread_kill(main_thread, signal.SIGINT)
