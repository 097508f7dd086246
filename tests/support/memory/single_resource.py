"""A stack with one resource of any type, whose live properties a test supplies."""

from copy import deepcopy
from typing import Any

import pytest

from driftwarden.core.model import LiveResource, Properties
from tests.support.cli.runner import CliResult
from tests.support.cloudformation.fake import use_physical_ids
from tests.support.memory import commands
from tests.support.memory.tool_estate import REGION, MemoryAccount

STACK = "Shop"


class SingleResource:
    """The resource `It` in the in-memory account. Only its reader is replaced, and returns `live`."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, resource_type: str, declared: Properties) -> None:
        self.live = declared
        monkeypatch.setenv("CONTROL_BUCKET", "control")
        monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key")
        monkeypatch.setattr(
            "driftwarden.state.ownership.lookup.list_enabled_regions", lambda *_, **__: [REGION]
        )
        monkeypatch.setattr("driftwarden.scan.resource.jobs.plan_batch_requests", lambda *_, **__: [])
        scanner = "driftwarden.scan.resource.scanner"
        monkeypatch.setattr(f"{scanner}.run_read", lambda _: LiveResource(deepcopy(self.live)))
        monkeypatch.setattr(f"{scanner}.find_parent_type", lambda _: None)
        monkeypatch.setattr(f"{scanner}.fill_unmodeled_fields", lambda *arguments: arguments[2])
        use_physical_ids(monkeypatch, "cc-api")

        self.account = MemoryAccount(monkeypatch)
        self.account.deploy(STACK, It=(resource_type, "it", dict(declared)))

    def scan(self, live: Properties) -> list[dict[str, Any]]:
        """Run the scanner with these live properties, and return the findings of its alerts."""
        self.live = live
        alerts = self.account.scan(STACK, undeclared="drift")
        return [finding for alert in alerts for finding in alert.get("findings", ())]

    @property
    def email(self) -> str:
        """The text of the last alert."""
        return self.account.messages[-1]["email"]

    def run(self, command: str, *arguments: str) -> CliResult:
        """Run a command for the stack, such as `drift`."""
        return commands.run(
            command, STACK, *arguments, "--source", "cloudformation", "--stack-region", REGION
        )
