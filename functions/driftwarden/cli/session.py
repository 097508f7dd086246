"""Session and state loading shared by the commands."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final

from driftwarden.aws.clients import Clients
from driftwarden.cli.deployment_lookup import DeploymentLookup
from driftwarden.cli.output.console import ConsoleOutput
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import (
    StateBucketError,
    StateError,
    UsageError,
)
from driftwarden.core.findings import Finding, ResourceResult, StackReport
from driftwarden.core.formatting.names import suggest_names
from driftwarden.core.model import NotComparedCause, Outcome, SourceKind, StackRef, StackState
from driftwarden.core.rules.ignore_rules import FileRule
from driftwarden.core.rules.rule_file import parse_rules
from driftwarden.core.selector import SELECT_ALL, ResourceSelector
from driftwarden.core.text_files import read_text
from driftwarden.scan.read.quotas import RateLimiter
from driftwarden.scan.stack import ScanSettings, scan_stacks
from driftwarden.secrets import Redactor
from driftwarden.state.source import StackSource

FAILED: Final = 1
"""Exit code for both drift and errors, as in `cdkd drift`."""

MAX_CONCURRENT_LOADS: Final = 16


@dataclass(frozen=True, slots=True, kw_only=True)
class CommandSession:
    """The parsed options, stack source, AWS clients, redactor and output streams of one command."""

    options: Mapping[str, Any] = field(repr=False)
    store: StackSource
    clients: Clients
    redactor: Redactor
    out: ConsoleOutput
    deployment: DeploymentLookup
    limits: RateLimiter = field(default_factory=RateLimiter)
    """API rate limits shared by all scans of the account."""

    def with_options(self, **options: Any) -> CommandSession:
        """Return the session with other values of some options. Its store and clients stay the same."""
        return replace(self, options={**self.options, **options})

    def confirm(self, question: str) -> bool:
        """Return whether the user agrees or passed `--yes`. If not, say that nothing was changed."""
        if not (is_confirmed := self.options["yes"] or self.out.confirm(question)):
            self.out.print_line("Nothing was changed.")
        return is_confirmed


def scan_for_findings(session: CommandSession, ref: StackRef, settings: ScanSettings) -> Sequence[Finding]:
    """Scan a whole stack and return its findings, in order to look up an id."""
    state, settings = session.store.load(ref), replace(settings, only=SELECT_ALL)
    (report,) = scan_stacks([state], session.clients, settings=settings, redactor=session.redactor)
    return report.findings


def load_states(
    session: CommandSession, refs: Sequence[StackRef], *, raise_errors: bool
) -> list[StackState | StackReport]:
    """Load stack states concurrently.

    An unreadable state yields a not-compared report instead, or raises StateError if `raise_errors` is set.
    """

    def load_one(ref: StackRef) -> StackState | StackReport:
        try:
            return session.store.load(ref)
        except StateError as error:
            if raise_errors:
                raise
            return build_unreadable_report(ref, str(error), session)

    return map_concurrently(load_one, refs, MAX_CONCURRENT_LOADS)


def apply_selector(
    only: ResourceSelector, loaded: list[StackState | StackReport]
) -> tuple[ResourceSelector, list[StackState | StackReport]]:
    """Match `--only` against the loaded stacks.

    Returns:
        The selector with full logical ids, and the stacks that have a selected resource or unreadable state.

    Raises:
        UsageError: A selected logical id is ambiguous, or exists in none of the stacks.
    """
    names = [set(list_logical_ids(stack)) if isinstance(stack, StackState) else set() for stack in loaded]
    known = set[str]().union(*names)
    only = only.expand(known)
    if unknown := sorted(only.paths.keys() - known):
        hint = suggest_names(unknown[0], sorted(known), "They have")
        raise UsageError(f"--only: not found in any selected stack: {', '.join(unknown)}. {hint}")
    return only, [
        stack
        for stack, logical_ids in zip(loaded, names, strict=True)
        if not only or isinstance(stack, StackReport) or logical_ids & only.paths.keys()
    ]


def list_logical_ids(state: StackState) -> dict[str, str]:
    """Return a stack's logical ids, including those of malformed records, each with its construct path."""
    paths = {name: record.construct_path for name, record in state.records.items()}
    return paths | {row.logical_id: "" for row in state.unreadable}


def warn_about_stack(session: CommandSession, ref: StackRef, warnings: Iterable[str]) -> None:
    """Print warnings to stderr, each prefixed with the stack."""
    for warning in warnings:
        session.out.warn(f"{ref.name} ({ref.region}): {warning}")


def warn_unmatched_paths(
    session: CommandSession, only: ResourceSelector, reports: Iterable[StackReport]
) -> None:
    """Warn about `--only` paths that match no difference."""
    for report in reports:
        expanded = only.expand({resource.logical_id for resource in report.resources})
        for text in expanded.describe_unmatched(report.findings):
            session.out.warn(f"--only: {text}")


def requires_control_objects(session: CommandSession) -> bool:
    """Return whether unreadable acceptances or rules stop the command, because it could undo their values."""
    if not session.options.get("revert"):
        return False
    # Without a deployment, a role that cdkd uses may be able to read only cdkd's own keys.
    return session.store.kind is not SourceKind.CDKD or session.deployment.is_known()


def load_ignore_rules(session: CommandSession) -> tuple[FileRule, ...]:
    """Load ignore rules from `--ignore-file`, or else from the state bucket.

    If the rules in the bucket cannot be read, a warning is printed and nothing is ignored, unless
    the command `requires_control_objects`.

    Raises:
        ConfigurationError: The file is unreadable, or invalid without a valid earlier version.
        StateError: The state bucket does not exist, or the required rules could not be read.
    """
    if file := session.options.get("ignore_file"):
        return parse_rules(read_text(file), str(file))
    if session.store.control.has_bucket:
        _ = session.store.control.bucket  # A missing bucket must raise here, not become the warning below.
    try:
        stored = session.store.control.load_rule_file().require_known()
    except StateBucketError as error:
        if requires_control_objects(session):
            raise StateError(
                f"Nothing was reverted, because the ignore rules are unknown. {error}"
            ) from error
        session.out.warn(f"no ignore rule is applied: {error}")
        return ()
    if stored.problem:
        session.out.warn(*stored.problem)
    return stored.rules


def build_unreadable_report(ref: StackRef, reason: str, session: CommandSession) -> StackReport:
    """Return a report that lists a stack as not compared, so that no output format shows it as clean."""
    resource = ResourceResult(
        logical_id="(state record)",
        resource_type="",
        outcome=Outcome.NOT_COMPARED,
        cause=NotComparedCause.UNREADABLE_MAP,
        reason=reason,
    )
    return StackReport(ref=ref, resources=(session.redactor.redact_resource(resource),))
