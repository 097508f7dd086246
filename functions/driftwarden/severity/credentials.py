"""The severities of credentials. A scan assigns them, because it knows which values are secret."""

from typing import Final

from driftwarden.core.severity import SeverityLevel, Wording
from driftwarden.severity.rule import build_severity

PLAINTEXT_CREDENTIAL: Final = build_severity(
    "S-PLAINTEXT",
    SeverityLevel.HIGH,
    Wording(
        title="a credential is stored in plaintext",
        consequence="anyone who can read the configuration may have copied the credential, so rotate it",
    ),
)
ROTATED: Final = build_severity(
    "S-ROTATED",
    SeverityLevel.LOW,
    Wording(
        title="the secret rotated and this copy has an earlier version",
        consequence="a revert writes the current one, but deploying an unchanged resource does not",
        published="{title}; {consequence}",
    ),
)
