"""Target groups."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT, Record
from driftwarden.resources.answers import dig
from driftwarden.resources.caution import Caution, loses
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import pick, tag_list
from driftwarden.resources.elbv2.common import (
    MANY_TAGS,
    TAGS,
    attributes_of,
    by_arn,
    complete,
    keyed,
    tags_of,
)
from driftwarden.resources.siblings import EVERYTHING, Stack, listed
from driftwarden.resources.sources import RECORDED
from driftwarden.resources.spec import By, Call, Prop, ResourceType, Write

_GONE: Final = ("TargetGroupNotFound",)


def _targets(reading: Reading) -> Any:
    """Return the registered targets. Draining targets count as deregistered."""
    described = reading.get("targets")
    if described is ABSENT:
        return ABSENT
    return [
        _target(d.get("Target") or {}, reading)
        for d in described
        if dig(d, "TargetHealth.State") != "draining"
    ]


def _target(target: Mapping[str, Any], reading: Reading) -> dict[str, Any]:
    made: dict[str, Any] = pick("Id")(target)
    if target.get("Port") not in (None, reading.get("main.Port")):
        made["Port"] = target["Port"]
    if reading.get("main.TargetType") == "ip" and target.get("AvailabilityZone") not in (None, "all"):
        made["AvailabilityZone"] = target["AvailabilityZone"]
    if target.get("QuicServerId") and reading.record.observed is None:
        made["QuicServerId"] = target["QuicServerId"]  # cdkd does not capture it
    return made


def _set_targets(update: Update) -> None:
    """Register missing targets, then deregister extra ones.

    The template must list targets. Otherwise ECS services or Auto Scaling groups manage them.
    """
    if not update.record.properties.get("Targets"):
        raise UpdateFailed("the template lists no targets, so they are managed outside the stack")
    wanted, live = (
        {_address(t): t for t in bag.get("Targets") or ()} for bag in (update.desired, update.live)
    )
    changes = (
        ("RegisterTargets", [_request(t) for a, t in wanted.items() if a not in live]),
        ("DeregisterTargets", [_request(t) for a, t in live.items() if a not in wanted]),
    )
    for operation, targets in changes:
        if targets:
            update.call(operation, {"TargetGroupArn": update.id, "Targets": targets})


def _address(target: Mapping[str, Any]) -> tuple[str, str]:
    return str(target.get("Id")), str(target.get("Port", ""))


def _request(target: Mapping[str, Any]) -> dict[str, Any]:
    port = {"Port": int(target["Port"])} if target.get("Port") else {}
    made: dict[str, Any] = pick("Id", "AvailabilityZone")(target)
    return made | port


_TARGETS = By(_set_targets, ("RegisterTargets", "DeregisterTargets"), unsets=False)
_TARGET_GROUP = Write("ModifyTargetGroup", {"TargetGroupArn": "{id}"})
_KEYED = keyed("ModifyTargetGroupAttributes", "TargetGroupArn")


def _registered(record: Record, stack: Stack) -> Iterator[Any]:
    """Treat all targets as managed when an ECS service or Auto Scaling group uses the group."""
    for other in stack.of_type(
        "AWS::ECS::Service", "AWS::ECS::TaskSet", "AWS::AutoScaling::AutoScalingGroup"
    ):
        balancers = [
            item for item in listed(other.properties.get("LoadBalancers")) if isinstance(item, Mapping)
        ]
        groups = [item.get("TargetGroupArn") for item in balancers]
        if record.physical_id in [*groups, *listed(other.properties.get("TargetGroupARNs"))]:
            yield EVERYTHING


def _usually(
    otherwise: Any, *, functions: Any = ABSENT, **by_protocol: Any
) -> Callable[[Mapping[str, Any]], Any]:
    """Build a function that selects a health check default by target type and protocol."""

    def default(group: Mapping[str, Any]) -> Any:
        if group.get("TargetType") == "lambda":
            return functions
        return by_protocol.get(group.get("Protocol", ""), otherwise)

    return default


def _usual_path(group: Mapping[str, Any]) -> str:
    return "/AWS.ALB/healthcheck" if group.get("ProtocolVersion") == "GRPC" else "/"


TARGET_GROUP = ResourceType(
    name="AWS::ElasticLoadBalancingV2::TargetGroup",
    service="elbv2",
    gone=_GONE,
    evidence="CreateTargetGroup reference",
    calls=(
        Call("DescribeTargetGroups", {"TargetGroupArns": ["{id}"]}, at="TargetGroups.0"),
        attributes_of("DescribeTargetGroupAttributes", "TargetGroupArn"),
        Call(
            "DescribeTargetHealth",
            {"TargetGroupArn": "{id}"},
            at="TargetHealthDescriptions",
            into="targets",
            lacking=[],
            absent=_GONE,
        ),
        tags_of(_GONE),
    ),
    batches=(by_arn("DescribeTargetGroups", "TargetGroupArns", "TargetGroups", "TargetGroupArn"), MANY_TAGS),
    properties={
        "HealthCheckEnabled": Prop(write=_TARGET_GROUP, default=_usually(True, functions=False)),
        "HealthCheckIntervalSeconds": Prop(
            write=_TARGET_GROUP, default=_usually(30, functions=35, GENEVE=10)
        ),
        "HealthCheckPath": Prop(write=_TARGET_GROUP, default=_usual_path),
        "HealthCheckPort": Prop(
            write=_TARGET_GROUP, default=_usually("traffic-port", GENEVE="80"), unset="traffic-port"
        ),
        "HealthCheckProtocol": Prop(write=_TARGET_GROUP, default=_usually(ABSENT, HTTP="HTTP")),
        # Network Load Balancer defaults have changed, and older groups keep the previous ones.
        "HealthCheckTimeoutSeconds": Prop(
            write=_TARGET_GROUP,
            default=_usually(ABSENT, functions=30, HTTP=5, HTTPS=5),
            evidence=RECORDED,
        ),
        "HealthyThresholdCount": Prop(write=_TARGET_GROUP, default=_usually(ABSENT, HTTP=5, HTTPS=5)),
        "IpAddressType": Prop(),
        "Matcher": Prop(empty={}, write=_TARGET_GROUP, unset=ABSENT),
        "Name": Prop(at="TargetGroupName"),
        "Port": Prop(),
        "Protocol": Prop(),
        "ProtocolVersion": Prop(),
        "Tags": Prop(tag_list, at="tags", write=TAGS),
        "TargetControlPort": Prop(),
        "TargetGroupAttributes": Prop(
            complete, at="attributes", kind=Kind.ATTRIBUTES, write=_KEYED, evidence=RECORDED
        ),
        "TargetType": Prop(),
        "Targets": Prop(
            read=_targets,
            write=_TARGETS,
            warn=Caution("targets that are not in the baseline are taken out of service", loses),
            owned_by=_registered,
        ),
        "UnhealthyThresholdCount": Prop(write=_TARGET_GROUP, default=_usually(ABSENT, HTTP=2, HTTPS=2)),
        "VpcId": Prop(),
    },
    writes=(_TARGETS, _TARGET_GROUP, _KEYED, TAGS),
)

TYPES = (TARGET_GROUP,)
