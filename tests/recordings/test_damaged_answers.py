"""A damaged answer never becomes a verdict: each call of each type, answered wrongly in every way.

The answers are recorded ones: those beside the checkout where they are, else a few of the project's own. The
call under test goes through botocore's parsers; the others are answered as they would have been parsed.
"""

from __future__ import annotations

import base64
import io
import json
from collections.abc import Iterator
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

from driftwarden.aws import clients as clients_module
from driftwarden.aws.clients import Clients
from driftwarden.core.model import DeletedResource, ReadFailure, ReadResult, ResourceState
from driftwarden.resources import registry
from driftwarden.resources.spec.types import Call, ResourceType
from driftwarden.scan.read.api import read_resource
from driftwarden.scan.read.context import ReadAccess
from driftwarden.scan.read.quotas import RateLimiter
from tests.support.cli import use_fake_credentials

BESIDE = Path(__file__).parents[3] / "shared" / "golden" / "readers"
OWN = Path(__file__).parent / "answers"
SIGNED = {"x-amzn-requestid": "1"}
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
    "no members",
    "HTML",
    "HTML as its own type",
    "half of it",
    "null",
    "a list",
    "an error with status 200",
    "404 without a body",
    "404 in HTML",
    "502 in HTML",
    "the answer to another operation",
)


@cache
def recorded() -> dict[str, list[dict[str, Any]]]:
    """The cases with whole answers, by resource type."""
    found: dict[str, list[dict[str, Any]]] = {}
    for path in sorted((BESIDE if BESIDE.is_dir() else OWN).glob("*.json")):
        for case in json.loads(path.read_text(encoding="utf-8")):
            if case["id"] == "full" and registry.find_service_reader(case["resourceType"]):
                found.setdefault(case["resourceType"], []).append(case)
    return found


def revived(value: Any) -> Any:
    """A recorded answer as botocore parses it."""
    if isinstance(value, dict):
        if set(value) == {"$ts"}:
            return datetime.fromisoformat(value["$ts"].replace("Z", "+00:00"))
        if set(value) <= {"$b64", "$stream"} and value:
            return base64.b64decode(next(iter(value.values())))
        return {k: revived(v) for k, v in value.items()}
    return [revived(v) for v in value] if isinstance(value, list) else value


class Cloud:
    """Answers a case's calls. Those of `target` travel over HTTP, made of the recorded answer by `fault`."""

    def __init__(self, case: dict[str, Any], target: Call | None = None, fault: str = "") -> None:
        self.calls, self.target, self.fault = case["calls"], target, fault
        self.part = (
            str(target.result_path).split(".")[0] if target and isinstance(target.result_path, str) else ""
        )
        self.travelled = False
        self._travelling: tuple[int, dict[str, str], bytes] | None = None
        self._original = BaseClient._make_api_call

    def call(self, client: Any, operation: str, params: dict[str, Any]) -> Any:
        if operation == "CreateSession":  # botocore asks for it by itself, before it asks a directory bucket
            return {"Credentials": EXPRESS_KEYS}
        found = self._recorded(client.meta.service_model.service_name, operation, params)
        if self.target and operation == self.target.operation and "response" in found:
            model = client.meta.service_model.operation_model(operation)
            self._travelling, self.travelled = self._damaged(client, model, found), True
            return self._original(client, operation, params)
        if "error" in found:
            raise ClientError({"Error": found["error"]}, operation)
        return {**revived(found["response"]), "ResponseMetadata": {"HTTPHeaders": {}}}

    def send(self, request: Any) -> AWSResponse:
        assert self._travelling, f"{request.url} was not to be asked"
        status, headers, body = self._travelling
        return AWSResponse(request.url, status, headers, Raw(body))

    def _recorded(self, service: str, operation: str, params: dict[str, Any]) -> dict[str, Any]:
        same = [c for c in self.calls if c["service"] == service and c["operation"] == operation]
        exact = [c for c in same if revived(c.get("params") or {}) == params]
        missing = {"error": {"Code": "NotRecorded", "Message": operation}}
        return next(iter(exact or same), missing)

    def _damaged(
        self, client: Any, model: OperationModel, call: dict[str, Any]
    ) -> tuple[int, dict[str, str], bytes]:
        if "on the wire" not in call:  # the same for all faults
            call["on the wire"] = on_the_wire(model, revived(call["response"]))
        headers, body = call["on the wire"]
        plain = {name: text for name, text in headers.items() if name.lower() == "content-type"}
        html = {"content-type": "text/html"}
        simple: dict[str, tuple[int, dict[str, str], bytes]] = {
            "": (200, headers | SIGNED, body),
            "204": (204, {}, b""),
            "empty": (200, plain, b""),
            "no members": (200, plain, b"{}"),
            "HTML": (200, html, HTML),
            "HTML as its own type": (200, plain, HTML),
            "half of it": (200, headers | SIGNED, body[: len(body) // 2]),
            "null": (200, plain, b"null"),
            "a list": (200, plain, b"[]"),
            "an error with status 200": (200, plain | SIGNED, an_error(model)),
            "404 without a body": (404, plain, b""),
            "404 in HTML": (404, html, HTML),
            "502 in HTML": (502, html, HTML),
        }
        if self.fault in simple:
            return simple[self.fault]
        if self.fault == "without the part that is read":
            rest = {k: v for k, v in call["response"].items() if k != self.part}
            headers, body = on_the_wire(model, revived(rest))
            return 200, headers | SIGNED, body
        headers, body = on_the_wire(*self._another(client, model))
        return 200, {name: value for name, value in headers.items() if name.lower() == "content-type"}, body

    def _another(self, client: Any, model: OperationModel) -> tuple[OperationModel, dict[str, Any]]:
        service = client.meta.service_model
        for call in self.calls:
            other = call["service"] == service.service_name and call["operation"] != model.name
            if other and call.get("response"):
                return service.operation_model(call["operation"]), revived(call["response"])
        sts = _sts()
        return sts, {"Account": "123456789012", "Arn": "arn:aws:iam::123456789012:root", "UserId": "1"}


@cache
def _moto_model(service: ServiceModel) -> MotoModel:
    return MotoModel(service._service_description, service.service_name)


@cache
def _right(type_name: str, number: int) -> ReadResult:
    """The verdict on the recorded answers as they are."""
    case = recorded()[type_name][number]
    spec = registry.find_service_reader(type_name)
    assert spec
    with pytest.MonkeyPatch.context() as patch:
        return verdict(spec, case, Cloud(case), patch)


@cache
def _sts() -> OperationModel:
    client = Clients(region="us-east-1").retrying_client("sts")
    return client.meta.service_model.operation_model("GetCallerIdentity")


class Raw(io.BytesIO):
    def stream(self, **_: Any) -> Iterator[bytes]:
        yield self.read()


def on_the_wire(model: OperationModel, response: dict[str, Any]) -> tuple[dict[str, str], bytes]:
    """Headers and body of an answer in its service's protocol."""
    service = model.service_model
    protocol = service.resolved_protocol
    serializer = get_serializer_class(service.service_name, protocol)
    made = serializer(_moto_model(service).operation_model(model.name)).serialize(response)
    body = made["body"]
    headers = {name: str(text) for name, text in made["headers"].items()}
    return headers, body.encode() if isinstance(body, str) else bytes(body)


def an_error(model: OperationModel) -> bytes:
    if model.service_model.resolved_protocol in ("query", "ec2", "rest-xml"):
        return (
            b"<ErrorResponse><Error><Code>InternalFailure</Code><Message>no</Message></Error></ErrorResponse>"
        )
    return b'{"__type":"InternalFailure","message":"no"}'


def verdict(
    spec: ResourceType, case: dict[str, Any], cloud: Cloud, monkeypatch: pytest.MonkeyPatch
) -> ReadResult:
    """What the type's reader makes of the cloud."""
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
        access = ReadAccess(region=case["region"], clients=_clients(case["region"]), rate_limiter=Unlimited())
        return read_resource(record, access, siblings)


class Unlimited(RateLimiter):
    def wait(self, *_: object, **__: object) -> None:
        """Nobody is asked."""


@cache
def _clients(region: str) -> Clients:
    return Clients(region=region)


@pytest.fixture(autouse=True)
def asked_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """Credentials that nobody checks, and reads that are not repeated."""
    use_fake_credentials(monkeypatch)
    monkeypatch.setitem(clients_module._MAX_ATTEMPTS, "read", 1)
    monkeypatch.setitem(clients_module._MAX_ATTEMPTS, "identity", 1)


PAIRS = [
    (spec, call)
    for spec in registry.list_types()
    if spec.name in recorded()
    for call in {c.operation: c for c in (*spec.calls, *spec.extra_read_calls)}.values()
]
SERVICES = sorted({spec.service for spec, _ in PAIRS})


def sweep(service: str, fault: str, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """What is wrong with the verdicts when one call after the other of a service's types is answered so."""
    wrong: list[str] = []
    for spec, call in (pair for pair in PAIRS if pair[0].service == service):
        name = f"{call.service or spec.service}:{call.operation}"
        for number, case in enumerate(recorded()[spec.name]):
            right = _right(spec.name, number)
            cloud = Cloud(case, call, fault)
            result = verdict(spec, case, cloud, monkeypatch)
            told = isinstance(result, ReadFailure) and name in result.reason
            if cloud.travelled and result != right and not told:
                wrong.append(f"{spec.name} {name}: {result}"[:300])
    return wrong


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("service", SERVICES)
def test_a_damaged_answer_is_a_failed_read_that_names_its_operation(
    service: str, fault: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert sweep(service, fault, monkeypatch) == []


@pytest.mark.parametrize("service", SERVICES)
def test_a_whole_answer_passes(service: str, monkeypatch: pytest.MonkeyPatch) -> None:
    wrong: list[str] = []
    for spec, call in (pair for pair in PAIRS if pair[0].service == service):
        for number, case in enumerate(recorded()[spec.name]):
            right = _right(spec.name, number)
            result = verdict(spec, case, Cloud(case, call), monkeypatch)
            if isinstance(result, ReadFailure) and not isinstance(right, ReadFailure):
                wrong.append(f"{spec.name} {call.operation}: {result.reason}")
    assert wrong == []


@pytest.mark.parametrize("service", SERVICES)
def test_omitted_field_is_never_read_as_deleted(service: str, monkeypatch: pytest.MonkeyPatch) -> None:
    for spec, call in (pair for pair in PAIRS if pair[0].service == service):
        for number, case in enumerate(recorded()[spec.name]):
            result = verdict(spec, case, Cloud(case, call, "without the part that is read"), monkeypatch)
            assert result != DeletedResource() or result == _right(spec.name, number), (
                spec.name,
                call.operation,
            )
