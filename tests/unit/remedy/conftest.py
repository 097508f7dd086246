"""Fixtures that run a type's writes against stubbed clients and record the requests."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError
from botocore.validate import ParamValidator

from driftwarden.clients import Clients
from driftwarden.model import Record
from driftwarden.read.limits import Limits
from driftwarden.read.reading import Access, Reading
from driftwarden.remedy.update import Patience, Update
from driftwarden.remedy.writes import push
from driftwarden.resources.registry import find
from driftwarden.resources.spec import ResourceType
from tests.caller import from_nowhere

Requests = list[tuple[str, dict[str, Any]]]
Sent = Callable[..., Requests]

CLIENTS = Clients(region="eu-central-1")
"""Shared by all tests, because every request is stubbed."""

HASTY = Patience(retries=(0, 0), polls=(0,) * 5, settling=(0,))


@pytest.fixture
def requests(monkeypatch: pytest.MonkeyPatch) -> tuple[Requests, dict[str, Any]]:
    """Return (recorded requests, stubs by operation). A stub is a response, an error or a list of them."""
    from_nowhere(monkeypatch)
    made: Requests = []
    answers: dict[str, Any] = {}

    def answer(client: Any, operation: str, params: dict[str, Any]) -> Any:
        shape = client.meta.service_model.operation_model(operation).input_shape
        if shape is not None:
            report = ParamValidator().validate(params, shape)
            assert not report.has_errors(), f"{operation}: {report.generate_report()}"
        made.append((operation, params))
        found = answers.get(operation, {})
        if isinstance(found, list):
            found = found.pop(0) if found else {}
        if isinstance(found, str):
            raise ClientError({"Error": {"Code": found, "Message": "no"}}, operation)
        if isinstance(found, Exception):
            raise found
        return found

    monkeypatch.setattr(BaseClient, "_make_api_call", answer)
    return made, answers


@pytest.fixture
def sent(requests: tuple[Requests, dict[str, Any]]) -> Sent:
    """Return a function that runs a type's writes and returns the requests.

    `live` has all live properties and `desired` the drifted ones. `responses` stubs operations. Other
    keywords, such as `main`, are the responses of the preceding read.
    """
    made, table = requests

    def run(
        kind: str | ResourceType,
        physical_id: str,
        *,
        live: Mapping[str, Any],
        desired: Mapping[str, Any],
        properties: Mapping[str, Any] | None = None,
        answers: Mapping[str, Any] | None = None,
        **kept: Any,
    ) -> Requests:
        spec = find(kind) if isinstance(kind, str) else kind
        assert spec is not None
        record = Record(
            logical_id="Subject",
            resource_type=spec.name,
            physical_id=physical_id,
            properties=properties or {},
        )
        access = Access(region="eu-central-1", clients=CLIENTS, limits=Limits())
        reading = Reading(spec, record, access, {})
        reading.answers.update(kept)
        table.update(answers or {})
        update = Update(
            reading,
            clients=access.clients,
            desired={**live, **desired},
            live=live,
            drifted=frozenset(desired),
            patience=HASTY,
        )
        push(update)
        return list(made)

    return run
