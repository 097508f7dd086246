"""Checks that each change that a scan saw is in an alert or in the next digest."""

import json
import re
from collections import Counter
from collections.abc import Callable, Collection
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Any

from driftwarden.core.errors import PublishError
from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.core.formatting.paths import format_path
from driftwarden.reports.document import ScanReport
from tests.support.memory.watched_stack import WatchedStack
from tests.support.notifications.digests import read_full_digest, run_digest

_DIGEST_ENTRY = re.compile(r"^  \S+ \w+ (\w+): .*?, ([0-9a-f]{12}-[0-9a-f]{24}):", re.MULTILINE)
_Change = tuple[str, str]
"""The name of a finding, and `set` or `ended`."""


class ChangeCheck:
    """Finds changes by comparing reports. It reads neither the finding history nor the queue.

    Attributes:
        unsent: The changes that a retried alert may still have.
    """

    def __init__(self, stack: WatchedStack, get_name: Callable[[str, str], str]) -> None:
        """`get_name` takes a logical id and a path, and returns their key in `stack.live`."""
        self.unsent: list[_Change] = []
        self._stack = stack
        self._get_name = get_name
        self._values: dict[str, int] = {}
        self._names: dict[str, str] = {}
        self._expected: Counter[_Change] = Counter()
        self._received: Counter[_Change] = Counter()
        self._digest_time = datetime.now(UTC)

    def record_values(self, report: ScanReport, hidden: Collection[str]) -> None:
        """Note each new value, unless it is suppressed, `hidden`, or possibly a step of a deploy."""
        for finding in report.findings:
            path = format_path(finding.path)
            name = self._get_name(finding.logical_id, path)
            self._names[compute_finding_id(self._stack.id, finding.logical_id, path)] = name
            is_known = self._values.get(name) == self._stack.live[name]
            if name in hidden and is_known and not finding.suppression:
                self._settle(name)  # It is known already, and no news once the rules are valid again.
            elif finding.suppression or name in hidden:
                self.forget(name)
            elif not (report.during_deploy or finding.awaits_deployment):
                if not is_known:
                    self.unsent.append((name, "set"))
                self._values[name] = self._stack.live[name]

    def record_end(self, name: str) -> None:
        """Note that a scan found the expected value."""
        if name in self._values:
            del self._values[name]
            self.unsent.append((name, "ended"))

    def forget(self, name: str) -> None:
        """Expect no further message about a finding's last value."""
        self._values.pop(name, None)
        self._settle(name)

    def record_alert(self, alert: dict[str, Any]) -> None:
        """An alert about a finding stands for all its unsent changes."""
        for entry in (*alert.get("closed", ()), *alert.get("transient", ())):
            if entry["type"]:
                self.forget(self._get_name(entry["logicalId"], entry["path"]))
        for entry in (*alert.get("findings", ()), *alert.get("unverified", ())):
            if entry["type"] and entry.get("update") not in (None, "reminder"):
                name = self._get_name(entry["logicalId"], entry["path"])
                self._settle(name)
                if "live" in entry or "expected" in entry:  # A removed tag has no live value.
                    self._values[name] = self._stack.live[name]

    def record_successful_delivery(self) -> None:
        """Expect the unsent changes in the digest, so that no later alert can conceal their loss."""
        self._expected.update(self.unsent)
        self.unsent.clear()

    def send_digest(self, fault: str = "") -> None:
        """Run the digest function for the next day, with a fault of `MemoryAws`."""
        stack = self._stack
        self._digest_time += timedelta(days=1)
        stack.messages, stack.fault = [], fault
        with suppress(PublishError):
            run_digest(stack, self._digest_time)
        stack.fault = ""
        for message in stack.messages:
            page = read_full_digest(stack, json.loads(message["sqs"]))
            for action, finding_id in _DIGEST_ENTRY.findall(page):
                name = self._names.get(finding_id, "")
                if action == "set":
                    self._received[name, "set"] += 1
                elif action != "open":
                    self._received[name, "ended"] += 1

    def check_next_digest(self) -> int:
        """Require a digest's line for each change that had no alert, and return their number."""
        self.send_digest()
        lost = self._expected - self._received
        assert not lost, f"in neither an alert nor a digest: {dict(lost)}"
        count = self._expected.total()
        self._expected.clear()
        self._received.clear()
        return count

    def _settle(self, name: str) -> None:
        self.unsent = [change for change in self.unsent if change[0] != name]
