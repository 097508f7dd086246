"""Conformance with the "cdkd drift" and "Secrets in state" pages of cdkd's documentation.

The tests run the CLI in this process against moto. docs/cdkd-differences.md lists the exceptions.
"""

from __future__ import annotations

from collections.abc import Iterator

import boto3
import pytest
from botocore import handlers
from moto import mock_aws

from tests.conformance.account import BUCKET, REGION, Account
from tests.support.cli import use_fake_credentials


@pytest.fixture
def account(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Iterator[Account]:
    use_fake_credentials(monkeypatch, REGION)
    account = Account(capsys, monkeypatch)
    hook = ("before-parameter-build", account.intercept)
    handlers.BUILTIN_HANDLERS.append(hook)
    try:
        with mock_aws():
            boto3.client("s3").create_bucket(Bucket=BUCKET)
            yield account
    finally:
        handlers.BUILTIN_HANDLERS.remove(hook)
