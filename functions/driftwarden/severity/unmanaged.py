"""The severities that only a resource outside any stack can have."""

from typing import Final

from driftwarden.core.severity import SeverityLevel
from driftwarden.severity.rule import build_severity

CREATED: Final = build_severity("U-CREATED", SeverityLevel.LOW, "the resource was created outside any stack")
RETAINED: Final = build_severity("U-RETAINED", SeverityLevel.LOW, "a stack left the resource behind")
NEW_USER: Final = build_severity(
    "U-USER", SeverityLevel.CRITICAL, "an IAM user was created outside any stack"
)
"""A user's key or password lets someone in from outside, whatever its permissions are today."""
NEW_TRUST: Final = build_severity(
    "U-TRUST", SeverityLevel.CRITICAL, "an identity provider or trust anchor was created outside any stack"
)
SERVICE_ACCOUNT_TRUST: Final = build_severity(
    "A-TRUST-OIDC",
    SeverityLevel.HIGH,
    "outside any stack, only one service account of an EKS cluster is trusted",
)
