"""The options of a scan."""

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, TypeAlias

from driftwarden.core.findings import DriftPolicy, Finding, UndeclaredMode
from driftwarden.core.model import StackState
from driftwarden.core.rules.ignore_rules import FileRule, RuleUsage
from driftwarden.core.selector import ResourceSelector
from driftwarden.findings.model.author import Author
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.scanner import ResourceScanner

if TYPE_CHECKING:
    from driftwarden.scan.snapshots.memory import LoadedMemory

type MemoryLoader = Callable[[ResourceScanner], LoadedMemory]
DifferenceSelector: TypeAlias = Callable[
    [ResourceScanner, Sequence[ComparedResource]], Sequence[ComparedResource]
]


@dataclass(frozen=True, slots=True, kw_only=True)
class ScanSettings:
    """Options that select, filter and classify findings.

    Attributes:
        undeclared: How to treat values added outside the template.
        strict: Whether template mismatches count as drift.
        follows_cdkd: Whether a value accepted into cdkd's state stays expected, as for `cdkd drift`,
            although the template has another.
        counts_unset_values: Whether what `cdkd drift` counts is drift too (see `evaluate/cdkd_outcomes.py`).
        notes_missing_records: Whether a missed capture or a missing nested state decides the exit code.
        removes_additions: Whether the caller removes additions. A list that holds them is then not drift.
        includes_unsettled: Whether a difference in an unsettled property is a finding instead of a gap.
        keeps_details: Whether the caller also uses the values that did not change, as a revert does. The scan
            then keeps them, and also fetches the secrets at write-only paths.
        records_decisions: Whether results keep what `scan/decisions.py` needs to explain each value.
        allows_partial_reads: Whether a resource is compared although a secondary call was denied. Never set
            it for a revert, because a request can replace the values that were not read.
        omits_costly_reads: Whether to leave out the calls and collections that are `is_costly`. The caller
            must say so, with `describe_omitted_reads`.
        load_memory: Loads a stack's snapshot and earlier findings, before its resources are read.
        select_differences: Decides what is reported of resources that have no template and no snapshot.
        find_author: Returns who wrote the value of a stack's finding, for the rules that have `by`.
        list_members: Returns the known accounts of an account's organization.
        ignore: Rules that suppress changes or override their severity.
    """

    undeclared: UndeclaredMode = "report"
    strict: bool
    follows_cdkd: bool = False
    counts_unset_values: bool = False
    notes_missing_records: bool = False
    removes_additions: bool = False
    includes_unsettled: bool = False
    keeps_details: bool = False
    records_decisions: bool = False
    allows_partial_reads: bool = False
    omits_costly_reads: bool = False
    load_memory: MemoryLoader | None = None
    select_differences: DifferenceSelector | None = None
    find_author: Callable[[StackState, Finding], Author] | None = None
    list_members: Callable[[str], Collection[str]] = lambda _: ()
    ignore: tuple[FileRule, ...] = ()
    only: ResourceSelector = field(default_factory=ResourceSelector)
    """Resources to read. Changes outside the selected paths are suppressed."""
    rule_use: RuleUsage | None = None
    """Receives the rules that matched."""

    @property
    def policy(self) -> DriftPolicy:
        """Which findings count as drift."""
        return DriftPolicy(strict=self.strict, undeclared=self.undeclared)
