"""Conformance with the "cdkd drift" and "Secrets in state" pages of cdkd's documentation.

The tests run the CLI in this process against moto. docs/reference/cdkd.md lists the exceptions.
"""

from collections.abc import Iterator
from typing import Any

import pytest
from botocore.client import BaseClient
from moto import mock_aws

from tests.support.cli.cdkd_account import BUCKET, REGION, Account
from tests.support.cli.runner import use_fake_credentials
from tests.support.clients import get_client


@pytest.fixture
def account(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Iterator[Account]:
    use_fake_credentials(monkeypatch, REGION)
    account = Account(capsys, monkeypatch)
    send = BaseClient._make_api_call

    def intercept(client: Any, operation: str, params: Any) -> Any:
        account.intercept(operation, params)
        return send(client, operation, params)

    monkeypatch.setattr(BaseClient, "_make_api_call", intercept)
    with mock_aws():
        get_client("s3").create_bucket(Bucket=BUCKET)
        yield account
