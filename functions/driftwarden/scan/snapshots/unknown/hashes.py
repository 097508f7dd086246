"""Compares one unknown value, such as that of a `NoEcho` parameter, with the hash from an earlier scan.

The template cannot say what is correct, so the first value that a scan reads is expected. Another value
becomes expected only if `find_origin` attributes it to a stack update, or to an upgrade that reads it in a
new format.

For example, three scans read A, B and B. The stored entry keeps the hash of A as `expected`, and has the hash
of B as `last_seen`. B stays a finding even after a stack update, because it was live before the update. A
value C that first appears after an update of the resource becomes expected, unless CloudTrail shows that it
is an edit (see `writers.py`). C is suppressed until CloudTrail can tell. If C is critical, CloudTrail must
prove that the update wrote it.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from driftwarden.core.difference import Difference
from driftwarden.core.findings import ExpectedFrom, Gap, Suppression, SuppressionKind
from driftwarden.core.formatting.timestamps import shift_timestamp
from driftwarden.core.model import PropertyPath
from driftwarden.core.property_paths import overlaps
from driftwarden.core.stacks import SourceKind
from driftwarden.findings.model.finding import EVENT_HISTORY_LAG
from driftwarden.properties.rules.elements import get_element
from driftwarden.resources.registry import get_read_formats
from driftwarden.scan.resource.hashing import ValueEncoder, is_keyed
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.scope import StackScope
from driftwarden.scan.snapshots.origin import DeploySignal, OriginFinder
from driftwarden.scan.snapshots.storage.document import UndecidedChange, UnresolvedSnapshot
from driftwarden.scan.snapshots.unknown.values import UnknownValuePair
from driftwarden.scan.snapshots.unknown.writers import ValueWriter, ValueWriterSearch
from driftwarden.secrets.output.declaration_hashes import hash_declaration
from driftwarden.secrets.text.references import MASK


@dataclass(frozen=True, kw_only=True)
class HashCheck:
    """The result of comparing one live value with its stored hash.

    Attributes:
        entry: What to store in place of the earlier entry, if anything.
        difference: Set if the value is not the expected one.
        is_hashable: False if the value is a secret and there is no HMAC key, so edits go unnoticed.
        used_earlier_hash: Whether the value was compared, and not just recorded as expected.
        gaps: Set if a changed value became expected, although only its timing points to a stack update.
    """

    entry: UnresolvedSnapshot | None = None
    difference: Difference | None = None
    is_hashable: bool = True
    used_earlier_hash: bool = False
    gaps: tuple[Gap, ...] = ()


@dataclass(frozen=True, kw_only=True)
class HashChecker:
    """Detects edits of values that the template cannot verify, by comparing their hashes between scans.

    These are the values of the resource `encoder.record` whose declared value is unknown, as with a `NoEcho`
    parameter, or can become unknown, as with a dynamic reference. `now` is ISO 8601, UTC. Without `writers`,
    a stack update of the resource explains a new value at once.
    """

    encoder: ValueEncoder
    scope: StackScope
    origins: OriginFinder
    open_finding_paths: Sequence[PropertyPath]
    now: str
    writers: ValueWriterSearch | None = None

    def check(
        self,
        value: UnknownValuePair,
        old: UnresolvedSnapshot | None,
        result: ComparedResource,
        *,
        was_compared_with_template: bool,
    ) -> HashCheck:
        """Compare a live value with its stored hash, `old`, or record it as the expected value.

        It is recorded if it has no hash yet, if a stack update or an upgrade of Driftwarden explains its
        change, or if it `was_compared_with_template`, which is more reliable than the hash. The value of an
        open finding is never recorded as expected.
        """
        if old is None:
            return self._record_as_expected(value)
        if old.undecided and not was_compared_with_template:
            if self._matches(old.last_seen, value):
                return self._ask_cloudtrail(old, value, result, old.undecided)
            return self._check_successor(old, value, result, old.undecided)
        if self._matches(old.expected, value):
            return self._compare(old, value)
        if was_compared_with_template:
            return self._record_as_expected(value)
        return self._check_new_value(old, value, result)

    def _check_successor(
        self,
        old: UnresolvedSnapshot,
        value: UnknownValuePair,
        result: ComparedResource,
        change: UndecidedChange,
    ) -> HashCheck:
        """Check a value that has replaced an undecided one. Who set that one decides which is expected."""
        writer = self._find_writer(value, result, change)
        adopted = old.model_copy(update={"expected": old.last_seen})
        if writer in (ValueWriter.STACK_UPDATE, ValueWriter.UNKNOWN):
            return self._check_new_value(adopted.model_copy(update={"undecided": None}), value, result)
        if not self._matches(old.expected, value):
            is_assumed = writer is ValueWriter.UNDECIDED and not change.is_critical
            earlier = adopted if is_assumed else old
            return self._check_new_value(earlier, value, result)

        # The expected value is back. The change is still reported once, because the wait withheld its alert.
        check = self._compare(adopted, value)
        if writer is ValueWriter.UNDECIDED:
            return _wait(replace(check, entry=old), change)
        return replace(check, entry=self._compare(old, value).entry)

    def _check_new_value(
        self, old: UnresolvedSnapshot, value: UnknownValuePair, result: ComparedResource
    ) -> HashCheck:
        """Report a value whose hash differs, unless an upgrade or a stack update explains that."""
        path = value.change.path
        had_drifted = old.expected != old.last_seen
        signal = DeploySignal.NONE
        if old.read_format != self._sum_read_formats(path) and not had_drifted:
            signal = DeploySignal.NEWLY_READ
        elif old.follows_update:
            signal = DeploySignal.RESOURCE_UPDATED
        is_reported = self._matches(old.last_seen, value) or overlaps(path, self.open_finding_paths)
        if signal is DeploySignal.NONE and (rotation := self._suspect_rotation(old)):
            signal = DeploySignal.RESOURCE_UPDATED
            if self.origins.predict(result, [value.change], signal, is_reported=is_reported).is_deploy:
                return self._ask_cloudtrail(old, value, result, rotation)
            return self._compare(old, value)
        if not self.origins.find(result, [value.change], signal, is_reported=is_reported).is_deploy:
            may_be_proved = signal is DeploySignal.RESOURCE_UPDATED and not (is_reported or old.undecided)
            if may_be_proved and self.writers and (proof := self.writers.start_proof(self.encoder.record)):
                return self._ask_cloudtrail(old, value, result, proof)
            return self._compare(old, value)
        if signal is not DeploySignal.RESOURCE_UPDATED:
            return self._record_as_expected(value)
        if change := self.writers and self.writers.start(self.encoder.record, is_updated=True):
            return self._ask_cloudtrail(old, value, result, change)
        return self._assume_update(value, result)

    def _suspect_rotation(self, old: UnresolvedSnapshot) -> UndecidedChange | None:
        """Return the period to search if cdkd has saved its state, which does not show a changed secret.

        A value waits only once, or an intruder could postpone the alert by changing it before each scan.
        """
        is_cdkd = self.scope.state.ref.source == SourceKind.CDKD
        if self.writers and is_cdkd and old.is_unverified and not old.undecided:
            return self.writers.start(self.encoder.record, is_updated=False)
        return None

    def _ask_cloudtrail(
        self,
        old: UnresolvedSnapshot,
        value: UnknownValuePair,
        result: ComparedResource,
        change: UndecidedChange,
    ) -> HashCheck:
        """Adopt, report or suppress a value that first appeared after a stack update of its resource."""
        writer = self._find_writer(value, result, change)
        if writer is ValueWriter.UNKNOWN:
            return self._assume_update(value, result)
        if writer is ValueWriter.STACK_UPDATE:
            if change.is_critical:
                self.origins.find(result, [value.change], DeploySignal.ONLY_WRITER)
            return self._record_as_expected(value)
        check = self._compare(old, value)
        if writer is ValueWriter.OTHER_PRINCIPAL:
            self.origins.find(result, [value.change], DeploySignal.OTHER_WRITER)
        elif writer is ValueWriter.UNDECIDED:
            return _wait(check, change)
        return check

    def _find_writer(
        self, value: UnknownValuePair, result: ComparedResource, change: UndecidedChange
    ) -> ValueWriter:
        if self.writers:
            return self.writers.find(
                self.encoder.record, value.change.path, change, has_other_edit=bool(result.differences)
            )
        if change.is_updated:
            return ValueWriter.UNKNOWN
        return ValueWriter.NO_UPDATE

    def _assume_update(self, value: UnknownValuePair, result: ComparedResource) -> HashCheck:
        """Adopt a value without CloudTrail's evidence, because every rotated secret would otherwise alert."""
        check = self._record_as_expected(value)
        if check.entry is None:
            return check
        reason = (
            "the value changed around a stack update, and is now expected. It is unknown whether the update "
            "or an edit set it, so check it if the update passed no new value"
        )
        gap = Gap(path=result.mask_path(Difference(path=value.change.path)), reason=reason)
        return replace(check, gaps=(gap,))

    def _record_as_expected(self, value: UnknownValuePair) -> HashCheck:
        path = value.change.path
        live_hash = self.encoder.hash(
            value.undeclared_scalars, is_secret=self.encoder.is_secret(path, value.change.live)
        )
        if live_hash is None:  # A secret cannot be hashed without a key.
            return HashCheck(is_hashable=False)
        if overlaps(path, self.open_finding_paths):
            return HashCheck()  # The value is a reported edit, so it must not become the expected one.
        return HashCheck(entry=self._build_entry(path, live_hash, since=self.now))

    def _compare(self, old: UnresolvedSnapshot, value: UnknownValuePair) -> HashCheck:
        is_secret = self._is_secret(old, value)
        live_hash = self.encoder.hash(value.undeclared_scalars, is_secret=is_secret)
        if live_hash is None:
            return HashCheck(is_hashable=False)
        entry = self._build_entry(value.change.path, live_hash, since=old.since)
        if self._matches(old.expected, value):
            return HashCheck(entry=entry, used_earlier_hash=True)

        drifted = entry.model_copy(
            update={
                "expected": old.expected,
                "declaration": old.declaration,
                "is_unverified": old.is_unverified,
            }
        )
        difference = self._build_difference(value, drifted)
        if is_secret:
            difference = replace(
                difference, expected=MASK, live=self.encoder.hash(value.scalars, is_secret=True)
            )
        return HashCheck(entry=drifted, difference=difference, used_earlier_hash=True)

    def _is_secret(self, old: UnresolvedSnapshot, value: UnknownValuePair) -> bool:
        path = value.change.path
        encoder = self.encoder
        if not is_keyed(old.expected) and old.declaration == self._hash_declaration(path):
            # A reference that cannot be resolved counts as a secret, but this one was known to be none.
            encoder = replace(encoder, baseline=replace(encoder.baseline, mask=None))
        return encoder.is_secret(path, value.change.live)

    def _build_entry(self, path: PropertyPath, live_hash: str, since: str) -> UnresolvedSnapshot:
        return UnresolvedSnapshot(
            expected=live_hash,
            last_seen=live_hash,
            since=since,
            declaration=self._hash_declaration(path),
            read_format=self._sum_read_formats(path),
        )

    def _build_difference(self, value: UnknownValuePair, entry: UnresolvedSnapshot) -> Difference:
        path = value.change.path
        declared = get_element(self.encoder.record.resource_type, self.encoder.baseline.display_values, path)
        return Difference(
            path=path,
            expected=declared,
            live=value.change.live,
            expected_from=ExpectedFrom.SNAPSHOT,
            since=entry.since,
            revertible=False,
            is_unverified=entry.is_unverified,
            unhashed=value.change,
        )

    def _matches(self, stored_hash: str, value: UnknownValuePair) -> bool:
        """Return whether a stored hash is the hash of the live value.

        The hash normally covers only the live scalars that the template does not spell out. A later template
        can spell out one of those, so the hash of all the live scalars is tried too.
        """
        return any(
            self.encoder.may_match(stored_hash, texts) for texts in (value.undeclared_scalars, value.scalars)
        )

    def _hash_declaration(self, path: PropertyPath) -> str:
        record = self.encoder.record
        return hash_declaration(record.without_lookups or record, path)

    def _sum_read_formats(self, path: PropertyPath) -> int:
        """Return a number that changes when a Driftwarden upgrade reads the path's property in a new format.

        It is the sum of the format versions of the property and of the whole resource ("*"). A new sum
        explains a new hash without an edit.
        """
        return sum(n for name, n in get_read_formats(self.encoder.record).items() if name in (path[0], "*"))


def _wait(check: HashCheck, change: UndecidedChange) -> HashCheck:
    """Suppress a check's difference until CloudTrail can tell who made the change."""
    if not (check.entry and check.difference):
        return check
    suppression = Suppression(
        kind=SuppressionKind.SIDE_EFFECT,
        reason="probably set by the stack update",
        recheck_at=shift_timestamp(change.seen_at, EVENT_HISTORY_LAG),
    )
    entry = check.entry.model_copy(update={"undecided": change})
    return replace(check, entry=entry, difference=replace(check.difference, suppression=suppression))
