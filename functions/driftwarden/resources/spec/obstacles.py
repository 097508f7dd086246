"""Declare what makes AWS reject a write, if another item of the same plan may take it away.

For example, API Gateway does not delete an authorizer that a route uses. A `Write.check` sees only its own
resource, so it would also refuse the plan that reverts the route first.
"""

from typing import NamedTuple

from driftwarden.core.model import PropertyPath
from driftwarden.resources.spec.protocols import ResourceRead


class Obstacle(NamedTuple):
    """A live value with which AWS rejects a write.

    Attributes:
        reason: The refusal, with the next step.
        logical_id: The resource of the stack whose revert can take the value away, if there is one.
        paths: The paths of that resource, of which the plan must change one.
    """

    reason: str
    logical_id: str = ""
    paths: tuple[PropertyPath, ...] = ()


def build_authorizer_obstacle(collection: str, name: str, declared_by: str, api: ResourceRead) -> Obstacle:
    """Describe a child of an API that uses an authorizer. `declared_by` is its logical id, if it has one."""
    reason = (
        f"API Gateway does not delete an authorizer that is in use, and {declared_by or name} still uses it "
        "after this revert. Select that finding too or change its authorization, and revert again"
    )
    if declared_by:
        return Obstacle(reason, declared_by, (("AuthorizerId",),))
    return Obstacle(reason, api.record.logical_id, ((collection, name), (f"Defined{collection}", name)))
