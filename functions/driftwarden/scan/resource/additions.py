"""What a scan found among a resource's children, such as the inline policies of a role.

A collection is one kind of child. A child's definition is the value that a report shows for it.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any

from driftwarden.core.difference import Difference
from driftwarden.core.errors import ReadError
from driftwarden.core.findings import Gap
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.model import ABSENT, PropertyPath
from driftwarden.read.children import ChildReadContext
from driftwarden.resources.spec.children import Child, ChildCollection
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline


@dataclass(frozen=True, slots=True, kw_only=True)
class Addition:
    """A policy or child resource that no stack declares.

    Attributes:
        difference: Its definition. The path is redacted, because acceptances are stored under it.
        child: The child for a removal request. None if it was not fully read or has an owner.
        listed: Its definition as the service listed it, without the details.
        lacks_details: Whether the request for the details failed.
    """

    collection: ChildCollection
    difference: Difference
    child: Child | None = field(default=None, repr=False)
    listed: Any = field(default=ABSENT, repr=False)
    lacks_details: bool = False

    @property
    def is_pending(self) -> bool:
        """Whether the child awaits a confirmation, which gives it another path."""
        return bool(self.collection.is_pending and self.collection.is_pending(self.listed))

    @property
    def precedes_update(self) -> bool:
        """Whether a revert removes the child before it updates the parent."""
        removal = self.collection.removal
        return not isinstance(removal, str) and removal.precedes_update


@dataclass(frozen=True, eq=False, repr=False)
class ScannedChildren:
    """The children of one parent. Contains secrets: never store it.

    Attributes:
        additions: What was found by path, in the order of the parent's collections.
        declared: The listed definitions of the other children, by the name of their collection.
        foreign: The children that other stacks declare, as suppressed differences.
        failures: Why a collection could not be compared, by its name.
        gaps: The children and collections that were skipped, although no request failed.
        abridged: The collections that were omitted or listed in part, to save requests.
    """

    read: ChildReadContext
    baseline: ResolvedBaseline
    additions: dict[PropertyPath, Addition] = field(default_factory=dict)
    declared: dict[str, list[Any]] = field(default_factory=dict)
    foreign: list[Difference] = field(default_factory=list)
    failures: dict[str, ReadError] = field(default_factory=dict)
    gaps: list[Gap] = field(default_factory=list)
    abridged: set[str] = field(default_factory=set)

    def read_definition(self, collection: ChildCollection, path: PropertyPath) -> Any:
        """Return the definition of the child at `path`, whoever declares it, or ABSENT. Raises ReadError."""
        children_by_path = dict(self.assign_paths(collection, self.read.list_children(collection)))
        child = children_by_path.get(path)
        if child is None:
            return ABSENT
        if collection.describe:
            child = {**child, **collection.describe(child, self.read)}
        return get_definition(collection, child)

    def assign_paths(
        self, collection: ChildCollection, children: Sequence[Child]
    ) -> Iterator[tuple[PropertyPath, Child]]:
        """Yield each child with its redacted path. Equal identities are numbered."""
        seen: Counter[str] = Counter()
        for child in sorted(children, key=lambda child: (collection.identify(child), repr(child))):
            identity = self.baseline.redactor.redact_text(collection.identify(child))
            seen[identity] += 1
            if not identity:
                yield (collection.name,), child
            elif seen[identity] == 1:
                yield (collection.name, identity), child
            else:
                yield (collection.name, f"{identity}~{seen[identity]}"), child


def get_definition(collection: ChildCollection, child: Child) -> Any:
    """Return the value that a report shows for a child."""
    return to_json_value({name: value for name, value in child.items() if name not in collection.omit})
