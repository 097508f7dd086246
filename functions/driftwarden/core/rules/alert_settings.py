"""The `[alerts]` table of the rule file, as it is applied and stored."""

from driftwarden.core.json_model import LenientModel
from driftwarden.core.model import SeverityLevel


class AlertSettings(LenientModel):
    """Which changes alert.

    Attributes:
        every_scan: Each scan repeats the open findings.
        digest_below: Less severe changes are sent only in the digest.
    """

    every_scan: bool = False
    digest_below: SeverityLevel = SeverityLevel.LOW
