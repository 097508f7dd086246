"""The role sessions of cross-account scans."""

from collections.abc import Callable
from typing import Any

import pytest
from botocore.client import BaseClient

from driftwarden.aws.clients import EXTERNAL_ID_ENV_VAR, Clients, get_default_clients
from driftwarden.core.errors import ConfigurationError
from driftwarden.core.stacks import SourceKind
from runtime.scan_event import ScanEvent
from scan_stack.session import create_scan_clients
from tests.support.handlers.scanner import ScannerHarness
from tests.support.memory.memory_aws import build_client_error

ROLE = "arn:aws:iam::444455556666:role/driftwarden-reader"
EVENT = ScanEvent.from_request({"stack": "Shop", "region": "us-east-1", "roleArn": ROLE})
AssumeRoleCalls = list[dict[str, Any]]


@pytest.fixture
def assume_role_calls(harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch) -> AssumeRoleCalls:
    """Record the parameters of sts:AssumeRole calls."""
    assert harness
    return _record_assume_role(monkeypatch, lambda _: "")


def _record_assume_role(
    monkeypatch: pytest.MonkeyPatch, get_error_code: Callable[[dict[str, Any]], str]
) -> AssumeRoleCalls:
    requested: AssumeRoleCalls = []
    real = BaseClient._make_api_call

    def call(client: Any, operation: str, parameters: dict[str, Any]) -> Any:
        if operation == "AssumeRole":
            requested.append(parameters)
            if code := get_error_code(parameters):
                raise build_client_error(code, operation, message="no")
        return real(client, operation, parameters)

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    return requested


@pytest.mark.parametrize("source", list(SourceKind))
def test_scan_session_is_named_after_the_stack_and_has_no_policy(
    assume_role_calls: AssumeRoleCalls, monkeypatch: pytest.MonkeyPatch, source: SourceKind
) -> None:
    monkeypatch.setenv(EXTERNAL_ID_ENV_VAR, "watch-42")
    assert create_scan_clients(EVENT.model_copy(update={"source": source})).account_id
    assert assume_role_calls == [
        {"RoleArn": ROLE, "RoleSessionName": "driftwarden-scan-Shop", "ExternalId": "watch-42"}
    ]


def test_same_account_assumes_no_role(assume_role_calls: AssumeRoleCalls) -> None:
    event = EVENT.model_copy(update={"role_arn": None})
    assert create_scan_clients(event).account_id
    assert assume_role_calls == []


def test_same_account_and_region_reuses_default_clients(assume_role_calls: AssumeRoleCalls) -> None:
    own = get_default_clients()
    local_event = EVENT.model_copy(update={"role_arn": None, "region": own.region})
    assert create_scan_clients(local_event) is own
    remote = create_scan_clients(local_event.model_copy(update={"region": "eu-north-1"}))
    assert remote.region == "eu-north-1"
    assert remote.retrying_client("sqs") is own.retrying_client("sqs", "eu-north-1")
    assert create_scan_clients(EVENT) is not own


def test_assume_role_error_names_role(harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    assert harness
    _record_assume_role(monkeypatch, lambda _: "AccessDenied")
    with pytest.raises(ConfigurationError, match=r"role/driftwarden-reader could not be assumed"):
        create_scan_clients(EVENT).retrying_client("sqs")


@pytest.mark.usefixtures("harness")
def test_role_is_assumed_in_the_callers_region(monkeypatch: pytest.MonkeyPatch) -> None:
    regions = []
    send = BaseClient._make_api_call

    def call(client: Any, operation: str, parameters: dict[str, Any]) -> Any:
        regions.append((operation, client.meta.region_name))
        return send(client, operation, parameters)

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    monkeypatch.setenv("AWS_REGION", "eu-west-1")
    Clients(region="eu-south-1").assume_role(ROLE).retrying_client("sqs").list_queues()
    assert regions == [("AssumeRole", "eu-west-1"), ("ListQueues", "eu-south-1")]
