"""Declarations of the steps without which a reverted value does not take effect."""

import shlex
from collections.abc import Callable, Iterable, Sequence
from dataclasses import KW_ONLY, dataclass

from driftwarden.core.model import ResourceState
from driftwarden.resources.spec.siblings import SiblingLookup


@dataclass(frozen=True, slots=True)
class FollowUp:
    """A step that is left to the operator, because it restarts or releases more than the reverted value.

    Attributes:
        text: A lower-case clause that says what happens without the step, and what to do.
        list_commands: Yields the arguments of each `aws` command, with an upper-case placeholder for what the
            stack does not declare. Yields nothing if the resource needs no step.
        needed_for: The top-level properties and child collections that need the step. Default: all.
        not_needed_for: Those that do not.
    """

    text: str
    list_commands: Callable[[ResourceState, SiblingLookup], Iterable[Sequence[str]]]
    _: KW_ONLY
    needed_for: tuple[str, ...] = ()
    not_needed_for: tuple[str, ...] = ()

    def list_steps(self, name: str, record: ResourceState, stack: SiblingLookup, region: str) -> list[str]:
        """Return `text: command` for each command that a change to the top-level `name` needs."""
        if name in self.not_needed_for or (self.needed_for and name not in self.needed_for):
            return []
        commands = {
            shlex.join(("aws", *rest, "--region", region)) for rest in self.list_commands(record, stack)
        }
        return [f"{self.text}: {command}" for command in sorted(commands)]


def get_text(record: ResourceState, name: str, default: str = "") -> str:
    """Return a declared text property, or `default` if it is undeclared or unknown."""
    value = record.properties.get(name)
    if isinstance(value, str) and value:
        return value
    return default


def find_referrers(stack: SiblingLookup, type_name: str, name: str, target: str) -> list[ResourceState]:
    """Return the stack's resources of a type whose property `name` is `target`, ignoring case."""
    return [
        other for other in stack.find_by_type(type_name) if get_text(other, name).lower() == target.lower()
    ]
