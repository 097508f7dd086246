"""Fixtures that run the CLI against moto and capture its output."""

from tests.support.cli.stacks import aws, run

__all__ = ["aws", "run"]
