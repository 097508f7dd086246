"""The UI's server, in a process of its own, with real sockets and a real terminal."""

import errno
import os
import shlex
import signal
import socket
import stat
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPResponse
from pathlib import Path
from typing import Any
from unittest.mock import Mock
from urllib.parse import unquote, urlsplit

import pytest
from flask import Flask

from driftwarden.cli.ui.server import open_listeners, serve
from driftwarden.core.errors import UsageError
from scripts.polling import poll

SERVE = """
import platform, signal
from flask import Flask, request
from driftwarden.cli.ui.guard import Guard
from driftwarden.cli.ui.server import open_listeners, serve

platform.release = lambda: "6.8.0"  # The tests may run in WSL.
signal.signal(signal.SIGINT, signal.default_int_handler)  # A background job inherits SIG_IGN.
with open_listeners(None) as listeners:
    guard = Guard(listeners[0].getsockname()[1])
    app = Flask("sample")
    # waitress raises an error for this header, and would log the URL.
    app.add_url_rule(guard.prefix + "/", "fail", lambda: ("", {"Upgrade": "x"}))
    measure = lambda: ("", {"Sizes": f"{request.content_length} {len(request.input_stream.read())}"})
    app.add_url_rule(guard.prefix + "/form", "form", measure, methods=["POST"])
    guard.install(app, "default-src 'none'")
    serve(app, listeners, guard.create_link, opens_browser=True)
"""
TAKE_TERMINAL = """
import fcntl, os, signal, subprocess, sys, termios
os.setsid()
fcntl.ioctl(0, termios.TIOCSCTTY, 0)
"""
PROMPT_ON_SIGNAL = """
import getpass, time

class SlowPrompt:
    def write(self, text):
        print(text.strip(), flush=True)

    def flush(self):
        time.sleep(1)  # Another reader has time to take the answer.

signal.signal(signal.SIGUSR1, lambda *_: print(getpass.getpass("MFA code:", SlowPrompt()), flush=True))
"""
MOVE_TO_BACKGROUND = """
foreground = subprocess.Popen(["cat"], stdin=subprocess.PIPE, process_group=0)
os.tcsetpgrp(0, foreground.pid)
signal.signal(signal.SIGTTOU, signal.SIG_IGN)
signal.signal(signal.SIGUSR1, lambda *_: os.tcsetpgrp(0, os.getpgrp()))
"""
INTERRUPT_WITH_LOCK_HELD = """
import os, time
from waitress.trigger import trigger

def interrupt(self):
    del trigger.handle_read
    self.lock.acquire()  # As if the signal came before `with` had taken over the lock.
    os.kill(os.getpid(), signal.SIGINT)
    time.sleep(0.5)
    self.lock.release()

trigger.handle_read = interrupt
from waitress.server import BaseWSGIServer
run = BaseWSGIServer.run
BaseWSGIServer.run = lambda self: (self.pull_trigger(), run(self))
"""
END_IF_STUCK = "import signal; signal.alarm(120)\n"


class Server:
    """A process that has printed its first link."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self.process = process
        self.link = self.read_link()
        assert self.read_line().startswith("The link works once.")

    def read_line(self) -> str:
        """Return the next line that is not empty."""
        assert self.process.stdout
        return next(filter(None, map(str.strip, self.process.stdout)))

    def read_link(self) -> str:
        return self.read_line().removeprefix("Open ")

    def send(
        self, url: str, method: str = "GET", headers: dict[str, str] | None = None, body: bytes | None = None
    ) -> HTTPResponse:
        with closing(HTTPConnection(urlsplit(self.link).netloc)) as connection:
            connection.request(method, urlsplit(url).path, body, headers or {})
            response = connection.getresponse()
            response.read()
        return response


@contextmanager
def run_server(setup: str = "", stdin: Any = subprocess.DEVNULL, **variables: str) -> Iterator[Server]:
    """Yield a server. Then check that Ctrl-C stops it, and that it printed nothing more."""
    with subprocess.Popen(
        [sys.executable, "-c", END_IF_STUCK + setup + SERVE],
        env=os.environ | {"BROWSER": "true", "WSL_DISTRO_NAME": ""} | variables,
        stdin=stdin,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    ) as process:
        try:
            yield Server(process)
            process.send_signal(signal.SIGINT)
            assert process.stdout
            assert (process.stdout.read(), process.wait()) == ("", 0)
        finally:
            process.kill()


@pytest.fixture
def terminal() -> Iterator[tuple[int, int]]:
    keyboard, device = os.openpty()
    yield keyboard, device
    os.close(device)
    os.close(keyboard)


def find_free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return int(listener.getsockname()[1])


def write_browser(program: Path) -> Path:
    """Write a browser that runs as long as its parent. Return the file in which it records its arguments."""
    record = program.with_suffix(".txt")
    record.touch()
    program.write_text(
        f'#!/bin/sh\necho "$@" > {shlex.quote(str(record))}\n'
        "exec >/dev/null 2>&1\nwhile kill -0 $PPID; do sleep 1; done\n"
    )
    program.chmod(0o700)
    return record


def test_listens_only_on_the_loopback_address_and_names_a_busy_port() -> None:
    with open_listeners(None) as (listener,):
        address, port = listener.getsockname()
        assert address == "127.0.0.1"
        with pytest.raises(UsageError, match=f"in use.*{port}.*--port"), open_listeners(port):
            pass


def test_fixed_port_also_listens_on_ipv6_and_is_refused_if_taken_there() -> None:
    try:
        other = socket.create_server(("::1", find_free_port()), family=socket.AF_INET6)
    except OSError:
        pytest.skip("this computer has no IPv6")
    port = other.getsockname()[1]
    with other, pytest.raises(UsageError, match=f"in use.*::1.*{port}"), open_listeners(port):
        pass

    with open_listeners(port) as listeners:
        assert [item.getsockname()[:2] for item in listeners] == [("127.0.0.1", port), ("::1", port)]


@pytest.mark.parametrize("code", [errno.EAFNOSUPPORT, errno.EADDRNOTAVAIL])
def test_fixed_port_works_without_ipv6(monkeypatch: pytest.MonkeyPatch, code: int) -> None:
    ipv4 = socket.socket()
    monkeypatch.setattr(socket, "create_server", Mock(side_effect=[ipv4, OSError(code, "no IPv6")]))
    with open_listeners(8765) as listeners:
        assert listeners == [ipv4]


@pytest.mark.parametrize(
    ("setup", "is_asked"),
    [
        ({"WSL_DISTRO_NAME": "Ubuntu", "BROWSER": "wslview"}, True),
        ({"kernel": "5.15.167.4-microsoft-standard-WSL2"}, True),
        ({"kernel": "4.4.0-18362-Microsoft"}, True),
        ({"default": "firefox_firefox.desktop"}, True),
        ({"default": "org.mozilla.firefox.desktop"}, True),
        ({"default": "firefox.desktop", "snap": "firefox"}, True),
        ({"snap": "firefox"}, True),
        ({"BROWSER": "/usr/bin/firefox", "snap": "firefox"}, True),
        ({"BROWSER": "/snap/bin/chromium"}, True),
        ({"BROWSER": "flatpak run org.mozilla.firefox"}, True),
        ({"default": "google-chrome.desktop", "snap": "firefox"}, False),
        ({"BROWSER": "google-chrome", "default": "firefox_firefox.desktop"}, False),
        ({"default": "firefox.desktop"}, False),
        ({}, False),
    ],
    ids=str,
)
def test_person_is_asked_to_open_the_link_if_the_browser_cannot_read_our_file(
    setup: dict[str, str],
    is_asked: bool,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    for name in ("WSL_DISTRO_NAME", "BROWSER"):
        monkeypatch.setenv(name, setup.get(name, ""))
    monkeypatch.setenv("DISPLAY", ":0")
    monkeypatch.setenv("PATH", str(tmp_path))
    if "default" in setup:
        (tmp_path / "xdg-settings").write_text(f"#!/bin/sh\necho {setup['default']}\n")
        (tmp_path / "xdg-settings").chmod(0o700)
    if "snap" in setup:
        (tmp_path / setup["snap"]).touch()
    open_browser = Mock()
    monkeypatch.setattr("platform.release", lambda: setup.get("kernel", "6.8.0-51-generic"))
    monkeypatch.setattr("sys.stdin", None)
    monkeypatch.setattr("driftwarden.cli.ui.server._SNAP_COMMANDS", tmp_path)
    monkeypatch.setattr("driftwarden.cli.ui.server._open_browser", open_browser)
    monkeypatch.setattr("driftwarden.cli.ui.server.create_server", Mock())

    serve(Flask("sample"), [], lambda: "http://link", opens_browser=True)

    output = capsys.readouterr().out
    assert output.startswith("Open http://link\n")
    assert ("Open the link above yourself" in output, open_browser.called) == (is_asked, not is_asked)


def test_failure_of_the_server_is_raised(monkeypatch: pytest.MonkeyPatch) -> None:
    server = Mock(**{"run.side_effect": OSError("poll failed")})
    monkeypatch.setattr("sys.stdin", None)
    monkeypatch.setattr("driftwarden.cli.ui.server.create_server", Mock(return_value=server))

    with pytest.raises(OSError, match="poll failed"):
        serve(Flask("sample"), [], lambda: "http://link", opens_browser=False)


@pytest.mark.slow
def test_ctrl_c_stops_the_server_while_its_loop_holds_a_lock() -> None:
    with run_server(INTERRUPT_WITH_LOCK_HELD) as server:
        assert server.process.wait() == 0


@pytest.mark.slow
def test_form_past_the_limit_reaches_the_app_without_its_content() -> None:
    with run_server() as server:
        signed_in = server.send(server.link).headers
        headers = {"Cookie": signed_in["Set-Cookie"], "Origin": f"http://{urlsplit(server.link).netloc}"}
        for size, kept in ((2**20, 2**20), (2**20 + 1, 0), (6_000_000, 0)):
            response = server.send(signed_in["Location"] + "form", "POST", headers, b"a" * size)
            assert (response.status, response.headers["Sizes"]) == (200, f"{size} {kept}")


@pytest.mark.slow
def test_refusals_and_errors_are_not_logged() -> None:
    with run_server() as server:
        assert server.send(server.link, headers={"Host": "evil.example"}).status == 403
        assert server.send("/", "POST", {"Content-Length": "many"}).status == 400
        headers = server.send(server.link).headers
        assert server.send(headers["Location"], headers={"Cookie": headers["Set-Cookie"]}).status == 500


@pytest.mark.slow
def test_browser_gets_the_link_in_a_private_file_and_does_not_block_the_server(tmp_path: Path) -> None:
    record = write_browser(tmp_path / "browser")
    with run_server(BROWSER=str(tmp_path / "browser")) as server:
        (argument,) = poll(record.read_text, 60).split()
        page = Path(unquote(argument.removeprefix("file://")))

        assert server.link.rpartition("/")[2] not in argument
        assert stat.S_IMODE(page.parent.stat().st_mode) == 0o700
        assert server.link in page.read_text()
        assert server.send(server.link).status == 303
    assert not page.parent.exists()


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="other systems always have a display")
def test_text_mode_browser_is_not_started(tmp_path: Path) -> None:
    record = write_browser(tmp_path / "www-browser")
    path = f"{tmp_path}:{os.defpath}"
    with run_server(BROWSER="", DISPLAY="", WAYLAND_DISPLAY="", TERM="xterm", PATH=path):
        assert not poll(record.read_text, 1)


@pytest.mark.slow
@pytest.mark.parametrize(
    "setup",
    ["import sys; sys.stdin = None", "import os; os.dup2(os.open(os.devnull, os.O_WRONLY), 0)", ""],
    ids=["closed", "nohup", "empty"],
)
def test_serves_without_stdin(setup: str) -> None:
    with run_server(setup) as server:
        time.sleep(0.5)  # Lets it try to read.
        assert server.send(server.link).status == 303


@pytest.mark.slow
def test_enter_prints_a_new_link_unless_it_answers_an_mfa_prompt(terminal: tuple[int, int]) -> None:
    keyboard, device = terminal
    with run_server(TAKE_TERMINAL + PROMPT_ON_SIGNAL, device) as server:
        server.process.send_signal(signal.SIGUSR1)
        assert server.read_line() == "MFA code:"
        os.write(keyboard, b"123456\n")
        assert server.read_line() == "123456"

        os.write(keyboard, b"\n")
        assert server.send(server.read_link()).status == 303


@pytest.mark.slow
def test_background_job_reads_the_terminal_only_after_it_returns(terminal: tuple[int, int]) -> None:
    keyboard, device = terminal
    with run_server(TAKE_TERMINAL + MOVE_TO_BACKGROUND, device) as server:
        os.write(keyboard, b"\n")
        time.sleep(0.5)  # Lets it try to read.
        assert server.send(server.link).status == 303

        server.process.send_signal(signal.SIGUSR1)
        assert server.send(server.read_link()).status == 303
