"""The scanner's alerts about a value that the template does not determine."""

from collections.abc import Callable
from typing import Any

import pytest

from tests.support.cloudformation.account import REGION, UNKNOWN_VALUE, Account, get_states


def test_unknown_value_is_quiet_until_it_is_edited_and_then_resolves(
    account: Account, run_scanner: Callable[[], Any]
) -> None:
    account.deploy_queue({"VisibilityTimeout": UNKNOWN_VALUE})
    states = []
    for seconds in (30, 30, 5, 30):
        account.set_timeout(seconds)
        run_scanner()
        states.append(get_states(account))
    assert states == [[], [], ["new"], ["resolved"]]


def test_field_in_a_list_element_alerts_once_and_can_be_accepted(
    account: Account, run_scanner: Callable[[], Any]
) -> None:
    events, target = (
        account.client("events"),
        {"Id": "jobs", "Arn": f"arn:aws:sqs:{REGION}:123456789012:jobs"},
    )
    events.put_rule(Name="nightly", ScheduleExpression="rate(1 day)")

    def scan(**fields: Any) -> tuple[int, list[str]]:
        events.put_targets(Rule="nightly", Targets=[target | fields])
        return len(run_scanner()), get_states(account)

    def deploy() -> None:
        properties = {"ScheduleExpression": "rate(1 day)", "Targets": [target]}
        account.cfn.deploy("Shop", {"Rule": ("AWS::Events::Rule", "nightly", properties)})

    edit = {"RetryPolicy": {"MaximumRetryAttempts": 0}}
    deploy()
    assert (scan(), scan(**edit)) == ((0, []), (1, ["new"]))
    deploy()
    assert (scan(**edit), scan()) == ((0, ["persisting"]), (1, ["resolved"]))
    scan(**edit)
    assert account.run("drift", "Shop", "--accept", "--yes").status == 0
    assert scan(**edit)[1] == ["accepted"]


@pytest.mark.parametrize(
    ("has_hash", "others", "value", "expected"),
    [
        (True, {"MODE": "a"}, "Blue7-Harbor", "resolved"),
        (True, {}, "Blue7-Harbor", "resolved"),
        (True, {"MODE": "a"}, "Red4-Quarry", "changed"),
        (False, {"MODE": "a"}, "Red4-Quarry", "changed"),
    ],
)
def test_deleted_secret_is_resolved_only_by_its_earlier_value(
    account: Account,
    run_scanner: Callable[[], Any],
    monkeypatch: pytest.MonkeyPatch,
    others: dict[str, str],
    value: str,
    expected: str,
    *,
    has_hash: bool,
) -> None:
    def scan(**variables: str) -> list[str]:
        account.client("lambda").update_function_configuration(
            FunctionName="worker", Environment={"Variables": others | variables}
        )
        run_scanner()
        return get_states(account)

    monkeypatch.setenv("SNAPSHOT_KEY_ARN", account.client("kms").create_key()["KeyMetadata"]["Arn"])
    account.deploy_function(others | {"UPSTREAM": {"Ref": "Value"}}, others, parameters={"Value": "****"})
    assert not (has_hash and scan(UPSTREAM="Blue7-Harbor"))
    assert (scan(), scan(UPSTREAM=value)) == (["new"], [expected])
