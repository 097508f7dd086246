"""Find the policies and child resources of a resource that no stack declares.

A collection is one kind of child, such as the inline policies of a role. Each live child is declared by this
stack, declared by another stack ("foreign"), created by AWS for a declared resource ("implied"), or an
addition. A child's definition is the value that a report shows for it.
"""

from __future__ import annotations

import logging
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, NamedTuple

from driftwarden.compare import ComparisonContext
from driftwarden.compare.child_contents import HIDDEN_DECLARATION
from driftwarden.compare.children import ChildMatcher
from driftwarden.compare.foreign_values import (
    DeclarationLookup,
    check_child,
    is_being_removed,
    iter_declarations,
)
from driftwarden.compare.uncertain_children import find_uncertain_children
from driftwarden.core.answer import Answer, combine_any
from driftwarden.core.difference import Difference
from driftwarden.core.errors import ReadError, log_internal_error
from driftwarden.core.findings import Gap, GapCause, Kind, ResourceResult, Suppression, SuppressionKind
from driftwarden.core.formatting.names import format_stack_name
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.model import (
    ABSENT,
    ForeignResource,
    NotComparedCause,
    Outcome,
    Path,
    ResourceState,
    Severity,
)
from driftwarden.core.unknown_values import has_masked
from driftwarden.resources.spec.children import Child, ChildCollection
from driftwarden.resources.spec.sdk_calls import SDK_CALL_TYPE
from driftwarden.resources.spec.siblings import SiblingLookup, list_or_empty
from driftwarden.scan.read.children import ChildReadContext
from driftwarden.secrets import ResolvedBaseline

log = logging.getLogger(__name__)

_MAX_DESCRIBED: Final = 300
"""The most children per collection whose details are read, at one or more requests each."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Addition:
    """A policy or child resource that no stack declares.

    Attributes:
        difference: Its definition. The path is redacted, because acceptances are stored under it.
        child: The child for a removal request. None if it was not fully read or has an owner.
        listed: Its definition as the service listed it, without the details.
    """

    collection: ChildCollection
    difference: Difference
    child: Child | None = field(default=None, repr=False)
    listed: Any = field(default=ABSENT, repr=False)


class _PossibleDeclaration(NamedTuple):
    """Whether a stack may declare a child that has no known owner.

    Attributes:
        answer: Unknown if, for example, a stack that could declare the child cannot be read.
        has_secret: Whether the declaration contains a secret, so that the child's values must be hidden.
    """

    answer: Answer
    has_secret: bool = False


class AdditionScan:
    """The additions to one parent. Contains secrets: never store it.

    Attributes:
        additions: What was found by path, in the order of the parent's collections.
        declared: The listed definitions of the other children, by the name of their collection.
        foreign: The children that other stacks declare, as suppressed differences.
        failures: Why a collection could not be compared, by its name.
    """

    def __init__(
        self, read: ChildReadContext, baseline: ResolvedBaseline, context: ComparisonContext
    ) -> None:
        self.read = read
        self.additions: dict[Path, Addition] = {}
        self.declared: dict[str, list[Any]] = {}
        self.failures: dict[str, str] = {}
        self.foreign: list[Difference] = []
        self._owners: dict[tuple[str, str], tuple[ForeignResource, Answer]] = {}
        self._skipped: list[Gap] = []
        self._severities: dict[Severity, Severity] = {}  # Shared by thousands of children, to save memory.
        self._baseline = baseline
        self._context = context

    def run(self, collections: Sequence[ChildCollection]) -> None:
        """Compare each collection. A failure affects only its own collection."""
        for collection in collections:
            if collection.skip_reason:
                reason = collection.skip_reason(self.read.properties)
                if reason:
                    self._add_unreturned_gap(collection, reason)
                    continue
            try:
                self.additions |= {item.difference.path: item for item in self._compare(collection)}
            except ReadError as error:
                self.failures[collection.name] = str(error)
            except (AttributeError, LookupError, TypeError, ValueError) as error:
                summary = log_internal_error(
                    log, f"listing {collection.name} of {self.read.record.logical_id} failed", error
                )
                self.failures[collection.name] = (
                    f"unexpected response ({summary}); report a bug if this persists."
                )

    def find_duplicates(self, collections: Sequence[ChildCollection]) -> frozenset[Path]:
        """Return the parent's inline lists that lack no expected element, so differ only by additions."""
        expected = {**self.read.properties, **self._baseline.values}
        duplicates: set[Path] = set()
        for collection in collections:
            name = collection.inline_list
            if not name:
                continue
            live = self.read.get(f"live.{name}", [])
            if isinstance(live, list) and all(item in live for item in list_or_empty(expected.get(name))):
                duplicates.add((name,))
        return frozenset(duplicates)

    def add_gaps(self, resource: ResourceResult) -> ResourceResult:
        """Return the parent's result with the collections that were not compared."""
        unlisted = [Gap(path=(name,), cause=GapCause.UNLISTED, fixable=True) for name in self.failures]
        resource = replace(resource, gaps=(*resource.gaps, *self._skipped, *unlisted))
        if not self.failures:
            return resource

        reasons = [f"{name} not compared: {reason}" for name, reason in self.failures.items()]
        if resource.reason:
            reasons.insert(0, resource.reason)
        cause = NotComparedCause.READ_FAILED
        if resource.cause is NotComparedCause.REFUSED:
            cause = NotComparedCause.REFUSED
        return replace(resource, outcome=Outcome.NOT_COMPARED, cause=cause, reason=" ".join(reasons))

    def read_definition(self, collection: ChildCollection, path: Path) -> Any:
        """Return the definition of the child at `path`, whoever declares it, or ABSENT. Raises ReadError."""
        children_by_path = dict(self._assign_paths(collection, self.read.list_children(collection)))
        child = children_by_path.get(path)
        if child is None:
            return ABSENT
        if collection.describe:
            child = {**child, **collection.describe(child, self.read)}
        return _get_definition(collection, child)

    def _compare(self, collection: ChildCollection) -> Iterator[Addition]:
        listed = self.read.list_children(collection)
        children = self._exclude_implied(collection, listed)
        # Try this stack first, so that other stacks are read only if a child is left.
        children = self._exclude_declared(collection, children, self._context)
        children = self._exclude_declared(collection, children, DeclarationLookup(self._context))
        undeclared = set(map(id, children))
        self.declared[collection.name] = [
            _get_definition(collection, child) for child in listed if id(child) not in undeclared
        ]

        if collection.describe and len(children) > _MAX_DESCRIBED:
            reason = f"the details of only {_MAX_DESCRIBED} of {len(children):,} additions were read"
            self._add_unreturned_gap(collection, reason)
        entries = list(self._assign_paths(collection, children))
        declarations = self._find_possible_declarations(collection, [child for _, child in entries])
        for index, (path, child) in enumerate(entries):
            described = None
            if not collection.describe or index < _MAX_DESCRIBED:
                described = self._describe(collection, child)
            yield self._build_addition(collection, path, child, described, declarations[index])

    def _build_addition(
        self,
        collection: ChildCollection,
        path: Path,
        child: Child,
        described: Child | None,
        declaration: _PossibleDeclaration,
    ) -> Addition:
        """Describe an undeclared child. `described` also has its details, or is None if they are unread."""
        difference = Difference(
            path=path,
            live=_get_definition(collection, described or child),
            kind=Kind.ADDITION,
            severity=self._classify(collection, described or child),
            is_foreign=declaration.answer,
            hides_values=declaration.has_secret,
        )
        listed = difference.live
        if collection.describe:
            listed = _get_definition(collection, child)

        key = (collection.name, collection.identify(child))
        if key not in self._owners:
            return Addition(collection=collection, difference=difference, child=described, listed=listed)

        # Another stack declares the child, perhaps with other values. A revert must not remove it.
        owner, answer = self._owners[key]
        difference = replace(
            difference,
            is_foreign=answer,
            owner_stack=format_stack_name(owner.stack),
            hides_values=has_masked(owner.properties),
        )
        return Addition(collection=collection, difference=difference, child=None, listed=listed)

    def _add_unreturned_gap(self, collection: ChildCollection, reason: str) -> None:
        self._skipped.append(Gap(path=(collection.name,), cause=GapCause.UNRETURNED, reason=reason))

    def _exclude_implied(self, collection: ChildCollection, children: list[Child]) -> list[Child]:
        implied = [
            c for c in children if collection.is_side_effect and collection.is_side_effect(c, self.read)
        ]
        self._add_implied(collection, implied, self.read.record)
        return [child for child in children if child not in implied]

    def _add_implied(self, collection: ChildCollection, children: list[Child], owner: ResourceState) -> None:
        reason = f"AWS creates it for {owner.logical_id}, whose template does not describe it"
        for path, _ in self._assign_paths(collection, children):
            self._skipped.append(Gap(path=path, reason=reason))

    def _exclude_declared(
        self, collection: ChildCollection, children: list[Child], resources: SiblingLookup
    ) -> list[Child]:
        if not children:
            return []  # Looking up other stacks reads the state bucket.
        matcher = ChildMatcher(collection, self.read.record, resources, self.read.region)
        remaining = []
        for child, owner in zip(children, matcher.find_declarations(children), strict=True):
            if owner is None:
                remaining.append(child)
            elif isinstance(owner, ForeignResource):
                described: Child | None = child
                if any(declaration.values for declaration in collection.declared_by):
                    described = self._describe(collection, child)
                if described is None:
                    continue  # The collection is reported as not compared.
                answer = check_child(collection, described, owner, self._context)
                if answer.is_yes:
                    self.foreign.append(self._build_foreign(collection, child, owner))
                else:
                    self._owners[collection.name, collection.identify(child)] = owner, answer
                    remaining.append(child)
            elif any(
                d.is_side_effect for d in collection.declared_by if d.resource_type == owner.resource_type
            ):
                self._add_implied(collection, [child], owner)
        return remaining

    def _find_possible_declarations(
        self, collection: ChildCollection, children: Sequence[Child]
    ) -> list[_PossibleDeclaration]:
        """Check the stacks that are unreadable, and the resources that are hidden, failed or unfinished."""
        if not children:
            return []
        context = self._context
        parent = self.read.record
        region = self.read.region
        types = [declaration.resource_type for declaration in collection.declared_by]
        if collection.created_by:
            others = list(iter_declarations(context, *types, SDK_CALL_TYPE))
        else:
            others = list(iter_declarations(context, *types))

        # An unread stack, or a resource that is being removed, may explain any child.
        removed = [other.is_deployed for other in others if is_being_removed(other)]
        common_answer = combine_any([*removed, context.other_stacks.check_unread(*types)])
        found = [_PossibleDeclaration(common_answer) for _ in children]

        # The other resources explain only the children that they may match.
        for is_deployed in dict.fromkeys(other.is_deployed for other in others):
            matcher = ChildMatcher(collection, parent, DeclarationLookup(context, is_deployed), region)
            answer = HIDDEN_DECLARATION
            owners = {}
            if is_deployed.is_unknown:
                answer = is_deployed
                owners = dict(enumerate(matcher.find_declarations(children)))
            for index, is_uncertain in enumerate(find_uncertain_children(matcher, children)):
                owner = owners.get(index)
                if owner or is_uncertain:
                    earlier = found[index]
                    has_secret = earlier.has_secret or bool(owner and has_masked(owner.properties))
                    found[index] = _PossibleDeclaration(combine_any([earlier.answer, answer]), has_secret)
        return found

    def _build_foreign(self, collection: ChildCollection, child: Child, owner: ForeignResource) -> Difference:
        ((path, _),) = self._assign_paths(collection, [child])
        declarer = f"{owner.logical_id} of stack {format_stack_name(owner.stack)}"
        return Difference(
            path=path,
            live=_get_definition(collection, child),
            kind=Kind.ADDITION,
            severity=self._classify(collection, child),
            suppression=Suppression(kind=SuppressionKind.OTHER_STACK, by=declarer),
            hides_values=has_masked(owner.properties),
        )

    def _assign_paths(
        self, collection: ChildCollection, children: Sequence[Child]
    ) -> Iterator[tuple[Path, Child]]:
        """Yield each child with its redacted path. Equal identities are numbered."""
        seen: Counter[str] = Counter()
        for child in sorted(children, key=lambda child: (collection.identify(child), repr(child))):
            identity = self._baseline.redactor.redact_text(collection.identify(child))
            seen[identity] += 1
            if not identity:
                yield (collection.name,), child
            elif seen[identity] == 1:
                yield (collection.name, identity), child
            else:
                yield (collection.name, f"{identity}~{seen[identity]}"), child

    def _describe(self, collection: ChildCollection, child: Child) -> Child | None:
        """Return the child with its details, or record the failure and return None."""
        try:
            if not collection.describe:
                return child
            return {**child, **collection.describe(child, self.read)}
        except ReadError as error:
            self.failures[collection.name] = str(error)
            return None

    def _classify(self, collection: ChildCollection, child: Child) -> Severity:
        # Imported lazily because most scans find no addition.
        from driftwarden.compare.severity.additions import classify_addition

        severity = classify_addition(collection, child)
        return self._severities.setdefault(severity, severity)


def _get_definition(collection: ChildCollection, child: Child) -> Any:
    return to_json_value({name: value for name, value in child.items() if name not in collection.omit})
