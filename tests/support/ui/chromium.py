"""Opens the UI of an in-memory deployment in Chromium, for what only a real browser does."""

import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import pytest
from flask import Flask
from playwright.sync_api import Page, sync_playwright
from werkzeug.serving import make_server

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.e2e.ui import BROWSER


@contextmanager
def open_in_chromium(*, caches_pages: bool = False) -> Iterator[Page]:
    """Yield the overview. With `caches_pages`, Back may show a page as it was left, without a request."""
    started = []

    def serve(
        app: Flask, listeners: list[socket.socket], create_link: Callable[[], str], **_: object
    ) -> None:
        server = make_server(*listeners[0].getsockname(), app, threaded=True, fd=listeners[0].fileno())
        started.append((server, create_link()))

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("driftwarden.cli.commands.ui.run.serve", serve)
        patch.setattr("driftwarden.cli.ui.workspace.Workspace.preload", lambda _: None)
        result = invoke_cli_without_capsys("ui")
    assert result.status == 0, result.output

    ((server, link),) = started
    threading.Thread(target=server.serve_forever, daemon=True).start()
    enabled = ["--disable-back-forward-cache"] if caches_pages else []
    try:
        with (
            sync_playwright() as playwright,
            playwright.chromium.launch(executable_path=BROWSER, ignore_default_args=enabled) as browser,
        ):
            page = browser.new_page()
            page.set_default_timeout(120_000)
            page.goto(link)
            yield page
    finally:
        server.shutdown()
        server.server_close()
