"""Whether a changed value alerts, for each signal of a deploy, kind of value and severity."""

from copy import deepcopy
from datetime import UTC, datetime, timedelta
from typing import Any, NamedTuple

import pytest

from driftwarden.core.property_paths import replace_value
from tests.support import clock
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.cloudformation.fake import FakeStack
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.tool_estate import ARCHIVE, REGION, MemoryAccount, build_policy, build_queue

pytestmark = pytest.mark.slow

__all__ = ["memory_environment"]

NO_ECHO = {"Ref": "Masked"}
SECRET_ROLE = f"arn:aws:iam::{ACCOUNT}:role/quince9lantern4maple"


class Value(NamedTuple):
    """A resource before and after a deploy, and a value of it that then changes.

    `live` has the values of the resource that its template does not show.
    """

    resource_type: str
    before: dict[str, Any]
    after: dict[str, Any]
    live: dict[tuple[str, ...], Any]
    path: tuple[str, ...]
    changed: Any


def describe_bucket(before: Any, after: Any, field: str, old: Any, new: Any) -> Value:
    templates = [{"BundleId": "small_1_0", "AccessRules": rules} for rules in (before, after)]
    path = ("AccessRules", field)
    return Value("AWS::Lightsail::Bucket", templates[0], templates[1], {path: old}, path, new)


def describe_distribution() -> Value:
    before, after = ({"CacheBehaviorSettings": {"MaximumTTL": seconds}} for seconds in (600, 900))
    path = ("CacheBehaviorSettings", "DefaultTTL")
    return Value("AWS::Lightsail::Distribution", before, after, {path: 60}, path, 90)


def trust(principal: Any) -> dict[str, Any]:
    return build_policy(Principal={"AWS": principal}, Action="sts:AssumeRole")


def describe_role(principal: str) -> Value:
    declared = {"AssumeRolePolicyDocument": trust(NO_ECHO)}
    path = ("AssumeRolePolicyDocument",)
    return Value("AWS::IAM::Role", declared, declared, {path: trust(SECRET_ROLE)}, path, trust(principal))


def describe_log_group(destination: str) -> Value:
    before = {"LogGroupName": "it", "RetentionInDays": 365}
    child = {"filterName": "copy", "filterPattern": "", "destinationArn": destination}
    after = before | {"RetentionInDays": 400}
    return Value("AWS::Logs::LogGroup", before, after, {}, ("SubscriptionFilters",), [child])


PRIVATE, PUBLIC = {"GetObject": "private"}, {"GetObject": "public"}
ALLOW, DENY = {"AllowPublicOverrides": True}, {"AllowPublicOverrides": False}
VALUES = {
    "declared": describe_bucket(PUBLIC | ALLOW, PRIVATE | ALLOW, "AllowPublicOverrides", True, False),
    "declared, critical": describe_bucket(PRIVATE | ALLOW, PRIVATE | DENY, "GetObject", "private", "public"),
    "omitted": describe_distribution(),
    "omitted, critical": describe_bucket(ALLOW, DENY, "GetObject", "private", "public"),
    "unknown": describe_role(f"{SECRET_ROLE}2"),
    "unknown, critical": describe_role("*"),
    "child": describe_log_group(f"arn:aws:lambda:us-east-1:{ACCOUNT}:function:copy"),
    "child, critical": describe_log_group(ARCHIVE),
}
ADOPTED = {
    "no deploy": set(),
    "deploy": {"omitted", "unknown"},
    "failed deploy": {"omitted", "unknown"},
    "failed deletion": set(),
    "rolled-back deploy": {"unknown"},
    "another stack's deploy": set(),
}
"""The values that each signal explains, if they change before the next scan. All others alert."""


class Shop:
    """A scanned stack whose only resource has the `value`."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, value: Value) -> None:
        monkeypatch.setattr(
            "driftwarden.state.ownership.lookup.list_enabled_regions", lambda *_, **__: [REGION]
        )
        monkeypatch.setenv("CONTROL_BUCKET", "control")
        monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key")
        self._account = MemoryAccount(monkeypatch)
        self._account.denies_lookups = True  # Otherwise event history, and not the signal, would decide.
        self._value = value
        self._account.deploy("Shop", It=(value.resource_type, "it", value.before))
        self._deploy(value.before)
        assert self.scan() == []

    def run(self, signal: str) -> None:
        if signal == "deploy":
            self._deploy(self._value.after)
        elif signal == "failed deploy":
            stack = self._deploy(self._value.after)
            stack.add_event("It", self._value.after)
            stack.set_status("UPDATE_FAILED")
        elif signal == "failed deletion":
            stack = self._account.api.stacks["Shop"]
            stack.set_status("DELETE_FAILED")
            stack.rows["It"] |= {"ResourceStatus": "DELETE_FAILED", "LastUpdatedTimestamp": datetime.now(UTC)}
        elif signal == "rolled-back deploy":
            self._deploy(self._value.before).set_status("UPDATE_ROLLBACK_COMPLETE")
        elif signal == "another stack's deploy":
            self._account.deploy("Team", Jobs=build_queue("jobs"))

    def override(self, *entries: str) -> None:
        """Write a `[[severity]]` entry with these keys for each argument."""
        text = "".join(f'[[severity]]\npath = "*"\nreason = "our policy"\n{keys}\n' for keys in entries)
        self._account.objects["ignore.toml"] = text.encode()

    def run_drift(self) -> int:
        return invoke_cli_without_capsys(
            "drift", "Shop", "--source", "cloudformation", "--control-bucket", "control"
        ).status

    def change(self) -> None:
        self._set(self._value.path, self._value.changed)

    def scan(self) -> list[str]:
        """Return the severities of the drift alerts."""
        return [alert["severity"] for alert in self._account.scan("Shop") if alert["kind"] == "drift"]

    @property
    def is_drifted(self) -> bool:
        return bool(self._account.response["exitStatus"] == 1)

    def explain(self) -> str:
        arguments = ("explain", "Shop", "It", "--source", "cloudformation")
        return " ".join(invoke_cli_without_capsys(*arguments).output.split())

    def read_stored_text(self) -> str:
        return b"".join(self._account.objects.values()).decode()

    def _deploy(self, declared: dict[str, Any]) -> FakeStack:
        self._account.resources["it"] = deepcopy(declared)
        for path, live in self._value.live.items():
            self._set(path, live)
        resources = {"It": (self._value.resource_type, "it", declared)}
        return self._account.api.deploy("Shop", resources, parameters={"Masked": "****"})

    def _set(self, path: tuple[str, ...], live: Any) -> None:
        self._account.resources["it"] = replace_value(self._account.resources["it"], path, live)


def check_alert(shop: Shop, name: str) -> None:
    (severity,) = shop.scan()
    assert (severity == "critical") == name.endswith("critical")
    assert (shop.scan(), shop.is_drifted) == ([], True)


@pytest.mark.sampled(9)
@pytest.mark.parametrize("name", VALUES)
@pytest.mark.parametrize("signal", ADOPTED)
def test_change_before_the_next_scan(monkeypatch: pytest.MonkeyPatch, signal: str, name: str) -> None:
    shop = Shop(monkeypatch, VALUES[name])
    shop.run(signal)
    shop.change()
    if name in ADOPTED[signal]:
        assert (shop.scan(), shop.scan(), shop.is_drifted) == ([], [], False)
    else:
        check_alert(shop, name)


CRITICAL, LOW = 'level = "critical"', 'level = "low"'


@pytest.mark.parametrize("name", ["omitted", "unknown"])
@pytest.mark.parametrize("signal", ["deploy", "failed deploy"])
def test_value_that_the_rule_file_makes_critical_alerts(
    monkeypatch: pytest.MonkeyPatch, signal: str, name: str
) -> None:
    shop = Shop(monkeypatch, VALUES[name])
    shop.override(CRITICAL)
    shop.run(signal)
    shop.change()
    assert shop.run_drift() == 1
    assert (shop.scan(), shop.scan(), shop.is_drifted) == (["critical"], [], True)


@pytest.mark.parametrize(
    ("name", "entries", "is_adopted"),
    [
        ("omitted, critical", [LOW], False),
        ("omitted", [CRITICAL, LOW], False),
        ("omitted", [f"{CRITICAL}\nvalue = 90"], False),
        ("omitted", [f"{CRITICAL}\nvalue = 91"], True),
        ("omitted", ['level = "high"'], True),
        ("omitted", [f'{CRITICAL}\nstack = "Team"'], True),
        ("omitted", [f'{CRITICAL}\nrule = "P-SG-ADMIN"'], True),
        ("omitted", [f"{CRITICAL}\nexpires = 2020-01-01"], True),
        ("unknown", [f'{CRITICAL}\nvalue = "*quince9*"'], True),  # Otherwise a rule could guess a secret.
    ],
)
def test_any_matching_critical_entry_prevents_adoption(
    monkeypatch: pytest.MonkeyPatch, name: str, entries: list[str], is_adopted: bool
) -> None:
    shop = Shop(monkeypatch, VALUES[name])
    shop.override(*entries)
    shop.run("deploy")
    shop.change()
    shop.scan()
    assert shop.is_drifted is not is_adopted


@pytest.mark.sampled(6)
@pytest.mark.parametrize("name", VALUES)
@pytest.mark.parametrize("signal", ["deploy", "failed deploy", "failed deletion", "rolled-back deploy"])
def test_change_between_two_later_scans_alerts(
    monkeypatch: pytest.MonkeyPatch, signal: str, name: str
) -> None:
    shop = Shop(monkeypatch, VALUES[name])
    shop.run(signal)
    assert shop.scan() == []
    shop.change()
    check_alert(shop, name)


@pytest.mark.sampled(6)
@pytest.mark.parametrize("name", VALUES)
@pytest.mark.parametrize("signal", ["deploy", "failed deploy", "failed deletion", "rolled-back deploy"])
def test_open_finding_stays_open(monkeypatch: pytest.MonkeyPatch, signal: str, name: str) -> None:
    shop = Shop(monkeypatch, VALUES[name])
    shop.change()
    assert shop.scan()
    shop.run(signal)
    shop.change()
    for _ in range(2):
        assert (shop.scan(), shop.is_drifted) == ([], True)


@pytest.mark.parametrize("name", ["omitted", "unknown"])
def test_edit_in_a_failed_stack_stays_open_after_the_repair(
    monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    shop = Shop(monkeypatch, VALUES[name])
    shop.run("failed deploy")
    shop.scan()
    shop.change()
    assert shop.scan()
    for signal in ("failed deploy", "deploy"):
        shop.run(signal)
        shop.change()
        assert (shop.scan(), shop.is_drifted) == ([], True)


@pytest.mark.parametrize(
    ("name", "reason"),
    [
        ("omitted", "CacheBehaviorSettings.DefaultTTL: adopted. A stack update changed this property"),
        ("unknown", ": adopted. A stack update changed the resource"),
        ("omitted, critical", "AccessRules.GetObject: drift. A stack update changed this property, but"),
    ],
)
def test_explain_prints_the_reason_after_later_scans_and_deploys(
    monkeypatch: pytest.MonkeyPatch, name: str, reason: str
) -> None:
    shop = Shop(monkeypatch, VALUES[name])
    assert "adopted" not in shop.explain()
    shop.run("deploy")
    shop.change()
    shop.scan()
    shop.run("deploy")
    shop.change()
    shop.scan()
    clock.advance(timedelta(hours=1))  # An unknown value is adopted only once CloudTrail can have caught up.
    shop.scan()
    output = shop.explain()
    assert reason in output
    assert "CloudTrail shows" not in output, "the lookup was denied"
    assert "quince9" not in output + shop.read_stored_text()
