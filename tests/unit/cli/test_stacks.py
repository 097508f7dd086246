"""Stack listings and stack name patterns."""

import re

import pytest

from tests.support.cli.stacks import CliRunner, build_queue_state, create_queue, put_state


@pytest.fixture(autouse=True)
def three_stacks(aws: None) -> None:
    for name in ("Shop-web", "Shop-api", "Billing"):
        put_state(name, {"Queue": build_queue_state(create_queue(name))})


def test_status_without_a_deployment_lists_the_stacks_as_unwatched(run: CliRunner) -> None:
    result = run("status", "Shop-*")
    assert (result.status, "`driftwarden drift --all`" in result.err) == (1, True)
    assert re.findall(r"not watched .* (Shop-\w+|Billing)", result.out) == ["Shop-api", "Shop-web"]
    assert "nothing is known about drift" in result.out


def test_reports_follow_argument_order(run: CliRunner) -> None:
    result = run("drift", "Shop-web", "B*", "Shop-*", "--json")
    assert [report["stack"] for report in result.reports] == ["Shop-web", "Billing", "Shop-api"]


def test_read_rejects_ambiguous_pattern(run: CliRunner) -> None:
    result = run("explain", "Shop-*", "Queue", "--json")
    assert result.status == 1
    assert "Shop-* matches 2 stacks. Specify one of them." in result.err
    assert run("explain", "Bill*", "Queue", "--json").status == 0


def test_unknown_resource_suggestions_are_limited(run: CliRunner) -> None:
    resources = {f"Resource{number:03}": build_queue_state("q") for number in range(40)} | {
        "Invoices": build_queue_state("q")
    }
    put_state("Large", resources)
    assert (
        "Large has no resource invoice. Did you mean: Invoices?"
        in run("explain", "Large", "invoice", "--json").err
    )
    assert "It has: Invoices, Resource000" in run("explain", "Large", "zzz", "--json").err
    assert "and 36 more." in run("explain", "Large", "zzz", "--json").err
