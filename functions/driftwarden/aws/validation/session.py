"""A botocore session that validates every response.

The `before-parse` event passes the operation model to a wrapped parser. The parser turns a malformed response
into a RequestTimeout error, which standard retry mode retries. If the last attempt is also malformed, the
`after-call` event raises MalformedResponseError.
"""

from datetime import datetime
from typing import Any, Final

from botocore.exceptions import HTTPClientError
from botocore.model import OperationModel, Shape
from botocore.parsers import ResponseParserFactory
from botocore.session import Session, get_session
from botocore.utils import parse_timestamp

from driftwarden.aws.validation.checks import (
    MIN_ERROR_STATUS,
    check_http_response,
    check_parsed_response,
    is_unsupported_service,
)
from driftwarden.core.formatting.timestamps import convert_to_utc

_MODEL_KEY: Final = "driftwarden.operation"
_MALFORMED_KEY: Final = "driftwarden.fault"
_BAD_GATEWAY: Final = 502


class MalformedResponseError(HTTPClientError):  # type: ignore[misc]
    """The response is truncated, unparsable or not from AWS. Handle it like a connection error."""

    fmt = "{operation} returned a malformed response: {defect}"

    @property
    def defect(self) -> str:
        """What is wrong with the response, such as "an HTML page"."""
        return str(self.kwargs["defect"])


def create_validating_session() -> Session:
    """Create a botocore session whose clients validate every response."""
    session = get_session()
    session.register_component("response_parser_factory", _ValidatingParserFactory())
    session.register("before-parse", _attach_operation_model)
    session.register("after-call", _raise_if_malformed)
    return session


class _ValidatingParserFactory(ResponseParserFactory):  # type: ignore[misc]
    """Caches one stateless parser per protocol; botocore requests a parser for every response."""

    def __init__(self) -> None:
        super().__init__()
        self.set_parser_defaults(timestamp_parser=_parse_timestamp)
        self._parsers: dict[str, _ValidatingParser] = {}

    def create_parser(self, protocol_name: str) -> _ValidatingParser:
        parser = self._parsers.get(protocol_name)
        if parser is None:
            parser = _ValidatingParser(super().create_parser(protocol_name))
            self._parsers[protocol_name] = parser
        return parser


def _parse_timestamp(value: Any) -> datetime:
    """Parse a timestamp into UTC. botocore returns epoch seconds in the local zone, and is slow for text."""
    if isinstance(value, str) and value.endswith("Z"):
        try:
            return datetime.fromisoformat(value)
        except ValueError:
            pass
    return convert_to_utc(parse_timestamp(value))


class _ValidatingParser:
    """Wraps a botocore parser and returns a retryable error for malformed responses."""

    __slots__ = ("_parser",)

    def __init__(self, parser: Any) -> None:
        self._parser = parser

    def parse(self, response: dict[str, Any], shape: Shape | None) -> dict[str, Any]:
        defect, parsed = self._parse_and_check(response, shape)
        if not defect:
            return parsed
        return {
            "Error": {"Code": "RequestTimeout", "Message": defect, _MALFORMED_KEY: True},
            "ResponseMetadata": {"HTTPStatusCode": _BAD_GATEWAY, "HTTPHeaders": {}},
        }

    def _parse_and_check(self, response: dict[str, Any], shape: Shape | None) -> tuple[str, dict[str, Any]]:
        model = response["context"].get(_MODEL_KEY)
        if is_unsupported_service(response):
            metadata = {"HTTPStatusCode": response["status_code"], "HTTPHeaders": {}}
            return "", {"Error": {"Code": "UnknownOperation"}, "ResponseMetadata": metadata}

        defect = ""
        if model:
            defect = check_http_response(model, response)
        if defect:
            return defect, {}
        try:
            parsed: dict[str, Any] = self._parser.parse(response, shape)
        except Exception as error:  # botocore's parsers raise arbitrary errors on unexpected input
            return f"an unparsable body ({type(error).__name__})", {}
        if model and response["status_code"] < MIN_ERROR_STATUS:
            defect = check_parsed_response(model, response, parsed)
        return defect, parsed


def _attach_operation_model(operation_model: OperationModel, response_dict: dict[str, Any], **_: Any) -> None:
    response_dict["context"][_MODEL_KEY] = operation_model


def _raise_if_malformed(parsed: dict[str, Any], model: OperationModel, **_: Any) -> None:
    error = parsed.get("Error")
    if isinstance(error, dict) and error.get(_MALFORMED_KEY):
        operation = f"{model.service_model.service_name}:{model.name}"
        raise MalformedResponseError(operation=operation, defect=error["Message"])
