"""Fixtures that run the CLI against moto and capture its output."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

import pytest
from moto import mock_aws

from tests.support.cli.runner import invoke_cli, use_fake_credentials
from tests.support.cli.stacks import (
    BUCKET,
    REGION,
    CliRunner,
)
from tests.support.clients import get_client


@pytest.fixture
def aws(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    use_fake_credentials(monkeypatch, REGION)
    with mock_aws():
        get_client("s3").create_bucket(Bucket=BUCKET)
        yield


@pytest.fixture
def run(aws: None, capsys: pytest.CaptureFixture[str]) -> CliRunner:
    return partial(invoke_cli, capsys)
