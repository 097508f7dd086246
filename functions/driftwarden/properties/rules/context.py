"""Input context and result of a comparison."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import chain

from driftwarden.core.answer import YES
from driftwarden.core.difference import Difference
from driftwarden.core.grouping import group_by
from driftwarden.core.model import NO_OTHER_STACKS, OtherStacks, ResourceState
from driftwarden.resources.spec.sdk_calls import get_lookup_type


@dataclass(frozen=True, slots=True, kw_only=True)
class ComparisonContext:
    """The stack, account and region of the resources being compared.

    `siblings` maps logical ids to all resources of the stack, including the one being compared. Failed
    resources explain no live value, so `by_type` omits them. It has the `leftovers` (see `StackState`).
    """

    region: str
    account_id: str | None
    stack: str = ""
    siblings: Mapping[str, ResourceState]
    leftovers: Sequence[ResourceState] = ()
    other_stacks: OtherStacks = NO_OTHER_STACKS
    ignore_undeclared: bool = False
    """The caller discards undeclared values, so other stacks need not be read to explain them."""
    reports_operation: bool = False
    """Report the changes of auto scaling and other controllers too, if a deploy can reset them."""
    by_type: Mapping[str, Sequence[ResourceState]] = field(init=False, repr=False, compare=False)

    def __post_init__(self) -> None:
        deployed = (record for record in self.siblings.values() if record.is_deployed.is_yes)
        object.__setattr__(self, "by_type", group_by([*deployed, *self.leftovers], get_lookup_type))

    def find_by_type(self, *type_names: str) -> Iterator[ResourceState]:
        """Iterate over the stack's resources of the given types."""
        return chain.from_iterable(self.by_type.get(name, ()) for name in type_names)

    def isolate(self, record: ResourceState) -> ComparisonContext:
        """Return a stack with only this resource, as if it were deployed."""
        return replace(self, siblings={"": replace(record, is_deployed=YES)}, leftovers=())


@dataclass(frozen=True, slots=True, kw_only=True)
class ComparisonResult:
    """The differences found in one resource.

    Attributes:
        changes: Values that drifted from the baseline.
        undeclared: Values that were neither declared in the template nor captured by cdkd.
        with_foreign_values: The result before the values of other stacks were excluded, if that changed it.
    """

    changes: tuple[Difference, ...] = ()
    undeclared: tuple[Difference, ...] = ()
    with_foreign_values: ComparisonResult | None = field(default=None, compare=False)
