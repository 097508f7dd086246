"""The fields of a group that must change when others are reverted."""

from typing import Final

from driftwarden.core.model import Properties
from driftwarden.resources.spec.citations import ERROR_MESSAGE, TEMPLATE_REFERENCE
from driftwarden.resources.spec.dependencies import (
    Dependency,
    follows,
    get_number,
    mutually_exclusive,
    only_with,
)

_EVIDENCE: Final = "UpdateAutoScalingGroup reference"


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
    only_with(
        "CapacityReservationSpecification.CapacityReservationPreference",
        "capacity-reservations-first",
        "capacity-reservations-only",
        paths=("CapacityReservationSpecification.CapacityReservationTarget",),
        evidence=ERROR_MESSAGE,
    ),
    follows("NotificationConfigurations", paths=("NotificationConfiguration",), evidence=TEMPLATE_REFERENCE),
    follows("VPCZoneIdentifier", paths=("AvailabilityZoneIds", "AvailabilityZones"), evidence=_EVIDENCE),
    *mutually_exclusive(
        "LaunchConfigurationName", "LaunchTemplate", "MixedInstancesPolicy", evidence=_EVIDENCE
    ),
)
