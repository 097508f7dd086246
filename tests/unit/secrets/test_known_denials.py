"""A deployment does not request a secret that it has not granted to its roles."""

from typing import Any

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.secrets.resolve.fetch import SecretLocation, fetch_secrets
from tests.support.memory.memory_aws import build_client_error

ROLES = "arn:aws:iam::111122223333:role/"
SECRETS = tuple(SecretLocation("secretsmanager", "eu-west-1", name) for name in ("shop/db", "shop/api"))
DENIAL = (
    "User: arn:aws:sts::111122223333:assumed-role/scanner/scan is not authorized to perform: "
    "secretsmanager:GetSecretValue on resource: shop/db because no identity-based policy allows the "
    "secretsmanager:GetSecretValue action"
)


@pytest.fixture
def requests(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The services that a deployed function has called. Each call is denied."""
    services = []

    def deny(_clients: Clients, service: str, _region: str) -> Any:
        services.append(service)
        raise build_client_error("AccessDeniedException", message=DENIAL, status=400)

    monkeypatch.setattr(Clients, "retrying_client", deny)
    monkeypatch.setattr(Clients, "account_id", "111122223333")
    monkeypatch.setenv("DRIFTWARDEN_DEPLOYED", "true")
    monkeypatch.setenv("OWN_READER_ARN", ROLES + "fleet")
    monkeypatch.setenv("FLEET_READER_ARN", ROLES + "gate")
    return services


@pytest.mark.parametrize("role", [None, ROLES + "driftwarden-reader", ROLES + "fleet", ROLES + "gate"])
def test_own_role_gets_the_result_of_a_denial_without_a_request(
    requests: list[str], monkeypatch: pytest.MonkeyPatch, role: str | None
) -> None:
    clients = Clients().assume_role(role)
    results = fetch_secrets(clients, SECRETS)
    assert not requests

    monkeypatch.setenv("DRIFTWARDEN_HAS_SECRETS", "true")

    assert fetch_secrets(clients, SECRETS) == results
    assert requests


def test_supplied_role_still_tries(requests: list[str]) -> None:
    fetch_secrets(Clients().assume_role(ROLES + "auditor"), SECRETS)
    assert requests


def test_command_still_tries(requests: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("DRIFTWARDEN_DEPLOYED")
    fetch_secrets(Clients().assume_role(ROLES + "driftwarden-reader"), SECRETS)
    assert requests


def test_parameter_is_still_requested(requests: list[str]) -> None:
    fetch_secrets(Clients(), (SecretLocation("ssm", "eu-west-1", "/shop/db"),))
    assert requests == ["ssm"]
