"""Amazon Location Service."""

from driftwarden.resources.spec.citations import LIVE_REVERT
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler

GEOFENCE_COLLECTION = ResourceType(
    name="AWS::Location::GeofenceCollection",
    deploy_inputs=("PricingPlanDataSource",),
    has_data=True,
)


TRACKER = ResourceType(
    name="AWS::Location::Tracker",
    deploy_inputs=("PricingPlanDataSource",),
    update_handler=UpdateHandler(reset_values={"PositionFiltering": "TimeBased"}, evidence=LIVE_REVERT),
    has_data=True,
)


PLACE_INDEX = ResourceType(
    name="AWS::Location::PlaceIndex",
    update_handler=UpdateHandler(
        reset_values={"DataSourceConfiguration": {"IntendedUse": "SingleUse"}}, evidence=LIVE_REVERT
    ),
)
