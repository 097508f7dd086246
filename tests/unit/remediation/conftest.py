"""Fixtures that run a type's writes against stubbed clients and record the requests."""

from collections.abc import Mapping
from typing import Any

import pytest
from botocore.client import BaseClient
from botocore.validate import ParamValidator

from driftwarden.core.model import ResourceState
from driftwarden.read.access import ReadAccess
from driftwarden.read.context import ReadContext
from driftwarden.read.quotas import RateLimiter
from driftwarden.remediation.write.dependents import add_dependents
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.remediation.write.dry_run import DryRun, DryRunner
from driftwarden.remediation.write.sender import LiveSender
from driftwarden.remediation.write.update import UpdateContext
from driftwarden.remediation.write.writes import apply_update
from driftwarden.resources.registry import find_service_reader
from driftwarden.resources.spec.types import ResourceType
from tests.support.cli.runner import use_fake_credentials
from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.reverts.stubs import CLIENTS, NO_DELAYS, Requests, RunUpdate


@pytest.fixture
def requests(monkeypatch: pytest.MonkeyPatch) -> tuple[Requests, dict[str, Any]]:
    """Return (recorded requests, stubs by operation). A stub is a response, an error or a list of them."""
    use_fake_credentials(monkeypatch)
    monkeypatch.setitem(vars(CLIENTS), "account_id", ACCOUNT)  # A scan knows it before any write.
    recorded: Requests = []
    responses: dict[str, Any] = {}

    def respond(client: Any, operation: str, params: dict[str, Any]) -> Any:
        shape = client.meta.service_model.operation_model(operation).input_shape
        if shape is not None:
            report = ParamValidator().validate(params, shape)
            assert not report.has_errors(), f"{operation}: {report.generate_report()}"
        recorded.append((operation, params))
        response = responses.get(operation, {})
        if isinstance(response, list):
            response = response.pop(0) if response else {}
        if isinstance(response, str):
            raise build_client_error(response, operation, message="no")
        if isinstance(response, Exception):
            raise response
        return response

    monkeypatch.setattr(BaseClient, "_make_api_call", respond)
    return recorded, responses


@pytest.fixture
def skip_writers(monkeypatch: pytest.MonkeyPatch) -> None:
    """Plan without a dry run, for fragments of resources from which no request can be built."""
    monkeypatch.setattr(DryRunner, "run", lambda *_: DryRun())


@pytest.fixture
def run_update(requests: tuple[Requests, dict[str, Any]]) -> RunUpdate:
    """Return a function that runs a type's writes and returns the requests.

    `live` has all live properties and `desired` the drifted ones. `responses` stubs operations. Other
    keywords, such as `main`, are the responses of the preceding read.
    """
    recorded, table = requests

    def run(
        kind: str | ResourceType,
        physical_id: str,
        *,
        live: Mapping[str, Any],
        desired: Mapping[str, Any],
        properties: Mapping[str, Any] | None = None,
        responses: Mapping[str, Any] | None = None,
        **read_responses: Any,
    ) -> Requests:
        spec = find_service_reader(kind) if isinstance(kind, str) else kind
        assert spec is not None
        record = ResourceState(
            logical_id="Subject",
            resource_type=spec.name,
            physical_id=physical_id,
            properties=properties or {},
        )
        access = ReadAccess(region="eu-central-1", clients=CLIENTS, rate_limiter=RateLimiter())
        read_context = ReadContext(spec, record, access, {})
        read_context.responses.update(read_responses)
        table.update(responses or {})
        reverted = DesiredProperties(values={**live, **desired}, drifted=frozenset(desired))
        complete = add_dependents(spec.name, reverted, live)
        update = UpdateContext(
            read_context,
            sender=LiveSender(access.clients, NO_DELAYS),
            desired=complete.desired.values,
            live=live,
            drifted=complete.desired.drifted,
            omitted=complete.omitted,
        )
        apply_update(update)
        return list(recorded)

    return run
