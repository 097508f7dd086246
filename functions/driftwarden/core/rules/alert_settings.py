"""The `[alerts]` table of the rule file, as it is applied and stored."""

from typing import Any

from pydantic import Field, model_validator

from driftwarden.core.json_model import LenientModel
from driftwarden.core.model import SeverityLevel


class AlertSettings(LenientModel):
    """Which changes alert.

    Attributes:
        every_scan: The severities that alert on every scan. Only `[reminders]` can select some of them.
        digest_below: Less severe changes are sent only in the digest.
    """

    every_scan: tuple[SeverityLevel, ...] = ()
    digest_below: SeverityLevel = SeverityLevel.LOW


class AlertSettingsMixin(LenientModel):
    """A stored object with a copy of the settings."""

    alert_settings: AlertSettings = Field(default_factory=AlertSettings)

    @model_validator(mode="before")
    @classmethod
    def _convert_intervals(cls, content: Any) -> Any:
        """Release 0.6.0 stored reminder intervals, of which zero meant every scan."""
        if not isinstance(content, dict) or not isinstance(content.get("reminderSeconds"), dict):
            return content
        content = dict(content)
        seconds = content.pop("reminderSeconds")
        levels = [level for level in SeverityLevel if seconds.get(level) == 0]
        return {"alertSettings": {"everyScan": levels}} | content
