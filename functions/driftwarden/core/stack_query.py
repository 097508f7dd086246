"""What a stack argument means. Every command and the approval gate select stacks with a `StackQuery`."""

import re
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import Final

from driftwarden.core.errors import UsageError
from driftwarden.core.finding_ids import describe_unknown_id, is_finding_id, is_id_part, is_stack_of
from driftwarden.core.formatting.names import format_untrusted, join_names, suggest_names
from driftwarden.core.stacks import StackId

ALL_REGIONS: Final = "all"
_MAX_CHOICES: Final = 10


@dataclass(frozen=True, slots=True)
class StackQuery:
    """A stack argument, and the options that narrow it. An empty option matches every stack.

    `name` is a stack name, a glob pattern, a stack's construct path or a finding id.
    """

    name: str
    account: str = ""
    regions: Sequence[str] = ()
    source: str | None = None

    @classmethod
    def parse(
        cls, text: str, *, account: str = "", regions: Sequence[str] = (), source: str | None = None
    ) -> StackQuery:
        """Parse `NAME`, `ACCOUNT/NAME` or `ACCOUNT`, with `--account`, `--stack-region` and `--source`."""
        if match := re.fullmatch(r"(\d{12})(?:/(.+))?", text):
            account = match[1]
            text = match[2] or "*"
        regions = tuple(region for region in regions if region != ALL_REGIONS)
        return cls(text, account, regions, source)

    @classmethod
    def from_stack(cls, stack: StackId) -> StackQuery:
        """Build a query for exactly one stack."""
        return cls(stack.name, stack.account, [stack.region], stack.source)

    def allows(self, stack: StackId) -> bool:
        """Return whether the account, region and source match. cdkd's legacy state can lack a region."""
        if self.regions and stack.region and stack.region not in self.regions:
            return False
        return self.account in ("", stack.account) and self.source in (None, stack.source)

    def matches(self, stack: StackId) -> bool:
        """Return whether the name and the options match."""
        return self.allows(stack) and self._matches_name(stack)

    def select(self, stacks: Iterable[StackId]) -> list[StackId]:
        """Return the matching stacks, sorted. Only a pattern can select several: see `require_unique`."""
        found = sorted(set(filter(self.matches, stacks)))
        if not is_pattern(self.name):
            require_unique(found)
        return found

    def describe_unknown(self, known: Collection[StackId]) -> str:
        """Return the error for a query that matches none of the known stacks, with a suggestion."""
        if is_finding_id(self.name):
            return f"{describe_unknown_id(self.name)} Check the id, the account and --deployment."
        name = self.name
        if self.account:
            name = f"{self.account}/{name}"
        return f"No stack matches {format_untrusted(name)}. {self.suggest(known)}".rstrip()

    def suggest(self, known: Collection[StackId]) -> str:
        """Return a sentence with the known stacks that the user may mean, or "" if there is none."""
        elsewhere = [stack for stack in set(known) if self._matches_name(stack) and not self.allows(stack)]
        if elsewhere:
            return f"Did you mean: {format_choices(elsewhere)}?"
        if is_id_part(self.name):
            return "If this is a part of a finding id, copy the complete id, on both sides of its hyphen."
        if not known:
            return ""
        return suggest_names(self.name, {stack.name for stack in known}, "The stacks are")

    def _matches_name(self, stack: StackId) -> bool:
        if is_finding_id(self.name):
            return is_stack_of(self.name, stack)
        # The CDK names the stack `Prod/Shop` `Prod-Shop` by default.
        return fnmatchcase(stack.name, self.name.replace("/", "-"))


def is_pattern(name: str) -> bool:
    """Return whether the name contains glob characters, which stack names cannot contain."""
    return any(char in name for char in "*?[")


def require_unique(stacks: Sequence[StackId]) -> None:
    """Raise UsageError, with the arguments that select each stack, if a name matched several."""
    if len(stacks) > 1:
        name = format_untrusted(stacks[0].name)
        raise UsageError(f"{len(stacks)} stacks are named {name}. Use one of: {format_choices(stacks)}")


def format_choices(stacks: Sequence[StackId]) -> str:
    """Return the arguments that select each stack, such as `111122223333/Shop --stack-region eu-west-1`."""
    has_sources = len({stack.source for stack in stacks}) > 1
    choices = []
    for stack in sorted(stacks):
        choice = f"{stack.account}/{stack.name} --stack-region {stack.region}".removeprefix("/")
        if has_sources:
            choice += f" --source {stack.source}"
        choices.append(format_untrusted(choice))
    return join_names(choices, _MAX_CHOICES)
