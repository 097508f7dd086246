"""Stacks that fleets do not watch, because the rule file excludes them."""

from collections.abc import Iterable
from datetime import date, datetime
from fnmatch import fnmatchcase

from driftwarden.core.json_model import LenientModel
from driftwarden.core.stacks import StackId, describe_stacks


class Exclusion(LenientModel):
    """An `[[exclude]]` table. `stack`, `account` and `region` are glob patterns.

    `expires` is the last day on which it applies (ISO 8601, UTC), or "". `added_by` is as in `Suppression`.
    """

    stack: str
    account: str = "*"
    region: str = "*"
    reason: str
    expires: str = ""
    added_by: str = ""

    @property
    def patterns(self) -> tuple[str, str, str]:
        """Identifies the exclusion, whatever its reason and last day."""
        return self.stack, self.account, self.region

    @property
    def last_day(self) -> str:
        """`expires`, or the latest possible date."""
        return self.expires or str(date.max)

    @property
    def scope(self) -> str:
        """The patterns and the last day in words, such as `Shop-* in eu-west-1 until 2026-03-31`."""
        text = describe_stacks(self.stack, account=self.account, region=self.region)
        if self.expires:
            text += f" until {self.expires}"
        return text

    @property
    def description(self) -> str:
        """The scope, the author and the reason, such as `Shop-*, added by ARN (being migrated)`."""
        if self.added_by:
            return f"{self.scope}, added by {self.added_by} ({self.reason})"
        return f"{self.scope} ({self.reason})"

    def matches(self, stack: StackId) -> bool:
        """Return whether the patterns match the stack, or one in which it is nested."""
        return (
            fnmatchcase(stack.account, self.account)
            and fnmatchcase(stack.region, self.region)
            and any(fnmatchcase(name, self.stack) for name in stack.ref.lineage)
        )


def drop_expired(exclusions: Iterable[Exclusion], now: datetime) -> list[Exclusion]:
    """Return the exclusions that still apply at a time in UTC."""
    return [exclusion for exclusion in exclusions if str(now.date()) <= exclusion.last_day]


def find_exclusion(exclusions: Iterable[Exclusion], stack: StackId) -> Exclusion | None:
    """Return the first exclusion that matches a stack. The caller must check that the stack is not listed."""
    return next((exclusion for exclusion in exclusions if exclusion.matches(stack)), None)
