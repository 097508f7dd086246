"""Fixtures that capture every output and search it for canaries."""

import io
import os
from collections.abc import Callable, Iterator, Mapping
from functools import cache

import pytest
from boto3 import Session
from botocore.client import BaseClient
from botocore.session import get_session
from moto import mock_aws

from driftwarden.aws.clients import Clients
from driftwarden.secrets.by_value.encodings import generate_variants
from runtime import function as runtime
from tests.support.gate.step_functions import ACCOUNT, MACHINES
from tests.support.leaks.harness import REGION, REPORTS_BUCKET, LeakHarness, build_api_interceptor
from tests.support.leaks.pattern_canaries import CANARY_MARKER
from tests.support.reverts.delays import skip_revert_delays

CACHED_VARIANTS = cache(generate_variants)
"""Cached because every test registers the same secrets."""


@pytest.fixture(scope="session")
def session() -> Session:
    """Share one botocore session, because loading service models is slow."""
    shared_session = get_session()
    shared_session.set_credentials("testing", "testing")
    shared_session.set_config_variable("region", REGION)
    return Session(botocore_session=shared_session)


@pytest.fixture
def harness(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], session: Session
) -> Iterator[LeakHarness]:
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
    monkeypatch.setattr(Clients, "_create_session", lambda clients: session)
    # Simulate a cold start and keep these clients out of other tests.
    monkeypatch.setattr("driftwarden.aws.clients._default_clients", {})
    monkeypatch.setattr("driftwarden.secrets.by_value.redact.generate_variants", CACHED_VARIANTS)
    skip_revert_delays(monkeypatch)
    monkeypatch.setattr("driftwarden.gate.execution_verifier._RETRY_DELAYS", ())
    with mock_aws():
        harness = LeakHarness(log, capsys, monkeypatch)
        monkeypatch.setenv("SNAPSHOT_KEY_ARN", session.client("kms").create_key()["KeyMetadata"]["Arn"])
        monkeypatch.setattr(BaseClient, "_make_api_call", build_api_interceptor(harness))
        yield harness
    runtime.redactor.clear()


@pytest.fixture
def assert_no_leaks(leaks: Callable[[str, str], bool]) -> Callable[[Mapping[str, str]], None]:
    """Return a check that fails if any output contains part of a canary, in any encoding."""

    def check(outputs: Mapping[str, str]) -> None:
        assert any(outputs.values()), "no output was captured"
        leaking = [name for name, text in outputs.items() if leaks(text, CANARY_MARKER)]
        assert not leaking, "\n".join(f"{name}: {outputs[name]}" for name in leaking)

    return check
