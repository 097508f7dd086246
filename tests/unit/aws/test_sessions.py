"""Assumed-role sessions."""

import os
import threading
from datetime import UTC, datetime, timedelta
from functools import partial, partialmethod
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from botocore.client import BaseClient
from botocore.credentials import AssumeRoleProvider
from moto import mock_aws

from driftwarden.aws.clients import Clients
from driftwarden.aws.sessions import create_session, fetch_role_credentials
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import DriftwardenError
from tests.support.cli.runner import use_fake_credentials

ROLE = "arn:aws:iam::111122223333:role/reader"
OPTIONS = {"RoleSessionName": "scan", "Policy": "{}", "ExternalId": "external"}


def test_expiring_credentials_are_refreshed_with_the_same_session_policy(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    requests: list[dict[str, Any]] = []

    def respond(_client: Any, _operation: str, params: dict[str, Any]) -> dict[str, Any]:
        requests.append(params)
        lifetime = timedelta(minutes=1 if len(requests) == 1 else 60)
        keys = {"AccessKeyId": f"key-{len(requests)}", "SecretAccessKey": "s", "SessionToken": "t"}
        return {
            "Credentials": {**keys, "Expiration": datetime.now(UTC) + lifetime},
            "AssumedRoleUser": {"Arn": ROLE},
        }

    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "test")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "test")
    monkeypatch.setattr(BaseClient, "_make_api_call", respond)
    caller = create_session(None)
    credentials = fetch_role_credentials(caller, lambda: caller.client("sts", "eu-west-1"), ROLE, OPTIONS)
    session = create_session(None, credentials)

    assert [session.get_credentials().access_key for _ in range(2)] == ["key-2", "key-2"]
    assert requests == [{"RoleArn": ROLE, **OPTIONS}] * 2


def test_roles_keep_the_profile_and_share_its_mfa_code(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    (config := tmp_path / "config").write_text(
        "[default]\nendpoint_url = https://default.example\n"
        "[profile keys]\naws_access_key_id = test\naws_secret_access_key = test\n"
        f"[profile corp]\nsource_profile = keys\nrole_arn = {ROLE}\nmfa_serial = arn:aws:iam::1:mfa/kim\n"
        "endpoint_url = https://corp.example\nca_bundle = corp.pem\n"
    )
    for name in [name for name in os.environ if name.startswith("AWS_") or name.endswith("_CA_BUNDLE")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("AWS_CONFIG_FILE", str(config))
    prompt = Mock(return_value="123456")
    monkeypatch.setattr(
        AssumeRoleProvider, "__init__", partialmethod(AssumeRoleProvider.__init__, prompter=prompt)
    )
    keys = {"AccessKeyId": "k", "SecretAccessKey": "s", "SessionToken": "t"}
    response = {"Credentials": {**keys, "Expiration": datetime.now(UTC) + timedelta(hours=1)}}
    monkeypatch.setattr(BaseClient, "_make_api_call", lambda *_: response)

    own = Clients(profile="corp")
    for name in ("first", "second"):
        client = own.assume_role(ROLE, session_name=name).retrying_client("sts")
        assert client.meta.endpoint_url == "https://corp.example"
        assert client._endpoint.http_session._verify == "corp.pem"
    assert prompt.call_count == 1


def test_time_limit_applies_without_a_role_and_not_to_the_caller(monkeypatch: pytest.MonkeyPatch) -> None:
    use_fake_credentials(monkeypatch)
    own = Clients(region="us-east-1")
    with mock_aws():
        with pytest.raises(DriftwardenError):
            own.assume_role(None, timeout=0).retrying_client("sqs").list_queues()
        assert "QueueUrls" not in own.retrying_client("sqs").list_queues()


def test_concurrent_threads_share_one_request_for_the_caller(monkeypatch: pytest.MonkeyPatch) -> None:
    use_fake_credentials(monkeypatch)
    identity = {"Account": "111122223333", "Arn": ROLE}
    requests = []
    has_second_request = threading.Event()

    def respond(_client: Any, operation: str, _params: dict[str, Any]) -> dict[str, Any]:
        requests.append(operation)
        if len(requests) > 1:
            has_second_request.set()
        has_second_request.wait(0.1)  # Lets the other threads ask meanwhile.
        return identity

    monkeypatch.setattr(BaseClient, "_make_api_call", respond)
    clients = Clients(region="eu-west-1")
    values = map_concurrently(partial(getattr, clients), ["account_id", "caller_arn"] * 4)
    assert (values, requests) == ([*identity.values()] * 4, ["GetCallerIdentity"])


def test_region_that_does_not_answer_holds_up_no_other_region(monkeypatch: pytest.MonkeyPatch) -> None:
    use_fake_credentials(monkeypatch)
    both_asked = threading.Barrier(2, timeout=30)

    def respond(_client: Any, _operation: str, _params: dict[str, Any]) -> dict[str, Any]:
        both_asked.wait()
        return {"Account": "111122223333", "Arn": ROLE}

    monkeypatch.setattr(BaseClient, "_make_api_call", respond)
    clients = Clients(region="eu-west-1")
    regional = [clients.for_region(region) for region in ("us-east-1", "ap-south-1")]
    assert map_concurrently(lambda item: item.account_id, regional) == ["111122223333"] * 2
