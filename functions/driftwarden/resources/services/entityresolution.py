"""Comparison rules for AWS::EntityResolution resources."""

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

_RULES = Prop(
    kind=ComparisonKind.ORDERED, evidence="Entity Resolution User Guide: rules are applied in order"
)

MATCHING_WORKFLOW = ResourceType(
    name="AWS::EntityResolution::MatchingWorkflow",
    properties={
        "ResolutionTechniques.RuleBasedProperties.Rules": _RULES,
        "ResolutionTechniques.RuleConditionProperties.Rules": _RULES,
    },
)
