"""Reverts of load balancers, target groups and listeners."""

from typing import Any

import pytest

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ResourceState
from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.remediation.model.status import RevertStatus
from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import ACCOUNT, Sandbox
from tests.support.scanners import make_record

BALANCER = "AWS::ElasticLoadBalancingV2::LoadBalancer"
TARGET_GROUP = "AWS::ElasticLoadBalancingV2::TargetGroup"
ARN = f"arn:aws:elasticloadbalancing:us-east-1:{ACCOUNT}"
LISTENER = f"{ARN}:listener/app/shop/1/2"
BLUE, GREEN = (f"{ARN}:targetgroup/{name}/1" for name in ("blue", "green"))
OLD, NEW, ADDITIONAL = (
    f"arn:aws:acm:us-east-1:{ACCOUNT}:certificate/{name}" for name in ("old", "new", "more")
)
TAGS = [{"Key": "Stage", "Value": "prod"}, {"Key": "Team", "Value": "shop"}]


class LoadBalancerFixture:
    """A load balancer with its VPC, subnets and security groups."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        self.elb = sandbox.client("elbv2")
        self.ec2 = sandbox.client("ec2")
        self.vpc = self.ec2.create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"]
        self.subnets = [self._create_subnet(zone) for zone in "abc"]
        self.groups = [
            self.ec2.create_security_group(GroupName=name, Description="x", VpcId=self.vpc)["GroupId"]
            for name in ("web", "other")
        ]
        created = self.elb.create_load_balancer(
            Name="shop", Subnets=self.subnets[:2], SecurityGroups=self.groups[:1], Tags=TAGS
        )
        self.arn = created["LoadBalancers"][0]["LoadBalancerArn"]

    def _create_subnet(self, zone: str) -> str:
        block = f"10.0.{ord(zone)}.0/24"
        created = self.ec2.create_subnet(VpcId=self.vpc, CidrBlock=block, AvailabilityZone=f"us-east-1{zone}")
        return str(created["Subnet"]["SubnetId"])

    def set_attribute(self, key: str, value: str) -> None:
        self.elb.modify_load_balancer_attributes(
            LoadBalancerArn=self.arn, Attributes=[{"Key": key, "Value": value}]
        )

    def create_target_group(self, name: str = "blue", **fields: Any) -> str:
        common = {"Protocol": "HTTP", "Port": 80, "VpcId": self.vpc, "TargetType": "ip"}
        created = self.elb.create_target_group(Name=name, **{**common, **fields})
        return str(created["TargetGroups"][0]["TargetGroupArn"])

    def create_listener(self, target_group: str) -> str:
        created = self.elb.create_listener(
            LoadBalancerArn=self.arn,
            Protocol="HTTP",
            Port=80,
            DefaultActions=[{"Type": "forward", "TargetGroupArn": target_group}],
        )
        return str(created["Listeners"][0]["ListenerArn"])


@pytest.fixture
def elb_setup(sandbox: Sandbox) -> LoadBalancerFixture:
    return LoadBalancerFixture(sandbox)


@pytest.fixture
def balancer(elb_setup: LoadBalancerFixture) -> LoadBalancerFixture:
    """A load balancer whose baseline is in the state."""
    elb_setup.sandbox.record(
        "Balancer", BALANCER, elb_setup.arn, {"Tags": TAGS}, uncaptured=("SubnetMappings",)
    )
    return elb_setup


def test_only_drifted_attribute_is_sent(balancer: LoadBalancerFixture) -> None:
    calls = balancer.sandbox.assert_round_trip(
        "Balancer",
        lambda: balancer.set_attribute("load_balancing.cross_zone.enabled", "true"),
        expect=["LoadBalancerAttributes"],
    )
    attribute = {"Key": "load_balancing.cross_zone.enabled", "Value": "false"}
    request = {"LoadBalancerArn": balancer.arn, "Attributes": [attribute]}
    assert calls == [("ModifyLoadBalancerAttributes", request)]


def test_attribute_missing_from_baseline_is_untouched(elb_setup: LoadBalancerFixture) -> None:
    """AWS introduces new attributes over time, and the baseline has no value for them."""
    record = make_record(BALANCER, physical_id=f"{ARN}:loadbalancer/app/shop/1")
    known = {"Key": "idle_timeout.timeout_seconds", "Value": "60"}
    live = [{"Key": "idle_timeout.timeout_seconds", "Value": "5"}, {"Key": "brand.new", "Value": "true"}]
    requests = capture_writes(
        record,
        {
            "DescribeLoadBalancers": {"LoadBalancers": [{"LoadBalancerArn": record.physical_id}]},
            "DescribeLoadBalancerAttributes": {"Attributes": live},
        },
        {"LoadBalancerAttributes": [known]},
    )
    assert [params["Attributes"] for _, params in requests] == [[known]]


def test_disabling_deletion_protection_warns(balancer: LoadBalancerFixture) -> None:
    balancer.set_attribute("deletion_protection.enabled", "true")
    assert "deletion protection" in " ".join(balancer.sandbox.list_warnings())


def test_subnets_and_security_groups_are_replaced(balancer: LoadBalancerFixture) -> None:
    elb, arn = balancer.elb, balancer.arn
    subnets = balancer.sandbox.assert_round_trip(
        "Balancer",
        lambda: elb.set_subnets(LoadBalancerArn=arn, Subnets=balancer.subnets),
        expect=["Subnets"],
    )
    assert [operation for operation, _ in subnets] == ["SetSubnets"]
    assert sorted(subnets[0][1]["Subnets"]) == sorted(balancer.subnets[:2])
    groups = balancer.sandbox.assert_round_trip(
        "Balancer",
        lambda: elb.set_security_groups(LoadBalancerArn=arn, SecurityGroups=balancer.groups),
        expect=["SecurityGroups"],
    )
    request = {"LoadBalancerArn": arn, "SecurityGroups": balancer.groups[:1]}
    assert groups == [("SetSecurityGroups", request)]


def test_static_addresses_are_never_replaced() -> None:
    record = make_record(BALANCER, physical_id=f"{ARN}:loadbalancer/net/shop/1")
    fixed = {"SubnetId": "subnet-1", "LoadBalancerAddresses": [{"AllocationId": "eipalloc-1"}]}
    balancers = [{"LoadBalancerArn": record.physical_id, "AvailabilityZones": [fixed]}]
    with pytest.raises(UpdateFailed, match="static IP addresses"):
        capture_writes(
            record, {"DescribeLoadBalancers": {"LoadBalancers": balancers}}, {"Subnets": ["subnet-2"]}
        )


def test_address_type_is_reverted(balancer: LoadBalancerFixture) -> None:
    def edit() -> None:
        balancer.elb.set_ip_address_type(LoadBalancerArn=balancer.arn, IpAddressType="dualstack")

    calls = balancer.sandbox.assert_round_trip("Balancer", edit, expect=["IpAddressType"])
    assert calls == [("SetIpAddressType", {"LoadBalancerArn": balancer.arn, "IpAddressType": "ipv4"})]


def test_only_changed_tags_are_sent(balancer: LoadBalancerFixture) -> None:
    def edit() -> None:
        tags = [{"Key": "Stage", "Value": "test"}, {"Key": "Owner", "Value": "me"}]
        balancer.elb.add_tags(ResourceArns=[balancer.arn], Tags=tags)
        balancer.elb.remove_tags(ResourceArns=[balancer.arn], TagKeys=["Team"])

    calls = balancer.sandbox.assert_round_trip("Balancer", edit, expect=["Tags"])
    id_params = {"ResourceArns": [balancer.arn]}
    assert calls == [
        ("RemoveTags", {**id_params, "TagKeys": ["Owner"]}),
        ("AddTags", {**id_params, "Tags": TAGS}),
    ]


POOL = "ipam-pool-1"


@pytest.mark.parametrize(
    ("live", "desired", "change"),
    [
        ({}, POOL, {"IpamPools": {"Ipv4IpamPoolId": POOL}}),
        ({"IpamPools": {"Ipv4IpamPoolId": POOL}}, "", {"RemoveIpamPools": ["ipv4"]}),
    ],
)
def test_address_pool_is_set_and_removed(live: dict[str, Any], desired: str, change: dict[str, Any]) -> None:
    record = make_record(BALANCER, physical_id=f"{ARN}:loadbalancer/app/shop/1")
    balancers = [{"LoadBalancerArn": record.physical_id, **live}]
    requests = capture_writes(
        record, {"DescribeLoadBalancers": {"LoadBalancers": balancers}}, {"Ipv4IpamPoolId": desired}
    )
    assert requests == [("ModifyIpPools", {"LoadBalancerArn": record.physical_id, **change})]


def test_reserved_capacity_is_set_and_reset() -> None:
    record = make_record(BALANCER, physical_id=f"{ARN}:loadbalancer/app/shop/1")
    responses = {"DescribeLoadBalancers": {"LoadBalancers": [{"LoadBalancerArn": record.physical_id}]}}
    capacity = {"CapacityUnits": 100}
    id_params = {"LoadBalancerArn": record.physical_id}
    assert capture_writes(record, responses, {"MinimumLoadBalancerCapacity": capacity}) == [
        ("ModifyCapacityReservation", {**id_params, "MinimumLoadBalancerCapacity": capacity})
    ]
    reserved = {**responses, "DescribeCapacityReservation": {"MinimumLoadBalancerCapacity": capacity}}
    assert capture_writes(record, reserved, {"MinimumLoadBalancerCapacity": {}}) == [
        ("ModifyCapacityReservation", {**id_params, "ResetCapacityReservation": True})
    ]


def test_only_drifted_part_of_health_check_is_sent(elb_setup: LoadBalancerFixture) -> None:
    arn = elb_setup.create_target_group(HealthCheckPath="/alive")
    elb_setup.sandbox.record("Targets", TARGET_GROUP, arn)

    def edit() -> None:
        elb_setup.elb.modify_target_group(TargetGroupArn=arn, HealthCheckPath="/", HealthyThresholdCount=9)

    calls = elb_setup.sandbox.assert_round_trip(
        "Targets", edit, expect=["HealthCheckPath", "HealthyThresholdCount"]
    )
    request = {"TargetGroupArn": arn, "HealthCheckPath": "/alive", "HealthyThresholdCount": 5}
    assert calls == [("ModifyTargetGroup", request)]


def test_only_drifted_target_group_attribute_is_sent(elb_setup: LoadBalancerFixture) -> None:
    arn = elb_setup.create_target_group()
    elb_setup.sandbox.record("Targets", TARGET_GROUP, arn)
    key = "deregistration_delay.timeout_seconds"

    def edit() -> None:
        attributes = [{"Key": key, "Value": "1"}]
        elb_setup.elb.modify_target_group_attributes(TargetGroupArn=arn, Attributes=attributes)

    calls = elb_setup.sandbox.assert_round_trip("Targets", edit, expect=["TargetGroupAttributes"])
    request = {"TargetGroupArn": arn, "Attributes": [{"Key": key, "Value": "300"}]}
    assert calls == [("ModifyTargetGroupAttributes", request)]


def test_declared_targets_are_registered_before_others_are_deregistered(
    elb_setup: LoadBalancerFixture,
) -> None:
    elb, arn = elb_setup.elb, elb_setup.create_target_group()
    declared, other = {"Id": "10.0.97.5", "Port": 80}, {"Id": "10.0.97.6", "Port": 80}
    elb.register_targets(TargetGroupArn=arn, Targets=[declared])
    elb_setup.sandbox.record("Targets", TARGET_GROUP, arn, {"Targets": [declared]})
    before = elb_setup.sandbox.read("Targets")

    elb.register_targets(TargetGroupArn=arn, Targets=[other])
    elb.deregister_targets(TargetGroupArn=arn, Targets=[declared])
    elb_setup.sandbox.clear_calls()
    (result,) = elb_setup.sandbox.revert()

    assert result.status is RevertStatus.REVERTED, result
    assert elb_setup.sandbox.list_writes() == ["RegisterTargets", "DeregisterTargets"]
    assert elb_setup.sandbox.read("Targets") == before


def test_autoscaling_targets_are_not_drift(elb_setup: LoadBalancerFixture) -> None:
    elb, arn = elb_setup.elb, elb_setup.create_target_group()
    elb_setup.sandbox.record("Targets", TARGET_GROUP, arn)
    group = "AWS::AutoScaling::AutoScalingGroup"
    elb_setup.sandbox.client("autoscaling").create_launch_configuration(
        LaunchConfigurationName="one", ImageId="ami-1", InstanceType="t3.micro"
    )
    elb_setup.sandbox.client("autoscaling").create_auto_scaling_group(
        AutoScalingGroupName="web",
        LaunchConfigurationName="one",
        MinSize=0,
        MaxSize=0,
        AvailabilityZones=["us-east-1a"],
        TargetGroupARNs=[arn],
    )
    elb_setup.sandbox.record("Group", group, "web", {"TargetGroupARNs": [arn]})
    elb.register_targets(TargetGroupArn=arn, Targets=[{"Id": "10.0.97.5", "Port": 80}])
    assert elb_setup.sandbox.find_drift() == {}


def test_undeclared_targets_are_never_deregistered() -> None:
    record = make_record(TARGET_GROUP, physical_id=BLUE)
    target = {"Target": {"Id": "i-1", "Port": 80}, "TargetHealth": {"State": "healthy"}}
    responses = {
        "DescribeTargetGroups": {"TargetGroups": [{"TargetGroupArn": BLUE, "Port": 80}]},
        "DescribeTargetHealth": {"TargetHealthDescriptions": [target]},
    }
    with pytest.raises(UpdateFailed, match="managed outside the stack"):
        capture_writes(record, responses, {"Targets": [{"Id": "i-2"}]})


def test_target_group_cannot_change_its_port(elb_setup: LoadBalancerFixture) -> None:
    arn = elb_setup.create_target_group()
    template = {"Port": 8080}
    elb_setup.sandbox.record("Targets", TARGET_GROUP, arn, template, observedProperties=template)
    (refused,) = elb_setup.sandbox.plan().refused
    assert refused.kind is RefusalKind.UPDATE_NOT_SUPPORTED


def test_listener_action_is_reverted_with_warning(elb_setup: LoadBalancerFixture) -> None:
    blue, green = elb_setup.create_target_group(), elb_setup.create_target_group("green")
    arn = elb_setup.create_listener(blue)
    elb_setup.sandbox.record("Listener", "AWS::ElasticLoadBalancingV2::Listener", arn)

    def edit() -> None:
        action = {"Type": "forward", "TargetGroupArn": green}
        elb_setup.elb.modify_listener(ListenerArn=arn, DefaultActions=[action])

    calls = elb_setup.sandbox.assert_round_trip("Listener", edit, expect=["DefaultActions"])
    assert [(operation, sorted(params)) for operation, params in calls] == [
        ("ModifyListener", ["DefaultActions", "ListenerArn"])
    ]
    edit()
    assert "intentional traffic shift" in " ".join(elb_setup.sandbox.list_warnings())


def test_listener_port_is_reverted(elb_setup: LoadBalancerFixture) -> None:
    arn = elb_setup.create_listener(elb_setup.create_target_group())
    elb_setup.sandbox.record("Listener", "AWS::ElasticLoadBalancingV2::Listener", arn)
    calls = elb_setup.sandbox.assert_round_trip(
        "Listener", lambda: elb_setup.elb.modify_listener(ListenerArn=arn, Port=8080), expect=["Port"]
    )
    assert calls == [("ModifyListener", {"ListenerArn": arn, "Port": 80})]


def stub_listener(**fields: Any) -> tuple[ResourceState, dict[str, Any]]:
    result = {"ListenerArn": LISTENER, "Protocol": "HTTPS", "Port": 443, **fields}
    record = make_record("ElasticLoadBalancingV2::Listener", physical_id=LISTENER)
    return record, {"DescribeListeners": {"Listeners": [result]}}


OIDC = {
    "Issuer": "https://id.example",
    "AuthorizationEndpoint": "https://id.example/a",
    "TokenEndpoint": "https://id.example/t",
    "UserInfoEndpoint": "https://id.example/u",
    "ClientId": "shop",
}


def build_oidc_action(**fields: Any) -> dict[str, Any]:
    return {"Type": "authenticate-oidc", "Order": 1, "AuthenticateOidcConfig": {**OIDC, **fields}}


def test_existing_client_secret_is_reused() -> None:
    record, responses = stub_listener(DefaultActions=[build_oidc_action(Scope="openid")])
    desired = build_oidc_action(Scope="openid email", ClientSecret="", SessionTimeout="3600")
    ((_, request),) = capture_writes(record, responses, {"DefaultActions": [desired]})
    (action,) = request["DefaultActions"]
    assert action["AuthenticateOidcConfig"] == {
        **OIDC,
        "Scope": "openid email",
        "SessionTimeout": 3600,
        "UseExistingClientSecret": True,
    }


def test_oidc_action_without_existing_secret_is_refused() -> None:
    record, responses = stub_listener(DefaultActions=[{"Type": "forward", "TargetGroupArn": BLUE}])
    with pytest.raises(UpdateFailed, match="client secret"):
        capture_writes(record, responses, {"DefaultActions": [build_oidc_action()], "Port": 8443})


def build_certificates(*arns: str) -> list[dict[str, Any]]:
    return [{"CertificateArn": arn, "IsDefault": index == 0} for index, arn in enumerate(arns)]


def test_one_default_certificate_is_sent_and_without_its_flag() -> None:
    record, responses = stub_listener(Certificates=build_certificates(NEW))
    assert capture_writes(record, responses, {"Certificates": build_certificates(OLD)}) == [
        ("ModifyListener", {"ListenerArn": LISTENER, "Certificates": [{"CertificateArn": OLD}]})
    ]


def test_additional_certificates_are_added_and_removed() -> None:
    record, responses = stub_listener(Certificates=list(reversed(build_certificates(OLD, ADDITIONAL))))
    assert capture_writes(record, responses, {"Certificates": build_certificates(OLD, NEW)}) == [
        ("AddListenerCertificates", {"ListenerArn": LISTENER, "Certificates": [{"CertificateArn": NEW}]}),
        (
            "RemoveListenerCertificates",
            {"ListenerArn": LISTENER, "Certificates": [{"CertificateArn": ADDITIONAL}]},
        ),
    ]


def test_listener_becomes_secure_in_one_request() -> None:
    record, responses = stub_listener(Protocol="HTTP", Port=80)
    desired = {
        "Protocol": "HTTPS",
        "Port": 443,
        "SslPolicy": "ELBSecurityPolicy-TLS13-1-2-2021-06",
        "Certificates": [{"CertificateArn": OLD}],
    }
    assert capture_writes(record, responses, desired) == [
        ("ModifyListener", {"ListenerArn": LISTENER, **desired})
    ]


def test_tls_fields_are_omitted_for_http() -> None:
    record, responses = stub_listener(
        Certificates=build_certificates(OLD), SslPolicy="ELBSecurityPolicy-2016-08"
    )
    desired = {"Protocol": "HTTP", "Port": 80, "SslPolicy": "", "Certificates": []}
    assert capture_writes(record, responses, desired) == [
        ("ModifyListener", {"ListenerArn": LISTENER, "Protocol": "HTTP", "Port": 80})
    ]


def test_tls_options_are_reset_explicitly() -> None:
    record, responses = stub_listener(AlpnPolicy=["HTTP2Only"], MutualAuthentication={"Mode": "passthrough"})
    assert capture_writes(record, responses, {"AlpnPolicy": [], "MutualAuthentication": {}}) == [
        (
            "ModifyListener",
            {"ListenerArn": LISTENER, "AlpnPolicy": ["None"], "MutualAuthentication": {"Mode": "off"}},
        )
    ]


def test_declared_default_port_that_cdkd_omits_is_no_mismatch(elb_setup: LoadBalancerFixture) -> None:
    arn, declared = elb_setup.create_target_group(), {"Id": "10.0.97.5", "Port": 80}
    elb_setup.elb.register_targets(TargetGroupArn=arn, Targets=[declared])
    captured = {"Targets": [{"Id": "10.0.97.5"}]}
    elb_setup.sandbox.record(
        "Targets", TARGET_GROUP, arn, {"Targets": [declared]}, observedProperties=captured
    )
    assert elb_setup.sandbox.scan().findings == ()
