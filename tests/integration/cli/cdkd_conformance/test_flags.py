"""Stack selection and connection flags."""

import threading

import boto3
import pytest

from tests.support.cli.cdkd_account import (
    REGION,
    Account,
    create_queue,
    put_state,
)


def list_selected(account: Account, *arguments: str) -> list[str]:
    return [f"{r['stack']}/{r['region']}" for r in account.drift("--json", *arguments).reports]


def test_the_only_stack_is_selected_by_default(account: Account) -> None:
    put_state({})
    assert list_selected(account) == ["Shop/us-east-1"]


def test_stack_without_resources_is_incomplete_only_with_strict(account: Account) -> None:
    put_state({})
    assert (account.drift().status, account.drift("--strict").status) == (0, 2)


def test_several_stacks_require_names_or_all(account: Account) -> None:
    names = ("Api", "Shop", "Web")
    for name in names:
        put_state({}, f"cdkd/{name}/{REGION}/state.json")
    result = account.drift()
    assert result.status == 1
    assert all(name in result.err for name in names)
    assert list_selected(account, "Api", "Web") == ["Api/us-east-1", "Web/us-east-1"]
    assert list_selected(account, "--all") == [f"{name}/us-east-1" for name in names]


def test_stack_region_disambiguates(account: Account) -> None:
    put_state({})
    put_state({}, "cdkd/Shop/eu-west-1/state.json")
    assert account.drift("Shop").status == 1
    assert list_selected(account, "Shop", "--stack-region", "eu-west-1") == ["Shop/eu-west-1"]


def test_state_bucket_and_prefix_locate_the_state(account: Account) -> None:
    boto3.client("s3").create_bucket(Bucket="other")
    put_state({}, f"team/Api/{REGION}/state.json", "other")
    assert list_selected(account, "--state-bucket", "other", "--state-prefix", "team") == ["Api/us-east-1"]


@pytest.mark.parametrize("from_environment", [False, True])
def test_role_is_assumed_without_polluting_stdout(account: Account, from_environment: bool) -> None:
    role = "arn:aws:iam::123456789012:role/reader"
    put_state({})
    if from_environment:
        account.monkeypatch.setenv("CDKD_ROLE_ARN", role)
    assert list_selected(account, *(() if from_environment else ("--role-arn", role)))
    assert {params["RoleArn"] for name, params in account.calls if name == "AssumeRole"} == {role}


def test_deprecated_region_is_honoured(account: Account) -> None:
    put_state({})
    account.monkeypatch.setenv("AWS_REGION", "not a region")
    assert account.drift().status == 1
    result = account.drift("--region", REGION)
    assert result.status == 0
    assert "--region is deprecated" in result.err


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("Missing", "Missing"),
        ("--unknown", "--unknown"),
        ("--accept --revert", "mutually exclusive"),
        ("--revert --concurrency 0", "--concurrency"),
        ("--profile missing", "missing"),
        ("--state-bucket missing", "missing"),
    ],
)
def test_errors_exit_1_and_go_to_stderr(account: Account, arguments: str, message: str) -> None:
    put_state({})
    result = account.drift("--json", *arguments.split())
    assert (result.status, result.out) == (1, "")
    assert message in result.err


@pytest.mark.parametrize("arguments", [(), ("--all",)])
def test_empty_state_bucket_exits_1(account: Account, arguments: tuple[str, ...]) -> None:
    assert account.drift(*arguments).status == 1


@pytest.mark.parametrize(("arguments", "limit"), [((), 4), (("--concurrency", "2"), 2)])
def test_concurrency_sets_the_parallel_updates(
    account: Account, arguments: tuple[str, ...], limit: int
) -> None:
    put_state({f"Q{n}": create_queue(f"q{n}", {"DelaySeconds": 5}, {}) for n in range(2 * limit)})
    barrier, threads = threading.Barrier(limit), set()

    def wait_for_others() -> None:
        threads.add(threading.get_ident())
        barrier.wait(60)

    account.hooks["SetQueueAttributes"] = wait_for_others
    assert account.drift("--revert", "-y", *arguments).status == 0
    assert len(threads) == limit
