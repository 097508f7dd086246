"""The `[alerts]` table of the rule file, as it is applied and stored."""

from typing import Annotated

from pydantic import Field

from driftwarden.core.json_model import LenientModel
from driftwarden.core.severity import SeverityLevel


class AlertSettings(LenientModel):
    """Which changes alert.

    Attributes:
        every_scan: Each scan repeats the open findings.
        digest_below: Less severe changes are sent only in the digest.
    """

    every_scan: Annotated[bool, Field(alias="alertsEveryScan")] = False
    digest_below: SeverityLevel = SeverityLevel.LOW
