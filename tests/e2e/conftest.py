"""Fixtures for the end-to-end tests."""

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from scripts.emulator.deployment import Deployment
from scripts.emulator.server import Emulator
from tests.support.workers import build_once


@pytest.fixture(scope="module", autouse=True)
def speed_up_cdk(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Compile the CDK CLI once, and leave template validation to `tests/integration/infra`."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("NODE_COMPILE_CACHE", str(tmp_path_factory.getbasetemp() / "node-cache"))
        patch.setenv("CDK_VALIDATION", "false")
        yield


@pytest.fixture(scope="session")
def synthesized(tmp_path_factory: pytest.TempPathFactory) -> Callable[[Deployment], Path]:
    """Return a function that synthesizes the cloud assembly once per test run."""
    return lambda deployment: build_once(tmp_path_factory, "deployment", deployment.synthesize)


@pytest.fixture(scope="session")
def deployed(synthesized: Callable[[Deployment], Path]) -> Callable[[Emulator], Deployment]:
    """Return a function that deploys the cloud assembly to an emulator."""

    def deploy(emulator: Emulator) -> Deployment:
        deployment = Deployment(emulator)
        deployment.install(synthesized(deployment))
        return deployment

    return deploy
