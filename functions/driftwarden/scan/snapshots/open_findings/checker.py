"""Keeps a finding open until a scan proves that it ended.

The comparison can stop reporting a live edit, for example when the template moves the expected value into a
NoEcho parameter. Such a finding is added to the scan's differences again, so it still counts as drift.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.elements import get_property
from driftwarden.compare.path_index import PathIndex
from driftwarden.core.difference import Difference
from driftwarden.core.evidence import Evidence, Observation
from driftwarden.core.findings import Kind, Source
from driftwarden.core.formatting.paths import format_path, parse_path
from driftwarden.core.grouping import group_by
from driftwarden.core.model import ABSENT, UNKNOWN, Path, Severity
from driftwarden.core.policy_copies import remove_target
from driftwarden.findings.model import FindingEnd, FindingState, TrackedFinding
from driftwarden.scan.resource.code import CODE_HASH, verify_code
from driftwarden.scan.resource.hashing import SecretHasher, ValueEncoder, is_hashed
from driftwarden.scan.resource.policy_copies import (
    assign_target,
    find_target,
    isolate_copy,
)
from driftwarden.scan.resource.rating import DifferenceRater
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.snapshots.document import OpenFinding
from driftwarden.scan.snapshots.open_findings.ends import (
    describe_end,
    end_unread,
    find_exception,
    is_reattached,
)
from driftwarden.scan.snapshots.open_findings.expectations import ExpectationBuilder
from driftwarden.scan.snapshots.open_findings.live_values import (
    LiveValue,
    check_live_value,
    hash_live_value,
    is_comparable,
    is_restored,
    read_live_value,
)
from driftwarden.scan.snapshots.open_findings.proofs import UnreportedFinding, scan_without
from driftwarden.scan.snapshots.redeclared import record_open_finding
from driftwarden.secrets import MASK

_UNDONE: Final = FindingEnd(FindingState.RESOLVED, "the edit was undone")
_COPY_REMOVED: Final = FindingEnd(FindingState.RESOLVED, "the policy no longer has this target")


class OpenFindingChecker:
    """Checks the open and ignored findings of a stack's history against one scan.

    Args:
        scanner: The scanner of the stack.
        findings: From `FindingHistory.list_live_findings`, before the scan.
        hasher: Hashes with the snapshot's key. Without a key, only the digests of redacted values are used.
        snapshot_id: Empty if the stack has no snapshot, and None if it could not be read.

    Attributes:
        ends: How findings ended, by key. Complete once `check` has seen each scanned resource.
    """

    def __init__(
        self,
        scanner: ResourceScanner,
        findings: Iterable[TrackedFinding],
        hasher: SecretHasher,
        snapshot_id: str | None,
    ) -> None:
        self._scanner = scanner
        self._hasher = hasher
        self._has_snapshot = snapshot_id is not None
        self._expectations = ExpectationBuilder(scanner, snapshot_id or "")
        self._rater = DifferenceRater(scanner)
        located = group_by(findings, self._expectations.find_resource)
        self.ends = {finding.key: self._end_departed(finding) for finding in located.pop(None, ())}
        self._findings = located

    def list_open(self, logical_id: str) -> list[OpenFinding]:
        """List the findings of a resource that its next capture must not absorb."""
        found = []
        for finding in self._findings.get(logical_id, ()):
            seen = finding.evidence.observation
            if seen is None or seen.parts is None:
                continue
            if finding.is_confirmed and not finding.closure.remains_live:
                path = remove_target(parse_path(finding.path))
                found.append(OpenFinding(path=path, digests=seen.parts, expected=seen.expected))
        return found

    def list_live_paths(self, result: ResourceScanResult) -> list[Path]:
        """List the paths of a resource's findings that would stay open without a comparison."""
        paths = []
        for finding in self._findings.get(result.record.logical_id, ()):
            # An addition is no part of the values that a snapshot has.
            if finding.path and finding.is_confirmed and finding.kind is not Kind.ADDITION:
                live = check_live_value(result, finding, self._hasher)
                if not self._end_unverified(result, finding, live):
                    paths.append(live.path)
        return paths

    def check(self, result: ResourceScanResult) -> tuple[ResourceScanResult, list[Path]]:
        """Decide about the findings of a scanned resource.

        Each difference gets what the next check needs to know about it.

        Returns:
            The result with a difference for each unreported finding that stays open, and their paths.
        """
        findings = self._findings.get(result.record.logical_id, ())
        if not result.copies:
            return self._check_findings(result, findings)
        by_target = group_by(findings, lambda finding: find_target(result, parse_path(finding.path)))
        checked, retained = self._check_findings(isolate_copy(result, ""), by_target.pop("", ()))
        differences = list(checked.differences)
        for target in result.copies:
            own = [_remove_target(finding) for finding in by_target.pop(target, ())]
            checked, paths = self._check_findings(isolate_copy(result, target), own)
            differences += assign_target(checked.differences, target)
            retained += paths
        self.ends |= {finding.key: _COPY_REMOVED for rest in by_target.values() for finding in rest}
        return replace(result, differences=tuple(differences)), retained

    def _check_findings(
        self, result: ResourceScanResult, findings: Sequence[TrackedFinding]
    ) -> tuple[ResourceScanResult, list[Path]]:
        name = result.record.logical_id
        resource_type = result.record.resource_type
        retained = []
        # A key that the history has in plain text may be a secret now.
        paths = ((d, path) for d in result.differences if findings for path in {d.path, result.mask_path(d)})
        index = PathIndex((name, path, item) for item, path in paths)
        for finding in findings:
            reported = list(index.find(name, resource_type, parse_path(finding.path)))
            if isinstance(decision := self._decide(result, finding, reported), FindingEnd):
                self.ends[finding.key] = decision
            # A scan that is not strict must agree with `cdkd drift`.
            elif decision and self._scanner.policy.strict:
                retained.append(decision)
        # A mask can be added to a path or removed from it, so a finding is also looked up by its hash.
        unclaimed = {
            f.evidence.observation.hash: f
            for f in findings
            if f.evidence.observation and f.evidence.observation.hash
        }
        unclaimed |= {finding.path: finding for finding in findings}
        differences = (
            self._add_evidence(result, item, unclaimed) if not item.suppression else item
            for item in result.differences
        )
        return replace(result, differences=(*differences, *retained)), [item.path for item in retained]

    def check_all(self, results: Sequence[ResourceScanResult]) -> list[ResourceScanResult]:
        """Apply `check` in a scan that has no snapshot to compare with."""
        verified = verify_code(self._scanner, results, {})
        return [self.check(result)[0] for result in verified]

    def _decide(
        self, result: ResourceScanResult, finding: TrackedFinding, reported: list[Difference]
    ) -> FindingEnd | Difference | None:
        """Return how a finding ended, or the difference that keeps it open. The first matching case decides.

        Returns:
            None if the scan reports the finding itself, or if a failure kept it from checking.
        """
        # 1. The resource was not read.
        if result.live is None:
            return end_unread(finding, result.resource.outcome)
        # 2. The comparison still reports a difference.
        if paths := [item.path for item in reported if not item.suppression]:
            if self._is_removed_element(result, finding, paths):
                return _UNDONE
            return None
        # 3. The deleted resource exists again, or undeclared values are now ignored.
        now = self._expectations.build(result, parse_path(finding.path))
        before, suppressions = (
            finding.evidence.expectation or now,
            [d.suppression for d in reported if d.suppression],
        )
        if end := find_exception(finding, before, now):
            return end
        # 4. A request failed, so the live value cannot be judged.
        if (live := self._read(result, finding, may_be_omitted=bool(now.attachments))) is None:
            return None
        case = UnreportedFinding(
            finding=finding, live=live, before=before, now=now, result=result, scanner=self._scanner
        )
        # 5. The comparison had a known value to compare with.
        if suppressions or not finding.is_confirmed or case.is_renumbered or case.is_explained():
            return describe_end(case, suppressions)
        # 6. Nothing shows which value was deployed.
        return self._end_unverified(result, finding, live) or self._retain(case)

    def _end_departed(self, finding: TrackedFinding) -> FindingEnd:
        """Return the end of a finding whose physical resource has left the stack."""
        is_replaced = finding.logical_id in self._scanner.state.records
        state = FindingState.REPLACED if is_replaced else FindingState.REMOVED
        return FindingEnd(state, remains_live=bool(finding.path))

    def _is_removed_element(
        self, result: ResourceScanResult, finding: TrackedFinding, paths: list[Path]
    ) -> bool:
        """Return whether the finding's element is gone, and only the list around it is reported."""
        if any(len(path) >= len(parse_path(finding.path)) for path in paths):
            return False
        live = check_live_value(result, finding, self._hasher)
        return bool(live.is_changed) and live.value is ABSENT

    def _end_unverified(
        self, result: ResourceScanResult, finding: TrackedFinding, live: LiveValue
    ) -> FindingEnd | None:
        """Return the end of a finding whose expected value is unknown, or None if it stays open.

        This is the rule of `scan/snapshots/unresolved.py`, for a value that has a finding instead of a hash.
        """
        if not live.is_changed:
            return None
        now = self._expectations.build(result, parse_path(finding.path))
        before = finding.evidence.expectation or now
        # Only a deploy of other code explains other code.
        is_deployed = (
            now.declared != before.declared if live.path == (CODE_HASH,) else now.is_deployed_since(before)
        )
        live_hash = hash_live_value(self._hasher, result.record, live.path, live.value)
        if live.value is ABSENT or is_restored(
            finding.evidence.observation or Observation(), live, live_hash
        ):
            is_updated = now.is_updated_since(before) or now.declared != before.declared
            if is_deployed and (is_updated or is_reattached(before, now, live)):
                return FindingEnd(FindingState.OVERWRITTEN)
            return _UNDONE
        if is_deployed and not self._rater.is_critical(result, Difference(path=live.path, live=live.value)):
            return FindingEnd(FindingState.OVERWRITTEN)
        return None

    def _read(
        self, result: ResourceScanResult, finding: TrackedFinding, *, may_be_omitted: bool
    ) -> LiveValue | None:
        """Return the live value, or None if judging it needs a request that failed."""
        live = check_live_value(result, finding, self._hasher)
        if live.value is ABSENT and live.is_changed and may_be_omitted:
            # A role's reader omits the inline policies that other resources of the stack declare.
            result = scan_without(self._scanner, result.record, lambda _: True)
            live = check_live_value(result, finding, self._hasher)
        is_unread = live.value is UNKNOWN and any(
            g.fixable and g.hides(live.path) for g in result.resource.gaps
        )
        is_failed = result.live is None or (
            live.is_changed and finding.evidence.from_snapshot and not self._has_snapshot
        )
        if is_unread or is_failed:
            return None
        return live

    def _retain(self, case: UnreportedFinding) -> Difference:
        """Return the difference of a finding that stays open. Only a changed value is rated again."""
        finding, result, (path, value, is_changed) = case.finding, case.result, case.live
        seen, encoder = finding.evidence.observation or Observation(), self._get_encoder(result)
        if is_changed:
            severity = self._rater.rate(result, Difference(path=path, live=value))
        else:
            reason = finding.assessment.reason.split("; ")[0]  # It ends with notes, which are added again.
            severity = Severity(
                level=seen.built_in_level or finding.level, reason=reason, rule=finding.assessment.rule
            )
        live_hash = hash_live_value(self._hasher, result.record, path, value)
        seen = replace(seen, hash=live_hash or seen.hash, is_unproven=True)
        if encoder.is_secret(path, value):
            # The template may have moved the earlier values into a NoEcho parameter.
            seen = replace(seen, expected=None if seen.expected is None else MASK, parts=seen.parts and ())
        missing = MASK if value is ABSENT else ABSENT
        is_child = finding.kind is Kind.ADDITION and value is not UNKNOWN
        return Difference(
            path=path,
            expected=missing if seen.expected is None else seen.expected,
            live=value if is_child else encoder.encode_value(path, value),
            kind=Kind.MODIFIED if finding.kind is Kind.TEMPLATE_MISMATCH else finding.kind,
            severity=severity,
            revertible=False,
            is_unverified=True,
            evidence=Evidence(
                expectation=case.now,
                observation=seen,
                from_snapshot=finding.evidence.from_snapshot,
                previous_key=finding.key,
                is_unchanged=not is_changed,
            ),
        )

    def _add_evidence(
        self, result: ResourceScanResult, item: Difference, unclaimed: dict[str, TrackedFinding]
    ) -> Difference:
        path = result.mask_path(item)
        references = self._expectations.select_references(result.record)
        seen = Observation(provisioned_by=result.record.provisioned_by, references=references)
        is_property = bool(path) and item.kind is not Kind.ADDITION
        value = read_live_value(result, item.path, item.kind) if is_property else item.live
        if path:
            hash_value = partial(hash_live_value, self._hasher, result.record, item.path)
            old = "" if is_hashed(item.expected) else hash_value(item.expected)
            seen = replace(seen, hash=hash_value(value), expected_hash=old)
        if path and (_may_be_absorbed(item.kind) or item.seen_as_drift):
            summary = record_open_finding(path, item, self._get_encoder(result))
            seen = replace(seen, parts=summary.digests, expected=summary.expected)
        known = ""
        same_value = unclaimed.get(seen.hash) if seen.hash else None
        # Several differences can have the same masked path. The first is the one without a number.
        if previous := unclaimed.pop(format_path(path), None):
            known = previous.evidence.observation.hash if previous.evidence.observation else ""
            # A difference can be a part of the value, and that part can grow while the value stays the same.
            is_unchanged = same_value is previous and (item.unhashed or item).live == value
        elif previous := same_value or unclaimed.get(format_path(item.path)):  # Its mask has changed.
            is_unchanged = same_value is not None
        else:
            previous = self._find_regrouped(result, item, unclaimed)
            is_unchanged = previous is not None
        evidence = Evidence(
            expectation=self._expectations.build(result, path),
            # Without the key, a masked value keeps its identity until a later scan can check it.
            observation=replace(seen, hash=seen.hash or known),
            has_new_hash=is_comparable(known, seen.hash) and known != seen.hash,
            from_snapshot=item.source is Source.SNAPSHOT,
            previous_key=previous.key if previous else "",
            is_unchanged=is_unchanged,
        )
        return replace(item, evidence=evidence)

    def _find_regrouped(
        self, result: ResourceScanResult, item: Difference, unclaimed: dict[str, TrackedFinding]
    ) -> TrackedFinding | None:
        """Return the finding of the same edit. A list with a secret key is reported as a whole."""
        if item.parent and (whole := unclaimed.pop(format_path(item.parent.path), None)):
            if check_live_value(result, whole, self._hasher).is_changed is False:
                return whole
            return None
        if not (isinstance(item.live, list) and (baseline := result.resolved_baseline)):
            return None
        inside = [f for f in unclaimed.values() if f.is_open and parse_path(f.path)[:-1] == item.path]
        values = ((finding, check_live_value(result, finding, self._hasher)) for finding in inside)
        # An element that is its own key, such as a policy's ARN, needs no hash.
        edits = [(f, v.value) for f, v in values if v.is_changed is False or v.value == v.path[-1]]
        others = [element for element in item.live if all(element != value for _, value in edits)]
        differ = ResourceDiffer.from_record(result.record, baseline.values, self._scanner.context)
        prop = get_property(result.record.resource_type, item.path)
        if edits and differ.is_equivalent(prop, item.expected, others):
            return edits[0][0]
        return None

    def _get_encoder(self, result: ResourceScanResult) -> ValueEncoder:
        assert result.resolved_baseline  # noqa: S101 - a resource that was read has one
        record = self._scanner.state.records[result.record.logical_id]
        return ValueEncoder(record, result.resolved_baseline, self._hasher)


def _remove_target(finding: TrackedFinding) -> TrackedFinding:
    return replace(finding, path=format_path(remove_target(parse_path(finding.path))))


def _may_be_absorbed(kind: Kind) -> bool:
    return kind in (Kind.MODIFIED, Kind.UNDECLARED)
