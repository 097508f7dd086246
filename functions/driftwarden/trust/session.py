"""A botocore session that validates every response.

The `before-parse` event passes the operation model to a wrapped parser. The parser turns a malformed response
into a RequestTimeout error, which standard retry mode retries. If the last attempt is also malformed, the
`after-call` event raises MalformedResponseError.
"""

from __future__ import annotations

from datetime import datetime
from typing import Any, Final

from botocore.exceptions import HTTPClientError
from botocore.model import OperationModel, Shape
from botocore.parsers import ResponseParserFactory
from botocore.session import Session, get_session
from botocore.utils import parse_timestamp

from driftwarden.trust.faults import MIN_ERROR_STATUS, check_http_response, check_parsed_response

_MODEL: Final = "driftwarden.operation"
_FAULT: Final = "driftwarden.fault"
_BAD_GATEWAY: Final = 502


class DamagedAnswer(HTTPClientError):  # type: ignore[misc]
    """The response is truncated, unparsable or not from AWS. Handle it like a connection error."""

    fmt = "{operation} returned a malformed response: {what}"

    @property
    def what(self) -> str:
        """What is wrong with the response, such as "an HTML page"."""
        return str(self.kwargs["what"])


def checked_session() -> Session:
    """Create a botocore session whose clients validate every response."""
    session = get_session()
    session.register_component("response_parser_factory", _Parsers())
    session.register("before-parse", _name_the_operation)
    session.register("after-call", _refuse)
    return session


class _Parsers(ResponseParserFactory):  # type: ignore[misc]
    """Caches one stateless parser per protocol; botocore requests a parser for every response."""

    def __init__(self) -> None:
        super().__init__()
        self.set_parser_defaults(timestamp_parser=_moment)
        self._made: dict[str, _Parser] = {}

    def create_parser(self, protocol_name: str) -> _Parser:
        made = self._made.get(protocol_name)
        if made is None:
            made = self._made[protocol_name] = _Parser(super().create_parser(protocol_name))
        return made


def _moment(value: Any) -> datetime:
    """Parse a timestamp as botocore does, with a fast path for ISO 8601 in UTC."""
    if isinstance(value, str) and value.endswith("Z"):
        try:
            return datetime.fromisoformat(value)
        except ValueError:
            pass
    moment: datetime = parse_timestamp(value)
    return moment


class _Parser:
    """Wraps a botocore parser and returns a retryable error for malformed responses."""

    __slots__ = ("_parser",)

    def __init__(self, parser: Any) -> None:
        self._parser = parser

    def parse(self, response: dict[str, Any], shape: Shape | None) -> dict[str, Any]:
        fault, parsed = self._checked(response, shape)
        if not fault:
            return parsed
        return {
            "Error": {"Code": "RequestTimeout", "Message": fault, _FAULT: True},
            "ResponseMetadata": {"HTTPStatusCode": _BAD_GATEWAY, "HTTPHeaders": {}},
        }

    def _checked(self, response: dict[str, Any], shape: Shape | None) -> tuple[str, dict[str, Any]]:
        model = response["context"].get(_MODEL)
        fault = check_http_response(model, response) if model else ""
        if fault:
            return fault, {}
        try:
            parsed: dict[str, Any] = self._parser.parse(response, shape)
        except Exception as error:  # botocore's parsers raise arbitrary errors on unexpected input
            return f"an unparsable body ({type(error).__name__})", {}
        if model and response["status_code"] < MIN_ERROR_STATUS:
            fault = check_parsed_response(model, response, parsed)
        return fault, parsed


def _name_the_operation(operation_model: OperationModel, response_dict: dict[str, Any], **_: Any) -> None:
    response_dict["context"][_MODEL] = operation_model


def _refuse(parsed: dict[str, Any], model: OperationModel, **_: Any) -> None:
    error = parsed.get("Error")
    if isinstance(error, dict) and error.get(_FAULT):
        operation = f"{model.service_model.service_name}:{model.name}"
        raise DamagedAnswer(operation=operation, what=error["Message"])
