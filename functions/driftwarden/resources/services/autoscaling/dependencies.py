"""The settings of an Auto Scaling group that depend on each other."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import Properties
from driftwarden.resources.spec.dependencies import Dependency, follows, get_number, mutually_exclusive
from driftwarden.resources.spec.protocols import ResourceUpdate

_TEMPLATES: Final = ("LaunchTemplate", "MixedInstancesPolicy")
_EVIDENCE: Final = "UpdateAutoScalingGroup reference"


def drop_conflicting_fields(update: ResourceUpdate, request: dict[str, Any]) -> Mapping[str, Any]:
    """Drop mutually exclusive fields.

    Subnets imply Availability Zones. A launch template and a mixed instances policy replace each other.

    Of those two, the one with an expected value is sent. If both have one, the stack's template decides, and
    then the order of `_TEMPLATES`. The result is `{}`, which is not sent, if no change remains.
    """
    if update.desired.get("VPCZoneIdentifier"):
        request.pop("AvailabilityZones", None)

    drifted = {}
    for name in _TEMPLATES:
        if name in request:
            drifted[name] = request.pop(name)

    configured = [name for name in drifted if not update.is_unset(name)]
    candidates = [name for name in configured if name in update.record.properties] or configured
    if drifted and not candidates:
        raise UpdateFailed("the expected values have no launch template or mixed instances policy")
    if candidates:
        chosen = candidates[0]
        request[chosen] = _drop_redundant_template_name(drifted[chosen])

    # A request with only the group's name would change nothing.
    if len(request) > 1:
        return request
    return {}


def _drop_redundant_template_name(value: Any) -> Any:
    """Keep only the id of a launch template; the API rejects id and name together."""
    if isinstance(value, Mapping):
        fields = {name: _drop_redundant_template_name(item) for name, item in value.items()}
        if "LaunchTemplateId" in fields:
            fields.pop("LaunchTemplateName", None)
        return fields
    if not isinstance(value, list):
        return value
    return [_drop_redundant_template_name(item) for item in value]


def _limit_capacity(group: Properties) -> float:
    capacity = get_number(group, "DesiredCapacity", 0)
    minimum = get_number(group, "MinSize", capacity)
    maximum = get_number(group, "MaxSize", float("inf"))
    return min(max(capacity, minimum), maximum)


GROUP_DEPENDENCIES: Final = (
    Dependency(
        ("DesiredCapacity",),
        on=("MaxSize", "MinSize"),
        when=lambda group: _limit_capacity(group) != get_number(group, "DesiredCapacity", 0),
        reason="it must be between MinSize and MaxSize",
        value=_limit_capacity,
        is_automatic=True,
        evidence=_EVIDENCE,
    ),
    follows("VPCZoneIdentifier", paths=("AvailabilityZoneIds", "AvailabilityZones"), evidence=_EVIDENCE),
    *mutually_exclusive(
        "LaunchConfigurationName", "LaunchTemplate", "MixedInstancesPolicy", evidence=_EVIDENCE
    ),
)
