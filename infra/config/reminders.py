"""The `reminders` setting and the environment variable that carries it."""

import json
from typing import Annotated, Final, Literal

from driftwarden.core.model import SeverityLevel
from driftwarden.core.settings import StringFormat
from infra.config.validators import SECONDS_PER_UNIT

_EVERY_SCAN: Final = "every-scan"

Reminders = dict[
    Literal["all", "critical", "high", "medium", "low"],
    Annotated[
        str,
        StringFormat(
            rf"(?:[1-9]\d{{0,3}}[mhd]|{_EVERY_SCAN})", f"a duration such as `4h` or `7d`, or `{_EVERY_SCAN}`"
        ),
    ],
]


def build_reminder_environment(reminders: Reminders) -> dict[str, str]:
    """Return `REMINDER_SECONDS`, a JSON object by severity; empty if the defaults apply."""
    seconds = {
        level.value: 0 if text == _EVERY_SCAN else int(text[:-1]) * SECONDS_PER_UNIT[text[-1]]
        for level in SeverityLevel
        if (text := reminders.get(level.value, reminders.get("all")))
    }
    return {"REMINDER_SECONDS": json.dumps(seconds)} if seconds else {}
