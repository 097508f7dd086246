"""Tells the names that AWS defines from those that users choose for their own programs.

For example, an SSM parameter's `Value` is `{"cohort": "everyone"}`. AWS reads neither word, so they show
nothing about who has access. In a parameter group's `Parameters`, or in a network policy, they would.
"""

import re
from dataclasses import replace
from typing import Final

from driftwarden.core.model import PropertyPath
from driftwarden.properties.rules.properties import get_root_context
from driftwarden.severity.leaf_changes import LeafChange

_OWN_DATA: Final = re.compile(
    r"\w*(?:Value|Variables|EnvVars|Labels|Payload|Schema)|Environment|Input|InputTemplate|SecretString"
    r"|DashboardBody|InstanceAttributes"
)
"""The maps and documents whose keys are the user's own in every type."""
_OWN_DATA_BY_TYPE: Final = {
    "AWS::AppConfig::HostedConfigurationVersion": "Content",
    "AWS::Batch::JobDefinition": "Parameters",
    "AWS::CloudFormation::Stack": "Parameters",
    "AWS::IoT::Thing": "Attributes",
}
"""In other types, AWS defines the keys of properties with these names."""


def drop_own_names(leaf: LeafChange, resource_type: str) -> LeafChange:
    """Return a leaf of the user's own data as a plain `Value` of the property that has it.

    A plain value is rated only by its form, such as that of a URL. Any other leaf is returned as it is.
    """
    prefix = get_schema_prefix(resource_type, leaf.path)
    name = next((str(step) for step in reversed(prefix) if step != "*"), "")
    is_own = _OWN_DATA.fullmatch(name) or name == _OWN_DATA_BY_TYPE.get(resource_type)
    if prefix == leaf.path or not is_own:
        return leaf
    return replace(leaf, path=(*prefix, "Value"))


def get_schema_prefix(resource_type: str, path: PropertyPath) -> PropertyPath:
    """Return the leading steps of a path that are list positions or properties in the type's schema."""
    shape = get_root_context(resource_type).shape
    for index, step in enumerate(map(str, path)):
        if step == "*":
            shape = shape.element
        elif step in shape.properties:
            shape = shape.get_field(step)
        else:
            return path[:index]
    return path
