"""Handles the reads that a scan abridges to save requests, such as a function's versions."""

from collections.abc import Iterable
from typing import TYPE_CHECKING

from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.model import StackState
from driftwarden.resources.registry import find_parent_type, find_service_reader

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


def list_unabridged(state: StackState, findings: Iterable[TrackedFinding]) -> set[str]:
    """Return the logical ids of the resources that have a finding or an acceptance in a costly read.

    They must be read in full, or the finding would seem to have ended.
    """
    paths = [(finding.logical_id, parse_path(finding.path)) for finding in findings]
    for logical_id, acceptances in state.acceptances.items():
        paths += [(logical_id, acceptance.path) for acceptance in acceptances]
    return {
        name
        for name, path in paths
        if path and name in state.records and path[0] in list_costly_reads(state.records[name].resource_type)
    }
