"""Renders the start and the end of an incident as CloudWatch alarm notifications, which pagers accept.

The fields are those of "Schema when a metric alarm changes state" in the CloudWatch User Guide ("Notifying
users on alarm changes"). No such alarm or metric exists in CloudWatch.
"""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final, Literal, TypeAlias

from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.truncate import shorten_middle
from driftwarden.notifications.alert.message import MAX_SUBJECT_LENGTH, Alert
from driftwarden.notifications.alert.model import AlertDocument
from driftwarden.notifications.alert.render import render_alert
from driftwarden.notifications.alert.text import format_body, format_short_body, format_steps
from driftwarden.notifications.alert.text_entries import (
    format_location,
)

_MAX_SUMMARY_BYTES: Final = 1_200
_MAX_STEPS_BYTES: Final = 2_800
"""A message has five copies of both, which must fit in the margin that `MAX_BYTES` leaves."""
_FIELD_SHARE: Final = 3
_MIN_LINE_LENGTH: Final = 20
_CLOSED: Final = "Driftwarden closed this incident."

_State: TypeAlias = Literal["ALARM", "OK"]
_PREVIOUS_STATE: Final = {"ALARM": "OK", "OK": "ALARM"}


@dataclass(frozen=True, slots=True)
class Alarm:
    """An incident, as the urgent topic's subscribers see it at the time `now`."""

    deployment: str
    incident: str
    topic_arn: str
    now: datetime

    @property
    def name(self) -> str:
        """The `AlarmName`, by which a pager matches an incident's end to its start."""
        return f"{self.deployment}-{self.incident}"

    def render_start(self, document: AlertDocument) -> Alert:
        """Return the message that opens the incident. Its description has the start of the email."""
        # The location comes first, because a long summary loses its end.
        location = format_location(document)
        lines = format_body(document)
        if sum(len(json.dumps(line)) for line in lines) > _MAX_SUMMARY_BYTES:
            lines = format_short_body(document)
        lines.sort(key=lambda line: line != location)
        summary = _fit_lines(_make_room_for_field(lines), _MAX_SUMMARY_BYTES)
        steps = _fit_lines(format_steps(document), _MAX_STEPS_BYTES)
        description = "\n\n".join(part for part in (document.subject, summary, steps) if part)
        return self.wrap(render_alert(document), description)

    def wrap(self, alert: Alert, description: str) -> Alert:
        """Return an alert as an urgent message. Its JSON body keeps its own fields."""
        fields = self._build_fields("ALARM", alert.subject, description)
        return Alert(
            subject=_format_subject("ALARM", alert.subject),
            text=f"{alert.text.rstrip()}\n\nIncident: {self.name}\n",
            json=dumps(fields | json.loads(alert.json)).decode(),
            attributes=alert.attributes,
        )

    def render_end(self, reasons: Sequence[str] = ()) -> Alert:
        """Return the `OK` message that closes the incident. `reasons` are the lines of `explain_closure`."""
        description = "\n".join([_CLOSED, *reasons])
        return Alert(
            subject=_format_subject("OK", self.name),
            text=f"{description}\n\nIncident: {self.name}\n",
            json=dumps(self._build_fields("OK", _CLOSED, description)).decode(),
            attributes={},
        )

    def _build_fields(self, state: _State, reason: str, description: str) -> dict[str, Any]:
        _, partition, _, region, account, _ = self.topic_arn.split(":")
        time = self.now.strftime("%Y-%m-%dT%H:%M:%S.000+0000")
        return {
            "AlarmName": self.name,
            "AlarmDescription": description,
            "AWSAccountId": account,
            "AlarmConfigurationUpdatedTimestamp": time,
            "NewStateValue": state,
            "NewStateReason": reason,
            "StateChangeTime": time,
            "Region": region,
            "AlarmArn": f"arn:{partition}:cloudwatch:{region}:{account}:alarm:{self.name}",
            "OldStateValue": _PREVIOUS_STATE[state],
            "OKActions": [self.topic_arn],
            "AlarmActions": [self.topic_arn],
            "InsufficientDataActions": [],
            "Trigger": {
                "MetricName": "OpenIncident",
                "Namespace": "Driftwarden",
                "StatisticType": "Statistic",
                "Statistic": "MAXIMUM",
                "Unit": None,
                # Alerta also matches the first dimension, so it must be the same at the start and the end.
                "Dimensions": [{"name": "Incident", "value": self.incident}],
                "Period": 60,
                "EvaluationPeriods": 1,
                "DatapointsToAlarm": 1,
                "ComparisonOperator": "GreaterThanThreshold",
                "Threshold": 0.0,
                "TreatMissingData": "ignore",
                "EvaluateLowSampleCountPercentile": "",
            },
        }


def _format_subject(state: _State, text: str) -> str:
    subject = f"{state}: {text}"
    if len(subject) >= MAX_SUBJECT_LENGTH:
        # The counts at the end, such as "in 200 stacks", say more than the kind, such as "[drift]".
        subject = re.sub(r" \[\w+\]", "", subject, count=1)
    if len(subject) < MAX_SUBJECT_LENGTH:
        return subject
    return subject[: MAX_SUBJECT_LENGTH - 4] + "..."


def _make_room_for_field(lines: list[str]) -> list[str]:
    """Shorten the lines up to the first changed field, which is indented, so that all of them fit."""
    count = next((number for number, line in enumerate(lines, 1) if line.startswith("  ")), 0)
    head = lines[:count]
    while sum(len(json.dumps(line)) for line in head) > _MAX_SUMMARY_BYTES:
        # The field gets more room than the location, the title or the resource.
        sizes = [len(json.dumps(line)) for line in head]
        sizes[-1] //= _FIELD_SHARE
        longest = sizes.index(max(sizes))
        if len(head[longest]) < _MIN_LINE_LENGTH:
            break
        head[longest] = shorten_middle(head[longest], len(head[longest]) * 3 // 4)
    return head + lines[count:]


def _fit_lines(lines: list[str], limit: int) -> str:
    """Join the first lines that fit in `limit` bytes of JSON. A cut command could do something else."""
    kept = []
    size = 0
    for line in lines:
        size += len(json.dumps(line))
        if size > limit:
            kept.append("...")
            break
        kept.append(line)
    return "\n".join(kept).strip()
