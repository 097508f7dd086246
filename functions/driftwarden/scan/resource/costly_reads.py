"""Handles the reads that a scan abridges to save requests, such as a function's versions."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from driftwarden.core.formatting.paths import parse_path
from driftwarden.resources.registry import find_parent_type, find_service_reader
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner

if TYPE_CHECKING:
    from driftwarden.findings.model.finding import TrackedFinding


def list_costly_reads(resource_type: str) -> list[str]:
    """Return the names of a type's watched fields and child collections that some scans omit."""
    names: list[str] = []
    if reader := find_service_reader(resource_type):
        names += [name for call in reader.calls if call.is_costly for name in call.optional]
    if parent := find_parent_type(resource_type):
        names += [collection.name for collection in parent.children if collection.is_costly]
    return names


def describe_omitted_reads(resource_types: Iterable[str]) -> str:
    """Return a sentence that names the costly reads of these types, or "" if they have none."""
    names = []
    for resource_type in sorted(set(resource_types)):
        short_name = resource_type.removeprefix("AWS::")
        names += [f"{name} of {short_name}" for name in list_costly_reads(resource_type)]
    if not names:
        return ""
    return f"To save API requests, these were not read: {', '.join(names)}."


def complete_abridged_reads(
    scanner: ResourceScanner, results: Sequence[ResourceScanResult], findings: Iterable[TrackedFinding]
) -> tuple[ResourceScanner, list[ResourceScanResult]]:
    """Read a resource again in full if an abridged read has a finding or an acceptance.

    Otherwise the finding would seem to have ended.

    Returns:
        A scanner that reads those resources in full, and all results.
    """
    paths = [(finding.logical_id, parse_path(finding.path)) for finding in findings]
    for logical_id, acceptances in scanner.state.acceptances.items():
        paths += [(logical_id, acceptance.path) for acceptance in acceptances]

    abridged = {result.record.logical_id: result.abridged_names for result in results}
    unabridged = {name for name, path in paths if path and path[0] in abridged.get(name, ())}
    if not unabridged:
        return scanner, list(results)

    scanner = replace(scanner, unabridged=unabridged)
    completed = list(results)
    for index, result in enumerate(results):
        if result.record.logical_id in unabridged:
            completed[index] = scanner.scan_resource(scanner.state.records[result.record.logical_id])
    return scanner, completed
