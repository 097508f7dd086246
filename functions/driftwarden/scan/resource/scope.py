"""What a step of a scan needs to judge a value, without the means to read a resource."""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from driftwarden.core.difference import Difference
from driftwarden.core.findings import DriftPolicy
from driftwarden.core.model import PropertyPath, StackState
from driftwarden.core.severity import Severity
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.unique_values import UniqueValues
from driftwarden.secrets.resolve.resolvers import ReferenceResolver


class OverrideCheck(Protocol):
    """Returns whether a `[[severity]]` entry makes a difference critical. The comparison never calls it."""

    def __call__(
        self, result: ComparedResource, difference: Difference, built_in: Severity, *, must_name_value: bool
    ) -> bool:
        """With `must_name_value`, only the entries that have a condition on the value count."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StackScope:
    """A stack's declarations, and the options by which its values are judged (see `ScanSettings`).

    Attributes:
        accepted_captures: The result of `find_accepted_captures`, if the scan follows cdkd.
        has_critical_override: None if no `[[severity]]` entry can make a value of the stack critical.
    """

    state: StackState
    resolver: ReferenceResolver
    context: ComparisonContext
    policy: DriftPolicy
    accepted_captures: Mapping[str, Sequence[PropertyPath]] = field(default_factory=dict)
    counts_unset_values: bool = False
    records_decisions: bool = False
    list_members: Callable[[str], Collection[str]] = lambda _: ()
    trusted_accounts: Collection[str] = ()
    has_critical_override: OverrideCheck | None = None
    unique_values: UniqueValues = field(default_factory=UniqueValues)
