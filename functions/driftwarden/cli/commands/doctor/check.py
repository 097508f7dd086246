"""The result of a check of the `doctor` command."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Literal

from driftwarden.core.errors import DriftwardenError
from driftwarden.deployment.lookup import translate_aws_errors


@dataclass(frozen=True, slots=True)
class Check:
    """The result of one check. `fix` is empty if it passed, and for `info`, an unused option."""

    status: Literal["ok", "info", "warn", "fail"]
    check: str
    message: str
    fix: str = ""


def catch_errors(name: str, checks: Iterator[Check]) -> Iterator[Check]:
    """Yield the checks, and a failed check called `name` if they raise an error."""
    try:
        with translate_aws_errors("run this check"):
            yield from checks
    except DriftwardenError as error:
        yield build_failure(name, str(error))


def build_failure(name: str, error: str) -> Check:
    """Build a failed check from an error message, using its last sentence as the fix."""
    message, _, fix = error.rpartition(". ")
    if not message:
        return Check("fail", name, error, "Correct this error.")
    return Check("fail", name, f"{message}.", fix)
