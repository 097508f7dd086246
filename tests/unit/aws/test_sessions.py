"""Assumed-role sessions."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from botocore.client import BaseClient
from botocore.config import Config

from driftwarden.aws.sessions import assume_role, create_session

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
    session = assume_role(create_session(region="eu-west-1", profile=None), ROLE, OPTIONS, Config())

    assert [session.get_credentials().access_key for _ in range(2)] == ["key-2", "key-2"]
    assert requests == [{"RoleArn": ROLE, **OPTIONS}] * 2
