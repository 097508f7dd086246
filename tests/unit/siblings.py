"""Test cases in which one resource manages part of another resource's property."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

ALLOW: Final = {
    "Version": "2012-10-17",
    "Statement": [{"Effect": "Allow", "Action": "a:b", "Resource": "*"}],
}
_ADMIN: Final = {
    "PolicyName": "debug",
    "PolicyDocument": {**ALLOW, "Statement": [{"Effect": "Allow", "Action": "*"}]},
}
_ADMINISTRATOR: Final = "arn:aws:iam::aws:policy/AdministratorAccess"
_FUNCTION, _QUEUE, _TOPIC = (
    f"arn:aws:{service}:eu-west-1:111122223333:{name}"
    for service, name in (("lambda", "function:f"), ("sqs", "q"), ("sns", "t"))
)


@dataclass(frozen=True, slots=True)
class Owned:
    """A property of the `subject` type, part of which a sibling of the `owner` type manages.

    The sibling manages `element`. `manual_element` was added by a user, and is None if the sibling manages
    the whole property. The physical ids are "subject" and "neighbour".
    """

    subject: str
    path: str
    element: Any
    stranger: Any
    owner: str
    properties: Mapping[str, Any]
    single: bool = False

    @property
    def live(self) -> Any:
        """The live value with only the sibling's element."""
        return self.element if self.single else [self.element]

    @property
    def both(self) -> Any:
        """The live value with the sibling's element and the user's."""
        return [self.element, self.stranger]

    def bag(self, value: Any) -> dict[str, Any]:
        """Build properties that have `value` at this case's path."""
        for name in reversed(self.path.split(".")):
            value = {name: value}
        return dict(value)

    @property
    def strange(self) -> Any:
        """The undeclared value that the report should show."""
        _, _, rest = self.path.partition(".")
        return {rest: [self.stranger]} if rest else [self.stranger]

    def captured(self, *elements: Any) -> dict[str, Any]:
        """Build an observed baseline that contains the given elements."""
        first, _, rest = self.path.partition(".")
        if rest and not elements:
            return {first: {}}
        return {self.path: ""} if self.single else self.bag(list(elements))


def _rule(port: int, cidr: str = "10.0.0.0/8") -> dict[str, object]:
    return {"IpProtocol": "tcp", "FromPort": port, "ToPort": port, "CidrIp": cidr}


def _inline(kind: str) -> dict[str, Owned]:
    subject, jobs = f"AWS::IAM::{kind}", {"PolicyName": "jobs", "PolicyDocument": ALLOW}
    policy = {"PolicyName": "jobs", f"{kind}s": ["subject"], "PolicyDocument": ALLOW}
    own = {"PolicyName": "jobs", f"{kind}Name": "subject"}
    return {
        f"an inline policy of a {kind}": Owned(
            subject, "Policies", jobs, _ADMIN, "AWS::IAM::Policy", policy
        ),
        f"an inline policy of a {kind} by its own type": Owned(
            subject, "Policies", jobs, _ADMIN, f"AWS::IAM::{kind}Policy", own
        ),
        f"a managed policy that names a {kind}": Owned(
            subject, "ManagedPolicyArns", "neighbour", _ADMINISTRATOR,
            "AWS::IAM::ManagedPolicy", {f"{kind}s": ["subject"]},
        ),
        f"a {kind} that attaches a managed policy": Owned(
            "AWS::IAM::ManagedPolicy", f"{kind}s", "neighbour", None,
            subject, {"ManagedPolicyArns": ["subject"]},
        ),
    }  # fmt: skip


def _notified(kind: str, member: str, arn: str, wanted: str) -> Owned:
    cdk = {f"{wanted}Configurations": [{f"{wanted}Arn": arn, "Events": ["s3:ObjectCreated:*"]}]}
    return Owned(
        "AWS::S3::Bucket",
        f"NotificationConfiguration.{kind}Configurations",
        {"Event": "s3:ObjectCreated:*", member: arn},
        {"Event": "s3:ObjectCreated:*", member: f"{arn}-2"},
        "Custom::S3BucketNotifications",
        {"BucketName": "subject", "NotificationConfiguration": cdk},
    )


OWNED: Final[Mapping[str, Owned]] = {
    **_inline("Role"),
    **_inline("User"),
    **_inline("Group"),
    "a user's group": Owned(
        "AWS::IAM::User", "Groups", "readers", "admins",
        "AWS::IAM::UserToGroupAddition", {"GroupName": "readers", "Users": ["subject"]},
    ),
    "a standalone ingress rule": Owned(
        "AWS::EC2::SecurityGroup", "SecurityGroupIngress", _rule(443), _rule(22, "0.0.0.0/0"),
        "AWS::EC2::SecurityGroupIngress", {"GroupId": "subject", **_rule(443)},
    ),
    "a standalone egress rule": Owned(
        "AWS::EC2::SecurityGroup", "SecurityGroupEgress", _rule(443), _rule(25),
        "AWS::EC2::SecurityGroupEgress", {"GroupId": "subject", **_rule(443)},
    ),
    "capacity providers of a cluster": Owned(
        "AWS::ECS::Cluster", "CapacityProviders", "spot", "mine",
        "AWS::ECS::ClusterCapacityProviderAssociations",
        {"Cluster": "subject", "CapacityProviders": ["spot"]},
    ),
    "the default strategy of a cluster": Owned(
        "AWS::ECS::Cluster", "DefaultCapacityProviderStrategy",
        {"CapacityProvider": "spot", "Weight": 1}, {"CapacityProvider": "mine", "Weight": 9},
        "AWS::ECS::ClusterCapacityProviderAssociations",
        {
            "Cluster": "subject",
            "DefaultCapacityProviderStrategy": [{"CapacityProvider": "spot", "Weight": 1}],
        },
    ),
    "a lifecycle hook": Owned(
        "AWS::AutoScaling::AutoScalingGroup", "LifecycleHookSpecificationList",
        {"LifecycleHookName": "drain", "HeartbeatTimeout": 60}, {"LifecycleHookName": "stop"},
        "AWS::AutoScaling::LifecycleHook", {"AutoScalingGroupName": "subject", "LifecycleHookName": "drain"},
    ),
    "a subscription": Owned(
        "AWS::SNS::Topic", "Subscription", {"Protocol": "sqs", "Endpoint": "arn:q"},
        {"Protocol": "email", "Endpoint": "me@example.org"},
        "AWS::SNS::Subscription", {"TopicArn": "subject", "Protocol": "sqs", "Endpoint": "arn:q"},
    ),
    "an attached volume": Owned(
        "AWS::EC2::Instance", "Volumes", {"VolumeId": "vol-1", "Device": "/dev/sdf"}, {"VolumeId": "vol-9"},
        "AWS::EC2::VolumeAttachment", {"InstanceId": "subject", "VolumeId": "vol-1", "Device": "/dev/sdf"},
    ),
    "an address of an instance": Owned(
        "AWS::EC2::EIP", "InstanceId", "i-0aaaaaaaaaaaaaaaa", None,
        "AWS::EC2::EIPAssociation", {"EIP": "subject", "InstanceId": "i-0aaaaaaaaaaaaaaaa"},
        single=True,
    ),
    "a route": Owned(
        "AWS::EC2::RouteTable", "Routes", {"DestinationCidrBlock": "0.0.0.0/0", "GatewayId": "igw-1"},
        {"DestinationCidrBlock": "10.9.0.0/16", "GatewayId": "igw-9"},
        "AWS::EC2::Route",
        {"RouteTableId": "subject", "DestinationCidrBlock": "0.0.0.0/0", "GatewayId": "igw-1"},
    ),
    "a listener certificate": Owned(
        "AWS::ElasticLoadBalancingV2::Listener", "Certificates", {"CertificateArn": "c1"},
        {"CertificateArn": "c9"},
        "AWS::ElasticLoadBalancingV2::ListenerCertificate",
        {"ListenerArn": "subject", "Certificates": [{"CertificateArn": "c1"}]},
    ),
    "instances that scaling attaches to a classic load balancer": Owned(
        "AWS::ElasticLoadBalancing::LoadBalancer", "Instances", "i-0123456789abcdef0", None,
        "AWS::AutoScaling::AutoScalingGroup", {"LoadBalancerNames": ["subject"]},
    ),
    "a target of a service": Owned(
        "AWS::ElasticLoadBalancingV2::TargetGroup", "Targets", {"Id": "10.0.0.7"}, None,
        "AWS::ECS::Service", {"LoadBalancers": [{"TargetGroupArn": "subject"}]},
    ),
    "a notified function": _notified("Lambda", "Function", _FUNCTION, "LambdaFunction"),
    "a notified queue": _notified("Queue", "Queue", _QUEUE, "Queue"),
    "a notified topic": _notified("Topic", "Topic", _TOPIC, "Topic"),
    "the switch to the event bus": Owned(
        "AWS::S3::Bucket", "NotificationConfiguration.EventBridgeConfiguration",
        {"EventBridgeEnabled": True}, None,
        "Custom::S3BucketNotifications",
        {"BucketName": "subject", "NotificationConfiguration": {"EventBridgeConfiguration": {}}},
        single=True,
    ),
}  # fmt: skip
