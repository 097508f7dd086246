"""AWS Elastic Beanstalk."""

import re

from driftwarden.core.model import UNKNOWN
from driftwarden.resources.spec.citations import RECORDED
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.controllers import ControlledValue, accept_if
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.versions import is_later_version

CONFIGURATION_TEMPLATE = ResourceType(
    name="AWS::ElasticBeanstalk::ConfigurationTemplate",
    properties={
        "OptionSettings": Prop(kind=ComparisonKind.AT_LEAST, evidence=RECORDED, initial_value=UNKNOWN)
    },
)


_PLATFORM_NAME = re.compile(r"(?P<prefix>.*[v/])(?P<version>\d+\.\d+\.\d+)(?P<suffix> .*|)")
"""A platform ARN, or a name such as `64bit Amazon Linux 2023 v4.0.1 running Python 3.11`."""


def _is_managed_update(value: ControlledValue) -> bool:
    """Match a later version of the same platform branch, within the declared level of managed updates."""
    settings = list_or_empty(value.record.properties.get("OptionSettings"))
    options = {str(get_path(item, "OptionName")): str(get_path(item, "Value")).lower() for item in settings}
    if options.get("ManagedActionsEnabled") != "true":
        return False

    old = _PLATFORM_NAME.fullmatch(str(value.expected))
    new = _PLATFORM_NAME.fullmatch(str(value.actual))
    if not old or not new:
        return False
    if old["prefix"] != new["prefix"] or old["suffix"] != new["suffix"]:
        return False

    if options.get("UpdateLevel") == "patch":
        return is_later_version(old["version"], new["version"], fixed_parts=2)
    return is_later_version(old["version"], new["version"], fixed_parts=1)


_PLATFORM = Prop(
    controlled_by=accept_if(_is_managed_update),
    evidence='Elastic Beanstalk Developer Guide, "Managed platform updates"',
)

ENVIRONMENT = ResourceType(
    name="AWS::ElasticBeanstalk::Environment",
    properties={
        "OptionSettings": Prop(kind=ComparisonKind.AT_LEAST, evidence=RECORDED, initial_value=UNKNOWN),
        "PlatformArn": _PLATFORM,
        "SolutionStackName": _PLATFORM,
    },
    has_data=True,  # It can have a coupled RDS database, which is deleted with it by default.
)
