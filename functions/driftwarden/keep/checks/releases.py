"""Refuse to declare a value that the next release must be free to change.

For example, SAM's `AutoPublishAlias` points an alias at each new version. With `FunctionVersion: 2` in the
template, no later release would reach its callers.
"""

from typing import Final

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.keep.text.refusal import Refusal
from driftwarden.resources.services.ecs.revisions import is_released_elsewhere
from driftwarden.scan.resource.scope import StackScope

_TRAFFIC_PROPERTIES: Final = frozenset(
    {
        ("AWS::ECS::Service", "LoadBalancers"),
        ("AWS::ElasticLoadBalancingV2::Listener", "DefaultActions"),
        ("AWS::ElasticLoadBalancingV2::ListenerRule", "Actions"),
    }
)


def check_not_released(scope: StackScope, record: ResourceState, difference: Difference) -> None:
    """Raise Refusal if declaring the live value would pin a released version or a blue/green target group."""
    place = (record.resource_type, difference.path[0])
    if place == ("AWS::Lambda::Alias", "FunctionVersion") and _follows_own_version(scope, record):
        raise Refusal(
            "The alias follows the version that the stack publishes, and a fixed number would stop all later "
            "releases",
            "Put that version's code and settings into your source, so that the next stack update "
            "publishes them",
        )
    if place == ("AWS::Lambda::Alias", "RoutingConfig") and _is_undeclared_shift(record, difference):
        raise Refusal(
            "The weights belong to a release in progress, and declaring them would keep sending traffic to "
            "that version after later releases",
            "Finish the release, or roll it back",
        )
    if place == ("AWS::ECS::Service", "TaskDefinition") and is_released_elsewhere(record):
        raise Refusal(
            "The service is released outside the stack, and the next release would outdate a fixed revision",
            "Put its settings into the task definition that your releases start from",
        )
    if place in _TRAFFIC_PROPERTIES and (scope.context.reports_operation or _has_moved(record, difference)):
        raise Refusal(
            "A release moved the traffic to this target group, and the next release empties it again",
            "Update this resource only while the template's target group serves the traffic, as it does "
            "after the next release",
        )


def _follows_own_version(scope: StackScope, alias: ResourceState) -> bool:
    referenced = filter(None, map(scope.state.records.get, alias.dependencies))
    return any(other.resource_type == "AWS::Lambda::Version" for other in referenced)


def _is_undeclared_shift(alias: ResourceState, difference: Difference) -> bool:
    return difference.live is not ABSENT and not alias.properties.get("RoutingConfig")


def _has_moved(record: ResourceState, difference: Difference) -> bool:
    """Return whether an edit's value includes a target group that is expected only because of a release."""
    groups = {text for text in iter_strings(difference.expected) if ":targetgroup/" in text}
    undeclared = groups.difference(iter_strings(record.properties))
    return not undeclared.isdisjoint(iter_strings(difference.live))
