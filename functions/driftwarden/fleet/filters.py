"""Selects stacks and findings by the names that a user gives to `status` and `history`."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from driftwarden.core.construct_paths import has_default_name, is_construct_path, matches_stack
from driftwarden.core.errors import UsageError
from driftwarden.core.finding_ids import compute_finding_id, is_finding_id
from driftwarden.core.model import StackId


@dataclass(frozen=True, slots=True)
class StackFilter:
    """Each empty field selects everything.

    Attributes:
        names: Stack names, patterns, construct paths, finding ids and account ids.
    """

    names: Sequence[str] = ()
    regions: Sequence[str] = ()
    source: str | None = None

    def select_stacks(self, stacks: Collection[StackId]) -> set[StackId]:
        """Return the stacks that can contain selected findings.

        Raises:
            UsageError: A name matches none of the stacks, so an empty result would look clean.
        """
        located = {
            stack
            for stack in stacks
            if self.source in (None, stack.source)
            and (not self.regions or {"all", stack.region} & {*self.regions})
        }
        selected = set() if self.names else located
        for name in self.names:
            matches = {stack for stack in located if _may_contain(stack, name)}
            # A stack with an explicit name can have any construct path.
            selected |= matches or (located if is_construct_path(name) else set())
            if not matches and not is_construct_path(name):
                raise UsageError(
                    f"No known stack matches {name}. Check the name, --stack-region and --source."
                )
        return selected

    def matches(self, stack: StackId, finding_id: str, construct_path: str) -> bool:
        """Return whether a finding in one of the selected stacks is selected."""
        return not self.names or any(
            name == stack.account
            or (is_finding_id(name) and finding_id.startswith(name))
            or matches_stack(name, stack.ref, [construct_path])
            for name in self.names
        )


def _may_contain(stack: StackId, name: str) -> bool:
    if is_finding_id(name):
        return compute_finding_id(stack, "", "").partition("-")[0] == name.partition("-")[0]
    is_inside = is_construct_path(name) and has_default_name(stack.name, name)
    return name == stack.account or is_inside or matches_stack(name, stack.ref)
