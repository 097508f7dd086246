"""Faults that an endpoint, a proxy or the network can cause."""

from __future__ import annotations

import json
import random
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Final

from tests.faults.proxy import Answer, Exchange, Fault, Plan

HTML: Final = b"<html><head><title>Sign in</title></head><body>Sign in to the network</body></html>"
_PAGE: Final = {"content-type": "text/html"}
PATIENCE: Final = 4.0
"""Seconds."""


def an_error(exchange: Exchange, code: str, status: int) -> Answer:
    """Build an error in the service's protocol, with a request id."""
    signed = {"x-amzn-requestid": "faulted", "content-type": "application/x-amz-json-1.0"}
    if exchange.protocol in ("json", "rest-json"):
        body = json.dumps({"__type": code, "message": "not now"}).encode()
        return Answer(status=status, headers={**signed, "x-amzn-errortype": code}, body=body)
    inner = f"<Code>{code}</Code><Message>not now</Message>"
    text = {
        "rest-xml": f"<Error>{inner}</Error>",
        "ec2": f"<Response><Errors><Error>{inner}</Error></Errors><RequestID>1</RequestID></Response>",
    }.get(exchange.protocol, f"<ErrorResponse><Error>{inner}</Error></ErrorResponse>")
    if exchange.protocol == "rest-xml" and exchange.service != "s3":
        text = f"<ErrorResponse><Error>{inner}</Error></ErrorResponse>"
    return Answer(status=status, headers={**signed, "content-type": "text/xml"}, body=text.encode())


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


def throttled(exchange: Exchange) -> None:
    code, status = _THROTTLING.get(exchange.service, ("ThrottlingException", 400))
    exchange.reply(an_error(exchange, code, status))


def skewed(exchange: Exchange) -> None:
    exchange.reply(an_error(exchange, "RequestTimeTooSkewed", 403))


def denied(exchange: Exchange) -> None:
    exchange.reply(an_error(exchange, "AccessDenied", 403))


def expired(exchange: Exchange) -> None:
    exchange.reply(an_error(exchange, "ExpiredToken", 403))


def _instead(**answer: object) -> Fault:
    made = Answer(**{"status": 200, **answer})  # type: ignore[arg-type]
    return lambda exchange: exchange.reply(made)


def reset_before(exchange: Exchange) -> None:
    exchange.reset()


def reset_after(exchange: Exchange) -> None:
    exchange.forward()
    exchange.reset()


def cut_off(exchange: Exchange) -> None:
    """Reset the connection in the middle of the response."""
    answer = exchange.forward()
    exchange.reply(answer, cut=len(answer.body) // 2 + 1) if answer.body else exchange.reset()


def half(exchange: Exchange) -> None:
    """Send half of the body with a matching Content-Length."""
    answer = exchange.forward()
    body = answer.body[: len(answer.body) // 2]
    exchange.reply(replace(answer, body=body)) if body else exchange.reset()


def emptied(exchange: Exchange) -> None:
    answer = exchange.forward()
    kept = {name: text for name, text in answer.headers.items() if name == "content-type"}
    exchange.reply(Answer(status=200, headers=kept))


def another(exchange: Exchange) -> None:
    """Send another operation's response, preferably of the same service, without its request id."""
    others = [
        answer
        for name, (operation, answer) in sorted(exchange.proxy.others.items())
        if operation != exchange.operation
    ]
    same = [
        answer
        for name, (operation, answer) in sorted(exchange.proxy.others.items())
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


def stale(exchange: Exchange) -> None:
    """Replay an earlier response to the same request."""
    exchange.reply(exchange.proxy.answers.get(exchange.same) or exchange.forward())


def drips(exchange: Exchange) -> None:
    exchange.reply(exchange.forward(), pieces=5, pause=0.02)


def times_out(exchange: Exchange) -> None:
    exchange.hang(PATIENCE * 2)


KINDS: Final[Mapping[str, Fault]] = {
    "throttled": throttled,
    "502 in HTML": _instead(status=502, headers=_PAGE, body=HTML),
    "503 without a body": _instead(status=503),
    "reset before the response": reset_before,
    "reset after it took effect": reset_after,
    "cut off": cut_off,
    "truncated body": half,
    "empty": emptied,
    "204": _instead(status=204),
    "HTML": _instead(headers=_PAGE, body=HTML),
    "HTML as JSON": _instead(headers={"content-type": "application/json"}, body=HTML),
    "no JSON": _instead(headers={"content-type": "application/x-amz-json-1.0"}, body=b'{"a": '),
    "unrelated JSON": _instead(
        headers={"content-type": "application/x-amz-json-1.0"}, body=b'{"status": "ok", "data": []}'
    ),
    "{}": _instead(headers={"content-type": "application/x-amz-json-1.1"}, body=b"{}"),
    "an error in JSON": _instead(
        status=400,
        headers={"content-type": "application/x-amz-json-1.1"},
        body=b'{"__type":"ThrottlingException"}',
    ),
    "null": _instead(headers={"content-type": "application/json"}, body=b"null"),
    "another operation's response": another,
    "stale response": stale,
    "slow drip": drips,
    "time-out": times_out,
    "denied": denied,
    "clock skew": skewed,
    "expired credentials": expired,
    "404 in HTML": _instead(status=404, headers=_PAGE, body=HTML),
    "404 without a body": _instead(status=404),
}


def some(fault: Fault, seed: int, share: float, at: Callable[[Exchange], bool]) -> Plan:
    """Inject a fault into a random share of the matching requests."""
    chance = random.Random(seed)  # noqa: S311 - the same faults with every run
    return lambda exchange: fault if at(exchange) and chance.random() < share else None


def each(fault: Fault, at: Callable[[Exchange], bool]) -> Plan:
    """Inject a fault into every matching request."""
    return lambda exchange: fault if at(exchange) else None


def numbers(fault: Fault, *which: int, at: Callable[[Exchange], bool]) -> Plan:
    """Inject a fault into the matching requests at the given 1-based positions."""
    count = 0

    def plan(exchange: Exchange) -> Fault | None:
        nonlocal count
        count += at(exchange)
        return fault if at(exchange) and count in which else None

    return plan
