"""Connection reuse within and between Lambda invocations."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from driftwarden.clients import Clients, own_clients
from runtime.function import guarded


class Line(BaseHTTPRequestHandler):
    """Accepts HEAD requests and records each new connection."""

    protocol_version = "HTTP/1.1"
    opened: list[object]

    def setup(self) -> None:
        super().setup()
        self.opened.append(self.client_address)

    def do_HEAD(self) -> None:
        self.send_response(200)
        self.send_header("x-amz-request-id", "1")
        self.end_headers()

    def log_message(self, format: str, *args: object) -> None:
        """Disable request logging."""


@pytest.fixture
def opened(monkeypatch: pytest.MonkeyPatch) -> Iterator[list[object]]:
    """The connections that were opened so far."""
    Line.opened = []
    with ThreadingHTTPServer(("127.0.0.1", 0), Line) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
            monkeypatch.setenv(name, "testing")
        monkeypatch.setenv("AWS_ENDPOINT_URL", f"http://127.0.0.1:{server.server_port}")
        yield Line.opened
        server.shutdown()


def test_close_connections_forces_reconnect(opened: list[object]) -> None:
    clients = Clients(region="us-east-1")
    for _ in range(2):
        clients.writer("s3").head_bucket(Bucket="reports")
    assert len(opened) == 1
    clients.hang_up()
    clients.writer("s3").head_bucket(Bucket="reports")
    assert len(opened) == 2


def test_connections_are_reused_only_within_an_invocation(
    opened: list[object], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("driftwarden.clients._own", {})

    def work() -> dict[str, int]:
        for _ in range(2):
            own_clients("us-east-1").writer("s3").head_bucket(Bucket="reports")
        return {"opened": len(opened)}

    assert [guarded(work), guarded(work)] == [{"opened": 1}, {"opened": 2}]
