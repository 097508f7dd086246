"""The severities that only a resource outside any stack can have."""

from typing import Final

from driftwarden.core.severity import Severity, SeverityLevel

CREATED: Final = Severity(
    level=SeverityLevel.LOW, reason="the resource was created outside any stack", rule="U-CREATED"
)
RETAINED: Final = Severity(
    level=SeverityLevel.LOW, reason="a stack left the resource behind", rule="U-RETAINED"
)
NEW_USER: Final = Severity(
    level=SeverityLevel.CRITICAL, reason="an IAM user was created outside any stack", rule="U-USER"
)
"""A user's key or password lets someone in from outside, whatever its permissions are today."""
NEW_TRUST: Final = Severity(
    level=SeverityLevel.CRITICAL,
    reason="an identity provider or trust anchor was created outside any stack",
    rule="U-TRUST",
)
SERVICE_ACCOUNT_TRUST: Final = Severity(
    level=SeverityLevel.HIGH,
    reason="outside any stack, only one service account of an EKS cluster is trusted",
    rule="A-TRUST-OIDC",
)
