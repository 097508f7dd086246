"""Faults that an endpoint, a proxy or the network can cause."""

import json
import random
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Final

from tests.support.faults.proxy import Exchange, Fault, FaultPlan, ProxyResponse

HTML: Final = b"<html><head><title>Sign in</title></head><body>Sign in to the network</body></html>"
_HTML_HEADERS: Final = {"content-type": "text/html"}
READ_TIMEOUT: Final = 4.0
"""Seconds."""


def build_error(exchange: Exchange, code: str, status: int) -> ProxyResponse:
    """Build an error in the service's protocol, with a request id."""
    headers = {"x-amzn-requestid": "faulted", "content-type": "application/x-amz-json-1.0"}
    if exchange.protocol in ("json", "rest-json"):
        body = json.dumps({"__type": code, "message": "not now"}).encode()
        return ProxyResponse(status=status, headers={**headers, "x-amzn-errortype": code}, body=body)
    inner = f"<Code>{code}</Code><Message>not now</Message>"
    text = {
        "rest-xml": f"<Error>{inner}</Error>",
        "ec2": f"<Response><Errors><Error>{inner}</Error></Errors><RequestID>1</RequestID></Response>",
    }.get(exchange.protocol, f"<ErrorResponse><Error>{inner}</Error></ErrorResponse>")
    if exchange.protocol == "rest-xml" and exchange.service != "s3":
        text = f"<ErrorResponse><Error>{inner}</Error></ErrorResponse>"
    return ProxyResponse(status=status, headers={**headers, "content-type": "text/xml"}, body=text.encode())


_THROTTLING: Final = {
    "apigateway": ("TooManyRequestsException", 429),
    "cloudfront": ("Throttling", 400),
    "ec2": ("RequestLimitExceeded", 503),
    "iam": ("Throttling", 400),
    "lambda": ("TooManyRequestsException", 429),
    "monitoring": ("Throttling", 400),
    "route53": ("Throttling", 400),
    "s3": ("SlowDown", 503),
}


def send_throttling_error(exchange: Exchange) -> None:
    code, status = _THROTTLING.get(exchange.service, ("ThrottlingException", 400))
    exchange.reply(build_error(exchange, code, status))


def send_clock_skew_error(exchange: Exchange) -> None:
    exchange.reply(build_error(exchange, "RequestTimeTooSkewed", 403))


def send_access_denied(exchange: Exchange) -> None:
    exchange.reply(build_error(exchange, "AccessDenied", 403))


def send_expired_token(exchange: Exchange) -> None:
    exchange.reply(build_error(exchange, "ExpiredToken", 403))


def _respond_with(**fields: object) -> Fault:
    response = ProxyResponse(**{"status": 200, **fields})  # type: ignore[arg-type]
    return lambda exchange: exchange.reply(response)


def reset_before(exchange: Exchange) -> None:
    exchange.reset()


def reset_after(exchange: Exchange) -> None:
    exchange.forward()
    exchange.reset()


def cut_off(exchange: Exchange) -> None:
    """Reset the connection in the middle of the response."""
    response = exchange.forward()
    exchange.reply(response, cut=len(response.body) // 2 + 1) if response.body else exchange.reset()


def truncate_body(exchange: Exchange) -> None:
    """Send half of the body with a matching Content-Length."""
    response = exchange.forward()
    body = response.body[: len(response.body) // 2]
    exchange.reply(replace(response, body=body)) if body else exchange.reset()


def send_empty_body(exchange: Exchange) -> None:
    response = exchange.forward()
    headers = {name: text for name, text in response.headers.items() if name == "content-type"}
    exchange.reply(ProxyResponse(status=200, headers=headers))


def send_other_response(exchange: Exchange) -> None:
    """Send another operation's response, preferably of the same service, without its request id."""
    others = [
        response
        for name, (operation, response) in sorted(exchange.proxy.responses_by_operation.items())
        if operation != exchange.operation
    ]
    same = [
        response
        for name, (operation, response) in sorted(exchange.proxy.responses_by_operation.items())
        if operation != exchange.operation
        and name.startswith(f"{exchange.service}:")
        and exchange.protocol in ("json", "query", "ec2")
    ]
    found = same or others
    if not found:
        exchange.reset()
        return
    headers = {name: value for name, value in found[0].headers.items() if not name.startswith("x-amz")}
    exchange.reply(replace(found[0], headers=headers))


def send_stale_response(exchange: Exchange) -> None:
    """Replay an earlier response to the same request."""
    exchange.reply(exchange.proxy.responses.get(exchange.cache_key) or exchange.forward())


def send_slowly(exchange: Exchange) -> None:
    exchange.reply(exchange.forward(), pieces=5, pause=0.02)


def time_out(exchange: Exchange) -> None:
    exchange.hang(READ_TIMEOUT * 2)


KINDS: Final[Mapping[str, Fault]] = {
    "throttled": send_throttling_error,
    "502 in HTML": _respond_with(status=502, headers=_HTML_HEADERS, body=HTML),
    "503 without a body": _respond_with(status=503),
    "reset before the response": reset_before,
    "reset after it took effect": reset_after,
    "cut off": cut_off,
    "truncated body": truncate_body,
    "empty": send_empty_body,
    "204": _respond_with(status=204),
    "HTML": _respond_with(headers=_HTML_HEADERS, body=HTML),
    "HTML as JSON": _respond_with(headers={"content-type": "application/json"}, body=HTML),
    "no JSON": _respond_with(headers={"content-type": "application/x-amz-json-1.0"}, body=b'{"a": '),
    "unrelated JSON": _respond_with(
        headers={"content-type": "application/x-amz-json-1.0"}, body=b'{"status": "ok", "data": []}'
    ),
    "{}": _respond_with(headers={"content-type": "application/x-amz-json-1.1"}, body=b"{}"),
    "an error in JSON": _respond_with(
        status=400,
        headers={"content-type": "application/x-amz-json-1.1"},
        body=b'{"__type":"ThrottlingException"}',
    ),
    "null": _respond_with(headers={"content-type": "application/json"}, body=b"null"),
    "another operation's response": send_other_response,
    "stale response": send_stale_response,
    "slow drip": send_slowly,
    "time-out": time_out,
    "denied": send_access_denied,
    "clock skew": send_clock_skew_error,
    "expired credentials": send_expired_token,
    "404 in HTML": _respond_with(status=404, headers=_HTML_HEADERS, body=HTML),
    "404 without a body": _respond_with(status=404),
}


def inject_randomly(fault: Fault, seed: int, share: float, matches: Callable[[Exchange], bool]) -> FaultPlan:
    """Inject a fault into a random share of the matching requests."""
    rng = random.Random(seed)  # noqa: S311 - the same faults with every run
    return lambda exchange: fault if matches(exchange) and rng.random() < share else None


def inject_always(fault: Fault, matches: Callable[[Exchange], bool]) -> FaultPlan:
    """Inject a fault into every matching request."""
    return lambda exchange: fault if matches(exchange) else None


def inject_at(fault: Fault, *positions: int, matches: Callable[[Exchange], bool]) -> FaultPlan:
    """Inject a fault into the matching requests at the given 1-based positions."""
    count = 0

    def plan(exchange: Exchange) -> Fault | None:
        nonlocal count
        count += matches(exchange)
        return fault if matches(exchange) and count in positions else None

    return plan
