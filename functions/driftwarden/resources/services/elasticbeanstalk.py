"""AWS Elastic Beanstalk."""

from __future__ import annotations

import re

from driftwarden.core.model import UNKNOWN
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.controllers import ControlledValue, accept_if, is_later_version
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.resources.spec.sources import RECORDED
from driftwarden.resources.spec.types import Prop, ResourceType

CONFIGURATION_TEMPLATE = ResourceType(
    name="AWS::ElasticBeanstalk::ConfigurationTemplate",
    properties={
        "OptionSettings": Prop(kind=ComparisonKind.AT_LEAST, evidence=RECORDED, initial_value=UNKNOWN)
    },
)


def _is_managed_update(value: ControlledValue) -> bool:
    """Match a later version of the same platform branch, within the declared level of managed updates."""
    settings = list_or_empty(value.record.properties.get("OptionSettings"))
    options = {str(get_path(item, "OptionName")): str(get_path(item, "Value")).lower() for item in settings}
    old, new = (
        re.fullmatch(r"(.*[v/])(\d+\.\d+\.\d+)( .*|)", str(side)) for side in (value.expected, value.actual)
    )
    if (
        options.get("ManagedActionsEnabled") != "true"
        or not (old and new)
        or old.group(1, 3) != new.group(1, 3)
    ):
        return False
    return is_later_version(old[2], new[2], fixed_parts=2 if options.get("UpdateLevel") == "patch" else 1)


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
)
