"""A visible value is accepted, and a later stack update makes it secret. The history must then forget it."""

import json
from typing import Any

import pytest

from tests.support.memory import commands
from tests.support.memory.cloudtrail_fleet import CloudTrailFleet
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.memory_fleet import Alert
from tests.support.memory.tool_estate import MemoryAccount, Resource

__all__ = ["memory_environment"]

PLANTED = "plum7.example.com"
"""A host name is not hidden, so messages quote it."""
REFERENCE = "{{resolve:ssm-secure:host}}"


def build_function(upstream: Any) -> Resource:
    return "AWS::Lambda::Function", "api", {"Environment": {"Variables": {"UPSTREAM": upstream}}}


class Api:
    """A stack with a function whose variable was edited to `PLANTED`, and then accepted."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.account = MemoryAccount(monkeypatch)
        self.fleet = CloudTrailFleet(self.account, monkeypatch, has_events=False)
        self.account.deploy("Api", Function=build_function("info"))
        self.scan()
        self.set_live(PLANTED)
        (alert,) = self.scan()
        result = commands.run("accept", alert["findings"][0]["id"], "--reason", "it must stay", "--yes")
        assert result.status == 0, result.output
        self.scan()
        (self.key,) = (key for key in self.account.objects if key.startswith("findings/"))

    def scan(self) -> list[Alert]:
        self.fleet.wait(1)
        self.account.scan("Api")
        return self.fleet.receive_alerts()

    def set_live(self, value: str) -> None:
        self.account.get("Api", "Function")["Environment"]["Variables"]["UPSTREAM"] = value

    def declare(self, upstream: Any) -> None:
        self.fleet.wait(0.5)
        self.account.api.deploy("Api", {"Function": build_function(upstream)}, parameters={"Host": "****"})

    def store_whole_notice(self) -> None:
        """Give the active notice the message that releases up to 0.18.0 stored."""
        history = json.loads(self.account.objects[self.key])
        (notice,) = history["activeNotices"]
        notice["message"] = f'A medium finding on Function is accepted by ann: "info" -> "{PLANTED}"'
        self.account.objects[self.key] = json.dumps(history).encode()


@pytest.fixture
def api(monkeypatch: pytest.MonkeyPatch, memory_environment: None) -> Api:
    return Api(monkeypatch)


@pytest.mark.parametrize("is_upgraded", [False, True])
@pytest.mark.parametrize("live", [PLANTED, "info"], ids=["still live", "overwritten"])
@pytest.mark.parametrize("secret", [{"Ref": "Host"}, REFERENCE], ids=["NoEcho", "reference"])
def test_next_scan_stores_and_sends_nothing_with_the_value(
    api: Api, secret: Any, live: str, is_upgraded: bool
) -> None:
    if is_upgraded:
        api.store_whole_notice()
    api.declare(secret)
    api.set_live(live)
    before = dict(api.account.objects)

    assert PLANTED not in json.dumps(api.scan())

    written = {key: body for key, body in api.account.objects.items() if before.get(key) != body}
    assert api.key in written
    assert [key for key, body in written.items() if PLANTED.encode() in body] == []
    assert api.scan() == []


def test_upgrade_does_not_announce_the_acceptance_again(api: Api) -> None:
    api.store_whole_notice()
    assert api.scan() + api.scan() == []
    (notice,) = json.loads(api.account.objects[api.key])["activeNotices"]
    assert notice["message"] == ""
