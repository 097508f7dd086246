"""Amazon Location Service."""

from __future__ import annotations

from driftwarden.resources.spec.sources import SCHEMA_DESCRIPTION
from driftwarden.resources.spec.types import Prop, ResourceType

GEOFENCE_COLLECTION = ResourceType(
    name="AWS::Location::GeofenceCollection",
    properties={
        "PricingPlanDataSource": Prop(
            unreadable_reason="Amazon Location does not use it any more", evidence=SCHEMA_DESCRIPTION
        )
    },
)


TRACKER = ResourceType(
    name="AWS::Location::Tracker",
    properties={
        "PricingPlanDataSource": Prop(
            unreadable_reason="Amazon Location does not use it any more", evidence=SCHEMA_DESCRIPTION
        )
    },
)


TYPES = (GEOFENCE_COLLECTION, TRACKER)
