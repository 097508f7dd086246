"""Drive the approval gate as two IAM users, with the two-person check on."""

import json
import uuid
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any

from driftwarden.core.formatting.timestamps import format_timestamp
from scripts.emulator.event_history import EditRecorder
from scripts.emulator.server import ACCOUNT, REGION, Emulator
from tests.support.e2e.gate import GateDriver
from tests.support.e2e.on_call import Person


def get_user_arn(name: str) -> str:
    return f"arn:aws:iam::{ACCOUNT}:user/{name}"


@dataclass(slots=True, kw_only=True)
class TwoPersonGateDriver(GateDriver):
    """The user `Requester` requests, and the user `Approver` decides. Each has the policy of that name."""

    people: dict[str, Person] = field(default_factory=dict)

    def start(self, machine: str, payload: dict[str, Any], **overrides: Any) -> str:
        user, key = ("Approver", "decidedBy") if "Decide" in machine else ("Requester", "requestedBy")
        if user not in self.people:
            self.people[user] = Person.create(self, user)
        arn = self.deployment.outputs[machine]
        name = str(uuid.uuid4())
        execution = f"{arn.replace(':stateMachine:', ':execution:')}:{name}"
        identity = {"type": "IAMUser", "arn": get_user_arn(user), "principalId": f"AIDA{user}"}
        # Record it first, because the gate waits a minute for a missing record.
        record_execution(self.emulator, execution, identity)
        self.people[user].create_client("stepfunctions").start_execution(
            stateMachineArn=arn, name=name, input=json.dumps({key: get_user_arn(user), **payload})
        )
        return execution


def record_execution(emulator: Emulator, execution: str, identity: dict[str, Any]) -> None:
    """Record who started an execution. The emulator's own records lack `responseElements`."""
    recorder = EditRecorder(
        endpoint=emulator.endpoint, account=ACCOUNT, region=REGION, person=identity["arn"]
    )
    record = {
        "eventID": str(uuid.uuid4()),
        "eventTime": format_timestamp(datetime.now(UTC)),
        "eventSource": "states.amazonaws.com",
        "eventName": "StartExecution",
        "userIdentity": identity,
        "responseElements": {"executionArn": execution},
    }
    recorder.send(record)
