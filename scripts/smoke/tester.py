"""Asks the tester whether a step worked, and never waits so long that the cleanup would be lost.

An answer is only yes, no or skip. Free text could contain a name, and the answers are meant to be published.
"""

import os
import select
import signal
import sys
import termios
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from scripts.demo.walkthrough import ProgressPrinter
from scripts.smoke.results import Result, Verdict

ANSWER_MINUTES: Final = 20
_ANSWERS: Final = {
    "yes": Result(Verdict.HOLDS, "The tester answered yes."),
    "no": Result(Verdict.FAILS, "The tester answered no."),
    "skip": Result(Verdict.NOT_CHECKED, "The tester skipped this step."),
}


@dataclass(slots=True)
class Tester:
    """The person at the terminal. Once `absence` says why nobody can answer, nothing more is asked."""

    progress: ProgressPrinter
    absence: str = ""

    def ask(self, question: str, find_problem: Callable[[], str] = str) -> Result:
        """Return the answer. After a yes, `find_problem` can return a contradiction, and we ask again."""
        deadline = time.monotonic() + ANSWER_MINUTES * 60
        while not self.absence:
            answer = self._read_answer(question, deadline)
            if answer == "yes" and (problem := find_problem()):
                self.progress.print_detail(problem)
            elif answer:
                return _ANSWERS[answer]
        self.progress.print_detail(f"\n{self.absence}")
        return Result(Verdict.NOT_CHECKED, self.absence)

    def _read_answer(self, question: str, deadline: float) -> str:
        """Return a key of `_ANSWERS`, or "" for any other input and for none."""
        # These signals would suspend a background job that uses the terminal, before its cleanup.
        handlers = {
            number: signal.signal(number, signal.SIG_IGN) for number in (signal.SIGTTIN, signal.SIGTTOU)
        }
        try:
            # What was typed during a long wait is no answer to this question.
            termios.tcflush(sys.stdin, termios.TCIFLUSH)
            self.progress.print_detail(f"\a{question} [yes/no/skip]")
            if not select.select([sys.stdin], [], [], max(0, deadline - time.monotonic()))[0]:
                self.absence = f"A question got no answer in {ANSWER_MINUTES} minutes."
                return ""
            line = os.read(sys.stdin.fileno(), 4096)
        except OSError, termios.error:
            line = b""
        finally:
            for number, handler in handlers.items():
                signal.signal(number, handler)
        if not line:
            self.absence = "The terminal's input ended before the tester answered."
        text = line.decode(errors="replace").strip().lower()
        return next((answer for answer in _ANSWERS if text in (answer, answer[0])), "")


def has_terminal() -> bool:
    """Return whether the input is a terminal. The output may be a pipe, such as that to `tee`."""
    return sys.stdin is not None and sys.stdin.isatty()
