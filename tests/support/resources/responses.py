"""Fixtures that stub AWS responses for reader tests. A request without a stub fails the test."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Protocol

import pytest
from botocore.client import BaseClient
from botocore.exceptions import ConnectionClosedError
from botocore.validate import ParamValidator

from driftwarden.aws.clients import Clients
from driftwarden.core.model import LiveResource, ReadFailure, ReadResult, ResourceState
from driftwarden.read.access import ReadAccess
from driftwarden.read.api import read_resource
from driftwarden.read.quotas import RateLimiter
from tests.support.cli.runner import use_fake_credentials
from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.scanners import make_record

REGION = "eu-central-1"


class StubResponses(dict[str, Any]):
    """Stubbed responses, keyed by `service:Operation`.

    A value is a response, a list with one response per call, or a function of the request parameters.
    Requests and top-level response fields are validated against the service model. `calls` logs requests.
    """

    def __init__(self) -> None:
        super().__init__()
        self.calls: list[tuple[str, dict[str, Any]]] = []

    def add_error(self, operation: str, code: str, *, status: int = 400) -> None:
        """Make the operation raise a ClientError with this code."""
        self[operation] = build_client_error(code, operation.partition(":")[2], message="no", status=status)

    def add_connection_error(self, operation: str) -> None:
        """Make the operation raise ConnectionClosedError."""
        self[operation] = ConnectionClosedError(endpoint_url="https://example.invalid")

    def get_requests(self, operation: str) -> list[dict[str, Any]]:
        """Return the parameters of each request to the operation."""
        return [params for name, params in self.calls if name == operation]

    def respond(self, client: Any, operation: str, params: dict[str, Any]) -> dict[str, Any]:
        name = f"{client.meta.service_model.service_name}:{operation}"
        model = client.meta.service_model.operation_model(operation)
        if model.input_shape is not None:
            report = ParamValidator().validate(params, model.input_shape)
            assert not report.has_errors(), f"{name}: {report.generate_report()}"
        self.calls.append((name, params))
        assert name in self, f"no stubbed response for {name}"
        result = self[name]
        if isinstance(result, list):
            count = len(self.get_requests(name))
            assert count <= len(result), f"{name}: {count} calls, but {len(result)} stubbed responses"
            result = result[count - 1]
        if callable(result):
            result = result(params)
        if isinstance(result, Exception):
            raise result
        fields = getattr(model.output_shape, "members", ())
        assert set(result) <= set(fields), f"unknown field for {name}: {sorted(result)}"
        return {**result, "ResponseMetadata": {"HTTPStatusCode": 200}}


@pytest.fixture
def responses(monkeypatch: pytest.MonkeyPatch) -> StubResponses:
    """Route all AWS calls to a table of stubs, and return it."""
    use_fake_credentials(monkeypatch)
    table = StubResponses()
    table["sts:GetCallerIdentity"] = {"Account": ACCOUNT}

    def respond(client: Any, operation: str, params: dict[str, Any]) -> dict[str, Any]:
        return table.respond(client, operation, params)

    monkeypatch.setattr(BaseClient, "_make_api_call", respond)
    return table


class ResourceReader(Protocol):
    def __call__(
        self,
        resource_type: str,
        physical_id: str,
        properties: Mapping[str, Any] | None = None,
        siblings: Mapping[str, ResourceState] | None = None,
        captured: bool = True,
    ) -> ReadResult: ...


_CLIENTS = Clients(region=REGION)


@pytest.fixture
def read(responses: StubResponses) -> ResourceReader:
    """Return a function that reads one resource in REGION.

    Properties have the format of cdkd's capture, or of a template if `captured` is false.
    """

    def run(
        resource_type: str,
        physical_id: str,
        properties: Mapping[str, Any] | None = None,
        siblings: Mapping[str, ResourceState] | None = None,
        captured: bool = True,
    ) -> ReadResult:
        record = make_record(resource_type, properties, logical_id="Subject", physical_id=physical_id)
        record = replace(record, cdkd_capture={} if captured else None)
        access = ReadAccess(region=REGION, clients=_CLIENTS, rate_limiter=RateLimiter())
        return read_resource(record, access, {"Subject": record, **(siblings or {})})

    return run


def assert_live(result: ReadResult) -> dict[str, Any]:
    """Assert that the read succeeded and return the properties."""
    assert isinstance(result, LiveResource), result
    return dict(result.properties)


def assert_unreadable(result: ReadResult) -> ReadFailure:
    """Assert that the read failed and return the failure."""
    assert isinstance(result, ReadFailure), result
    return result
