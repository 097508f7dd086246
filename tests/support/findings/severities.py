"""A severity for tests in which mainly its level matters."""

from driftwarden.core.severity import Severity, SeverityLevel


def make_severity(level: SeverityLevel, rule: str = "") -> Severity:
    return Severity(level=level, rule=rule, reason="")
