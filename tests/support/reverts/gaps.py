"""Stubs for operations that the emulator does not implement."""

from collections.abc import Callable, Mapping
from typing import Any

import pytest
from botocore.client import BaseClient
from botocore.validate import ParamValidator

from tests.support.memory.memory_aws import build_client_error
from tests.support.reverts.sandbox import READ_PREFIXES, Sandbox

Responder = Callable[[dict[str, Any]], Any]
Through = Callable[[dict[str, Any]], dict[str, Any]]


def stub_operations(
    sandbox: Sandbox,
    monkeypatch: pytest.MonkeyPatch,
    responses: Mapping[str, Responder],
    *,
    amended: Mapping[str, Callable[[dict[str, Any], dict[str, Any]], Any]] | None = None,
) -> None:
    """Stub operations with functions of the request, after validating it against the service model.

    `amended` maps emulated operations to functions of (request, response) that return a new response.
    """
    original = BaseClient._make_api_call

    def call(client: Any, operation: str, params: dict[str, Any]) -> Any:
        if amended and operation in amended:
            return amended[operation](params, original(client, operation, params))
        if operation not in responses:
            return original(client, operation, params)
        shape = client.meta.service_model.operation_model(operation).input_shape
        report = ParamValidator().validate(params, shape)
        assert not report.has_errors(), f"{operation}: {report.generate_report()}"
        if not operation.startswith(READ_PREFIXES):
            sandbox.calls.append((operation, params))
        response = responses[operation](params)
        return response if isinstance(response, dict) else {}

    monkeypatch.setattr(BaseClient, "_make_api_call", call)


def make_failing_stub(code: str, operation: str) -> Responder:
    """Return a stub that always raises the given error code."""

    def respond(params: dict[str, Any]) -> Any:
        raise build_client_error(code, operation, message="refused")

    return respond
