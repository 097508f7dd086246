"""Fixtures that stub AWS responses for reader tests. A request without a stub fails the test."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Protocol

import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError, ConnectionClosedError
from botocore.validate import ParamValidator

from driftwarden.clients import Clients
from driftwarden.model import Live, ReadResult, Record, Unreadable
from driftwarden.read.api import read_record
from driftwarden.read.limits import Limits
from driftwarden.read.reading import Access
from tests.caller import from_nowhere

REGION = "eu-central-1"


class Answers(dict[str, Any]):
    """Stubbed responses, keyed by `service:Operation`.

    A value is a response, a list with one response per call, or a function of the request parameters.
    Requests and top-level response fields are validated against the service model. `calls` logs requests.
    """

    def __init__(self) -> None:
        super().__init__()
        self.calls: list[tuple[str, dict[str, Any]]] = []

    def fails(self, operation: str, code: str, *, status: int = 400) -> None:
        """Make the operation raise a ClientError with this code."""
        self[operation] = ClientError(
            {"Error": {"Code": code, "Message": "no"}, "ResponseMetadata": {"HTTPStatusCode": status}},
            operation.partition(":")[2],
        )

    def breaks(self, operation: str) -> None:
        """Make the operation raise ConnectionClosedError."""
        self[operation] = ConnectionClosedError(endpoint_url="https://example.invalid")

    def asked(self, operation: str) -> list[dict[str, Any]]:
        """Return the parameters of each request to the operation."""
        return [params for name, params in self.calls if name == operation]

    def answer(self, client: Any, operation: str, params: dict[str, Any]) -> dict[str, Any]:
        name = f"{client.meta.service_model.service_name}:{operation}"
        model = client.meta.service_model.operation_model(operation)
        if model.input_shape is not None:
            report = ParamValidator().validate(params, model.input_shape)
            assert not report.has_errors(), f"{name}: {report.generate_report()}"
        self.calls.append((name, params))
        assert name in self, f"no stubbed response for {name}"
        found = self[name]
        if isinstance(found, list):
            count = len(self.asked(name))
            assert count <= len(found), f"{name}: {count} calls, but {len(found)} stubbed responses"
            found = found[count - 1]
        if callable(found):
            found = found(params)
        if isinstance(found, Exception):
            raise found
        assert set(found) <= set(model.output_shape.members), f"unknown field for {name}: {sorted(found)}"
        return {**found, "ResponseMetadata": {"HTTPStatusCode": 200}}


@pytest.fixture
def answers(monkeypatch: pytest.MonkeyPatch) -> Answers:
    """Route all AWS calls to a table of stubs, and return it."""
    from_nowhere(monkeypatch)
    table = Answers()

    def answer(client: Any, operation: str, params: dict[str, Any]) -> dict[str, Any]:
        return table.answer(client, operation, params)

    monkeypatch.setattr(BaseClient, "_make_api_call", answer)
    return table


class Read(Protocol):
    def __call__(
        self,
        resource_type: str,
        physical_id: str,
        properties: Mapping[str, Any] | None = None,
        siblings: Mapping[str, Record] | None = None,
        captured: bool = True,
    ) -> ReadResult: ...


_CLIENTS = Clients(region=REGION)


@pytest.fixture
def read(answers: Answers) -> Read:
    """Return a function that reads one resource in REGION.

    Properties have the format of cdkd's observed properties, or of a template if `captured` is false.
    """

    def run(
        resource_type: str,
        physical_id: str,
        properties: Mapping[str, Any] | None = None,
        siblings: Mapping[str, Record] | None = None,
        captured: bool = True,
    ) -> ReadResult:
        record = record_of("Subject", resource_type, physical_id, properties)
        record = replace(record, observed={} if captured else None)
        access = Access(region=REGION, clients=_CLIENTS, limits=Limits())
        return read_record(record, access, {"Subject": record, **(siblings or {})})

    return run


def record_of(
    logical_id: str,
    resource_type: str,
    physical_id: str,
    properties: Mapping[str, Any] | None = None,
    attributes: Mapping[str, Any] | None = None,
    provisioned_by: str = "sdk",
) -> Record:
    """Build the state of a resource."""
    return Record(
        logical_id=logical_id,
        resource_type=resource_type,
        physical_id=physical_id,
        properties=properties or {},
        attributes=attributes or {},
        provisioned_by=provisioned_by,
    )


def live(result: ReadResult) -> dict[str, Any]:
    """Assert that the read succeeded and return the properties."""
    assert isinstance(result, Live), result
    return dict(result.properties)


def unreadable(result: ReadResult) -> Unreadable:
    """Assert that the read failed and return the failure."""
    assert isinstance(result, Unreadable), result
    return result
