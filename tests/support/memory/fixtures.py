"""Fixtures that run the scanner against the in-memory account."""

import io

import pytest

from runtime.function import logger
from tests.support.cli.runner import use_fake_credentials
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.watched_stack import WatchedStack


@pytest.fixture(autouse=True)
def memory_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    set_memory_environment(monkeypatch)


def set_memory_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    use_fake_credentials(monkeypatch, "us-east-1")
    for name, value in {
        "STATE_BUCKET": "state",
        "CDKD_STATE_BUCKET": "state",
        "REPORTS_BUCKET": "reports",
        "BUCKET_KEY_ARN": f"arn:aws:kms:us-east-1:{ACCOUNT}:key/buckets",
        "DRIFTWARDEN_REPORTS_BUCKET": "reports",
        "CHANGES_QUEUE": "changes",
        "METRICS": "none",
        "ALERTS_TOPIC_ARN": f"arn:aws:sns:us-east-1:{ACCOUNT}:alerts",
    }.items():
        monkeypatch.setenv(name, value)
    monkeypatch.setattr(logger.registered_handler, "stream", io.StringIO())


@pytest.fixture
def stack(monkeypatch: pytest.MonkeyPatch) -> WatchedStack:
    """A deployed stack after its first scan."""
    watched = WatchedStack(monkeypatch)
    assert (watched.scan(), watched.response["exitStatus"]) == ([], 0)
    return watched
