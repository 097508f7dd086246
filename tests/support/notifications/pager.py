"""A paging service with a CloudWatch integration."""

import json
from typing import Any, Final

URGENT_TOPIC: Final = "arn:aws:sns:us-east-1:123456789012:urgent"


class Pager:
    """Opens and closes incidents by `AlarmName`.

    Attributes:
        incidents: The last page of each open incident, by name.
        opened: The name of each incident that was opened, in order.
        requests: All sns:Publish requests.
    """

    def __init__(self) -> None:
        self.incidents: dict[str, dict[str, Any]] = {}
        self.opened: list[str] = []
        self.requests: list[dict[str, Any]] = []

    def receive(self, request: dict[str, Any]) -> None:
        self.requests.append(request)
        alarm = json.loads(json.loads(request["Message"])["https"])
        name = alarm["AlarmName"]
        assert request["Subject"].startswith(f"{alarm['NewStateValue']}: ")
        if alarm["NewStateValue"] == "OK":
            self.incidents.pop(name, None)
            return
        if name not in self.incidents:
            self.opened.append(name)
        self.incidents[name] = alarm

    @property
    def counts(self) -> tuple[int, int]:
        """How many incidents were opened, and how many are still open."""
        return len(self.opened), len(self.incidents)
