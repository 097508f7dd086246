"""Checks of scan reports. Their evidence counts every problem, in one line for each resource type."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from driftwarden.aws.denials import find_denied_action
from driftwarden.core.findings import ExpectedFrom, Finding, ResourceResult, StackReport
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import PropertyPath
from driftwarden.reports.document import ScanReport
from scripts.demo.walkthrough import CheckFailed
from scripts.smoke.results import Result, Verdict
from scripts.smoke.sample_types import SampleType


@dataclass(frozen=True, slots=True, order=True)
class _Problem:
    """A finding or a failed read. Unlike `detail`, `summary` has no name and no value."""

    resource_type: str
    summary: str
    detail: str


def check_clean_scans(reports: Sequence[ScanReport]) -> Result:
    """Judge the deployed scanners' reports of stacks that nobody has edited."""
    failures = [f"A scan failed: {report.error.message}" for report in reports if report.error]
    overlaps = [
        f"A scan overlapped a stack update: {item.during_deploy}" for item in reports if item.during_deploy
    ]
    complete = [report for report in reports if not report.error and not report.during_deploy]
    problems = [item for report in complete for item in _list_problems(report.findings, report.resources)]
    checked = sum(report.summary.checked for report in complete)
    total = sum(report.summary.resources for report in complete)

    verdict = Verdict.HOLDS
    if failures or problems or any(report.exit_status for report in complete):
        verdict = Verdict.FAILS
    elif overlaps or not all(report.summary.checked for report in complete):
        verdict = Verdict.NOT_CHECKED
    summary = f"{checked} of {total} resources were fully compared. Problems: {len(problems)}."
    warnings = dict.fromkeys(warning for report in complete for warning in report.warnings)
    lines = [summary, *failures, *overlaps]
    if warnings:
        # A warning can name another stack of the account.
        lines.append(f"Warnings, which are in the full report: {len(warnings)}.")
    result = _build_result(verdict, lines, problems)
    return replace(result, details=(*warnings, *result.details))


def check_same_scan(deployed: ScanReport, own: StackReport) -> Result:
    """Compare the deployed scanner's report of a stack with a scan under the caller's credentials."""
    if deployed.error:
        return Result(Verdict.FAILS, f"The scan failed: {deployed.error.message}")
    # The caller's scan has no snapshot to compare with.
    compared = [item for item in deployed.findings if item.expected_from is not ExpectedFrom.SNAPSHOT]
    found = set(_list_problems(compared, deployed.resources))
    expected = set(_list_problems(own.findings, own.resources))
    problems = [replace(item, summary=f"only the scanner has {item.summary}") for item in found - expected]
    problems += [replace(item, summary=f"only the caller has {item.summary}") for item in expected - found]
    if problems:
        return _build_result(Verdict.FAILS, [f"Differences: {len(problems)}."], problems)
    return Result(Verdict.HOLDS, f"Both have the same {len(found)} findings and failed reads.")


def select_finding_ids(report: ScanReport, sample: SampleType) -> list[str]:
    """Return the findings of a sample's edit, without others, such as a tag that the organization added.

    Raises:
        CheckFailed: An edited property has no finding, or only a suppressed one.
    """
    if report.error:
        raise CheckFailed(f"The scan failed: {report.error.message}")
    findings = [item for item in report.findings if item.logical_id == sample.logical_id]
    properties = {item.id: _get_property(item.path) for item in findings if not item.suppression}
    if missing := [name or "the deletion" for name in sample.properties if name not in properties.values()]:
        resources = [item for item in report.resources if item.logical_id == sample.logical_id]
        others = [problem.summary for problem in _list_problems(findings, resources)]
        others += [f"{_get_property(item.path)} suppressed" for item in findings if item.suppression]
        raise CheckFailed(
            f"The scanner missed {', '.join(missing)}. It found: {', '.join(others) or 'nothing'}."
        )
    return [finding_id for finding_id, name in properties.items() if name in sample.properties]


def _get_property(path: PropertyPath) -> str:
    """Later segments can be names or values, such as the key of a tag."""
    return "".join(map(str, path[:1]))


def _list_problems(findings: Iterable[Finding], resources: Iterable[ResourceResult]) -> Iterator[_Problem]:
    for finding in findings:
        if not finding.suppression:
            summary = f"{_get_property(finding.path)} {finding.kind}".strip()
            name = f"{finding.logical_id} {format_path(finding.path)}".strip()
            yield _Problem(finding.resource_type, summary, f"{name}: {finding.kind}")
    for resource in resources:
        if resource.cause:
            yield _describe_failed_read(resource, resource.cause, resource.reason)
        for gap in resource.gaps:
            if gap.fixable:
                yield _describe_failed_read(resource, f"{_get_property(gap.path)} not compared", gap.reason)


def _describe_failed_read(resource: ResourceResult, summary: str, reason: str) -> _Problem:
    if action := find_denied_action(reason):
        summary += f", {action} denied"
    return _Problem(resource.resource_type, summary.strip(), f"{resource.logical_id}: {reason}")


def _build_result(verdict: Verdict, introduction: Sequence[str], problems: Sequence[_Problem]) -> Result:
    by_type: defaultdict[str, Counter[str]] = defaultdict(Counter)
    for problem in sorted(problems):
        by_type[problem.resource_type][problem.summary] += 1
    lines = list(introduction)
    for name, counts in by_type.items():
        lines.append(f"{name}: " + "; ".join(f"{summary} ({count})" for summary, count in counts.items()))
    return Result(verdict, "\n".join(lines), tuple(problem.detail for problem in sorted(problems)))
