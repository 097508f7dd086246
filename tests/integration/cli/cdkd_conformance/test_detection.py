"""Exit codes, JSON and text of a run without `--accept` or `--revert`."""

import json
from typing import Any

import pytest

from tests.support.cli.cdkd_account import (
    QUEUE,
    REGION,
    SECRET,
    SSM_SECURE,
    Account,
    Row,
    create_queue,
    create_stage,
    deploy,
    put_state,
)


@pytest.mark.parametrize(
    ("outcomes", "status", "passes_gate"),
    [
        ("clean", 0, True),
        ("notSupported skipped", 0, True),
        ("unresolvedToken", 0, False),
        ("drifted", 1, False),
        ("deleted", 1, False),
        ("drifted refused readFailed", 1, False),
        ("clean refused", 2, False),
        ("readFailed unresolvedToken", 2, False),
    ],
)
def test_exit_code_and_ci_gate(account: Account, outcomes: str, status: int, passes_gate: bool) -> None:
    deploy(account, *outcomes.split())
    result = account.drift("--all", "--json")
    assert result.status == status
    assert all(r["drifted"] == [] and r["notCompared"] == [] for r in result.reports) is passes_gate
    assert account.writes == []


def test_drift_outranks_another_stacks_incomplete_comparison(account: Account) -> None:
    put_state(deploy(account, "refused"), f"cdkd/Web/{REGION}/state.json")
    deploy(account, "drifted")
    assert account.drift("--all").status == 1


def test_json_shape(account: Account) -> None:
    rows = deploy(
        account, "clean", "drifted", "deleted", "notSupported", "readFailed", "refused", "unresolvedToken"
    )

    def build_entry(name: str, **fields: Any) -> Row:
        return {"logicalId": name, "type": rows[name]["resourceType"], **fields}

    change = {"path": "DelaySeconds", "stateValue": 5, "awsValue": 9}
    causes = {"deleted": False, "readFailed": False, "refused": True, "unresolvedToken": True}
    expected = {
        "stack": "Shop",
        "region": REGION,
        "drifted": [build_entry("drifted", changes=[change], referencesUnresolved=False)],
        "deleted": [build_entry("deleted")],
        "clean": [build_entry("clean", referencesUnresolved=False)],
        "notSupported": [build_entry("notSupported")],
        "notCompared": [build_entry(c, cause=c, referencesUnresolved=flag) for c, flag in causes.items()],
    }
    (report,) = account.drift("--json").reports
    assert {name: report[name] for name in expected} == expected


def test_other_formats_list_a_deleted_resource_once(account: Account) -> None:
    deploy(account, "deleted")
    lines = account.drift("--format", "jsonl").out.splitlines()
    assert [json.loads(line)["kind"] for line in lines] == ["deleted"]


def test_partly_compared_drift_is_in_both_groups(account: Account) -> None:
    put_state({"Stage": create_stage({"db": SSM_SECURE}, {"db": SECRET}, drifted=True)})
    (report,) = account.drift("--json").reports
    for group in ("drifted", "notCompared"):
        assert [(e["logicalId"], e["referencesUnresolved"]) for e in report[group]] == [("Stage", True)]


@pytest.mark.parametrize(
    ("outcomes", "texts"),
    [
        ("drifted", [f"~ drifted ({QUEUE})", "+/- DelaySeconds: 5 -> 9"]),
        (
            "notSupported",
            ["? notSupported (", "⚠", "NOTHING was compared — 0 of 1 resource checked (1 unsupported)"],
        ),
        ("skipped", ["⚠", "no drift detected, but NOTHING was compared"]),
        ("clean notSupported", ["1 resource checked, 1 unsupported"]),
        (
            "clean refused unresolvedToken notSupported",
            [
                "1 resource only PARTIALLY compared",
                "1 of 3 resources fully checked (2 only partially compared), 1 unsupported",
            ],
        ),
        ("refused readFailed", ["NOT fully compared — 1 not compared AT ALL", "[refused]", "[readFailed]"]),
    ],
)
def test_text_report_is_the_only_output(account: Account, outcomes: str, texts: list[str]) -> None:
    deploy(account, *outcomes.split())
    result = account.drift()
    assert [text for text in texts if text not in result.out] == []
    assert "✓" not in result.out
    assert result.err == ""


def test_clean_resources_are_counted_but_not_listed(account: Account) -> None:
    deploy(account, "clean")
    assert account.drift().out == "✓ Shop (us-east-1): no drift detected — 1 resource checked\n"


@pytest.mark.parametrize(
    ("captured", "live", "status"),
    [
        pytest.param({"DelaySeconds": 0}, {"DelaySeconds": 9}, 1, id="captured value"),
        pytest.param({"Tags": []}, {"Tags": {"team": "a"}}, 0, id="captured empty"),
        pytest.param({}, {"DelaySeconds": 9}, 0, id="not captured"),
        pytest.param(None, {"DelaySeconds": 9}, 0, id="no capture"),
    ],
)
def test_undeclared_property_is_drift_only_if_captured(
    account: Account, captured: Row | None, live: Row, status: int
) -> None:
    row = create_queue("orders", captured or {}, live, observed=captured is not None)
    put_state({"Queue": row | {"properties": {}}})
    assert account.drift().status == status


def test_aws_tags_are_not_drift(account: Account) -> None:
    put_state({"Queue": create_queue("orders", {"Tags": []}, {"Tags": {"aws:cdk:path": "Shop/Queue"}})})
    assert account.drift().status == 0
