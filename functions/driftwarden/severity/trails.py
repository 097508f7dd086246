"""Classify changes to CloudTrail event selectors by the events that they log.

Each selector becomes one or more filters. For example, write-only management events are the filter
`{management, write-only}`. A change to `{management}` drops a condition, so no event is lost.
"""

from collections.abc import Iterator, Mapping
from typing import Any, Final, TypeAlias

from driftwarden.core.severity import Severity, SeverityLevel
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.severity.rule import build_severity, build_stricter_severity
from driftwarden.severity.values import is_masked

_FEWER_EVENTS: Final = build_severity(
    "L-TRAIL-CUT", SeverityLevel.HIGH, "some API activity may no longer be logged", "CloudTrail.1 CIS-3.1"
)
_MORE_EVENTS: Final = build_stricter_severity(
    "L-TRAIL-CUT", SeverityLevel.LOW, "the selected events are still logged"
)
_MANAGEMENT: Final = ("eventCategory", "Equals", "Management")

_Filter: TypeAlias = set[tuple[str, ...]]
"""The conditions that an event must all meet to be logged. A subset of them logs at least the same events."""


def classify_selectors(before: Any, after: Any) -> list[Severity]:
    """Rate a change to basic or advanced event selectors. Without any, all management events are logged."""
    if is_masked(before):
        return [_FEWER_EVENTS]

    # An empty selector has the defaults, so it stands for a trail without selectors.
    recorded = list(_iter_filters(list_or_empty(before) or [{}]))
    live = list(_iter_filters(list_or_empty(after)))
    for old in recorded:
        is_still_logged = any(new.issubset(old) for new in live)
        if not is_still_logged:
            return [_FEWER_EVENTS]
    return [_MORE_EVENTS]


def _iter_filters(selectors: list[Any]) -> Iterator[_Filter]:
    """Yield the filters of a trail. An event is logged if it passes any of them."""
    for selector in selectors:
        if not isinstance(selector, Mapping):
            continue
        if fields := list_or_empty(selector.get("FieldSelectors")):
            yield _build_advanced_filter(fields)
        else:
            yield from _iter_basic_filters(selector)


def _build_advanced_filter(fields: list[Any]) -> _Filter:
    conditions: _Filter = set()
    for field in fields:
        for operator, values in field.items():
            if operator != "Field" and values:
                texts = sorted(map(str, list_or_empty(values)))
                conditions.add((str(field.get("Field")), operator, *texts))
    return conditions


def _iter_basic_filters(selector: Mapping[str, Any]) -> Iterator[_Filter]:
    shared: _Filter = set()
    kind = selector.get("ReadWriteType", "All")
    if kind != "All":
        shared.add(("ReadWriteType", str(kind)))

    if str(selector.get("IncludeManagementEvents", True)).lower() == "true":
        sources = list_or_empty(selector.get("ExcludeManagementEventSources"))
        exclusions = [("Exclude", str(source)) for source in sources]
        yield {_MANAGEMENT, *shared, *exclusions}

    for resource in list_or_empty(selector.get("DataResources")):
        resource_type = str(resource.get("Type"))
        for arn in map(str, list_or_empty(resource.get("Values"))):
            # An ARN selects all that start with it, so each of its prefixes is a condition.
            prefixes = [(resource_type, arn[: end + 1]) for end in range(len(arn))]
            yield {*shared, *prefixes}
