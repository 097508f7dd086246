"""Checks what a person enters for a response: the reason and the last day."""

from datetime import UTC, date, datetime

from driftwarden.core.errors import UsageError
from driftwarden.core.formatting.sanitize import has_readable_text
from driftwarden.core.limits import check_reason_length


def normalize_expiry(text: str) -> str:
    """Return a day as YYYY-MM-DD. Raises ValueError if it is invalid, or has ended in UTC."""
    try:
        day = date.fromisoformat(text)
    except ValueError:
        raise ValueError("use a date such as 2030-01-31.") from None
    if day < datetime.now(UTC).date():
        raise ValueError("the date is in the past.")
    return day.isoformat()


def check_acceptance_reason(reason: str, *, is_rule: bool, hint: str = "") -> None:
    """Raise UsageError if an acceptance cannot have this reason. `hint` says where to enter one."""
    check_reason_length(reason)
    if not reason.strip():
        raise UsageError(f"A reason is required. Say why the change should stay{hint}.")
    if is_rule and not has_readable_text(reason):
        raise UsageError("--reason is too short for an ignore rule. Say in words why the change should stay.")


def require_rule_reason(reason: str, *, by: str, hint: str = "") -> str:
    """Return the reason to write into a rule, or raise UsageError. `hint` says where to enter one."""
    check_reason_length(reason)
    if by and not reason:
        return "managed by another tool"
    if not has_readable_text(reason):
        raise UsageError(f"An ignore rule needs a reason. Say why the change is expected, in words{hint}.")
    return reason
