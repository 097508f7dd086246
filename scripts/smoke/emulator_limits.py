"""What the emulator cannot show. Such a check still runs there, but its verdict is "not checked"."""

from typing import Final

from scripts.smoke.results import Result, Verdict
from scripts.smoke.sample_types import ALL_TYPES

_UNBREAKABLE: Final = {
    "start": "The emulator runs neither arm64 nor the shipped layer.",
    "maps": "The emulator ignores the role of a map.",
    "log": "The emulator ignores the key of a log group.",
    "alarm": "The emulator lets an alarm publish to any topic.",
    "throttle": "The emulator has its own code for updating a function.",
    "other alarms": "The emulator publishes few of the alarms' metrics.",
    "lifecycle": "The emulator accepts any lifecycle rules.",
    "used name": "The emulator gives this error a name of its own.",
    "by name": "The emulator has one record of a stack.",
}
"""Checks that pass on the emulator without proving anything. A failure still counts."""
_UNSUPPORTED: Final = {
    "own stack": "The emulator drops some properties and resources of a template.",
    "unedited": "The emulator's Cloud Control lacks the metric filter.",
    "identities": "The emulator's deployment has no identity check.",
    **dict.fromkeys(("regional edit", "IAM edit", "author"), "The emulator keeps no event history."),
    **dict.fromkeys(
        ("Cloud Control record", "handler record"), "The emulator runs no Cloud Control handler."
    ),
    "import": "The emulator's events of an import have no properties.",
    "scalars": "The emulator reads YAML with PyYAML, and writes a boolean as Python does.",
    "reference": "The emulator's stack events have the value of a dynamic reference.",
    "workflow log": "The emulator's state machines write no log.",
    "map results": "The emulator's maps write no results.",
    "dead letter": "The emulator's schedules ignore their role and their dead-letter queue.",
    **{sample.name: sample.emulator_limit for sample in ALL_TYPES if sample.emulator_limit},
}
"""Checks that cannot pass on the emulator."""


def apply_limit(name: str, result: Result) -> Result:
    """Return what the result of a check on the emulator is worth."""
    limit = _UNSUPPORTED.get(name)
    if result.verdict is Verdict.HOLDS:
        limit = limit or _UNBREAKABLE.get(name)
    if limit:
        return Result(Verdict.NOT_CHECKED, f"{result.evidence}\n{limit}", result.details)
    return result
