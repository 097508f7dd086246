"""Remove the fields that a newer cdkd captures and our reader does not return. They would look removed.

The readers return every field of the bundled schemas, except those in `unread.json`. For any other field, the
responses are converted again with that field added. No request is sent.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

from driftwarden.compare.coverage import UNSUPPORTED_REASON, is_deeply_empty
from driftwarden.compare.rules import PropertyContext, get_record_context
from driftwarden.core.findings import Gap
from driftwarden.core.model import UNKNOWN, Path, Properties, ResourceState
from driftwarden.scan.read.context import ReadContext
from driftwarden.scan.read.engine import read_property
from driftwarden.scan.read.unmodeled import is_omitted_by_aws
from driftwarden.scan.read.unmodeled_nested import PROBE_ERRORS, OfflineContext, read_with_field


def drop_unread_fields(context: ReadContext, live: Properties) -> tuple[ResourceState, list[Gap]]:
    """Return the record without the captured fields that the read cannot return, and a gap for each."""
    record = context.record
    # Cloud Control returns to us whatever it returned to cdkd.
    if record.observed is None or record.provisioned_by == "cc-api":
        return record, []

    pruner = _CapturePruner(context, live)
    observed = pruner.prune(get_record_context(record), record.observed, ())
    if not pruner.gaps:
        return record, []
    return replace(record, observed=observed), pruner.gaps


class _CapturePruner:
    """Removes the unread fields from one capture, and collects their gaps."""

    def __init__(self, context: ReadContext, live: Properties) -> None:
        self.gaps: list[Gap] = []
        self._context = context
        self._live = live

    def prune(self, prop: PropertyContext, value: Any, path: Path) -> Any:
        """Return the captured value at `path` without its unread fields."""
        if isinstance(value, list):
            return [self.prune(prop.element, item, (*path, index)) for index, item in enumerate(value)]
        if not isinstance(value, Mapping) or prop.closed or prop.is_resource_tags:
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
            elif _is_unread(self._context, child, child_path, item):
                self.gaps.append(Gap(path=child_path, reason=UNSUPPORTED_REASON))
            else:
                kept[name] = item
        return kept


def _is_unread(context: ReadContext, prop: PropertyContext, path: Path, value: Any) -> bool:
    """Return whether a captured value can be missing from the read although AWS has it."""
    spec = context.spec
    name = str(path[0])
    if prop.is_unread:
        return True
    if prop.is_unknown or (prop.never_read_back and not prop.free):
        if is_omitted_by_aws(context, str(path[-1])):
            return False
        if name not in spec.readable_properties:
            return name not in prop.rules.alternates
        with suppress(*PROBE_ERRORS):
            restored = read_with_field(context, path, value, everywhere=True)
            return not list(_iter_values(restored, path[1:]))
    elif name in spec.readable_properties and not is_deeply_empty(value):
        # Some fields are read only if the template declares them, or only without a capture.
        declared = replace(context.record, observed=None)
        probe = OfflineContext(spec, declared, context.access, context.siblings, context.record.baseline)
        probe.responses.update(context.responses)
        with suppress(*PROBE_ERRORS):
            return value in _iter_values(read_property(name, spec.properties[name], probe), path[1:])
    return False


def _iter_values(root: Any, path: Path) -> Iterator[Any]:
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
