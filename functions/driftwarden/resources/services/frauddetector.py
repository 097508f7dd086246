"""Comparison rules for AWS::FraudDetector resources."""

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

DETECTOR = ResourceType(
    name="AWS::FraudDetector::Detector",
    properties={
        "Rules": Prop(kind=ComparisonKind.ORDERED, evidence="CreateDetectorVersion reference: FIRST_MATCHED")
    },
)
