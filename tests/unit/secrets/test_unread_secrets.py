"""A copy of a secret stays masked if the scan has not compared the resource that has the secret."""

import json
from datetime import UTC, datetime
from typing import Any

import pytest

from tests.support.memory.fixtures import memory_environment
from tests.support.memory.tool_estate import MemoryAccount, build_queue

__all__ = ["memory_environment"]

SECRET = "maple-lantern-4417"
NOTE = "owned-by-the-billing-team"


class Shop(MemoryAccount):
    """A function has a NoEcho variable, and a queue's tags can have any text."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        super().__init__(monkeypatch)
        monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key")
        self.deploy_secret(SECRET)

    def deploy_secret(self, secret: str) -> None:
        function = (
            "AWS::Lambda::Function",
            "till",
            {"Environment": {"Variables": {"HOST": {"Ref": "Host"}}}},
        )
        resources = {"Till": function, "Orders": build_queue("orders")}
        self.deploy("Shop", **resources)
        self.api.deploy("Shop", resources, parameters={"Host": "****"})
        self.get("Shop", "Till")["Environment"]["Variables"]["HOST"] = secret

    def tag_queue(self, **tags: str) -> None:
        self.get("Shop", "Orders")["tags"] = tags

    def scan_twice(self, **event: Any) -> str:
        outputs = []
        for _ in range(2):
            outputs += [json.dumps(self.scan("Shop", **event))]
            outputs += [body.decode(errors="replace") for body in self.objects.values()]
        return "\n".join(outputs)

    def _read(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        if operation == "GetSecretValue":
            return {"SecretString": SECRET, "Name": request["SecretId"]}
        return super()._read(operation, request)


@pytest.fixture
def shop(monkeypatch: pytest.MonkeyPatch) -> Shop:
    return Shop(monkeypatch)


@pytest.mark.parametrize("is_partial", [False, True])
def test_copy_is_masked_if_the_first_read_of_the_secret_fails(shop: Shop, is_partial: bool) -> None:
    shop.fault = "GetFunction"
    shop.tag_queue(copy=SECRET)
    touched = [{"logicalId": "Orders", "at": datetime.now(UTC).isoformat()}] * is_partial

    outputs = shop.scan_twice(touched=touched)

    assert "Tags.copy" in outputs
    assert SECRET not in outputs


def test_other_texts_are_shown_once_the_secret_has_a_hash(shop: Shop) -> None:
    shop.scan("Shop")
    shop.fault = "GetFunction"
    shop.tag_queue(copy=SECRET, note=NOTE)

    outputs = shop.scan_twice()

    assert NOTE in outputs
    assert SECRET not in outputs


def test_hash_from_before_a_deploy_is_not_enough(shop: Shop) -> None:
    shop.scan("Shop")
    shop.deploy_secret("quince-harbor-9052")
    shop.fault = "GetFunction"
    shop.tag_queue(copy="quince-harbor-9052")

    assert "quince-harbor-9052" not in shop.scan_twice()


def test_failed_read_of_a_write_only_password_masks_nothing_else(shop: Shop) -> None:
    user = ("AWS::IAM::User", "ann", {"LoginProfile": {"Password": {"Ref": "Password"}}})
    shop.api.deploy("Shop", {"Ann": user, "Orders": build_queue("orders")}, parameters={"Password": "****"})
    shop.fault = "GetUser"
    shop.tag_queue(note=NOTE)

    assert NOTE in shop.scan_twice()


def test_snapshot_has_no_copy_of_a_secret_that_no_comparison_needs(shop: Shop) -> None:
    declared = {"MasterUserPassword": "{{resolve:secretsmanager:db}}"}
    shop.deploy("Shop", Data=("AWS::Lightsail::Database", "data", declared))
    shop.resources["data"] = {"MasterDatabaseName": SECRET}

    outputs = shop.scan_twice()

    assert "MasterDatabaseName" in outputs
    assert SECRET not in outputs
