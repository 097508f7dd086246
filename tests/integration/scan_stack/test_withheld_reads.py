"""A read that the default role lacks on purpose is announced once. Any other denial is an incomplete scan."""

import json
from collections.abc import Callable
from typing import Any

import pytest
from botocore.client import BaseClient

from driftwarden.aws.data_actions import is_data_action
from tests.support.cloudformation.account import Account, get_states
from tests.support.memory.memory_aws import build_client_error

Scanner = Callable[..., list[Any]]
SECRET = "planted-Blue7-Harbor"


@pytest.fixture
def errors(account: Account, monkeypatch: pytest.MonkeyPatch) -> dict[str, str]:
    """`GetResource` is the message of a denial, and `GetFunction` the code that hides the variables."""
    injected: dict[str, str] = {}
    original = BaseClient._make_api_call

    def call(client: Any, operation: str, params: Any) -> Any:
        if operation == "GetResource":
            raise build_client_error("AccessDeniedException", operation, message=injected[operation])
        response = original(client, operation, params)
        if operation in injected:
            response["Configuration"]["Environment"] = {"Error": {"ErrorCode": injected[operation]}}
        return response

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    return injected


def list_kinds(alerts: list[Any]) -> list[tuple[str, str]]:
    assert SECRET not in json.dumps(alerts)
    return [(alert["kind"], alert["severity"]) for alert in alerts]


def get_exit_status(account: Account) -> Any:
    stored = account.client("s3").get_object(
        Bucket="reports", Key="latest/123456789012/us-east-1/cfn.Shop.json"
    )
    return json.load(stored["Body"])["exitStatus"]


@pytest.mark.parametrize(
    ("message", "alert", "status"),
    [
        ("not authorized to perform: cognito-idp:AdminGetUser", ("notice", "medium"), 0),
        (f"Access denied for password={SECRET}", ("notice", "medium"), 0),
        ("not authorized to perform: cloudformation:GetResource", ("incomplete", "high"), 2),
    ],
)
def test_denied_cognito_user(
    account: Account, run_scanner: Scanner, errors: dict[str, str], message: str, alert: Any, status: int
) -> None:
    errors["GetResource"] = message
    user = ("AWS::Cognito::UserPoolUser", "ann", {"UserPoolId": "us-east-1_a", "Username": "ann"})
    account.cfn.deploy("Shop", {"Ann": user})
    assert list_kinds(run_scanner()) == [alert]
    account.cfn.deploy("Shop", {"Ann": user})
    assert run_scanner() == []
    assert get_exit_status(account) == status
    assert account.run("drift", "Shop").status == 2


@pytest.mark.parametrize(
    ("code", "alert", "status"),
    [("AccessDeniedException", ("notice", "medium"), 0), ("KMSDisabledException", ("incomplete", "high"), 2)],
)
def test_encrypted_variables(
    account: Account, run_scanner: Scanner, errors: dict[str, str], code: str, alert: Any, status: int
) -> None:
    account.deploy_function({"MODE": "a"}, {"MODE": "a"})
    errors["GetFunction"] = code
    assert list_kinds(run_scanner() + run_scanner()) == [alert]
    assert get_exit_status(account) == status
    assert account.run("drift", "Shop").status == 2


def test_variables_that_become_unreadable_alert_and_keep_their_finding(
    account: Account, run_scanner: Scanner, errors: dict[str, str]
) -> None:
    account.deploy_function({"MODE": "a"}, {"MODE": "b"})
    run_scanner()
    errors["GetFunction"] = "AccessDeniedException"
    assert list_kinds(run_scanner() + run_scanner()) == [("notice", "high")]
    assert get_states(account) == ["unknown"]


def test_data_action_is_recognized_in_any_case() -> None:
    assert is_data_action("s3:getObject")
    assert is_data_action("cognito-idp:adminGetUser")
