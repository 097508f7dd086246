"""Amazon ECS: services in Express mode.

The schema marks a service's image and roles as write-only, but returns them in `ActiveConfigurations`. As in
a service that the ECS console created, a new image from the declared repository is an ordinary release.
"""

from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.resources.services.ecs.revisions import get_repository
from driftwarden.resources.spec.citations import SCHEMA_DESCRIPTION
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.controllers import ControlledValue, accept_if
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.types import ResourceType

_NAME: Final = "AWS::ECS::ExpressGatewayService"
_RELEASE: Final = (
    "a revert would roll back the service's releases. Release the correct image and roles instead"
)
_ROLE: Final = Prop(kind=ComparisonKind.RESOURCE, refuse=_RELEASE, evidence=SCHEMA_DESCRIPTION)


def _read_newest_configuration(context: ResourceRead) -> dict[str, Any]:
    """Read the image and the roles. During a deployment, the old configuration is still active too."""
    active = context.get("model.ActiveConfigurations", [])
    if not active or "PrimaryContainer" not in context.properties:
        return {}  # A service with its own task definition takes all three from there.
    newest = max(active, key=lambda item: str(item.get("CreatedAt", "")))
    values = {name: newest[name] for name in ("ExecutionRoleArn", "TaskRoleArn") if newest.get(name)}
    image = get_path(newest, "PrimaryContainer.Image")
    if image is not ABSENT:
        values["PrimaryContainer"] = {"Image": image}
    return values


def _is_release(value: ControlledValue) -> bool:
    return isinstance(value.expected, str) and get_repository(value.expected) == get_repository(value.actual)


EXPRESS_GATEWAY_SERVICE = ResourceType(
    name=_NAME,
    supplement=ResourceType(name=_NAME, custom_reader=_read_newest_configuration),
    properties={
        "ExecutionRoleArn": _ROLE,
        "PrimaryContainer": Prop(refuse=_RELEASE),
        "PrimaryContainer.Image": Prop(
            controlled_by=accept_if(_is_release), evidence="UpdateExpressGatewayService reference"
        ),
        "TaskRoleArn": Prop(
            kind=ComparisonKind.RESOURCE, never_defaulted=True, refuse=_RELEASE, evidence=SCHEMA_DESCRIPTION
        ),
    },
)
