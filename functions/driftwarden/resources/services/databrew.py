"""AWS Glue DataBrew."""

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import UNDOCUMENTED
from driftwarden.resources.spec.types import Prop, ResourceType

JOB = ResourceType(
    name="AWS::DataBrew::Job",
    properties={
        "ProfileConfiguration.ColumnStatisticsConfigurations.*.Selectors": Prop(
            kind=ComparisonKind.SET, evidence=UNDOCUMENTED
        ),
    },
)
