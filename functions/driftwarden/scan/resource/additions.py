"""Find the policies and child resources of a resource that no stack declares."""

from __future__ import annotations

import logging
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, NamedTuple

from driftwarden.compare import ComparisonContext
from driftwarden.compare.children import HIDDEN_DECLARATION, ChildMatcher
from driftwarden.compare.foreign_values import (
    DeclarationLookup,
    check_child,
    is_being_removed,
    iter_declarations,
)
from driftwarden.core.answer import Answer, combine_any
from driftwarden.core.difference import Difference
from driftwarden.core.errors import ReadError, log_internal_error
from driftwarden.core.findings import (
    Gap,
    GapCause,
    Kind,
    ResourceResult,
    Suppression,
    SuppressionKind,
)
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


class _Candidate(NamedTuple):
    """Whether a stack declares a child that has no known owner, and whether it may do so with a secret."""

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
            if collection.skip_reason and (reason := collection.skip_reason(self.read.properties)):
                self._skipped.append(Gap(path=(collection.name,), cause=GapCause.UNRETURNED, reason=reason))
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
        return frozenset(
            (name,)
            for collection in collections
            if (name := collection.inline_list)
            and isinstance(live := self.read.get(f"live.{name}", []), list)
            and all(item in live for item in list_or_empty(expected.get(name)))
        )

    def add_gaps(self, resource: ResourceResult) -> ResourceResult:
        """Return the parent's result with the collections that were not compared."""
        unlisted = [Gap(path=(name,), cause=GapCause.UNLISTED, fixable=True) for name in self.failures]
        resource = replace(resource, gaps=(*resource.gaps, *self._skipped, *unlisted))
        if not self.failures:
            return resource
        reasons = (f"{name} not compared: {reason}" for name, reason in self.failures.items())
        is_refused = resource.cause is NotComparedCause.REFUSED
        return replace(
            resource,
            outcome=Outcome.NOT_COMPARED,
            cause=resource.cause if is_refused else NotComparedCause.READ_FAILED,
            reason=" ".join(filter(None, (resource.reason, *reasons))),
        )

    def read_definition(self, collection: ChildCollection, path: Path) -> Any:
        """Return the definition of the child at `path`, whoever declares it, or ABSENT. Raises ReadError."""
        child = dict(self._assign_paths(collection, self.read.list_children(collection))).get(path)
        if child is None:
            return ABSENT
        details = collection.describe(child, self.read) if collection.describe else {}
        return _get_definition(collection, {**child, **details})

    def _compare(self, collection: ChildCollection) -> Iterator[Addition]:
        listed = self.read.list_children(collection)
        children = self._exclude_declared(
            collection, self._exclude_implied(collection, listed), self._context
        )
        children = self._exclude_declared(collection, children, DeclarationLookup(self._context))
        undeclared = set(map(id, children))
        self.declared[collection.name] = [
            _get_definition(collection, child) for child in listed if id(child) not in undeclared
        ]
        if collection.describe and len(children) > _MAX_DESCRIBED:
            reason = f"the details of only {_MAX_DESCRIBED} of {len(children):,} additions were read"
            self._skipped.append(Gap(path=(collection.name,), cause=GapCause.UNRETURNED, reason=reason))
        entries = list(self._assign_paths(collection, children))
        candidates = self._check_candidates(collection, [child for _, child in entries])
        for index, (path, child) in enumerate(entries):
            is_skipped = collection.describe and index >= _MAX_DESCRIBED
            described = None if is_skipped else self._describe(collection, child)
            difference = Difference(
                path=path,
                live=_get_definition(collection, described or child),
                kind=Kind.ADDITION,
                severity=self._classify(collection, described or child),
                is_foreign=candidates[index].answer,
                hides_values=candidates[index].has_secret,
            )
            if (key := (collection.name, collection.identify(child))) in self._owners:
                owner, answer = self._owners[key]
                difference = replace(
                    difference,
                    is_foreign=answer,
                    owner_stack=format_stack_name(owner.stack),
                    hides_values=has_masked(owner.properties),
                )
                described = None
            summary = _get_definition(collection, child) if collection.describe else difference.live
            yield Addition(collection=collection, difference=difference, child=described, listed=summary)

    def _exclude_implied(self, collection: ChildCollection, children: list[Child]) -> list[Child]:
        implied = [c for c in children if collection.is_implied and collection.is_implied(c, self.read)]
        self._add_implied(collection, implied, self.read.record)
        return [child for child in children if child not in implied]

    def _add_implied(self, collection: ChildCollection, children: list[Child], owner: ResourceState) -> None:
        reason = f"AWS creates it for {owner.logical_id}, whose template does not describe it"
        self._skipped += (
            Gap(path=path, reason=reason) for path, _ in self._assign_paths(collection, children)
        )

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
                has_values = any(declaration.values for declaration in collection.declared_by)
                described = self._describe(collection, child) if has_values else child
                if described is None:
                    continue  # The collection is reported as not compared.
                if (answer := check_child(collection, described, owner, self._context)).is_yes:
                    self.foreign.append(self._build_foreign(collection, child, owner))
                else:
                    self._owners[collection.name, collection.identify(child)] = owner, answer
                    remaining.append(child)
            elif any(d.is_implied for d in collection.declared_by if d.resource_type == owner.resource_type):
                self._add_implied(collection, [child], owner)
        return remaining

    def _check_candidates(self, collection: ChildCollection, children: Sequence[Child]) -> list[_Candidate]:
        """Check the stacks that are unreadable, and the resources that are hidden, failed or unfinished."""
        if not children:
            return []
        context = self._context
        parent = self.read.record
        region = self.read.region
        types = [declaration.resource_type for declaration in collection.declared_by]
        others = list(iter_declarations(context, *types, *([SDK_CALL_TYPE] if collection.created_by else ())))
        removed = [other.is_deployed for other in others if is_being_removed(other)]
        found = [_Candidate(combine_any([*removed, context.other_stacks.check_unread(*types)]))] * len(
            children
        )
        for is_deployed in dict.fromkeys(other.is_deployed for other in others):
            matcher = ChildMatcher(collection, parent, DeclarationLookup(context, is_deployed), region)
            answer = is_deployed if is_deployed.is_unknown else HIDDEN_DECLARATION
            owners = matcher.find_declarations(children) if is_deployed.is_unknown else ()
            for index, is_uncertain in enumerate(matcher.find_uncertain(children)):
                owner = owners[index] if owners else None
                if owner or is_uncertain:
                    has_secret = found[index].has_secret or bool(owner and has_masked(owner.properties))
                    found[index] = _Candidate(combine_any([found[index].answer, answer]), has_secret)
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
            suffix = f"~{seen[identity]}" if seen[identity] > 1 else ""
            yield ((collection.name, identity + suffix) if identity else (collection.name,)), child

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
