"""Runs the deployed fleet's handlers in this process, with the clock moved into the past.

The emulator cannot move its own clock. So the scans that write the demo's history run here, against the
emulator's resources. Nothing in the reports bucket is made up.
"""

import importlib
import io
import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, redirect_stdout
from datetime import UTC, datetime, timedelta
from typing import Any, Final

import time_machine

from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.fleet.discovery.definition import FleetDefinition
from scripts.demo.walkthrough import CheckFailed
from scripts.emulator.server import ACCOUNT, REGION, Emulator
from scripts.invoke import SCANNER, LocalContext

_COORDINATOR: Final = "coordinate_fleet"
_SCAN_DELAY: Final = timedelta(minutes=20)
"""A scan trusts CloudTrail to have an edit's author only after 15 minutes."""


class PastFleet:
    """A deployed fleet, whose scans can run on earlier days.

    Args:
        emulator: Has the deployment.
        table: The fleet's `[[fleets]]` table.
    """

    def __init__(self, emulator: Emulator, table: Mapping[str, Any]) -> None:
        self._emulator = emulator
        self._table = table
        self._now = datetime.now(UTC)
        pages = emulator.client("lambda").get_paginator("list_functions").paginate()
        self._functions = {item["Handler"].partition(".")[0]: item for item in pages.search("Functions[]")}

    def start(self, days_ago: int) -> None:
        """Discover the fleet's stacks, and give each its first scan."""
        with self.visit(days_ago, *self._table["include"]):
            started = format_timestamp(datetime.now(UTC))
            fleet = {key: value for key, value in self._table.items() if key in FleetDefinition.model_fields}
            self._invoke(
                _COORDINATOR, {"step": "discover", "run": "first", "started": started, "fleet": fleet}
            )

    @contextmanager
    def visit(self, days_ago: int, *stacks: str) -> Iterator[None]:
        """Run the block on an earlier day, and then scan these stacks. Raises CheckFailed if a scan fails."""
        with time_machine.travel(self._now - timedelta(days=days_ago)) as clock:
            yield
            clock.shift(_SCAN_DELAY)
            for stack in stacks:
                self._scan(stack)

    def _scan(self, stack: str) -> None:
        # With a deadline, the scan is part of a run, and leaves its alerts to the fleet's next run.
        deadline = format_timestamp(datetime.now(UTC) + timedelta(hours=1))
        place = {"account": ACCOUNT, "region": REGION, "source": self._table["source"]}
        event = {"fleet": self._table["name"], "stack": stack, "deadline": deadline, **place}
        response = self._invoke(SCANNER, event)
        if problem := response.get("failed") or response.get("skipped"):
            raise CheckFailed(f"The stack {stack} was not scanned: {problem}")

    def _invoke(self, package: str, event: Mapping[str, Any]) -> dict[str, Any]:
        function = self._functions[package]
        context = LocalContext(function_name=package, invoked_function_arn=function["FunctionArn"])
        with self._emulator.as_environment(), redirect_stdout(io.StringIO()):
            os.environ.update(function["Environment"]["Variables"])
            # Imported here, because the handlers' logger keeps the stdout that it finds then.
            handler = importlib.import_module(f"{package}.handler").handler
            return dict(handler(event, context))
