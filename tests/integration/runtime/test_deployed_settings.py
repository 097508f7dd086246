"""A request cannot change a deployed setting, or reach a stack that the function does not watch."""

import json
from typing import Any

import pytest

from coordinate_fleet import event as fleet_event
from driftwarden.core.errors import ConfigurationError, StackNotWatched, UsageError
from driftwarden.fleet.settings import SETTINGS_ENV_VAR, ScannerSettings
from runtime.environment import ScannerEnvironment
from runtime.scan_event import ScanEvent, parse_event
from scan_stack.handler import handler
from tests.support.handlers.fleet import ACCOUNTS, OWN_READER_ARN, FleetHarness, build_role_arn
from tests.support.handlers.scanner import ScannerHarness, build_state_key

MEMBER = ACCOUNTS[0]
SHOP = {"stack": "Shop", "region": "us-east-1"}
IN_FLEET = {**SHOP, "fleet": "shops", "account": MEMBER, "source": "cdkd"}
OVERRIDES = {
    "undeclared": "ignore",
    "owner": "nobody",
    "ownerTag": "other",
    "stateBucket": "forged",
    "statePrefix": "forged",
    "roleArn": f"arn:aws:iam::{MEMBER}:role/admin",
    "allowDestroyed": True,
    "scanTarget": "Other",
    "securityHub": False,
    "eventBus": "other",
    "chatTopicArn": "other",
    "hasGate": True,
}


def parse(raw: dict[str, Any]) -> ScanEvent:
    return parse_event(raw, ScannerEnvironment.load())


def test_scanner_without_settings_fails(harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(harness.handlers, "scan", handler)
    with pytest.raises(ConfigurationError, match="neither SCANNER_SETTINGS nor the settings layer"):
        harness.invoke(SHOP | OVERRIDES)


class TestListedStack:
    @pytest.fixture(autouse=True)
    def _deploy(self, harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(harness.handlers, "scan", handler)
        settings = ScannerSettings(
            scan_target="Shop",
            target_region="us-east-1",
            excluded_nested_stacks=["Shop~Own"],
            security_hub=True,
        )
        monkeypatch.setenv(SETTINGS_ENV_VAR, json.dumps({"": settings.model_dump(mode="json")}))

    def test_request_changes_no_setting(self) -> None:
        event = parse({**IN_FLEET, **OVERRIDES, "source": "cloudformation"})
        assert dict(event) == dict(parse(SHOP))
        assert (event.security_hub, event.allow_destroyed, event.account) == (True, False, "")

    @pytest.mark.parametrize(
        "event",
        [
            SHOP | {"touched": [{"logicalId": "Queue", "at": "2026-01-01T00:00:00Z"}]},
            SHOP | {"scheduledTime": "2026-01-01T00:00:00Z"},
            SHOP | {"services": ["sqs.amazonaws.com"]},
            SHOP | {"postponed": 3},
            {"Records": [{"body": json.dumps(SHOP)}]},
        ],
    )
    def test_request_through_an_alias_may_only_name_a_stack(
        self, harness: ScannerHarness, event: dict[str, Any]
    ) -> None:
        with pytest.raises(UsageError, match="only these fields: stack, region"):
            harness.invoke(event, qualifier=":manual")
        assert (harness.stored(), harness.alerts()) == ([], [])

    def test_nested_stack_may_be_destroyed(self) -> None:
        assert parse({**SHOP, "stack": "Shop~Data"}).allow_destroyed

    @pytest.mark.parametrize(
        "change",
        [{"stack": "Other"}, {"stack": "Shop2"}, {"stack": "Shop~Own~Data"}, {"region": "eu-west-1"}],
    )
    def test_other_stack_is_refused(self, harness: ScannerHarness, change: dict[str, str]) -> None:
        with pytest.raises(StackNotWatched):
            harness.invoke(SHOP | change)
        assert (harness.stored(), harness.alerts()) == ([], [])


class TestFleet:
    @pytest.fixture(autouse=True)
    def fleet(self, harness: ScannerHarness, monkeypatch: pytest.MonkeyPatch) -> FleetHarness:
        harness.handlers.fleets["strict"] = {"undeclared": "ignore"}
        monkeypatch.setattr(harness.handlers, "scan", handler)
        monkeypatch.setenv("OWN_READER_ARN", OWN_READER_ARN)
        fleet = FleetHarness(harness)
        fleet.table |= {"include": ["Shop*"], "owner": "team-shop"}
        fleet.event_overrides = {"undeclared": "report", "eventBus": "default"}
        for stack in ("Shop", "Billing"):
            fleet.deploy(MEMBER, stack)
        fleet.run_step("discover")
        return fleet

    def test_request_changes_no_setting(self) -> None:
        event = parse(IN_FLEET | OVERRIDES)
        assert dict(event) == dict(parse(IN_FLEET))
        assert (event.undeclared, event.event_bus, event.security_hub) == ("report", "default", False)
        assert (event.role_arn, event.owner) == (build_role_arn(MEMBER), "team-shop")

    @pytest.mark.parametrize(
        ("change", "error", "message"),
        [
            ({"undeclared": "ignore"}, UsageError, "undeclared: no such field"),
            ({"defaults": {"owner": "nobody"}}, UsageError, "defaults: "),
            ({"fleet": {"name": "unknown"}}, ConfigurationError, "has no fleet 'unknown'"),
            ({"fleet": {}}, ConfigurationError, "has no fleet None"),
        ],
    )
    def test_run_takes_only_deployed_settings(
        self, change: Any, error: type[Exception], message: str
    ) -> None:
        step = {"step": "discover", "run": "one", "started": "", "fleet": {"name": "shops"}, "defaults": {}}
        environment = fleet_event.FleetEnvironment.load()
        assert fleet_event.parse_event(step, environment).settings.undeclared == "report"
        with pytest.raises(error, match=message):
            fleet_event.parse_event(step | change, environment)

    @pytest.mark.parametrize(
        "change",
        [
            {"stack": "Billing"},
            {"account": ACCOUNTS[1]},
            {"source": "cloudformation"},
            {"fleet": "strict"},
            {"fleet": "unknown"},
        ],
    )
    def test_stack_that_the_fleet_did_not_select_is_refused(
        self, harness: ScannerHarness, change: dict[str, str]
    ) -> None:
        before = harness.stored()
        with pytest.raises(StackNotWatched):
            harness.invoke(IN_FLEET | change)
        assert "skipped" in harness.invoke({"Records": [{"body": json.dumps(IN_FLEET | change)}]})
        assert (harness.stored(), harness.alerts()) == (before, [])

    def test_request_without_a_fleet_gets_the_settings_of_its_stack(self) -> None:
        assert dict(parse({**SHOP, **OVERRIDES, "account": MEMBER})) == dict(parse(IN_FLEET))

    def test_cached_inventory_is_replaced_by_the_next_run(self, fleet: FleetHarness) -> None:
        assert parse(IN_FLEET).owner == parse(IN_FLEET).owner == "team-shop"
        fleet.table["owner"] = "team-cart"
        fleet.run_step("discover")
        assert parse(IN_FLEET).owner == "team-cart"

    def test_only_discovery_declares_a_stack_destroyed(self, fleet: FleetHarness) -> None:
        fleet.harness.invoke(IN_FLEET)
        fleet.client(MEMBER, "s3").delete_object(Bucket=f"cdkd-state-{MEMBER}", Key=build_state_key("Shop"))
        assert not parse(IN_FLEET | OVERRIDES).allow_destroyed
        ((request,),) = fleet.list_groups()
        assert fleet.harness.invoke(request)["destroyed"]
