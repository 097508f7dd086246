"""An HTTP proxy that injects faults into selected requests.

Built on `http.server` because the tests must violate HTTP, which proxy libraries prevent.
"""

import re
import socket
import struct
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Final, TypeAlias
from urllib.parse import parse_qs

_SCOPE: Final = re.compile(r"Credential=[^/]+/\d+/[^/]+/([^/]+)/")
_HOP_HEADERS: Final = frozenset({"connection", "transfer-encoding", "content-length", "keep-alive"})
_REST_XML_SERVICES: Final = frozenset({"s3", "route53", "cloudfront"})


@dataclass(frozen=True, slots=True, kw_only=True)
class ProxyResponse:
    """An upstream or injected HTTP response."""

    status: int
    headers: dict[str, str] = field(default_factory=dict)
    body: bytes = b""


@dataclass(frozen=True, slots=True, kw_only=True)
class Exchange:
    """A request in progress. `number` counts from 1 since the plan was set."""

    number: int
    service: str
    operation: str
    method: str
    path: str
    headers: dict[str, str]
    body: bytes
    proxy: FaultProxy
    handler: _Handler

    @property
    def protocol(self) -> str:
        """The AWS protocol: json, query, ec2, rest-xml or rest-json."""
        if "x-amz-target" in self.headers:
            return "json"
        if "form-urlencoded" in self.headers.get("content-type", ""):
            return "ec2" if self.service == "ec2" else "query"
        return "rest-xml" if self.service in _REST_XML_SERVICES else "rest-json"

    @property
    def cache_key(self) -> tuple[str, str, str, bytes]:
        return self.service, self.operation, self.path, self.body

    @property
    def name(self) -> str:
        """`service:Operation`, or `service:METHOD path` for REST services."""
        return f"{self.service}:{self.operation}"

    def forward(self) -> ProxyResponse:
        """Return the upstream response, from the cache if enabled."""
        cached = self.proxy.responses.get(self.cache_key) if self.proxy.use_cache else None
        if cached:
            return cached
        connection = HTTPConnection("127.0.0.1", self.proxy.target, timeout=60)
        try:
            headers = {k: v for k, v in self.headers.items() if k not in _HOP_HEADERS and k != "expect"}
            connection.request(self.method, self.path, self.body, headers)
            upstream = connection.getresponse()
            response = ProxyResponse(
                status=upstream.status,
                headers={k.lower(): v for k, v in upstream.getheaders() if k.lower() not in _HOP_HEADERS},
                body=upstream.read(),
            )
        finally:
            connection.close()
        self.proxy.cache_response(self, response)
        return response

    def reply(self, response: ProxyResponse, *, pieces: int = 1, pause: float = 0.0, cut: int = 0) -> None:
        """Send a response, optionally in delayed pieces or without its last `cut` bytes."""
        handler = self.handler
        handler.send_response_only(response.status)
        for name, text in response.headers.items():
            handler.send_header(name, text)
        handler.send_header("content-length", str(len(response.body)))
        handler.end_headers()
        if self.method == "HEAD":
            return
        body = response.body[: len(response.body) - cut]
        size = max(1, -(-len(body) // pieces))
        for start in range(0, len(body), size):
            handler.wfile.write(body[start : start + size])
            handler.wfile.flush()
            if pause:
                threading.Event().wait(pause)
        if cut:
            self.reset()

    def reset(self) -> None:
        """Break the connection."""
        handler = self.handler
        handler.close_connection = True
        handler.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        handler.connection.shutdown(socket.SHUT_RDWR)

    def hang(self, seconds: float) -> None:
        """Wait, then reset the connection."""
        self.proxy.stopped.wait(seconds)
        self.reset()


Fault: TypeAlias = Callable[[Exchange], None]
FaultPlan: TypeAlias = Callable[[Exchange], Fault | None]


def pass_through(exchange: Exchange) -> None:
    exchange.reply(exchange.forward())


class FaultProxy:
    """Forwards requests to a local port and injects faults according to a plan.

    `seen` lists the requests since the plan was set, and `faulted` those that got a fault.
    """

    def __init__(self, target: int) -> None:
        self.target = target
        self.stopped = threading.Event()
        self.use_cache = False
        self.seen: list[str] = []
        self.faulted: list[str] = []
        self.responses: dict[tuple[str, str, str, bytes], ProxyResponse] = {}
        self.responses_by_operation: dict[str, tuple[str, ProxyResponse]] = {}
        self._plan: FaultPlan = lambda exchange: None
        self._lock = threading.Lock()
        self._server = _Server(("127.0.0.1", 0), _Handler)
        self._server.proxy = self

    @property
    def endpoint(self) -> str:
        return f"http://127.0.0.1:{self._server.server_port}"

    @property
    def port(self) -> int:
        return self._server.server_port

    @contextmanager
    def running(self) -> Iterator[FaultProxy]:
        thread = threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True)
        thread.start()
        try:
            yield self
        finally:
            self.stopped.set()
            self._server.shutdown()
            self._server.server_close()
            thread.join()

    def set_plan(self, plan: FaultPlan | None = None) -> None:
        """Replace the fault plan and clear the request logs. None disables faults."""
        with self._lock:
            self.seen, self.faulted = [], []
            self._plan = plan or (lambda exchange: None)

    def cache_response(self, exchange: Exchange, response: ProxyResponse) -> None:
        """Store a successful response for faults that replay one."""
        with self._lock:
            if response.status < 300 and exchange.method in ("GET", "POST"):
                self.responses[exchange.cache_key] = response
                if response.body:
                    self.responses_by_operation[exchange.name] = exchange.operation, response

    def select_fault(self, handler: _Handler, body: bytes) -> tuple[Fault, Exchange]:
        headers = {k.lower(): v for k, v in handler.headers.items()}
        scope = _SCOPE.search(headers.get("authorization", ""))
        with self._lock:
            exchange = Exchange(
                number=len(self.seen) + 1,
                service=scope.group(1) if scope else "",
                operation=_parse_operation(handler, headers, body),
                method=handler.command,
                path=handler.path,
                headers=headers,
                body=body,
                proxy=self,
                handler=handler,
            )
            self.seen.append(exchange.name)
            fault = self._plan(exchange)
            if fault:
                self.faulted.append(exchange.name)
        return fault or pass_through, exchange


def _parse_operation(handler: BaseHTTPRequestHandler, headers: dict[str, str], body: bytes) -> str:
    if "x-amz-target" in headers:
        return headers["x-amz-target"].rpartition(".")[2]
    if "form-urlencoded" in headers.get("content-type", ""):
        return parse_qs(body.decode()).get("Action", ["?"])[0]
    return f"{handler.command} {handler.path}"


class _Server(ThreadingHTTPServer):
    daemon_threads = True
    # Scans open many connections concurrently, and a full backlog delays them by a second.
    request_queue_size = 128
    proxy: FaultProxy

    def handle_error(self, request: object, client_address: object) -> None:
        """Ignore client disconnects."""


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    # Headers and body are written separately; Nagle's algorithm would delay the body.
    disable_nagle_algorithm = True
    server: _Server

    def _handle(self) -> None:
        length = int(self.headers.get("content-length") or 0)
        fault, exchange = self.server.proxy.select_fault(self, self.rfile.read(length))
        fault(exchange)

    do_GET = do_POST = do_PUT = do_DELETE = do_HEAD = do_PATCH = _handle

    def log_message(self, format: str, *args: object) -> None:
        """Disable request logging."""
