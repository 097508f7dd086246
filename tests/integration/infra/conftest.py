"""Fixtures that synthesize the CDK app once per test session."""

from collections.abc import Callable
from functools import partial
from pathlib import Path

import pytest

from scripts.synthesis import EXAMPLE, SynthesizedApp, synthesize
from tests.support.infra.definitions import synthesize_gate
from tests.support.infra.deploy_command import deploy
from tests.support.workers import build_once

__all__ = ["deploy", "synthesize_gate"]


@pytest.fixture(scope="session")
def example(tmp_path_factory: pytest.TempPathFactory) -> SynthesizedApp:
    """The example configuration: `Shop` lists its types, `Billing` uses all, `Partner` is cross-account."""
    return SynthesizedApp(
        build_once(tmp_path_factory, "example", partial(synthesize, EXAMPLE, validated=True))
    )


@pytest.fixture(scope="session")
def large_deployment(tmp_path_factory: pytest.TempPathFactory) -> SynthesizedApp:
    """A deployment with more stack settings than fit in a Lambda environment."""
    stacks = "".join(
        f'[[stacks]]\nsource = "cdkd"\nname = "Stack{"x" * 60}{n}"\nregion = "us-east-1"\n'
        'state_prefix = "other"\n'
        'resource_types = ["AWS::SQS::Queue"]\nrevert = true\nwatch_events = true\n'
        for n in range(40)
    )

    def make(folder: Path) -> None:
        config = folder.with_suffix(".toml")
        config.write_text(stacks)
        synthesize(config, folder, lambda_quotas="standard")

    return SynthesizedApp(build_once(tmp_path_factory, "crowd", make))


@pytest.fixture
def write_config(tmp_path: Path) -> Callable[[str], Path]:
    """Return a function that writes a configuration file and returns its path."""

    def write(text: str) -> Path:
        path = tmp_path / "watched-stacks.toml"
        path.write_text(text)
        return path

    return write
