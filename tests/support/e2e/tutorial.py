"""Follow `docs/tutorial.md` as a reader does: in two terminals, in a copy of the repository."""

import os
import re
import select
import shutil
import signal
import subprocess
import termios
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Final

from tests.support.cli.terminal import CONTROL_SEQUENCE, QUESTION_ENDS
from tests.support.docs.transcripts import OutputMatcher, Step
from tests.support.paths import ROOT

PAGE: Final = ROOT / "docs" / "tutorial.md"
_COPIED: Final = ("docs", "infra", "scripts")
_LINKED: Final = (".emulator", ".python-version", ".tools", ".venv", "functions", "Makefile")
_INHERITED: Final = ("CDK_VALIDATION", "HOME", "NODE_COMPILE_CACHE", "PATH", "TMPDIR", "TZ")
_PROMPT: Final = "<prompt>"
_VARIABLES: Final = {
    "PS1": _PROMPT,
    "PYTHONUTF8": "1",
    # No request reaches AWS, even if the page forgets to point the terminal at the emulator.
    "AWS_ENDPOINT_URL": "http://127.0.0.1:1",
    # These turn off progress bars and line wrapping, in the CDK and in Rich.
    "CI": "true",
    "TTY_COMPATIBLE": "0",
}
_ANSWER: Final = re.compile(f"(?:{'|'.join(map(re.escape, QUESTION_ENDS))})(.+)")
# Other tests use the installed tools at the same time, so `make` must not install them again.
_INSTALLED: Final = "-o .venv/.deploy-stamp -o .emulator/.stamp -o .tools/.stamp -o .build/.stamp"
_MAKE: Final = f'make() {{ command make {_INSTALLED} "$@"; }}'
_COMMAND_TIMEOUT_SECONDS: Final = 900
_MESSAGE_TIMEOUT_SECONDS: Final = 90


def copy_repository(folder: Path) -> list[Path]:
    """Copy what the tutorial could change, without a developer's own files, and return the copied files."""
    ignored = shutil.ignore_patterns("__pycache__", "cdk.out", "node_modules")
    for name in _COPIED:
        shutil.copytree(ROOT / name, folder / name, symlinks=True, ignore=ignored)
    (folder / "infra" / "watched-stacks.toml").unlink(missing_ok=True)
    files = [path for path in folder.rglob("*") if path.is_file()]
    (folder / ".build").mkdir()
    for path in (*(ROOT / name for name in _LINKED), *ROOT.glob(".build/*/")):
        (folder / path.relative_to(ROOT)).symlink_to(path)
    return files


def _enable_ctrl_c(device: int) -> None:
    """Make `device` the controlling terminal, and restore SIGINT, which a background job ignores."""
    os.login_tty(device)
    signal.signal(signal.SIGINT, signal.SIG_DFL)


class Terminal:
    """An interactive shell on a pseudo-terminal."""

    def __init__(self, folder: Path) -> None:
        self._descriptor, device = os.openpty()
        # The CDK can hang on a terminal without a size.
        termios.tcsetwinsize(device, (50, 120))
        self._received = b""
        inherited = {name: os.environ[name] for name in _INHERITED if name in os.environ}
        self._shell = subprocess.Popen(
            ["bash", "--norc", "--noediting", "+o", "history"],
            cwd=folder,
            # The copy of the CDK app writes to the copy's `infra/cdk.out`.
            env=inherited | _VARIABLES | {"PYTHONPATH": str(folder / "infra")},
            preexec_fn=lambda: _enable_ctrl_c(device),  # noqa: PLW1509 - no argument of Popen does this
        )
        os.close(device)
        self.wait_for(lambda output: output.endswith(_PROMPT))
        self.run(_MAKE)

    @property
    def output(self) -> str:
        """The text on the screen since the last command was entered, including what was typed after it."""
        return CONTROL_SEQUENCE.sub("", self._received.decode(errors="replace"))

    def wait_for(self, is_complete: Callable[[str], bool], seconds: float = _COMMAND_TIMEOUT_SECONDS) -> bool:
        """Read until the output is complete, and return False if that takes too long."""
        deadline = time.monotonic() + seconds
        while not is_complete(self.output):
            if not select.select([self._descriptor], [], [], max(0, deadline - time.monotonic()))[0]:
                return False
            self._received += os.read(self._descriptor, 65536)
        return True

    def start(self, command: str) -> None:
        """Enter a command without waiting for its end."""
        self._received = b""
        os.write(self._descriptor, f"{command}\n".encode())
        self.wait_for(lambda output: "\n" in output)
        self._received = self._received.partition(b"\n")[2]

    def run(self, command: str, answers: Iterable[str] = ()) -> str:
        """Run a command, enter an answer at each question, and return its output."""
        self.start(command)
        remaining = iter(answers)
        while self.wait_for(lambda output: output.endswith((_PROMPT, *QUESTION_ENDS))):
            if self.output.endswith(_PROMPT):
                return self.output.removesuffix(_PROMPT)
            answer = next(remaining, None)
            assert answer, f"The page does not answer this question:\n{self.output}"
            self._enter(answer)
        raise AssertionError(f"`{command}` did not end:\n{self.output}")

    def _enter(self, answer: str) -> None:
        question = self.output
        os.write(self._descriptor, f"{answer}\n".encode())
        self.wait_for(lambda output: output != question)

    def close(self) -> None:
        """Press Ctrl-C, wait for the prompt, and close the window."""
        os.write(self._descriptor, b"\x03")
        self.wait_for(lambda output: output.endswith(_PROMPT), _MESSAGE_TIMEOUT_SECONDS)
        os.close(self._descriptor)
        self._shell.wait(_MESSAGE_TIMEOUT_SECONDS)


class Reader:
    """Runs the first command in one terminal, where messages then arrive, and the others in a second one."""

    def __init__(self, first: Terminal, second: Terminal) -> None:
        self.first = first
        self._second = second
        self._matcher = OutputMatcher()

    def follow(self, steps: list[Step]) -> list[str]:
        """Take every step, and describe those whose output differs from the page."""
        start, *others = steps
        assert start.command
        self.first.start(start.command)
        problem = self._read_message(start.lines)
        assert not problem, problem
        results = [
            self._run(step.command, step.lines) if step.command else self._read_message(step.lines)
            for step in others
        ]
        print(f"First terminal:\n{self.first.output}")
        return list(filter(None, results))

    def _run(self, command: str, lines: list[str]) -> str | None:
        output = self._second.run(self._matcher.replace_ids(command), _ANSWER.findall("\n".join(lines)))
        print(f"$ {command}\n{output}")
        if self._matcher.match(lines, output):
            return None
        return f"$ {command}\n{self._matcher.explain_mismatch(lines, output)}"

    def _read_message(self, lines: list[str]) -> str | None:
        lines = ["...", *lines, "..."]
        if self.first.wait_for(lambda output: self._matcher.match(lines, output), _MESSAGE_TIMEOUT_SECONDS):
            return None
        return f"First terminal\n{self._matcher.explain_mismatch(lines, self.first.output)}"


@contextmanager
def open_terminals(folder: Path) -> Iterator[Reader]:
    """Yield a reader with two terminals in a folder, and stop what runs in them afterwards."""
    with closing(Terminal(folder)) as first, closing(Terminal(folder)) as second:
        yield Reader(first, second)
