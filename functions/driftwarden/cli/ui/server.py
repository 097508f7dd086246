"""Serves the UI on the loopback interface, and gives its link to the terminal and the browser."""

import errno
import logging
import os
import platform
import re
import select
import socket
import subprocess
import sys
import tempfile
import threading
import time
import webbrowser
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from typing import Any, Final

import click
from flask import Flask
from waitress.server import BaseWSGIServer, MultiSocketServer, create_server

from driftwarden.cli.ui.guard import ADDRESS
from driftwarden.cli.ui.large_forms import FormChannel
from driftwarden.core.errors import UsageError
from driftwarden.core.limits import MAX_FORM_BYTES

_MAX_BODY_BYTES: Final = MAX_FORM_BYTES + 1
"""waitress reads a body before the guard sees the request. It keeps only one below this size."""
_THREADS: Final = 8
"""A browser opens up to six connections, and planning a revert blocks its request."""
_POLL_SECONDS: Final = 0.2
_NO_IPV6_ERRORS: Final = (errno.EAFNOSUPPORT, errno.EADDRNOTAVAIL)
_SNAP_COMMANDS: Final = Path("/snap/bin")
_SANDBOXED_BROWSER: Final = re.compile(r"/snap/|flatpak|^([\w-]+_[\w-]+|\w+(\.[\w-]+){2,})\.desktop$")
"""Matches a command or a desktop entry.

A snap's entry is like `firefox_firefox.desktop`, and a Flatpak's is like `org.mozilla.firefox.desktop`.
"""


@contextmanager
def open_listeners(port: int | None) -> Iterator[list[socket.socket]]:
    """Listen on a free port of 127.0.0.1, or on the given port of 127.0.0.1 and ::1.

    With a given port, the link has a name below `localhost`. Browsers resolve it to both addresses
    (https://fetch.spec.whatwg.org/#resolve-an-origin), so another listener on ::1 would receive the link.

    Raises:
        UsageError: An address is taken or not allowed. A computer without IPv6 needs only 127.0.0.1.
    """
    with ExitStack() as stack:
        try:
            listeners = [stack.enter_context(socket.create_server((ADDRESS, port or 0)))]
            if port and (listener := _listen_on_ipv6(port)):
                listeners.append(stack.enter_context(listener))
        except OSError as error:
            advice = "Choose another port with --port."
            raise UsageError(f"Cannot listen: {error.strerror}.", advice) from error
        yield listeners


def _listen_on_ipv6(port: int) -> socket.socket | None:
    try:
        return socket.create_server(("::1", port), family=socket.AF_INET6)
    except OSError as error:
        if error.errno in _NO_IPV6_ERRORS:
            return None
        raise


def serve(
    app: Flask, listeners: list[socket.socket], create_link: Callable[[], str], *, opens_browser: bool
) -> None:
    """Print a link, and serve until KeyboardInterrupt. Running requests then get five seconds to finish."""
    # Its messages have the URLs of requests, which are secret. The guard reports the app's errors.
    logging.getLogger("waitress").setLevel(logging.CRITICAL)
    dispatchers: dict[int, Any] = {}
    server = create_server(
        app,
        map=dispatchers,
        sockets=listeners,
        threads=_THREADS,
        max_request_body_size=_MAX_BODY_BYTES,
        inbuf_overflow=_MAX_BODY_BYTES,  # A pasted text can have a secret, so it must not go to a file.
        asyncore_use_poll=True,  # select() fails if the process has over 1,024 open files.
    )
    for dispatcher in dispatchers.values():
        if isinstance(dispatcher, BaseWSGIServer):
            dispatcher.channel_class = FormChannel
    with suppress(KeyboardInterrupt), closing(server), tempfile.TemporaryDirectory() as folder:
        link = create_link()
        _print_link(link)
        # On Windows, a reader of Enter cannot tell that an MFA prompt is waiting.
        if sys.stdin and os.name == "posix":
            click.echo("The link works once. Press Enter for another, or Ctrl-C to stop.")
            threading.Thread(target=_print_link_on_enter, args=[create_link], daemon=True).start()
        else:
            click.echo("The link works once. Press Ctrl-C to stop.")
        if opens_browser and _is_browser_isolated():
            click.echo("Open the link above yourself. It cannot be passed safely to your browser.")
        elif opens_browser and _has_browser():
            _open_browser(link, Path(folder))
        _run_until_interrupted(server)


def _run_until_interrupted(server: BaseWSGIServer | MultiSocketServer) -> None:
    """A KeyboardInterrupt inside waitress's loop can leave a lock held, which `close` then waits for."""
    errors: list[Exception] = []

    def run() -> None:
        try:
            server.run()
        except Exception as error:  # Raised below, or the command would end as if it had been stopped.
            errors.append(error)

    loop = threading.Thread(target=run, daemon=True)
    try:
        loop.start()
        while loop.is_alive():
            time.sleep(_POLL_SECONDS)
    finally:
        server.task_dispatcher.shutdown()
    if errors:
        raise errors[0]


def _print_link(link: str) -> None:
    # The command's own output would wrap the link, and not flush it to a pipe.
    click.echo(f"Open {link}")


def _has_browser() -> bool:
    """Without a display, `webbrowser` would start a text-mode browser in our terminal."""
    if sys.platform in ("darwin", "win32"):
        return True
    return any(os.environ.get(name) for name in ("BROWSER", "DISPLAY", "WAYLAND_DISPLAY"))


def _is_browser_isolated() -> bool:
    """Return whether the browser probably cannot read our temporary files.

    In WSL, it runs on Windows. A snap, such as Ubuntu's Firefox, has its own `/tmp`
    (https://forum.snapcraft.io/t/accessing-tmp-from-snaps/22384), and so has a Flatpak
    (https://github.com/flatpak/flatpak/wiki/Sandbox).
    """
    # `sudo` drops the variable, and a custom kernel has another name (github.com/microsoft/WSL/issues/4555).
    if os.environ.get("WSL_DISTRO_NAME") or "microsoft" in platform.release().lower():
        return True
    browser = os.environ.get("BROWSER") or _find_default_browser() or "firefox"
    # Ubuntu's /usr/bin/firefox is a script that starts the snap of that name.
    return bool(_SANDBOXED_BROWSER.search(browser)) or (_SNAP_COMMANDS / Path(browser).stem).exists()


def _find_default_browser() -> str:
    """Return the name of the default browser's desktop entry, or "" if it is unknown."""
    command = ["xdg-settings", "get", "default-web-browser"]
    try:
        return subprocess.check_output(command, stderr=subprocess.DEVNULL, text=True, timeout=5).strip()  # noqa: S603
    except OSError, subprocess.SubprocessError:
        return ""


def _open_browser(link: str, private_folder: Path) -> None:
    """Pass the link in a file, because other users can read the browser's command line."""
    page = private_folder / "driftwarden.html"
    page.write_text(f'<!doctype html><meta http-equiv="refresh" content="0;url={link}">', encoding="utf-8")
    # For the program in BROWSER, `webbrowser` waits until it exits.
    threading.Thread(target=webbrowser.open, args=[page.as_uri()], daemon=True).start()


def _print_link_on_enter(create_link: Callable[[], str]) -> None:
    """Poll stdin until it ends. A read that blocks would take the answer to a later MFA prompt."""
    import termios  # Windows has none.

    with suppress(OSError, termios.error):  # The terminal was closed, or `nohup` made stdin unreadable.
        stdin = sys.stdin.fileno()
        while True:
            time.sleep(_POLL_SECONDS)
            if _is_terminal_busy(stdin) or not select.select([stdin], [], [], 0)[0]:
                continue
            if not os.read(stdin, 1024):
                return
            _print_link(create_link())


def _is_terminal_busy(descriptor: int) -> bool:
    """Return whether what is typed is meant for the shell or for an MFA prompt."""
    import termios

    if not os.isatty(descriptor):
        return False
    if os.tcgetpgrp(descriptor) != os.getpgrp():
        return True  # SIGTTIN stops a background job that reads.
    local_modes = termios.tcgetattr(descriptor)[3]
    return not local_modes & termios.ECHO  # botocore asks with `getpass`, which turns the echo off.
