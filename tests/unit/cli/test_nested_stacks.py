"""Tests for the selection of nested stacks."""

import pytest

from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.fleet.discovery.sources import StateSource
from tests.support.cli.stacks import REGION, CliRunner, build_queue_state, create_queue, put_state

FAMILY = ["Shop", "Shop~Data", "Shop~Data~Queues"]


@pytest.fixture
def family(aws: None) -> None:
    put_state(FAMILY[0], {})
    put_state(FAMILY[1], {})
    put_state(FAMILY[2], {"Queue": build_queue_state(create_queue("orders"), VisibilityTimeout=60)})


def test_a_stack_includes_its_descendants_once(run: CliRunner, family: None) -> None:
    def scan(*names: str) -> list[str]:
        return [report["stack"] for report in run("drift", *names, "--json").reports]

    assert scan() == FAMILY
    put_state("Shopping", {})
    put_state("Shop~Data~Far", {}, region="eu-west-1")
    assert scan("Shop") == scan("Shop", "Shop~Data") == FAMILY
    assert scan("Shop~Data") == FAMILY[1:]


def test_permissions_and_reverts_cover_nested_stacks(run: CliRunner, family: None) -> None:
    assert "sqs:GetQueueAttributes" in run("permissions", "Shop").out
    assert run("drift", "Shop").status == 1
    assert run("drift", "Shop", "--revert", "--yes").status == 0
    assert run("drift", FAMILY[2]).status == 0


def test_fleet_patterns_and_owners_apply_to_descendants() -> None:
    source = StateSource(
        state_prefix="cdkd", include=(("Shop", "*"),), owners=(("Shop", "retail"),), kind=SourceKind.CDKD
    )
    names = [*FAMILY, "Shop~Web", "Shopping"]
    assert [name for name in names if source.includes(StackRef(name, REGION, SourceKind.CDKD))] == [
        *FAMILY,
        "Shop~Web",
    ]
    assert source.get_owner("Shop~Web") == "retail"


def test_why_finds_the_resource_in_a_nested_stack(run: CliRunner, family: None) -> None:
    assert "VisibilityTimeout: drift" in run("explain", "Shop", "Queue", "--verbose").out
    put_state(FAMILY[1], {"Queue": build_queue_state(create_queue("returns"))})
    assert ", ".join(FAMILY[1:]) in run("explain", "Shop", "Queue", "--verbose").output
