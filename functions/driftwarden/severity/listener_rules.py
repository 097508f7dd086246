"""Tell what the conditions of a load balancer's listener rule mean for access.

That depends on the rule's actions. If it forwards, narrower conditions admit fewer requests. If it returns
403 or asks for a sign-in, narrower conditions let more requests pass it.
"""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.core.difference import Difference
from driftwarden.core.model import Properties
from driftwarden.core.property_paths import get_value
from driftwarden.core.severity import Severity, SeverityLevel
from driftwarden.resources.spec.siblings import list_or_empty, mapping_or_empty
from driftwarden.severity.rule import build_severity
from driftwarden.severity.values import is_masked, is_narrower

_FORWARDS_MORE_RULE: Final = "P-LB-RULE"
_OTHER_REQUESTS: Final = build_severity(
    "P-LB-MATCH", SeverityLevel.HIGH, "the rule applies to other requests"
)


def rate_by_actions(severity: Severity, live: Properties) -> Severity:
    """Replace the severity that says "forwards more requests" if the rule does more than forward."""
    if severity.rule == _FORWARDS_MORE_RULE and live.get("Actions") and not _only_forwards(live):
        return _OTHER_REQUESTS
    return severity


def infer_actions(severity: Severity) -> Properties:
    """Return what the result of `rate_by_actions` shows of a resource. A finding has no other properties."""
    if severity.rule == _FORWARDS_MORE_RULE:
        return {"Actions": [{"Type": "forward"}]}
    return {}


def forwards_fewer_requests(write: Difference, resource_type: str, live: Properties) -> bool:
    """Return whether a write, from `expected` to `live`, only narrows a rule that only forwards."""
    if (resource_type, write.path) != ("AWS::ElasticLoadBalancingV2::ListenerRule", ("Conditions",)):
        return False
    if not _only_forwards(live) or is_masked([write.expected, write.live]):
        return False
    # A request must meet each condition, and any one of its values.
    written = list_or_empty(write.live)
    return all(any(_includes(old, new) for new in written) for old in list_or_empty(write.expected))


def _only_forwards(properties: Properties) -> bool:
    return {get_value(item, ("Type",)) for item in list_or_empty(properties.get("Actions"))} == {"forward"}


def _includes(wide: Any, narrow: Any) -> bool:
    """Return whether each request that meets the condition `narrow` also meets `wide`."""
    subject = ("Field",), ("HttpHeaderConfig", "HttpHeaderName")
    if any(get_value(wide, path) != get_value(narrow, path) for path in subject):
        return False
    allowed = list(_iter_values(wide, "Values"))
    patterns = list(_iter_values(wide, "RegexValues"))
    return all(item in patterns for item in _iter_values(narrow, "RegexValues")) and all(
        any(item == other or is_narrower(other, item) for other in allowed)
        for item in _iter_values(narrow, "Values")
    )


def _iter_values(condition: Any, name: str) -> Iterator[Any]:
    """A condition has its values directly, or in an object such as `PathPatternConfig`."""
    for part in (condition, *mapping_or_empty(condition).values()):
        if isinstance(part, Mapping):
            yield from list_or_empty(part.get(name))
