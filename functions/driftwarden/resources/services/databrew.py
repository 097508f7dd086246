"""AWS Glue DataBrew."""

from driftwarden.resources.spec.types import ASSUMED_SET, ResourceType

JOB = ResourceType(
    name="AWS::DataBrew::Job",
    properties={
        "ProfileConfiguration.ColumnStatisticsConfigurations.*.Selectors": ASSUMED_SET,
    },
)
