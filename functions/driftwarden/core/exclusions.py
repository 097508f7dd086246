"""Stacks that fleets do not watch, because the rule file excludes them."""

from collections.abc import Iterable
from fnmatch import fnmatchcase

from driftwarden.core.model import StackId
from driftwarden.core.versioned import ExtensibleModel


class Exclusion(ExtensibleModel):
    """An `[[exclude]]` table. `stack`, `account` and `region` are glob patterns."""

    key_fields = ("stack", "account", "region")

    stack: str
    account: str = "*"
    region: str = "*"
    reason: str

    @property
    def patterns(self) -> tuple[str, str, str]:
        """Identifies the exclusion, whatever its reason."""
        return self.stack, self.account, self.region

    @property
    def scope(self) -> str:
        """The patterns in words, such as `Shop-* in eu-west-1`."""
        region = "" if self.region == "*" else f" in {self.region}"
        return self.stack + region + ("" if self.account == "*" else f" of account {self.account}")

    def matches(self, stack: StackId) -> bool:
        """Return whether the patterns match the stack, or one in which it is nested."""
        return (
            fnmatchcase(stack.account, self.account)
            and fnmatchcase(stack.region, self.region)
            and any(fnmatchcase(name, self.stack) for name in stack.ref.lineage)
        )


def find_exclusion(exclusions: Iterable[Exclusion], stack: StackId) -> Exclusion | None:
    """Return the first exclusion that matches a stack. The caller must check that the stack is not listed."""
    return next((exclusion for exclusion in exclusions if exclusion.matches(stack)), None)
