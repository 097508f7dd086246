"""Record where stacks were searched, what was skipped and what could not be read.

The output names all three, so that a stack which was never seen does not look clean.
"""

from collections.abc import Sequence

from driftwarden.aws.error_codes import is_denied
from driftwarden.cli.session import CommandSession
from driftwarden.core.errors import StateError, UsageError
from driftwarden.core.formatting.names import format_count
from driftwarden.core.stacks import SOURCE_NAMES, SourceKind, StackRef


class SearchCoverage:
    """What the searches of one command have covered so far.

    Attributes:
        skip_reasons: Why a source is not searched.
        searched_places: The regions or the state bucket in which a source was searched, as text.
        failures: Why a source could not be searched, by (source, region).
        other_regions: Where the deployment's records located stacks that the default region lacks.
    """

    def __init__(self, session: CommandSession, skip_reasons: dict[SourceKind, str]) -> None:
        self._session = session
        self.skip_reasons = skip_reasons
        self.searched_places: dict[SourceKind, str] = {}
        self.failures: dict[tuple[SourceKind, str], StateError] = {}
        self.other_regions: list[str] = []

    @property
    def is_limited_to_cdkd(self) -> bool:
        """Whether the options exclude CloudFormation."""
        return SourceKind.CLOUDFORMATION in self.skip_reasons

    def describe_failures(self) -> str:
        """Return the messages of all failures as one text."""
        return " ".join(map(str, self.failures.values()))

    def find_denial(self) -> StateError | None:
        """Return a failure that is a denial. An error raised from it names the policy that is needed."""
        return next(filter(is_denied, self.failures.values()), None)

    def downgrade_failures(self, kind: SourceKind) -> None:
        """Only warn about an unreadable source, because the named stacks were found without it."""
        for source, region in list(self.failures):
            if source is kind:
                reason = self.failures.pop((source, region))
                self._session.out.warn(f"{SOURCE_NAMES[kind]} was not fully searched. {reason}")

    def require_one_source(self, refs: Sequence[StackRef], purpose: str) -> SourceKind:
        """Return the source of the stacks, for an operation that must not guess it.

        Args:
            refs: The selected stacks.
            purpose: The command or flag, for the error message.

        Raises:
            StateError: A source could not be read.
            UsageError: The stacks belong to both sources.
        """
        advice = "Select one with --source cdkd or --source cloudformation."
        if self.failures:
            message = self.describe_failures()
            if not self.skip_reasons:
                message += (
                    f" {purpose} needs both CloudFormation's and cdkd's stacks to be readable. {advice}"
                )
            raise StateError(message) from self.find_denial()
        if len({ref.source for ref in refs}) > 1:
            raise UsageError(
                f"{purpose} applies to either CloudFormation or cdkd, but both have selected stacks. {advice}"
            )
        if refs:
            return refs[0].source
        return next(kind for kind in SourceKind if kind not in self.skip_reasons)

    def print_summary(self, refs: Sequence[StackRef]) -> None:
        """Print to stderr how many stacks each source contributed, and where it was searched."""
        parts = []
        for kind, name in SOURCE_NAMES.items():
            if kind in self.skip_reasons:
                if why := self.explain_skip(kind):
                    parts.append(f"{name}: not searched ({why})")
                continue
            count = sum(ref.source is kind for ref in refs)
            place = self.searched_places.get(kind, "state bucket")
            if kind is SourceKind.CLOUDFORMATION:
                place = ", ".join([place, *self.other_regions])
            if any(source is kind for source, _ in self.failures):
                place += "; NOT fully readable"
            parts.append(f"{name}: {format_count(count, 'stack')} ({place})")
        self._session.out.print_note(f"Searched {', '.join(parts)}")

    def explain_skip(self, kind: SourceKind) -> str:
        """Return why a source was not searched. Only `--verbose` names cdkd, which most users do not have."""
        if kind is not SourceKind.CDKD or self._session.options.verbose:
            return self.skip_reasons.get(kind, "")
        return ""
