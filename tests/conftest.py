"""Fixtures and settings for all tests."""

from __future__ import annotations

import gc
import logging
import os
import sys
import time
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace

import botocore.endpoint
import pytest
from hypothesis import HealthCheck, settings

from driftwarden.core.installation import INSTALLATION_ENV_VAR, Installation
from driftwarden.fleet.deployment.region_search import CACHE_ENV_VAR
from driftwarden.scan.read import quotas, scheduler

# Let a failed assertion in a harness show its values. This must precede the first import of a harness.
pytest.register_assert_rewrite("tests.support")

from tests.support.caches import install_botocore_caches, install_moto_caches
from tests.support.leaks.decoding import list_decodings
from tests.support.moto_gaps import reject_unimplemented_reads
from tests.support.paths import ROOT
from tests.support.run_order import get_position
from tests.support.scan.permissions import ScanRequests

install_botocore_caches()

# Set before collection, which creates millions of long-lived objects.
gc.set_threshold(100_000, 50)

# moto reads this on import. Its default AMIs are slow to create, and no test uses them.
os.environ["MOTO_EC2_LOAD_DEFAULT_AMIS"] = "false"

# A loaded machine must not fail a property test.
settings.register_profile("no-deadline", deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("no-deadline")


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Run the long files first. The tests of one file keep their order."""
    items.sort(key=lambda item: get_position(item.path))


@pytest.hookimpl(trylast=True)
def pytest_collection_finish() -> None:
    """Exclude long-lived objects from garbage collection, which saves a quarter of the run time."""
    install_moto_caches()
    _add_empty_event_history()
    reject_unimplemented_reads()
    gc.collect()
    gc.freeze()


def _add_empty_event_history() -> None:
    """Moto lacks cloudtrail:LookupEvents, which `explain` calls for each drifted resource."""
    if "moto" in sys.modules:
        from moto.cloudtrail.responses import CloudTrailResponse

        CloudTrailResponse.lookup_events = lambda _: '{"Events": []}'  # type: ignore[attr-defined]


def pytest_sessionfinish() -> None:
    """Skip the last garbage collections, which take up to 15 seconds per worker."""
    gc.freeze()


REAL_ENDPOINTS = (ROOT / "tests/e2e", ROOT / "tests/benchmarks")


@pytest.fixture(autouse=True)
def skip_retry_delays(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Skip backoff and rate limit delays in tests that use an in-process emulator."""
    if not any(request.path.is_relative_to(folder) for folder in REAL_ENDPOINTS):
        clock = SimpleNamespace(sleep=lambda seconds: None, monotonic=time.monotonic)
        monkeypatch.setattr(botocore.endpoint, "time", clock)
        monkeypatch.setattr(quotas, "time", clock)
        monkeypatch.setattr(scheduler, "time", clock)


@pytest.fixture(autouse=True)
def check_scan_requests(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Fail a test whose scan sends a read that `driftwarden permissions` does not name for its stack."""
    if any(request.path.is_relative_to(folder) for folder in REAL_ENDPOINTS):
        yield
        return
    requests = ScanRequests(monkeypatch)
    yield
    assert requests.list_denied() == [], "Declare the call in the type's `extra_read_calls`"


@pytest.fixture(autouse=True)
def enable_two_regions(monkeypatch: pytest.MonkeyPatch) -> None:
    """The emulators lack account:ListRegions, so each ownership check would list over thirty regions."""
    for module in ("state.ownership.lookup", "cli.lookup.source_search", "fleet.deployment.region_search"):
        monkeypatch.setattr(
            f"driftwarden.{module}.list_enabled_regions", lambda _, **__: ["us-east-1", "eu-west-1"]
        )


@pytest.fixture(scope="session", autouse=True)
def cache_root(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Keep the CLI's cache out of the home directory, also in fixtures that outlive a test."""
    root = tmp_path_factory.mktemp("cache")
    os.environ[CACHE_ENV_VAR] = str(root)
    return root


@pytest.fixture(autouse=True)
def cache_folder(cache_root: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Give each test an empty cache. The folder is created on first use."""
    folder = cache_root / uuid.uuid4().hex
    monkeypatch.setenv(CACHE_ENV_VAR, str(folder))
    return folder


@pytest.fixture
def config_file_installation(monkeypatch: pytest.MonkeyPatch) -> None:
    """Give the advice of a function that `make deploy` created."""
    monkeypatch.setenv(INSTALLATION_ENV_VAR, Installation.CONFIG_FILE)


@pytest.fixture(autouse=True)
def restore_loggers() -> Iterator[None]:
    """Undo the process-wide logging setup of the Lambda runtime, which would hide later CLI warnings."""
    loggers = map(logging.getLogger, ("driftwarden", "botocore", "boto3", "urllib3"))
    saved = [(logger, [*logger.handlers], logger.level, logger.propagate) for logger in loggers]
    yield
    for logger, handlers, level, propagate in saved:
        logger.handlers, logger.propagate = handlers, propagate
        logger.setLevel(level)


@pytest.fixture(scope="session")
def leaks() -> Callable[[str, str], bool]:
    """Provide `leaks(output, canary)`, which returns whether the output contains a planted secret.

    The search ignores case and decodes Base64, HTML, URL and JSON escapes. The redactor encodes secrets
    instead, so the two share no code.
    """

    def search(output: str, canary: str) -> bool:
        return any(canary.lower() in text.lower() for text in list_decodings(output))

    return search
