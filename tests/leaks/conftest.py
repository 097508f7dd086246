"""Fixtures that capture every output and search it for canaries."""

from __future__ import annotations

import io
import logging
import os
from collections.abc import Callable, Iterator, Mapping
from copy import copy
from functools import cache

import pytest
from botocore.client import BaseClient
from botocore.session import Session, get_session
from moto import mock_aws

import driftwarden.remedy.revert
from driftwarden.clients import Clients
from driftwarden.secrets.encodings import spellings
from runtime import function as runtime
from tests.leaks.looks import MARK
from tests.leaks.world import REGION, REPORTS_BUCKET, World, in_front_of_aws
from tests.step_functions import ACCOUNT, MACHINES

LIBRARIES = ("", "driftwarden", "botocore", "boto3", "urllib3")
KNOWN_SPELLINGS = cache(spellings)
"""Cached because every test registers the same secrets."""


@pytest.fixture(scope="session")
def session() -> Session:
    """Share one botocore session, because loading service models is slow."""
    made = get_session()
    made.set_credentials("testing", "testing")
    made.set_config_variable("region", REGION)
    return made


@pytest.fixture
def world(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], session: Session
) -> Iterator[World]:
    for name in [name for name in os.environ if name.startswith(("AWS_", "POWERTOOLS_", "STATE_", "CDKD_"))]:
        monkeypatch.delenv(name)
    topic = f"arn:aws:sns:{REGION}:{ACCOUNT}:alerts"
    variables = {
        "AWS_ACCESS_KEY_ID": "testing",
        "AWS_SECRET_ACCESS_KEY": "testing",
        "AWS_DEFAULT_REGION": REGION,
        "AWS_REGION": REGION,
        "REPORTS_BUCKET": REPORTS_BUCKET,
        "ALERTS_TOPIC_ARN": topic,
        "APPROVALS_TOPIC_ARN": topic,
        "CHAT_TOPIC_ARN": topic,
        "EVENT_BUS": "default",
        "SECURITY_HUB": "true",
        **MACHINES,
        "REVERTIBLE_STACKS": f'{{"{REGION}/Shop": {{}}}}',
    }
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    log = io.StringIO()
    monkeypatch.setattr(runtime.logger.registered_handler, "stream", log)
    monkeypatch.setattr(Clients, "_new_session", lambda clients: session)
    # Simulate a cold start and keep these clients out of other tests.
    monkeypatch.setattr("driftwarden.clients._own", {})
    monkeypatch.setattr("driftwarden.secrets.redact.spellings", KNOWN_SPELLINGS)
    monkeypatch.setattr(driftwarden.remedy.revert, "_pause", lambda stop: lambda seconds: None)
    monkeypatch.setattr("driftwarden.gate.witness._PAUSES", ())
    for name in LIBRARIES:
        library = logging.getLogger(name)
        for attribute in ("handlers", "level", "propagate"):
            monkeypatch.setattr(library, attribute, copy(getattr(library, attribute)))
    with mock_aws():
        world = World(log, capsys)
        monkeypatch.setattr(BaseClient, "_make_api_call", in_front_of_aws(world))
        yield world
    runtime.redactor.forget()


@pytest.fixture
def assert_silent(leaks: Callable[[str, str], bool]) -> Callable[[Mapping[str, str]], None]:
    """Return a check that fails if any output contains part of a canary, in any encoding."""

    def check(outputs: Mapping[str, str]) -> None:
        assert any(outputs.values()), "no output was captured"
        telling = [name for name, text in outputs.items() if leaks(text, MARK)]
        assert not telling, "\n".join(f"{name}: {outputs[name]}" for name in telling)

    return check
