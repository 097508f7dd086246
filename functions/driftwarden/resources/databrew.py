"""AWS Glue DataBrew."""

from __future__ import annotations

from driftwarden.resources.comparing import ComparisonKind
from driftwarden.resources.sources import UNDOCUMENTED
from driftwarden.resources.spec import Prop, ResourceType

JOB = ResourceType(
    name="AWS::DataBrew::Job",
    properties={
        "ProfileConfiguration.ColumnStatisticsConfigurations.*.Selectors": Prop(
            kind=ComparisonKind.SET, evidence=UNDOCUMENTED
        ),
    },
)


TYPES = (JOB,)
