"""AWS Elastic Beanstalk."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import RECORDED
from driftwarden.resources.spec.types import Prop, ResourceType

CONFIGURATION_TEMPLATE = ResourceType(
    name="AWS::ElasticBeanstalk::ConfigurationTemplate",
    properties={"OptionSettings": Prop(kind=ComparisonKind.AT_LEAST, evidence=RECORDED)},
)


ENVIRONMENT = ResourceType(
    name="AWS::ElasticBeanstalk::Environment",
    properties={"OptionSettings": Prop(kind=ComparisonKind.AT_LEAST, evidence=RECORDED)},
)


TYPES = (CONFIGURATION_TEMPLATE, ENVIRONMENT)
