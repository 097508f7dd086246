"""Amazon Connect Customer Profiles."""

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

SEGMENT_DEFINITION = ResourceType(
    name="AWS::CustomerProfiles::SegmentDefinition",
    properties={
        "SegmentSort.Attributes": Prop(kind=ComparisonKind.ORDERED, evidence="SegmentSort reference"),
    },
)
