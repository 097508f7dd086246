"""Keeps a finding open until a scan proves that it ended.

The comparison can stop reporting a live edit, for example when the template moves the expected value into a
NoEcho parameter. Such a finding is added to the scan's differences again, so it still counts as drift.

Terms:
    expectation: Digests of where the expected value comes from. `before` is from the finding's last report
        and `now` from this scan, so a difference between them shows a deploy.
    confirmed: The finding needs proof to end. Most findings that only a running deploy showed do not.
    capture: The undeclared values that were recorded after a deploy. It absorbs an edit if it records the
        edited value as expected.
    copy: A policy with several targets, such as roles, has one copy of its document on each.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Final

from driftwarden.compare.path_index import PathIndex
from driftwarden.core.difference import Difference
from driftwarden.core.evidence import Observation
from driftwarden.core.findings import Kind
from driftwarden.core.formatting.paths import format_path, parse_path
from driftwarden.core.grouping import group_by
from driftwarden.core.model import ABSENT, UNKNOWN, Path, Severity
from driftwarden.core.policy_copies import remove_target
from driftwarden.findings.model import FindingEnd, FindingState, TrackedFinding
from driftwarden.scan.resource.code import CODE_HASH, verify_code
from driftwarden.scan.resource.hashing import SecretHasher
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
    end_without_value,
    is_reattached,
)
from driftwarden.scan.snapshots.open_findings.evidence import EvidenceBuilder
from driftwarden.scan.snapshots.open_findings.expectations import ExpectationBuilder
from driftwarden.scan.snapshots.open_findings.live_values import (
    LiveValue,
    check_live_value,
    hash_live_value,
    is_restored,
)
from driftwarden.scan.snapshots.open_findings.proofs import UnreportedFinding, scan_without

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
        self._is_snapshot_unreadable = snapshot_id is None
        self._expectations = ExpectationBuilder(scanner, snapshot_id or "")
        self._evidence = EvidenceBuilder(scanner, hasher, self._expectations)
        self._rater = DifferenceRater(scanner)

        located = group_by(findings, self._expectations.find_resource)
        departed = located.pop(None, ())
        self.ends = {finding.key: self._end_departed(finding) for finding in departed}
        self._findings = located

    def list_open(self, logical_id: str) -> list[OpenFinding]:
        """List the findings of a resource that its next capture must not absorb."""
        found = []
        for finding in self._findings.get(logical_id, ()):
            seen = finding.evidence.observation
            if seen is None or seen.parts is None:
                continue  # Without digests of its value, it cannot be recognized in a capture.
            if finding.is_confirmed and not finding.closure.remains_live:
                path = remove_target(parse_path(finding.path))
                found.append(OpenFinding(path=path, digests=seen.parts, expected=seen.expected))
        return found

    def list_open_paths(self, result: ResourceScanResult) -> list[Path]:
        """List the paths of the findings that `list_open` returns for a scanned resource."""
        return [finding.path for finding in self.list_open(result.record.logical_id)]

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

        # Check the findings outside the policy's document, and then those of each copy.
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
        retained = self._decide_all(result, findings)
        reported = self._evidence.add_to_reported(result, findings)
        return replace(result, differences=(*reported, *retained)), [item.path for item in retained]

    def check_all(self, results: Sequence[ResourceScanResult]) -> list[ResourceScanResult]:
        """Apply `check` in a scan that has no snapshot to compare with."""
        verified = verify_code(self._scanner, results, {})
        return [self.check(result)[0] for result in verified]

    def _decide_all(self, result: ResourceScanResult, findings: Sequence[TrackedFinding]) -> list[Difference]:
        """Record the findings that ended, and return a difference for each unreported one that stays open."""
        if not findings:
            return []
        name = result.record.logical_id
        entries = []
        for item in result.differences:
            # A key that the history has in plain text may be a secret now.
            paths = {item.path, result.mask_path(item)}
            entries += [(name, path, item) for path in paths]
        index = PathIndex(entries)

        retained = []
        for finding in findings:
            reported = list(index.find(name, result.record.resource_type, parse_path(finding.path)))
            decision = self._decide(result, finding, reported)
            if isinstance(decision, FindingEnd):
                self.ends[finding.key] = decision
            # A scan that is not strict must agree with `cdkd drift`.
            elif decision and self._scanner.policy.strict:
                retained.append(decision)
        return retained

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
        before = finding.evidence.expectation or now
        suppressions = [item.suppression for item in reported if item.suppression]
        if end := end_without_value(finding, before, now):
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
        state = FindingState.REMOVED
        if finding.logical_id in self._scanner.state.records:
            state = FindingState.REPLACED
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

        It ends only if its live value has certainly changed, in one of two ways:

        - The value is gone, or is the one that was expected when the finding was reported.
        - A deploy can have written the new value, and that value is not critical.
        """
        if not live.is_changed:
            return None
        now = self._expectations.build(result, parse_path(finding.path))
        before = finding.evidence.expectation or now
        if live.path == (CODE_HASH,):
            is_deployed = now.declared != before.declared  # Only a deploy of other code explains other code.
        else:
            is_deployed = now.is_deployed_since(before)

        seen = finding.evidence.observation or Observation()
        live_hash = hash_live_value(self._hasher, result.record, live.path, live.value)
        if live.value is ABSENT or is_restored(seen, live, live_hash):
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
            # A role's reader omits the inline policies that other resources of the stack declare. So read
            # again without those resources, to see whether the value is really gone.
            result = scan_without(self._scanner, result.record, lambda _: True)
            live = check_live_value(result, finding, self._hasher)

        if result.live is None:
            return None
        if live.value is UNKNOWN and any(
            gap.fixable and gap.hides(live.path) for gap in result.resource.gaps
        ):
            return None
        if live.is_changed and finding.evidence.from_snapshot and self._is_snapshot_unreadable:
            return None
        return live

    def _retain(self, case: UnreportedFinding) -> Difference:
        """Return the difference of a finding that stays open. Only a changed value is rated again."""
        finding = case.finding
        if case.live.is_changed:
            severity = self._rater.rate(case.result, Difference(path=case.live.path, live=case.live.value))
        else:
            seen = finding.evidence.observation or Observation()
            level = seen.built_in_level or finding.level
            reason = finding.assessment.reason.split("; ")[0]  # It ends with notes, which are added again.
            severity = Severity(level=level, reason=reason, rule=finding.assessment.rule)
        return self._evidence.build_retained(case, severity)


def _remove_target(finding: TrackedFinding) -> TrackedFinding:
    return replace(finding, path=format_path(remove_target(parse_path(finding.path))))
