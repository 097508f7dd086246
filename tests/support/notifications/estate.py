"""A stack in a fleet, whose edits have authors in CloudTrail."""

import re
from datetime import UTC, datetime
from typing import Any

from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.findings.model.history import FindingHistory
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.memory_fleet import Alert
from tests.support.memory.shops import PUBLIC, Shops
from tests.support.memory.tool_estate import build_log_group, build_queue, build_security_group, build_service
from tests.support.scan.cloudtrail_records import build_record, build_role_session, build_service_update

CAUTION = re.compile(r"check with")


class Estate:
    """The stack `App`, with queues `Q0` and so on, log groups `L0` and so on, a service and a group."""

    def __init__(self, fleet: Shops, count: int = 3, before_first_scan: dict[str, Any] | None = None) -> None:
        self.fleet = fleet
        queues = {f"Q{number}": build_queue(f"Q{number}") for number in range(count)}
        logs = {f"L{number}": build_log_group(f"L{number}") for number in range(count)}
        fleet.account.deploy(
            "App", Web=build_service("web"), Zone=build_security_group("sg-1"), **queues, **logs
        )
        for name, values in (before_first_scan or {}).items():
            fleet.account.get("App", name).update(values)
        fleet.connect_topics()
        fleet.run()
        self._names: dict[str, str] = {}

    def set_queue(self, author: str, name: str, **values: Any) -> None:
        request = {"queueUrl": build_queue(name)[1], "attributes": {k: str(v) for k, v in values.items()}}
        self._edit(author, name, values, build_record("sqs", "SetQueueAttributes", request))

    def publish(self, author: str, name: str) -> None:
        """Make a critical edit that only weakens."""
        self.set_queue(author, name, Policy=PUBLIC)

    def shorten_logs(self, author: str, name: str) -> None:
        """Make a high edit that only weakens."""
        record = build_record("logs", "PutRetentionPolicy", {"logGroupName": name, "retentionInDays": 1})
        self._edit(author, name, {"RetentionInDays": 1}, record)

    def stop_service(self, author: str) -> None:
        self._edit(author, "Web", {"DesiredCount": 0}, build_service_update("web", desiredCount=0))

    def release(self, author: str) -> None:
        arn = f"arn:aws:ecs:us-east-1:{ACCOUNT}:task-definition/web:2"
        self._edit(author, "Web", {"TaskDefinition": arn}, build_service_update("web", taskDefinition=arn))

    def scan(self, hours: float = 0.3) -> Alert:
        self.messages = {message["topic"]: message for message in self.fleet.run(hours)}
        (key,) = (key for key in self.fleet.account.objects if key.startswith("findings/") and "App" in key)
        history = FindingHistory.parse(self.fleet.account.objects[key])
        self._names = {key: finding.logical_id for key, finding in history.findings_by_id.items()}
        return self.messages["alerts"]

    def list_commands(self, alert: Alert) -> list[str]:
        """Return the resources of each revert command, with a `!` if it is labelled."""
        commands = []
        for step in alert["nextSteps"]:
            if match := re.search(r"revert request (.*) --reason", step):
                names = sorted(self._names[key] for key in match[1].split())
                commands.append(" ".join(names) + "!" * bool(CAUTION.search(step)))
        first = sorted(self._names[key] for key in alert["revertRequest"]["findings"])
        assert " ".join(first) == commands[0].rstrip("!")
        assert alert["revertRequestIsLabelled"] is commands[0].endswith("!")
        return commands

    def _edit(self, author: str, name: str, values: dict[str, Any], record: dict[str, Any]) -> None:
        """An `author` that starts with a capital is a tool's role. An empty `author` leaves no record."""
        self.fleet.wait(0.01)
        self.fleet.account.get("App", name).update(values)
        identity = {"type": "IAMUser", "arn": f"arn:aws:iam::{ACCOUNT}:user/{author}", "userName": author}
        if author.istitle():
            identity = build_role_session(author, ACCOUNT)
        if author:
            time = format_timestamp(datetime.now(UTC))
            self.fleet.cloudtrail.log(record | {"userIdentity": identity, "eventTime": time})
