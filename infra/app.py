"""CDK entry point: `cdk synth` and `cdk deploy` run `python -m infra.app`.

Context keys: `config` is the configuration file. `target` is `lambda` (default), or `local` for an emulator
that runs the functions with the local Python.
"""

from __future__ import annotations

import sys
from pathlib import Path

import aws_cdk as cdk
from cdk_nag import AwsSolutionsChecks

from driftwarden.errors import ConfigurationError
from infra.bundling import HERE, LAMBDA
from infra.config import load
from infra.fleets import FleetsStack
from infra.limits import check
from infra.member import member_template
from infra.scanners import ScannersStack, assigned
from infra.stack import DriftwardenStack

TARGETS = {"lambda": LAMBDA, "local": HERE}
DEFAULT_CONFIG = Path(__file__).parent / "watched-stacks.toml"


def build(app: cdk.App) -> DriftwardenStack:
    """Add all configured stacks to the app and return the main stack. Makes no AWS calls.

    Raises:
        ConfigurationError: The context or the configuration file is invalid.
    """
    name = app.node.try_get_context("target") or "lambda"
    if name not in TARGETS:
        raise ConfigurationError(f"context target={name}: expected one of {', '.join(TARGETS)}")
    watch = load(Path(app.node.try_get_context("config") or DEFAULT_CONFIG))
    cdk.Validations.of(app).add_plugins(AwsSolutionsChecks(app))
    shared = DriftwardenStack(app, watch=watch, target=TARGETS[name])
    for number, stacks in assigned(watch).items():
        ScannersStack(app, number=number, stacks=stacks, watch=watch, shared=shared)
    if watch.fleets:
        FleetsStack(app, watch=watch, shared=shared)
    if watch.has_members:
        member_template(app, watch.defaults)
    return shared


def main() -> None:
    app = cdk.App()
    try:
        build(app)
        check(Path(app.synth().directory))
    except ConfigurationError as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
