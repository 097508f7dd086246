"""Detects changes of hidden values, by hashing what earlier scans saw at their paths.

A value is hidden if we cannot know what was deployed, for example because it comes from a NoEcho parameter.
It matches anything in the comparison with the template. A value that depends on a reference, a lookup or an
S3 object can become hidden at any time, so it is hashed while known.

The first value that a scan reads is expected. Another one is adopted only after a deploy that updated the
resource, and only if it is not critical and not the value of an open finding.

For example, three scans read A, B and B. The path's entry keeps the hash of A as `expected`, and has that of
B as `last_seen`. B stays a finding even after a deploy, because it was live before. A value C that first
appears after an update of the resource is adopted.

Terms:
    adopt: Make the live value the expected one.
    revision: A digest that changes with an update of this resource, and not with every deploy of its stack.
    offline record: The resource's declaration without the values that were looked up in AWS.
    watched: A hash is stored for the path, so the next scan will notice an edit.
    unverified: There was a deploy since the expected value was seen, so the change may not be an edit.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import takewhile

from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.elements import get_element
from driftwarden.core.difference import Difference
from driftwarden.core.findings import ResourceResult, Source
from driftwarden.core.model import ABSENT, UNKNOWN, NotComparedCause, Path, Properties
from driftwarden.core.policy_copies import is_in_document
from driftwarden.core.property_paths import overlaps
from driftwarden.core.unknown_values import contains_unknown
from driftwarden.resources.registry import get_declaration, get_read_formats
from driftwarden.scan.resource.hashing import ValueEncoder, is_keyed
from driftwarden.scan.resource.policy_copies import assign_target, isolate_copy
from driftwarden.scan.resource.rating import DifferenceRater
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.snapshots.document import UnresolvedSnapshot
from driftwarden.scan.snapshots.hidden_values import (
    HiddenValue,
    has_live_value,
    index_hidden_values,
    is_removed,
)
from driftwarden.secrets import MASK, OfflineResolver, resolve_baseline
from driftwarden.secrets.digests import digest_declaration, digest_revision, digest_value
from driftwarden.secrets.required_reads import get_record_tokens


class UnresolvedValueTracker:
    """Compares one resource with the `stored` hashes. `now` is ISO 8601, UTC.

    No value is adopted at the `open_paths`, where a finding stays open.

    Attributes:
        entries: The hashes to store after `compare`, by the digest of their path.
        hashed_paths: The paths that were compared with an earlier hash, or have one for when they return.
    """

    def __init__(
        self,
        stored: Mapping[str, UnresolvedSnapshot],
        encoder: ValueEncoder,
        now: str,
        scanner: ResourceScanner,
        open_paths: Sequence[Path],
    ) -> None:
        self._open_paths = open_paths
        self.entries: dict[str, UnresolvedSnapshot] = {}
        self.hashed_paths: list[Path] = []
        # Whether a hash will show a later edit. Unlike `hashed_paths`, this includes first hashes.
        self._is_watched: dict[Path, bool] = {}
        self._stored = stored
        self._encoder = encoder
        self._record = encoder.record
        self._offline_record = encoder.record.without_lookups or encoder.record
        self._now = now
        self._scanner = scanner
        self._deployed_at = str(self._record.deployed_at or scanner.state.origin.etag)

    def compare(self, result: ResourceScanResult) -> list[Difference]:
        """Return a difference for each hidden value that is neither expected nor adopted."""
        if not result.copies:
            return self._compare_values(result)
        return self._compare_copies(result)

    def _compare_copies(self, result: ResourceScanResult) -> list[Difference]:
        """Compare a policy that has a copy in each of several targets, such as roles.

        All copies have the same expected values. One copy, unedited if possible, supplies the hashes to
        store, and each is then compared with those. A difference outside the document has the target "".
        """
        edited = {item.target for item in result.differences}
        source = min(result.copies, key=lambda target: target in edited)
        reported = tuple(item for item in result.differences if item.target in ("", source))
        differences = self._compare_values(replace(result.select_copy(source), differences=reported))
        found = [item for item in differences if not is_in_document(item.path)]
        for target in result.copies:
            tracker = UnresolvedValueTracker(
                self.entries, self._encoder, self._now, self._scanner, self._open_paths
            )
            found += assign_target(tracker.compare(isolate_copy(result, target)), target)
        return found

    def _compare_values(self, result: ResourceScanResult) -> list[Difference]:
        """Compare each hidden value with its hash, and fill `entries`.

        A path that the scan already reports only keeps its hash, so that the edit is not reported twice.
        """
        unknown = self._index_unresolved(result, self._encoder.baseline.values)
        tracked = self._index_tracked(result, unknown)
        reported = [item.path for item in result.differences]
        found = []
        keys = {path: digest_value(result.mask_path(Difference(path=path))) for path in tracked}
        unmatched_keys = self._stored.keys() - keys.values()

        for path, value in tracked.items():
            key = keys[path]
            live = value.change.live
            if old := self._stored.get(key):
                self.entries[key] = old
            if overlaps(path, reported):
                if old or (live is ABSENT and unmatched_keys):
                    # Values inside a missing object have other keys, so keep the unmatched ones too.
                    self._keep_hashes(self._stored.keys() & {key, *unmatched_keys})
                    self.hashed_paths.append(path)
            elif has_live_value(value) or (old and is_removed(value, result)):
                if old and self._should_adopt(old, value, result, is_known=not overlaps(path, unknown)):
                    old = None  # Start again, as if this were the first scan.
                if difference := self._record_and_compare(key, old, value):
                    found.append(difference)
            self._is_watched.setdefault(path, path in self.hashed_paths)
        return found

    def excuse_unavailable(self, resource: ResourceResult) -> ResourceResult:
        """Return the result in which a denied or deleted reference does not make the scan incomplete.

        Such a value is a gap: it was not compared with the template. If hashes watch all of it, edits are
        still noticed, so the gap is no longer marked as `fixable`.
        """

        def is_watched(path: Path) -> bool:
            # A gap has list indexes where a hash has the keys of elements, so compare up to the first index.
            start = tuple(takewhile(lambda step: isinstance(step, str), path))
            flags = [flag for other, flag in self._is_watched.items() if overlaps(start, [other])]
            return bool(flags) and all(flags)

        baseline = self._encoder.baseline
        excused = [gap for gap in baseline.gaps if gap.path in baseline.unavailable and is_watched(gap.path)]
        gaps = list(resource.gaps)
        for index, gap in enumerate(gaps):
            if gap in excused:
                gaps[index] = replace(gap, fixable=False)
        if excused and not any(gap.fixable for gap in gaps):
            resource = replace(resource, cause=NotComparedCause.UNRESOLVED_TOKEN)
        return replace(resource, gaps=tuple(gaps))

    @cached_property
    def _revision(self) -> str:
        return digest_revision(self._record)

    def _index_tracked(
        self, result: ResourceScanResult, unknown: dict[Path, HiddenValue]
    ) -> dict[Path, HiddenValue]:
        """Add the values that are known now, but would not be without a request to AWS."""
        tracked = unknown
        if self._record.without_lookups or get_record_tokens(self._record):
            offline = resolve_baseline(self._offline_record, self._scanner.state, OfflineResolver())
            tracked = self._index_unresolved(result, offline.values)
            tracked |= {path: item for path, item in unknown.items() if not overlaps(path, tracked)}

        spec = get_declaration(self._record.resource_type)
        if spec is None:
            return tracked
        declared = self._record.properties
        # A definition in S3 supplies properties (`targets`), and its object can become unreadable.
        for expansion in spec.expansions:
            if not declared.keys().isdisjoint(expansion.s3_sources):
                defined = {name: UNKNOWN for name in expansion.targets if name not in declared}
                tracked = self._index_unresolved(result, defined) | tracked
        return tracked

    def _index_unresolved(self, result: ResourceScanResult, values: Properties) -> dict[Path, HiddenValue]:
        """Return the live value at each path where `values` is unknown."""
        if not contains_unknown(values):
            return {}
        differ = ResourceDiffer.from_record(result.record, values, self._scanner.context)
        return index_hidden_values(differ, values, result.live)

    def _keep_hashes(self, keys: set[str]) -> None:
        """Keep uncompared hashes. Update their revision, so that a past deploy explains no later value."""
        update = {"revision": self._revision}
        self.entries |= {key: self._stored[key].model_copy(update=update) for key in sorted(keys)}

    def _should_adopt(
        self, old: UnresolvedSnapshot, value: HiddenValue, result: ResourceScanResult, *, is_known: bool
    ) -> bool:
        """Return whether the live value becomes the expected one. The first rule that applies decides.

        `is_known` means that this scan could resolve the declared value.
        """
        path = value.change.path
        if self._matches(old.expected, value):
            return False
        if is_known:  # It was compared with the template.
            return True
        # An upgrade changed the format, so the hashes cannot be compared. Adopt unless it had drifted.
        if old.read_format != self._sum_read_formats(path) and old.expected == old.last_seen:
            return True
        # A value that was already reported stays an edit, even after a deploy.
        if self._matches(old.last_seen, value) or overlaps(path, self._open_paths):
            return False
        # cdkd's `deployed_at` changes with any deploy of the stack, but `revision` only with this resource.
        is_updated = old.deployed_at != self._deployed_at and old.revision != self._revision
        return is_updated and not DifferenceRater(self._scanner).is_critical(result, value.change)

    def _matches(self, stored: str, value: HiddenValue) -> bool:
        """Return whether a stored hash is that of the live value.

        It was computed from `parts`. A template can later declare one of those, so also try `matched`.
        """
        return any(self._encoder.may_match(stored, texts) for texts in (value.parts, value.matched))

    def _sum_read_formats(self, path: Path) -> int:
        """Return a number that changes if a release reads this property, or all ("*"), in a new format."""
        return sum(n for name, n in get_read_formats(self._record).items() if name in (path[0], "*"))

    def _record_and_compare(
        self, key: str, old: UnresolvedSnapshot | None, value: HiddenValue
    ) -> Difference | None:
        """Store the hash of a value under `key`. Return a difference if `old` expects another value."""
        path = value.change.path
        live = value.change.live
        encoder = self._encoder
        declaration = digest_declaration(self._offline_record, path)
        if old and not is_keyed(old.expected) and old.declaration == declaration:
            # A reference that cannot be resolved counts as a secret, but this one was known to be none.
            encoder = replace(encoder, baseline=replace(encoder.baseline, mask=None))
        is_secret = encoder.is_secret(path, live)
        if (current := encoder.hash(value.parts, is_secret=is_secret)) is None:
            return None  # A secret cannot be hashed without a key.
        self._is_watched[path] = True
        if not old and overlaps(path, self._open_paths):
            return None  # The value is a reported edit, so it must not become the expected one.

        entry = UnresolvedSnapshot(
            expected=current,
            last_seen=current,
            since=self._now,
            declaration=declaration,
            deployed_at=self._deployed_at,
            revision=self._revision,
            is_unverified=False,
            read_format=self._sum_read_formats(path),
        )
        if old:
            entry = entry.model_copy(update={"since": old.since})
            self.hashed_paths.append(path)
        if old is None or self._matches(old.expected, value):
            self.entries[key] = entry
            return None

        # The value changed, and the earlier one stays expected.
        is_unverified = old.is_unverified or old.deployed_at != self._deployed_at
        self.entries[key] = entry.model_copy(
            update={"expected": old.expected, "declaration": old.declaration, "is_unverified": is_unverified}
        )
        expected = get_element(self._record.resource_type, encoder.baseline.display_values, path)
        if is_secret:
            expected = MASK
            live = encoder.hash(value.matched, is_secret=True)
        return Difference(
            path=path,
            expected=expected,
            live=live,
            source=Source.SNAPSHOT,
            since=entry.since,
            revertible=False,
            is_unverified=is_unverified,
            unhashed=value.change,
        )
