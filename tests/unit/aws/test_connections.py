"""Connection reuse within and between Lambda invocations."""

import resource
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from driftwarden.aws.clients import Clients, get_default_clients
from driftwarden.aws.file_limit import raise_file_limit
from driftwarden.cli.main import main
from runtime.function import run_with_redaction


class KeepAliveHandler(BaseHTTPRequestHandler):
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
    raise_file_limit()  # The default of macOS would turn off the reuse of connections.
    KeepAliveHandler.opened = []
    with ThreadingHTTPServer(("127.0.0.1", 0), KeepAliveHandler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
            monkeypatch.setenv(name, "testing")
        monkeypatch.setenv("AWS_ENDPOINT_URL", f"http://127.0.0.1:{server.server_port}")
        yield KeepAliveHandler.opened
        server.shutdown()


def test_close_connections_forces_reconnect(opened: list[object]) -> None:
    clients = Clients(region="us-east-1")
    for _ in range(2):
        clients.single_attempt_client("s3").head_bucket(Bucket="reports")
    assert len(opened) == 1
    clients.close_connections()
    clients.single_attempt_client("s3").head_bucket(Bucket="reports")
    assert len(opened) == 2


def test_connections_are_reused_only_within_an_invocation(
    opened: list[object], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("driftwarden.aws.clients._default_clients", {})

    def work() -> dict[str, int]:
        for _ in range(2):
            get_default_clients("us-east-1").single_attempt_client("s3").head_bucket(Bucket="reports")
        return {"opened": len(opened)}

    assert [run_with_redaction(work), run_with_redaction(work)] == [{"opened": 1}, {"opened": 2}]


def test_idle_connections_are_closed_under_a_low_file_limit(
    opened: list[object], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(resource, "getrlimit", lambda _: (256, 256))
    client = Clients(region="us-east-1").retrying_client("s3")
    for _ in range(2):
        client.head_bucket(Bucket="reports")
    assert len(opened) == 2


@pytest.mark.parametrize(
    ("soft", "hard", "expected"),
    [(256, resource.RLIM_INFINITY, [10_240]), (256, 512, [512]), (256, 256, []), (65_536, 65_536, [])],
)
def test_command_raises_only_a_low_file_limit(
    monkeypatch: pytest.MonkeyPatch, soft: int, hard: int, expected: list[int]
) -> None:
    requested = []
    monkeypatch.setattr(resource, "getrlimit", lambda _: (soft, hard))
    monkeypatch.setattr(resource, "setrlimit", lambda _, limits: requested.append(limits))
    with pytest.raises(SystemExit):
        main(["--version"])
    assert requested == [(limit, hard) for limit in expected]
