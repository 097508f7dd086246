"""Test cases in which one resource manages part of another resource's property."""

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
class SiblingCase:
    """A property of the `subject` type, part of which a sibling of the `owner` type manages.

    The sibling manages `element`. `manual_element` was added by a user, and is None if the sibling manages
    the whole property. The physical ids are "subject" and "neighbour".
    """

    subject: str
    path: str
    element: Any
    manual_element: Any
    owner: str
    properties: Mapping[str, Any]
    single: bool = False

    @property
    def live(self) -> Any:
        """The live value with only the sibling's element."""
        return self.element if self.single else [self.element]

    @property
    def live_with_manual(self) -> Any:
        """The live value with the sibling's element and the user's."""
        return [self.element, self.manual_element]

    def wrap(self, value: Any) -> dict[str, Any]:
        """Build properties that have `value` at this case's path."""
        for name in reversed(self.path.split(".")):
            value = {name: value}
        return dict(value)

    @property
    def reported_value(self) -> Any:
        """The undeclared value that the report should show."""
        _, _, rest = self.path.partition(".")
        return {rest: [self.manual_element]} if rest else [self.manual_element]

    def build_observed(self, *elements: Any) -> dict[str, Any]:
        """Build a capture that contains the given elements."""
        first, _, rest = self.path.partition(".")
        if rest and not elements:
            return {first: {}}
        return {self.path: ""} if self.single else self.wrap(list(elements))


def _build_rule(port: int, cidr: str = "10.0.0.0/8") -> dict[str, object]:
    return {"IpProtocol": "tcp", "FromPort": port, "ToPort": port, "CidrIp": cidr}


def _build_policy_cases(kind: str) -> dict[str, SiblingCase]:
    subject, jobs = f"AWS::IAM::{kind}", {"PolicyName": "jobs", "PolicyDocument": ALLOW}
    policy = {"PolicyName": "jobs", f"{kind}s": ["subject"], "PolicyDocument": ALLOW}
    typed_policy = {"PolicyName": "jobs", f"{kind}Name": "subject"}
    return {
        f"an inline policy of a {kind}": SiblingCase(
            subject, "Policies", jobs, _ADMIN, "AWS::IAM::Policy", policy
        ),
        f"an inline policy of a {kind} by its own type": SiblingCase(
            subject, "Policies", jobs, _ADMIN, f"AWS::IAM::{kind}Policy", typed_policy
        ),
        f"a managed policy that names a {kind}": SiblingCase(
            subject, "ManagedPolicyArns", "neighbour", _ADMINISTRATOR,
            "AWS::IAM::ManagedPolicy", {f"{kind}s": ["subject"]},
        ),
        f"a {kind} that attaches a managed policy": SiblingCase(
            "AWS::IAM::ManagedPolicy", f"{kind}s", "neighbour", None,
            subject, {"ManagedPolicyArns": ["subject"]},
        ),
    }  # fmt: skip


def _build_notification_case(kind: str, member: str, arn: str, cdk_prefix: str) -> SiblingCase:
    cdk = {f"{cdk_prefix}Configurations": [{f"{cdk_prefix}Arn": arn, "Events": ["s3:ObjectCreated:*"]}]}
    return SiblingCase(
        "AWS::S3::Bucket",
        f"NotificationConfiguration.{kind}Configurations",
        {"Event": "s3:ObjectCreated:*", member: arn},
        {"Event": "s3:ObjectCreated:*", member: f"{arn}-2"},
        "Custom::S3BucketNotifications",
        {"BucketName": "subject", "NotificationConfiguration": cdk},
    )


SIBLING_CASES: Final[Mapping[str, SiblingCase]] = {
    **_build_policy_cases("Role"),
    **_build_policy_cases("User"),
    **_build_policy_cases("Group"),
    "a device of an attached volume": SiblingCase(
        "AWS::EC2::Instance", "BlockDeviceMappings", {"DeviceName": "/dev/sdf"}, None,
        "AWS::EC2::VolumeAttachment", {"InstanceId": "subject", "Device": "/dev/sdf"},
    ),
    "an attached interface": SiblingCase(
        "AWS::EC2::Instance", "NetworkInterfaces", {"NetworkInterfaceId": "eni-1"}, None,
        "AWS::EC2::NetworkInterfaceAttachment", {"InstanceId": "subject", "NetworkInterfaceId": "eni-1"},
    ),
    "the attribute for federated users": SiblingCase(
        "AWS::Cognito::UserPool", "Schema", {"Name": "identities"}, None,
        "AWS::Cognito::UserPoolIdentityProvider", {"UserPoolId": "subject"},
    ),
    "a task in a Lattice target group": SiblingCase(
        "AWS::VpcLattice::TargetGroup", "Targets", {"Id": "10.0.0.1"}, None,
        "AWS::ECS::Service", {"VpcLatticeConfigurations": [{"TargetGroupArn": "subject"}]},
    ),
    "a user's group": SiblingCase(
        "AWS::IAM::User", "Groups", "readers", "admins",
        "AWS::IAM::UserToGroupAddition", {"GroupName": "readers", "Users": ["subject"]},
    ),
    "a standalone ingress rule": SiblingCase(
        "AWS::EC2::SecurityGroup", "SecurityGroupIngress", _build_rule(443), _build_rule(22, "0.0.0.0/0"),
        "AWS::EC2::SecurityGroupIngress", {"GroupId": "subject", **_build_rule(443)},
    ),
    "a standalone egress rule": SiblingCase(
        "AWS::EC2::SecurityGroup", "SecurityGroupEgress", _build_rule(443), _build_rule(25),
        "AWS::EC2::SecurityGroupEgress", {"GroupId": "subject", **_build_rule(443)},
    ),
    "capacity providers of a cluster": SiblingCase(
        "AWS::ECS::Cluster", "CapacityProviders", "spot", "mine",
        "AWS::ECS::ClusterCapacityProviderAssociations",
        {"Cluster": "subject", "CapacityProviders": ["spot"]},
    ),
    "the default strategy of a cluster": SiblingCase(
        "AWS::ECS::Cluster", "DefaultCapacityProviderStrategy",
        {"CapacityProvider": "spot", "Weight": 1}, {"CapacityProvider": "mine", "Weight": 9},
        "AWS::ECS::ClusterCapacityProviderAssociations",
        {
            "Cluster": "subject",
            "DefaultCapacityProviderStrategy": [{"CapacityProvider": "spot", "Weight": 1}],
        },
    ),
    "a lifecycle hook": SiblingCase(
        "AWS::AutoScaling::AutoScalingGroup", "LifecycleHookSpecificationList",
        {"LifecycleHookName": "drain", "HeartbeatTimeout": 60}, {"LifecycleHookName": "stop"},
        "AWS::AutoScaling::LifecycleHook", {"AutoScalingGroupName": "subject", "LifecycleHookName": "drain"},
    ),
    "a subscription": SiblingCase(
        "AWS::SNS::Topic", "Subscription", {"Protocol": "sqs", "Endpoint": "arn:q"},
        {"Protocol": "email", "Endpoint": "me@example.org"},
        "AWS::SNS::Subscription", {"TopicArn": "subject", "Protocol": "sqs", "Endpoint": "arn:q"},
    ),
    "an attached volume": SiblingCase(
        "AWS::EC2::Instance", "Volumes", {"VolumeId": "vol-1", "Device": "/dev/sdf"}, {"VolumeId": "vol-9"},
        "AWS::EC2::VolumeAttachment", {"InstanceId": "subject", "VolumeId": "vol-1", "Device": "/dev/sdf"},
    ),
    "an address of an instance": SiblingCase(
        "AWS::EC2::EIP", "InstanceId", "i-0aaaaaaaaaaaaaaaa", None,
        "AWS::EC2::EIPAssociation", {"EIP": "subject", "InstanceId": "i-0aaaaaaaaaaaaaaaa"},
        single=True,
    ),
    "a route": SiblingCase(
        "AWS::EC2::RouteTable", "Routes", {"DestinationCidrBlock": "0.0.0.0/0", "GatewayId": "igw-1"},
        {"DestinationCidrBlock": "10.9.0.0/16", "GatewayId": "igw-9"},
        "AWS::EC2::Route",
        {"RouteTableId": "subject", "DestinationCidrBlock": "0.0.0.0/0", "GatewayId": "igw-1"},
    ),
    "a listener certificate": SiblingCase(
        "AWS::ElasticLoadBalancingV2::Listener", "Certificates", {"CertificateArn": "c1"},
        {"CertificateArn": "c9"},
        "AWS::ElasticLoadBalancingV2::ListenerCertificate",
        {"ListenerArn": "subject", "Certificates": [{"CertificateArn": "c1"}]},
    ),
    "instances that scaling attaches to a classic load balancer": SiblingCase(
        "AWS::ElasticLoadBalancing::LoadBalancer", "Instances", "i-0123456789abcdef0", None,
        "AWS::AutoScaling::AutoScalingGroup", {"LoadBalancerNames": ["subject"]},
    ),
    "a target of a service": SiblingCase(
        "AWS::ElasticLoadBalancingV2::TargetGroup", "Targets", {"Id": "10.0.0.7"}, None,
        "AWS::ECS::Service", {"LoadBalancers": [{"TargetGroupArn": "subject"}]},
    ),
    "a notified function": _build_notification_case("Lambda", "Function", _FUNCTION, "LambdaFunction"),
    "a notified queue": _build_notification_case("Queue", "Queue", _QUEUE, "Queue"),
    "a notified topic": _build_notification_case("Topic", "Topic", _TOPIC, "Topic"),
    "the switch to the event bus": SiblingCase(
        "AWS::S3::Bucket", "NotificationConfiguration.EventBridgeConfiguration.EventBridgeEnabled",
        True, None,
        "Custom::S3BucketNotifications",
        {"BucketName": "subject", "NotificationConfiguration": {"EventBridgeConfiguration": {}}},
        single=True,
    ),
}  # fmt: skip
