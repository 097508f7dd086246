"""`--format diagnostics`: what a scan could read and what it found, in a text that is safe to post.

Nothing is copied from a report. Each word comes from our code, a bundled schema or botocore's models, so a
name, id, key or value that a user chose cannot appear.
"""

import platform
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from typing import Final

import botocore

from driftwarden.aws.failures import Failure, mask_error_code
from driftwarden.core.findings import Finding, Gap, ResourceResult, StackReport
from driftwarden.core.model import PropertyPath
from driftwarden.resources.registry import find_parent_type
from driftwarden.resources.schema.store import get_schema
from driftwarden.version import __version__

_OTHER_TYPE: Final = "other"
_NO_PATH: Final = "-"


class Diagnostics:
    """Counts the stacks, resources, findings and gaps of any number of reports."""

    def __init__(self) -> None:
        self._stacks: Counter[str] = Counter()
        self._outcomes: defaultdict[str, Counter[str]] = defaultdict(Counter)
        self._findings: Counter[str] = Counter()
        self._gaps: Counter[str] = Counter()

    def add(self, reports: Iterable[StackReport]) -> None:
        """Count the reports one at a time, so that those before an error are kept."""
        for report in reports:
            self._add_report(report)

    def _add_report(self, report: StackReport) -> None:
        # A report without an origin stands for a stack or a source that could not be read.
        if report.origin is None:
            self._stacks[f"{report.ref.source} not loaded"] += 1
            return
        self._stacks[f"{report.ref.source} scanned"] += 1
        self._findings.update(map(_describe_finding, report.findings))
        for resource in report.resources:
            self._outcomes[_get_type_name(resource.resource_type)][_describe_outcome(resource)] += 1
            self._gaps.update(_describe_gap(resource, gap) for gap in resource.gaps)

    def render(self, failures: Iterable[Failure], error: Exception | None = None) -> bytes:
        """Return the text. `error` is what ended the scan early; only the name of its class is used."""
        lines = [
            f"Driftwarden {__version__}, botocore {botocore.__version__}, Python {platform.python_version()}"
        ]
        if error:
            lines.append(f"Stopped by {type(error).__name__}")

        resources = (f"{name}: {_join_counts(counts)}" for name, counts in self._outcomes.items())
        sections = {
            "Stacks": _list_counts(self._stacks),
            "Resources": resources,
            "Failed operations": {f"{item.operation} {mask_error_code(item)}" for item in failures},
            "Findings": _list_counts(self._findings),
            "Not compared": _list_counts(self._gaps),
        }
        for title, entries in sections.items():
            lines += ["", title, *(f"  {entry}" for entry in sorted(entries) or ["none"])]
        return "\n".join([*lines, ""]).encode()


def _list_counts(counts: Counter[str]) -> Iterator[str]:
    return (f"{text}: {count}" for text, count in counts.items())


def _join_counts(counts: Counter[str]) -> str:
    return ", ".join(f"{count} {text}" for text, count in sorted(counts.items()))


def _describe_outcome(resource: ResourceResult) -> str:
    if resource.cause:
        return f"{resource.outcome} ({resource.cause})"
    return str(resource.outcome)


def _describe_finding(finding: Finding) -> str:
    details = [str(finding.kind), str(finding.severity.level)]
    if finding.suppression:
        details.append(f"suppressed by {finding.suppression.kind}")
    return f"{_describe_location(finding.resource_type, finding.path)} ({', '.join(details)})"


def _describe_gap(resource: ResourceResult, gap: Gap) -> str:
    details = [str(gap.cause)]
    if gap.fixable:
        details.append("fixable")
    return f"{_describe_location(resource.resource_type, gap.path)} ({', '.join(details)})"


def _get_type_name(resource_type: str) -> str:
    if schema := get_schema(resource_type):
        return schema.name
    return _OTHER_TYPE


def _describe_location(resource_type: str, path: PropertyPath) -> str:
    names = ".".join(_iter_schema_names(resource_type, path)) or _find_collection(resource_type, path)
    return f"{_get_type_name(resource_type)} {names or _NO_PATH}"


def _find_collection(resource_type: str, path: PropertyPath) -> str:
    """Return our name for the additions at a path, such as `Subscriptions`, or ""."""
    parent = find_parent_type(resource_type)
    if parent is None:
        return ""
    return next((item.name for item in parent.children if path[:1] == (item.name,)), "")


def _iter_schema_names(resource_type: str, path: PropertyPath) -> Iterator[str]:
    """Yield the parts of a path until one is no property of the schema, such as a map's key or a list's."""
    schema = get_schema(resource_type)
    if schema is None:
        return
    shape = schema.root
    for part in map(str, path):
        if part not in shape.properties:
            return
        yield part
        shape = shape.get_field(part)
