"""Fault injection for tests of the state bucket."""

from collections.abc import Callable
from typing import Any

from botocore.awsrequest import AWSResponse

from driftwarden.aws.clients import Clients
from tests.support.raw_body import RawBody

Put = Callable[..., None]


class S3FaultInjector:
    """Injects S3 failures through botocore's HTTP event hooks."""

    def __init__(self, clients: Clients) -> None:
        self._clients = clients

    def return_error(
        self,
        operation: str,
        status: int,
        code: str,
        *,
        message: str = "",
        headers: dict[str, str] | None = None,
    ) -> None:
        body = b"" if operation == "HeadBucket" else _build_error_body(code, message)

        def respond(request: Any, **_: Any) -> AWSResponse:
            raw = RawBody(body)
            response_headers = {
                "content-type": "application/xml",
                "x-amz-request-id": "TX1",
                **(headers or {}),
            }
            return AWSResponse(request.url, status, response_headers, raw)

        self._hook(operation, respond)

    def raise_error(self, operation: str, error: Exception) -> None:
        def fail(**_: Any) -> None:
            raise error

        self._hook(operation, fail)

    def lose_response(self, operation: str, error: BaseException) -> None:
        """Let the next call take effect, then lose its response."""
        pending = [error]

        def lose(**_: Any) -> None:
            if pending:
                raise pending.pop()

        for client in self._s3_clients():
            client.meta.events.register(f"needs-retry.s3.{operation}", lose)

    def run_before(self, operation: str, action: Callable[[], Any]) -> None:
        """Run `action` once, just before the next `operation` request is sent."""
        pending = [action]

        def act(**_: Any) -> None:
            if pending:
                pending.pop()()

        self._hook(operation, act)

    def _hook(self, operation: str, handler: Callable[..., Any]) -> None:
        for client in self._s3_clients():
            client.meta.events.register_first(f"before-send.s3.{operation}", handler)

    def _s3_clients(self) -> list[Any]:
        return [self._clients.retrying_client("s3"), self._clients.single_attempt_client("s3")]


def _build_error_body(code: str, message: str) -> bytes:
    return f"<?xml version='1.0'?><Error><Code>{code}</Code><Message>{message}</Message></Error>".encode()
