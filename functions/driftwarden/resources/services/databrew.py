"""AWS Glue DataBrew."""

from driftwarden.resources.spec.prop import ASSUMED_SET
from driftwarden.resources.spec.types import ResourceType

JOB = ResourceType(
    name="AWS::DataBrew::Job",
    properties={
        "ProfileConfiguration.ColumnStatisticsConfigurations.*.Selectors": ASSUMED_SET,
    },
)
