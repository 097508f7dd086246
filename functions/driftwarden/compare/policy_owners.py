"""Find the resources, in any stack, that attach a resource policy to the compared resource.

For example, an `AWS::S3::BucketPolicy` in another stack can explain the live policy of a bucket.
"""

from __future__ import annotations

from typing import Any

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.foreign_values import check_policy, iter_declarations
from driftwarden.compare.siblings.owned import has_policy_resource
from driftwarden.core.model import ForeignResource, ResourceState, StackRef
from driftwarden.core.unknown_values import is_hidden


def list_policy_types(differ: ResourceDiffer) -> tuple[str, ...]:
    """Return the names that a policy type for this resource can have, such as `AWS::S3::BucketPolicy`."""
    name = differ.record.resource_type
    return f"{name}Policy", f"{name}InlinePolicy", f"{name.rpartition('::')[0]}::ResourcePolicy"


def find_policy_resources(differ: ResourceDiffer, value: Any) -> list[ResourceState]:
    """Return the resources that attach a policy to this resource or tried to, if `value` is a policy."""
    if not is_policy(try_parse_json(value)):
        return []
    others = iter_declarations(differ.context, *list_policy_types(differ))
    return [other for other in others if has_policy_resource(differ.record, differ.context.isolate(other))]


def may_attach_policy(differ: ResourceDiffer, other: ResourceState) -> bool:
    """Match a policy resource that could not be located, or an undeployed one that may target this one."""
    if other.is_deployed.is_yes:
        return bool(other.id_error)
    targets = [value for value in other.properties.values() if not is_policy(try_parse_json(value))]
    return is_hidden(targets) or has_policy_resource(differ.record, differ.context.isolate(other))


def list_foreign_policy_resources(differ: ResourceDiffer, value: Any) -> list[ForeignResource]:
    """Return other stacks' deployed resources that attach a policy here, whatever its statements."""
    others = find_policy_resources(differ, value)
    return [other for other in others if isinstance(other, ForeignResource) and other.is_deployed.is_yes]


def list_stacks_with_same_policy(differ: ResourceDiffer, value: Any) -> list[StackRef]:
    """Return the other stacks that certainly attach the policy `value` to this resource."""
    owners = list_foreign_policy_resources(differ, value)
    return [other.stack for other in owners if check_policy(other, value, differ.context).is_yes]
