"""Describes denied reads, and recognizes those that Driftwarden's default role lacks on purpose.

For example, a scanner may not decrypt the variables of a function that has a customer managed key. That gap
is announced once (see `findings/health/withheld.py`). The CLI uses the caller's permissions, so it still
exits with 2.
"""

from dataclasses import replace

from driftwarden.aws.data_actions import is_data_action
from driftwarden.aws.denials import find_denied_action
from driftwarden.core.errors import ReadError
from driftwarden.core.findings import WITHHELD_BY, Gap, RedactedResource, StackReport
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import UNKNOWN, Properties, PropertyPath, ReadFailure
from driftwarden.core.property_paths import is_within, iter_leaves
from driftwarden.read.context import ReadContext
from driftwarden.resources.cloud_control import SERVICE
from driftwarden.resources.schema.store import get_schema


def list_denied_gaps(live: Properties, context: ReadContext) -> list[Gap]:
    """Return a fixable gap for each value whose request failed, or that AWS replaced with an error."""
    errors = dict(context.failures)
    for name, error in sorted(context.optional_failures.items()):
        if not error.is_permanent:
            errors[(name,)] = error

    # UNKNOWN matches any value, so a reader that gives no reason for it must not make it look clean.
    explained = [*errors, *context.unmodeled_paths, *((name,) for name in context.optional_failures)]
    for path, leaf in iter_leaves(live):
        if leaf is UNKNOWN and int not in map(type, path) and not is_within(path, explained):
            errors[path] = ReadError("AWS did not return the value. Run the scan again.")
    return [
        Gap(
            path=path,
            reason=f"{format_path(path)} not compared: {error}",
            fixable=True,
            fault=error.fault,
            error_code=error.code,
        )
        for path, error in errors.items()
    ]


def is_withheld_read(failure: ReadFailure, resource_type: str) -> bool:
    """Return whether a whole resource is unreadable because of a withheld action."""
    if not failure.action:  # Only a denial has one.
        return False
    if failure.operation.startswith(f"{SERVICE}:") and not find_denied_action(failure.reason):
        # Cloud Control did not say which request of its handler was denied.
        schema = get_schema(resource_type)
        return schema is not None and any(map(is_data_action, schema.read_actions))
    return is_data_action(failure.action)


def list_withheld_paths(context: ReadContext) -> tuple[PropertyPath, ...]:
    """Return the values that a successful read lacks because of a withheld action."""
    return tuple(path for path, error in context.failures.items() if is_data_action(error.action))


def acknowledge_withheld_reads(report: StackReport) -> StackReport:
    """Return a scanner's report in which withheld reads are listed, but do not make the scan incomplete."""
    return replace(report, resources=tuple(map(_acknowledge, report.resources)))


def _acknowledge(resource: RedactedResource) -> RedactedResource:
    if not resource.withheld_paths:
        return resource
    whole_resource = Gap(path=(), reason=resource.reason, fixable=True)
    gaps = list(resource.gaps or [whole_resource])
    for index, gap in enumerate(gaps):
        if gap.fixable and gap.path in resource.withheld_paths and not gap.acknowledged_by:
            gaps[index] = replace(gap, acknowledged_by=WITHHELD_BY)
    return replace(resource, gaps=tuple(gaps))
