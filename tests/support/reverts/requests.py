"""Capture a revert's requests with stubbed responses, for APIs that no emulator supports."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import cache
from typing import Any
from unittest import mock

from botocore.client import BaseClient
from botocore.validate import ParamValidator

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT, LiveResource, ResourceState
from driftwarden.read.access import ReadAccess
from driftwarden.read.api import create_read_context, run_read
from driftwarden.read.quotas import RateLimiter
from driftwarden.remediation.write.dependents import add_dependents
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.remediation.write.sender import LiveSender, RevertTimeouts
from driftwarden.remediation.write.update import UpdateContext
from driftwarden.remediation.write.writes import apply_update
from driftwarden.resources.registry import find_service_reader
from driftwarden.resources.spec.responses import get_path
from tests.support.memory.memory_aws import ACCOUNT, build_client_error

REGION = "us-east-1"
Requests = list[tuple[str, dict[str, Any]]]
Responses = Mapping[str, Any]
NO_DELAYS = RevertTimeouts(retry_delays=(0,), poll_delays=(0, 0), verify_delays=(0,))


@cache
def _get_clients() -> Clients:
    """Shared by all tests, because every request is stubbed."""
    return Clients(region=REGION)


@contextmanager
def stub_update(
    record: ResourceState,
    responses: Responses,
    overrides: Mapping[str, Any],
    *,
    siblings: Mapping[str, ResourceState] | None = None,
) -> Iterator[tuple[UpdateContext, Requests]]:
    """Yield an update context for a stubbed resource, and the list that records its writes.

    `overrides` are merged into the live properties; ABSENT removes one. An unstubbed read reports "not
    configured". A list stubs successive requests. Requests are validated against the service model.
    """
    spec = find_service_reader(record.resource_type)
    assert spec is not None
    absent = {call.operation: call.not_configured_codes for call in spec.calls if call.not_configured_codes}
    requests: Requests = []
    call_counts: dict[str, int] = {}

    def call(client: Any, operation: str, params: dict[str, Any]) -> Any:
        shape = client.meta.service_model.operation_model(operation).input_shape
        report = ParamValidator().validate(params, shape)
        assert not report.has_errors(), f"{operation}: {report.generate_report()}"
        if operation == "GetCallerIdentity" and operation not in responses:
            return {"Account": ACCOUNT}
        if not operation.startswith(("BatchGet", "Describe", "Get", "Head", "List")):
            requests.append((operation, params))
        elif operation not in responses and operation in absent:
            raise build_client_error(absent[operation][0], operation)
        result = responses.get(operation, {})
        if isinstance(result, list):
            call_counts[operation] = call_counts.get(operation, 0) + 1
            result = result[min(call_counts[operation], len(result)) - 1]
        if isinstance(result, Exception):
            raise result
        return result

    with (
        mock.patch.object(BaseClient, "_make_api_call", call),
        mock.patch.dict("os.environ", {"AWS_ACCESS_KEY_ID": "testing", "AWS_SECRET_ACCESS_KEY": "testing"}),
    ):
        access = ReadAccess(region=REGION, clients=_get_clients(), rate_limiter=RateLimiter())
        read_context = create_read_context(record, access, siblings or {record.logical_id: record})
        result = run_read(read_context)
        assert isinstance(result, LiveResource), result
        desired = {k: v for k, v in {**result.properties, **overrides}.items() if v is not ABSENT}
        reverted = DesiredProperties(values=desired, drifted=frozenset(overrides))
        complete = add_dependents(record.resource_type, reverted, result.properties)
        yield (
            UpdateContext(
                read_context,
                sender=LiveSender(_get_clients(), NO_DELAYS, lambda seconds: None),
                desired=complete.desired.values,
                live=result.properties,
                drifted=complete.desired.drifted,
                omitted=complete.omitted,
            ),
            requests,
        )


def capture_writes(
    record: ResourceState,
    responses: Responses,
    overrides: Mapping[str, Any],
    *,
    siblings: Mapping[str, ResourceState] | None = None,
) -> Requests:
    """Run the update and return its write requests in order."""
    with stub_update(record, responses, overrides, siblings=siblings) as (update, requests):
        apply_update(update)
    return requests


def capture_failed_update(
    record: ResourceState, responses: Responses, overrides: Mapping[str, Any], *, because: str
) -> Requests:
    """Assert that the update fails with `because` in its message, and return the writes sent before."""
    with stub_update(record, responses, overrides) as (update, requests):
        try:
            apply_update(update)
        except UpdateFailed as error:
            assert because in str(error), error
        else:
            raise AssertionError(f"it did not stop; it sent {requests}")
    return requests


def get_request_field(requests: Requests, operation: str, path: str) -> Any:
    """Return the value at a dotted path in an operation's only request, or ABSENT."""
    (params,) = [params for name, params in requests if name == operation]
    return get_path(params, path)
