"""Capture a revert's requests with stubbed responses, for APIs that no emulator supports."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import cache
from typing import Any
from unittest import mock

from botocore.client import BaseClient
from botocore.exceptions import ClientError
from botocore.validate import ParamValidator

from driftwarden.clients import Clients
from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT, Live, Record
from driftwarden.read.api import read_into, reading_of
from driftwarden.read.limits import Limits
from driftwarden.read.reading import Access
from driftwarden.remedy.update import Patience, Update
from driftwarden.remedy.writes import push
from driftwarden.resources.answers import dig
from driftwarden.resources.registry import find

REGION = "us-east-1"
Requests = list[tuple[str, dict[str, Any]]]
Answers = Mapping[str, Any]
HASTY = Patience(retries=(0,), polls=(0, 0), settling=(0,))


def failure(code: str, operation: str) -> ClientError:
    """Build a ClientError with the given code."""
    return ClientError({"Error": {"Code": code, "Message": "no"}}, operation)


@cache
def _clients() -> Clients:
    """Shared by all tests, because every request is stubbed."""
    return Clients(region=REGION)


@contextmanager
def update_of(
    record: Record,
    answers: Answers,
    wanted: Mapping[str, Any],
    *,
    siblings: Mapping[str, Record] | None = None,
) -> Iterator[tuple[Update, Requests]]:
    """Yield an update context for a stubbed resource, and the list that records its writes.

    `overrides` are merged into the live properties; ABSENT removes one. An unstubbed read reports "not
    configured". A list stubs successive requests. Requests are validated against the service model.
    """
    spec = find(record.resource_type)
    assert spec is not None
    absent = {call.operation: call.absent for call in spec.calls if call.absent}
    requests: Requests = []
    asked: dict[str, int] = {}

    def call(client: Any, operation: str, params: dict[str, Any]) -> Any:
        shape = client.meta.service_model.operation_model(operation).input_shape
        report = ParamValidator().validate(params, shape)
        assert not report.has_errors(), f"{operation}: {report.generate_report()}"
        if not operation.startswith(("BatchGet", "Describe", "Get", "Head", "List")):
            requests.append((operation, params))
        elif operation not in answers and operation in absent:
            raise failure(absent[operation][0], operation)
        found = answers.get(operation, {})
        if isinstance(found, list):
            asked[operation] = asked.get(operation, 0) + 1
            found = found[min(asked[operation], len(found)) - 1]
        if isinstance(found, Exception):
            raise found
        return found

    with (
        mock.patch.object(BaseClient, "_make_api_call", call),
        mock.patch.dict("os.environ", {"AWS_ACCESS_KEY_ID": "testing", "AWS_SECRET_ACCESS_KEY": "testing"}),
    ):
        access = Access(region=REGION, clients=_clients(), limits=Limits())
        reading = reading_of(record, access, siblings or {record.logical_id: record})
        found = read_into(reading)
        assert isinstance(found, Live), found
        desired = {k: v for k, v in {**found.properties, **wanted}.items() if v is not ABSENT}
        yield (
            Update(
                reading,
                clients=_clients(),
                desired=desired,
                live=found.properties,
                drifted=frozenset(wanted),
                patience=HASTY,
                pause=lambda seconds: None,
            ),
            requests,
        )


def sent(
    record: Record,
    answers: Answers,
    wanted: Mapping[str, Any],
    *,
    siblings: Mapping[str, Record] | None = None,
) -> Requests:
    """Run the update and return its write requests in order."""
    with update_of(record, answers, wanted, siblings=siblings) as (update, requests):
        push(update)
    return requests


def stopped(record: Record, answers: Answers, wanted: Mapping[str, Any], *, because: str) -> Requests:
    """Assert that the update fails with `because` in its message, and return the writes sent before."""
    with update_of(record, answers, wanted) as (update, requests):
        try:
            push(update)
        except UpdateFailed as error:
            assert because in str(error), error
        else:
            raise AssertionError(f"it did not stop; it sent {requests}")
    return requests


def a_record(resource_type: str, physical_id: str, **properties: Any) -> Record:
    """Build a minimal state entry."""
    return Record(
        logical_id="Subject",
        resource_type=resource_type,
        physical_id=physical_id,
        properties=properties,
    )


def member(requests: Requests, operation: str, path: str) -> Any:
    """Return the value at a dotted path in an operation's only request, or ABSENT."""
    (params,) = [params for name, params in requests if name == operation]
    return dig(params, path)
