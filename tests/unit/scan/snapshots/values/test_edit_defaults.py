"""A default that appears because of an edit can go away with it."""

from typing import Any

import pytest

from driftwarden.scan.snapshots.storage.document import EditDefault
from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scanners import make_record

GROUP = {"Port": 80, "Protocol": "TCP", "TargetType": "ip"}
TCP = GROUP | {"HealthCheckProtocol": "TCP"}
HTTP = GROUP | {"HealthCheckProtocol": "HTTP", "HealthCheckPath": "/", "Matcher": {"HttpCode": "200-399"}}
OTHER = {"HealthyThresholdCount": 4}


def watch(source: str, declared: dict[str, Any], live: dict[str, Any]) -> WatchedResource:
    watched = WatchedResource(source, make_record("ElasticLoadBalancingV2::TargetGroup", declared), live)
    assert not watched.scan()
    return watched


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize("declared", [TCP, GROUP], ids=["declared", "undeclared"])
def test_undone_edit_leaves_no_finding(source: str, declared: dict[str, Any]) -> None:
    watched = watch(source, declared, TCP)
    assert watched.scan(HTTP) == watched.scan() == ["HealthCheckProtocol"]
    assert watched.scan(TCP) == watched.scan() == []


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize("is_scanned_first", [True, False])
def test_edit_that_outlasted_a_deploy_is_undone(source: str, is_scanned_first: bool) -> None:
    watched = watch(source, TCP, TCP)
    if is_scanned_first:
        watched.scan(HTTP)
    watched.deploy(TCP | OTHER, HTTP | OTHER)
    assert "HealthCheckProtocol" in watched.scan()
    assert watched.scan(TCP | OTHER) == watched.scan() == []

    watched.deploy(TCP, TCP)
    assert not watched.scan()


@pytest.mark.parametrize("source", SOURCES)
def test_edit_is_undone_while_another_stays(source: str) -> None:
    watched = watch(source, TCP | OTHER, TCP | OTHER)
    watched.scan(HTTP | {"HealthyThresholdCount": 9})
    assert watched.scan(TCP | {"HealthyThresholdCount": 9}) == ["HealthyThresholdCount"]


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize("matcher", [{"HttpCode": "200-599"}, {}], ids=["changed", "removed"])
def test_edit_of_the_default_is_found_and_ends_with_the_undo(source: str, matcher: dict[str, str]) -> None:
    watched = watch(source, TCP, TCP)
    watched.scan(HTTP)
    assert any(path.startswith("Matcher") for path in watched.scan(HTTP | {"Matcher": matcher}))
    assert not watched.scan(TCP)


def test_default_that_outlasts_the_edit_stays_expected() -> None:
    watched = watch("cloudformation", TCP, TCP)
    watched.scan(HTTP)
    assert not watched.scan(TCP | {"Matcher": HTTP["Matcher"]})
    assert watched.scan(TCP)


def test_default_that_appeared_without_an_edit_stays_expected() -> None:
    watched = watch("cloudformation", TCP | OTHER, TCP | OTHER)
    matcher = {"Matcher": HTTP["Matcher"]}
    assert not watched.scan(TCP | OTHER | matcher)
    watched.scan(TCP | matcher | {"HealthyThresholdCount": 9})
    assert watched.scan(TCP | OTHER)


def test_default_that_a_deploy_has_declared_must_stay() -> None:
    watched = watch("cdkd", TCP, TCP)
    watched.scan(HTTP)
    watched.deploy(TCP | {"HealthCheckPath": "/"}, HTTP)
    watched.scan()
    assert watched.scan(TCP) == ["HealthCheckPath"]


def test_earlier_value_that_a_deploy_has_made_secret_is_not_kept() -> None:
    secret = "/Blue7-Harbor-Quartz-91"
    watched = watch("cloudformation", TCP, TCP)
    watched.scan(HTTP)
    assert watched.snapshot
    default = EditDefault(path=("HealthCheckPath",), before=secret, edits=(("HealthCheckProtocol",),))
    watched.snapshot = watched.snapshot.model_copy(update={"edit_defaults": (default,)})

    declared = TCP | {"HealthCheckPath": "{{resolve:secretsmanager:health}}"}
    watched.deploy(declared, HTTP | {"HealthCheckPath": secret})
    watched.scan()
    assert secret not in watched.snapshot.model_dump_json()
