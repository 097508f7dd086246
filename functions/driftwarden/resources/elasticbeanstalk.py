"""AWS Elastic Beanstalk."""

from __future__ import annotations

from driftwarden.resources.comparing import ComparisonKind
from driftwarden.resources.sources import RECORDED
from driftwarden.resources.spec import Prop, ResourceType

CONFIGURATION_TEMPLATE = ResourceType(
    name="AWS::ElasticBeanstalk::ConfigurationTemplate",
    properties={"OptionSettings": Prop(kind=ComparisonKind.AT_LEAST, evidence=RECORDED)},
)


ENVIRONMENT = ResourceType(
    name="AWS::ElasticBeanstalk::Environment",
    properties={"OptionSettings": Prop(kind=ComparisonKind.AT_LEAST, evidence=RECORDED)},
)


TYPES = (CONFIGURATION_TEMPLATE, ENVIRONMENT)
