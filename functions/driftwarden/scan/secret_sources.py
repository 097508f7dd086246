"""Select the extra resources that a partial scan reads to learn which values are secret.

A NoEcho value or a manually added password exists only in AWS. A copy of it in a selected resource can be
masked only if the resource that identifies it as a secret is read too.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import ResourceState, StackReport, StackState
from driftwarden.core.selector import ResourceSelector
from driftwarden.secrets.collect import collect_recorded_credentials
from driftwarden.secrets.entropy import MIN_SECRET_LENGTH
from driftwarden.secrets.references import may_contain_secrets

MAX_EXTRA_READS: Final = 500
"""CloudFormation's limit of resources per stack. Larger stacks may not be readable in one invocation."""


def list_recorded_sources(state: StackState, only: ResourceSelector) -> list[str]:
    """Return the logical ids of unselected resources whose state has a mask, reference or credential."""
    return [
        name for name, record in state.records.items() if not only.includes(name) and _has_secrets(record)
    ]


def list_other_sources(state: StackState, only: ResourceSelector, report: StackReport) -> list[str]:
    """Return the logical ids of the other unselected resources, if the report has text that could leak."""
    if not only or not _has_free_text(report):
        return []
    others = [
        record
        for name, record in state.records.items()
        if not only.includes(name) and not _has_secrets(record)
    ]
    others.sort(key=lambda record: "Environment" not in record.baseline)
    return [record.logical_id for record in others[:MAX_EXTRA_READS]]


def _has_secrets(record: ResourceState) -> bool:
    return may_contain_secrets(record) or bool(collect_recorded_credentials(record))


def _has_free_text(report: StackReport) -> bool:
    for finding in report.findings:
        ignored = (entry.change for entry in finding.ignored)
        changes = (*finding.changes, *finding.appeared, *finding.mismatches, *ignored)
        if finding.cause or any(_has_long_text((c.path[1:], c.state, c.aws)) for c in changes):
            return True
    return False


def _has_long_text(value: Any) -> bool:
    if isinstance(value, Mapping):
        return any(map(_has_long_text, value.items()))
    if isinstance(value, list | tuple):
        return any(map(_has_long_text, value))
    return isinstance(value, str | int | float) and len(str(value)) >= MIN_SECRET_LENGTH
