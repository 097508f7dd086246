"""A malformed response is a failed read, for every read operation and kind of fault.

Responses come from the shared recordings if present, otherwise from the bundled ones. Only the operation
under test goes through botocore's parsers.
"""

import base64
import json
from datetime import UTC, datetime
from functools import cache
from pathlib import Path
from typing import Any

import pytest
from botocore.awsrequest import AWSResponse
from botocore.client import BaseClient
from botocore.exceptions import ClientError
from botocore.model import OperationModel, ServiceModel
from moto.core.model import ServiceModel as MotoModel
from moto.core.serialize import get_serializer_class

from driftwarden.aws import client_config
from driftwarden.aws.client_config import ClientKind
from driftwarden.aws.clients import Clients
from driftwarden.core.model import DeletedResource, ReadFailure, ReadResult, ResourceState
from driftwarden.read.access import ReadAccess
from driftwarden.read.api import read_resource
from driftwarden.read.quotas import RateLimiter
from driftwarden.resources import registry
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import ResourceType
from tests.support.cli.runner import use_fake_credentials
from tests.support.paths import SHARED
from tests.support.raw_body import RawBody
from tests.support.sweeps import build_type_cases

SHARED_RECORDINGS = SHARED / "golden" / "readers"
BUNDLED_RECORDINGS = Path(__file__).parent / "answers"
REQUEST_ID_HEADER = {"x-amzn-requestid": "1"}
HTML = b"<html><head><title>Sign in</title></head><body>Sign in to the network</body></html>"

EXPRESS_KEYS = {
    "AccessKeyId": "test",
    "SecretAccessKey": "test",
    "SessionToken": "test",
    "Expiration": datetime(2099, 1, 1, tzinfo=UTC),
}

FAULTS = (
    "204",
    "empty",
    "empty object",
    "HTML",
    "HTML with the expected content type",
    "truncated body",
    "null",
    "a list",
    "an error with status 200",
    "404 without a body",
    "404 in HTML",
    "502 in HTML",
    "response of another operation",
)


@cache
def load_cases() -> dict[str, list[dict[str, Any]]]:
    """Load the cases with complete responses, by resource type."""
    found: dict[str, list[dict[str, Any]]] = {}
    for path in sorted(
        (SHARED_RECORDINGS if SHARED_RECORDINGS.is_dir() else BUNDLED_RECORDINGS).glob("*.json")
    ):
        for case in json.loads(path.read_text(encoding="utf-8")):
            if case["id"] == "full" and registry.find_service_reader(case["resourceType"]):
                found.setdefault(case["resourceType"], []).append(case)
    return found


def decode_recording(value: Any) -> Any:
    """Decode timestamps and blobs to the types that botocore returns."""
    if isinstance(value, dict):
        if set(value) == {"$ts"}:
            return datetime.fromisoformat(value["$ts"].replace("Z", "+00:00"))
        if set(value) <= {"$b64", "$stream"} and value:
            return base64.b64decode(next(iter(value.values())))
        return {k: decode_recording(v) for k, v in value.items()}
    return [decode_recording(v) for v in value] if isinstance(value, list) else value


class ReplayedAws:
    """Replays a case. Responses to `target` are serialized to HTTP and corrupted by `fault`."""

    def __init__(self, case: dict[str, Any], target: Call | None = None, fault: str = "") -> None:
        self.calls, self.target, self.fault = case["calls"], target, fault
        self.part = (
            str(target.result_path).split(".")[0] if target and isinstance(target.result_path, str) else ""
        )
        self.target_called = False
        self._http_response: tuple[int, dict[str, str], bytes] | None = None
        self._original = BaseClient._make_api_call

    def call(self, client: Any, operation: str, params: dict[str, Any]) -> Any:
        if operation == "CreateSession":  # botocore sends this before requests to a directory bucket
            return {"Credentials": EXPRESS_KEYS}
        found = self._find_call(client.meta.service_model.service_name, operation, params)
        if self.target and operation == self.target.operation and "response" in found:
            model = client.meta.service_model.operation_model(operation)
            self._http_response, self.target_called = self._build_http_response(client, model, found), True
            return self._original(client, operation, params)
        if "error" in found:
            raise ClientError({"Error": found["error"]}, operation)
        return {**decode_recording(found["response"]), "ResponseMetadata": {"HTTPHeaders": {}}}

    def send(self, request: Any) -> AWSResponse:
        assert self._http_response, f"unexpected request to {request.url}"
        status, headers, body = self._http_response
        return AWSResponse(request.url, status, headers, RawBody(body))

    def _find_call(self, service: str, operation: str, params: dict[str, Any]) -> dict[str, Any]:
        same = [c for c in self.calls if c["service"] == service and c["operation"] == operation]
        exact = [c for c in same if decode_recording(c.get("params") or {}) == params]
        missing = {"error": {"Code": "NotRecorded", "Message": operation}}
        return next(iter(exact or same), missing)

    def _build_http_response(
        self, client: Any, model: OperationModel, call: dict[str, Any]
    ) -> tuple[int, dict[str, str], bytes]:
        if "serialized" not in call:  # the same for all faults
            call["serialized"] = serialize_response(model, decode_recording(call["response"]))
        headers, body = call["serialized"]
        plain = {name: text for name, text in headers.items() if name.lower() == "content-type"}
        html = {"content-type": "text/html"}
        simple: dict[str, tuple[int, dict[str, str], bytes]] = {
            "": (200, headers | REQUEST_ID_HEADER, body),
            "204": (204, {}, b""),
            "empty": (200, plain, b""),
            "empty object": (200, plain, b"{}"),
            "HTML": (200, html, HTML),
            "HTML with the expected content type": (200, plain, HTML),
            "truncated body": (200, headers | REQUEST_ID_HEADER, body[: len(body) // 2]),
            "null": (200, plain, b"null"),
            "a list": (200, plain, b"[]"),
            "an error with status 200": (200, plain | REQUEST_ID_HEADER, build_error_body(model)),
            "404 without a body": (404, plain, b""),
            "404 in HTML": (404, html, HTML),
            "502 in HTML": (502, html, HTML),
        }
        if self.fault in simple:
            return simple[self.fault]
        if self.fault == "missing result field":
            rest = {k: v for k, v in call["response"].items() if k != self.part}
            headers, body = serialize_response(model, decode_recording(rest))
            return 200, headers | REQUEST_ID_HEADER, body
        headers, body = serialize_response(*self._find_other_response(client, model))
        return 200, {name: value for name, value in headers.items() if name.lower() == "content-type"}, body

    def _find_other_response(
        self, client: Any, model: OperationModel
    ) -> tuple[OperationModel, dict[str, Any]]:
        service = client.meta.service_model
        for call in self.calls:
            other = call["service"] == service.service_name and call["operation"] != model.name
            if other and call.get("response"):
                return service.operation_model(call["operation"]), decode_recording(call["response"])
        sts = _get_sts_operation()
        return sts, {"Account": "123456789012", "Arn": "arn:aws:iam::123456789012:root", "UserId": "1"}


@cache
def _get_moto_model(service: ServiceModel) -> MotoModel:
    return MotoModel(service._service_description, service.service_name)


@cache
def _read_unmodified(type_name: str, number: int) -> ReadResult:
    """Read the resource from the unmodified responses."""
    case = load_cases()[type_name][number]
    spec = registry.find_service_reader(type_name)
    assert spec
    with pytest.MonkeyPatch.context() as patch:
        return read_case(spec, case, ReplayedAws(case), patch)


@cache
def _get_sts_operation() -> OperationModel:
    client = Clients(region="us-east-1").retrying_client("sts")
    return client.meta.service_model.operation_model("GetCallerIdentity")


def serialize_response(model: OperationModel, response: dict[str, Any]) -> tuple[dict[str, str], bytes]:
    """Return the headers and body of a response in its service's protocol."""
    service = model.service_model
    protocol = service.resolved_protocol
    serializer = get_serializer_class(service.service_name, protocol)
    made = serializer(_get_moto_model(service).operation_model(model.name)).serialize(response)
    body = made["body"]
    headers = {name: str(text) for name, text in made["headers"].items()}
    return headers, body.encode() if isinstance(body, str) else bytes(body)


def build_error_body(model: OperationModel) -> bytes:
    if model.service_model.resolved_protocol in ("query", "ec2", "rest-xml"):
        return (
            b"<ErrorResponse><Error><Code>InternalFailure</Code><Message>no</Message></Error></ErrorResponse>"
        )
    return b'{"__type":"InternalFailure","message":"no"}'


def read_case(
    spec: ResourceType, case: dict[str, Any], cloud: ReplayedAws, monkeypatch: pytest.MonkeyPatch
) -> ReadResult:
    """Run the type's reader against the replayed responses."""
    siblings = {
        name: ResourceState(
            logical_id=name,
            resource_type=row.get("resourceType", ""),
            physical_id=row.get("physicalId", ""),
            properties=row.get("properties") or {},
            attributes=row.get("attributes") or {},
        )
        for name, row in (case.get("siblings") or {}).items()
    }
    record = ResourceState(
        logical_id=case["logicalId"],
        resource_type=spec.name,
        physical_id=case["physicalId"],
        properties=case.get("properties") or {},
    )
    with monkeypatch.context() as patch:

        def call(client: Any, operation: str, params: dict[str, Any]) -> Any:
            return cloud.call(client, operation, params)

        def send(_: Any, request: Any) -> AWSResponse:
            return cloud.send(request)

        patch.setattr(BaseClient, "_make_api_call", call)
        patch.setattr("botocore.httpsession.URLLib3Session.send", send)
        access = ReadAccess(
            region=case["region"], clients=_get_clients(case["region"]), rate_limiter=NoOpRateLimiter()
        )
        return read_resource(record, access, siblings)


class NoOpRateLimiter(RateLimiter):
    def wait(self, *_: object, **__: object) -> None:
        """Return without waiting."""


@cache
def _get_clients(region: str) -> Clients:
    clients = Clients(region=region)
    clients.account_id = "123456789012"  # A read of a bucket names its owner, and no recording has STS.
    return clients


@pytest.fixture(autouse=True)
def disable_retries(monkeypatch: pytest.MonkeyPatch) -> None:
    """Use fake credentials and a single attempt per request."""
    use_fake_credentials(monkeypatch)
    monkeypatch.setitem(client_config._MAX_ATTEMPTS, ClientKind.RETRYING, 1)
    monkeypatch.setitem(client_config._MAX_ATTEMPTS, ClientKind.IDENTITY, 1)


PAIRS = [
    (spec, call)
    for spec in registry.list_types()
    if spec.name in load_cases()
    for call in {c.operation: c for c in (*spec.calls, *spec.extra_read_calls)}.values()
]
TYPES = build_type_cases({spec.name for spec, _ in PAIRS})
if not SHARED_RECORDINGS.is_dir():
    _SKIP = pytest.mark.skip(reason="the recorded cases are not available, so only the bundled types run")
    TYPES.append(pytest.param("other types", marks=[pytest.mark.recorded, _SKIP]))


def list_incorrect_results(type_name: str, fault: str, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Inject `fault` into each read operation of a type, and describe the incorrect results."""
    wrong: list[str] = []
    for spec, call in (pair for pair in PAIRS if pair[0].name == type_name):
        name = f"{call.service or spec.service}:{call.operation}"
        for number, case in enumerate(load_cases()[spec.name]):
            expected = _read_unmodified(spec.name, number)
            cloud = ReplayedAws(case, call, fault)
            result = read_case(spec, case, cloud, monkeypatch)
            names_operation = isinstance(result, ReadFailure) and name in result.reason
            if cloud.target_called and result != expected and not names_operation:
                wrong.append(f"{spec.name} {name}: {result}"[:300])
    return wrong


@pytest.mark.sampled(40)
@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("type_name", TYPES)
def test_malformed_response_fails_read_and_names_operation(
    type_name: str, fault: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert list_incorrect_results(type_name, fault, monkeypatch) == []


@pytest.mark.parametrize("type_name", TYPES)
def test_complete_response_is_accepted(type_name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    wrong: list[str] = []
    for spec, call in (pair for pair in PAIRS if pair[0].name == type_name):
        for number, case in enumerate(load_cases()[spec.name]):
            expected = _read_unmodified(spec.name, number)
            result = read_case(spec, case, ReplayedAws(case, call), monkeypatch)
            if isinstance(result, ReadFailure) and not isinstance(expected, ReadFailure):
                wrong.append(f"{spec.name} {call.operation}: {result.reason}")
    assert wrong == []


@pytest.mark.parametrize("type_name", TYPES)
def test_omitted_field_is_never_read_as_deleted(type_name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    for spec, call in (pair for pair in PAIRS if pair[0].name == type_name):
        for number, case in enumerate(load_cases()[spec.name]):
            result = read_case(spec, case, ReplayedAws(case, call, "missing result field"), monkeypatch)
            assert result != DeletedResource() or result == _read_unmodified(spec.name, number), (
                spec.name,
                call.operation,
            )
