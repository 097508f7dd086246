"""Classify changes to CloudTrail event selectors by the events that they log."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.compare.severity.rule import build_severity
from driftwarden.compare.severity.values import is_masked
from driftwarden.core.model import Severity, SeverityLevel
from driftwarden.resources.spec.siblings import list_or_empty

_FEWER_EVENTS: Final = build_severity(
    "L-TRAIL-CUT", SeverityLevel.HIGH, "some API activity may no longer be logged", "CloudTrail.1 CIS-3.1"
)
_MORE_EVENTS: Final = build_severity(
    "L-TRAIL-CUT", SeverityLevel.LOW, "stricter than the template: the selected events are still logged"
)
_MANAGEMENT: Final = ("eventCategory", "Equals", "Management")


def classify_selectors(before: Any, after: Any) -> list[Severity]:
    """Rate a change to basic or advanced event selectors. Without any, all management events are logged."""
    if is_masked(before):
        return [_FEWER_EVENTS]
    recorded, live = (
        [*_iter_filters(side)] for side in (list_or_empty(before) or [{}], list_or_empty(after))
    )
    is_kept = all(any(new <= old for new in live) for old in recorded)
    return [_MORE_EVENTS if is_kept else _FEWER_EVENTS]


def _iter_filters(selectors: list[Any]) -> Iterator[set[tuple[str, ...]]]:
    """Yield sets of conditions. An event is logged if it meets all conditions of any set."""
    for selector in (item for item in selectors if isinstance(item, Mapping)):
        if fields := list_or_empty(selector.get("FieldSelectors")):
            yield {
                (str(field.get("Field")), operator, *sorted(map(str, list_or_empty(values))))
                for field in fields
                for operator, values in field.items()
                if operator != "Field" and values
            }
            continue
        kind = selector.get("ReadWriteType", "All")
        shared = set() if kind == "All" else {("ReadWriteType", str(kind))}
        if str(selector.get("IncludeManagementEvents", True)).lower() == "true":
            excluded = list_or_empty(selector.get("ExcludeManagementEventSources"))
            yield {_MANAGEMENT, *shared, *(("Exclude", str(source)) for source in excluded)}
        for resource in list_or_empty(selector.get("DataResources")):
            for arn in map(str, list_or_empty(resource.get("Values"))):
                # An ARN selects all that start with it, so each of its prefixes is a condition.
                yield {*shared, *((str(resource.get("Type")), arn[: end + 1]) for end in range(len(arn)))}
