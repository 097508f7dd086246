"""Keeps a field that cdkd reads and we do not from being reported as removed.

If our read lacks a field of cdkd's capture, either someone removed it, or our reader does not return it, as
when cdkd is newer than we are. In the second case the field is dropped from the capture and reported as a
gap.

`unread.json` lists the fields of the bundled schemas that our readers lack. Any other field is tested by
converting the stored responses again. No request is sent.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from driftwarden.compare.coverage import UNSUPPORTED_REASON
from driftwarden.core.findings import Gap
from driftwarden.core.model import UNKNOWN, Properties, PropertyPath, ResourceState
from driftwarden.properties.rules.blocks import is_deeply_empty
from driftwarden.properties.rules.properties import PropertyContext, get_record_context
from driftwarden.read.context import ReadContext
from driftwarden.read.engine import read_property
from driftwarden.read.unmodeled import is_omitted_by_aws
from driftwarden.read.unmodeled_nested import PROBE_ERRORS, OfflineContext, read_with_field


def drop_unread_fields(context: ReadContext, live: Properties) -> tuple[ResourceState, list[Gap]]:
    """Return the record without the captured fields that the read cannot return, and a gap for each."""
    record = context.record
    # Cloud Control returns to us whatever it returned to cdkd.
    if record.cdkd_capture is None or record.provisioned_by == "cc-api":
        return record, []
    if record.cdkd_capture.items() <= live.items():
        return record, []  # The read has every captured value.

    pruner = _CapturePruner(context, live)
    capture = pruner.prune(get_record_context(record), record.cdkd_capture, ())
    if not pruner.gaps:
        return record, []
    return replace(record, cdkd_capture=capture), pruner.gaps


class _CapturePruner:
    """Removes the unread fields from one capture, and collects their gaps."""

    def __init__(self, context: ReadContext, live: Properties) -> None:
        self.gaps: list[Gap] = []
        self._context = context
        self._live = live

    def prune(self, prop: PropertyContext, value: Any, path: PropertyPath) -> Any:
        """Return the captured value at `path` without its unread fields."""
        if isinstance(value, list):
            return [self.prune(prop.element, item, (*path, index)) for index, item in enumerate(value)]
        # Documents and tags are read whole, so a key that is missing from them was removed.
        if not isinstance(value, Mapping) or prop.aws_adds_no_keys or prop.is_resource_tags:
            return value

        kept = {}
        for name, item in value.items():
            child = prop.get_child(prop.get_schema_name(name))
            child_path = (*path, name)
            live_values = list(_iter_values(self._live, child_path))
            if item in live_values or UNKNOWN in live_values:
                kept[name] = item
            elif live_values:
                kept[name] = self.prune(child, item, child_path)
            elif _is_missed_by_reader(self._context, child, child_path, item):
                self.gaps.append(Gap(path=child_path, reason=UNSUPPORTED_REASON))
            else:
                kept[name] = item
        return kept


def _is_missed_by_reader(context: ReadContext, prop: PropertyContext, path: PropertyPath, value: Any) -> bool:
    """Return True if our reader explains why a captured field is missing, and False if it was removed."""
    is_listed_as_unsupported = prop.is_unread
    if is_listed_as_unsupported:
        return True

    is_outside_schema = prop.is_unknown_field
    # A key of a free-form map is returned even if it has a name such as `Password`.
    if is_outside_schema or (prop.never_read_back and not prop.is_free_form):
        return _is_dropped_by_reader(context, prop, path, value)
    return _is_still_in_responses(context, path, value)


def _is_dropped_by_reader(
    context: ReadContext, prop: PropertyContext, path: PropertyPath, value: Any
) -> bool:
    """Return whether the reader would leave out a field even if AWS returned it.

    To find out, add the field to the stored responses and convert them again.
    """
    name = str(path[0])
    if is_omitted_by_aws(context, str(path[-1])):
        return False  # The API has such a field and did not return it, so it is really gone.
    if name not in context.spec.readable_properties:
        is_read_under_other_name = name in prop.rules.alternate_names
        return not is_read_under_other_name
    try:
        converted = read_with_field(context, path, value, everywhere=True)
        return not list(_iter_values(converted, path[1:]))
    except PROBE_ERRORS:
        return False  # The conversion needs another request or type of value, so the difference stands.


def _is_still_in_responses(context: ReadContext, path: PropertyPath, value: Any) -> bool:
    """Return whether AWS returned the captured value, and the reader skipped it.

    Some fields are read only if the template declares them, or only without a capture. So convert the stored
    responses again, as if the capture were the template.
    """
    spec = context.spec
    name = str(path[0])
    if name not in spec.readable_properties or is_deeply_empty(value):
        return False

    uncaptured = replace(context.record, cdkd_capture=None)
    offline = OfflineContext(spec, uncaptured, context.access, context.siblings, context.record.baseline)
    offline.responses.update(context.responses)
    try:
        return value in _iter_values(read_property(name, spec.properties[name], offline), path[1:])
    except PROBE_ERRORS:
        return False  # The conversion needs another request or type of value, so the difference stands.


def _iter_values(root: Any, path: PropertyPath) -> Iterator[Any]:
    """Yield the values at a path, for any list index and any case of a field's name."""
    if not path:
        yield root
    elif isinstance(root, list) and isinstance(path[0], int):
        for item in root:
            yield from _iter_values(item, path[1:])
    elif isinstance(root, Mapping):
        for name, item in root.items():
            if name.lower() == str(path[0]).lower():
                yield from _iter_values(item, path[1:])
