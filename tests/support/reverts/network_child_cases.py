"""One case for each kind of child of network and compute resources."""

from typing import Any

from tests.support.reverts.child_cases import Client, Resource, Steps, arn, case
from tests.support.reverts.sandbox import REGION


def _create_vpc(client: Client, cidr: str = "10.0.0.0/16") -> str:
    return str(client("ec2").create_vpc(CidrBlock=cidr)["Vpc"]["VpcId"])


def _create_subnet(client: Client, vpc: str) -> str:
    return str(client("ec2").create_subnet(VpcId=vpc, CidrBlock="10.0.1.0/24")["Subnet"]["SubnetId"])


def _attach_gateway(client: Client, vpc: str) -> str:
    gateway = client("ec2").create_internet_gateway()["InternetGateway"]["InternetGatewayId"]
    client("ec2").attach_internet_gateway(InternetGatewayId=gateway, VpcId=vpc)
    return str(gateway)


@case("Subnets", "medium", removable=False)
def subnet(client: Client) -> Steps:
    yield "EC2::VPC", (vpc := _create_vpc(client)), {}
    yield "EC2::Subnet", _create_subnet(client, vpc), {"VpcId": vpc}


@case("InternetGateways", "high")
def internet_gateway(client: Client) -> Steps:
    yield "EC2::VPC", (vpc := _create_vpc(client)), {}
    gateway = _attach_gateway(client, vpc)
    yield "EC2::VPCGatewayAttachment", f"{gateway}|{vpc}", {"VpcId": vpc, "InternetGatewayId": gateway}


@case("EgressOnlyInternetGateways", "high")
def egress_only_gateway(client: Client) -> Steps:
    client("ec2").create_egress_only_internet_gateway(VpcId=_create_vpc(client))
    yield "EC2::VPC", (vpc := _create_vpc(client)), {}
    gateway = client("ec2").create_egress_only_internet_gateway(VpcId=vpc)["EgressOnlyInternetGateway"]
    yield "EC2::EgressOnlyInternetGateway", gateway["EgressOnlyInternetGatewayId"], {"VpcId": vpc}


@case("VpnGateways", "high")
def vpn_gateway(client: Client) -> Steps:
    yield "EC2::VPC", (vpc := _create_vpc(client)), {}
    gateway = client("ec2").create_vpn_gateway(Type="ipsec.1")["VpnGateway"]["VpnGatewayId"]
    client("ec2").attach_vpn_gateway(VpcId=vpc, VpnGatewayId=gateway)
    yield "EC2::VPCGatewayAttachment", f"VGW|{vpc}", {"VpcId": vpc, "VpnGatewayId": gateway}


@case("TransitGatewayAttachments", "high")
def transit_gateway_attachment(client: Client) -> Steps:
    yield "EC2::VPC", (vpc := _create_vpc(client)), {}
    gateway = client("ec2").create_transit_gateway()["TransitGateway"]["TransitGatewayId"]
    request = {"TransitGatewayId": gateway, "VpcId": vpc, "SubnetIds": ["subnet-1"]}
    created = client("ec2").create_transit_gateway_vpc_attachment(**request)["TransitGatewayVpcAttachment"]
    yield "EC2::TransitGatewayAttachment", created["TransitGatewayAttachmentId"], request


@case("PeeringConnections", "high")
def peering(client: Client) -> Steps:
    yield "EC2::VPC", (vpc := _create_vpc(client)), {}
    request = {"VpcId": _create_vpc(client, "10.1.0.0/16"), "PeerVpcId": vpc}
    link = client("ec2").create_vpc_peering_connection(**request)["VpcPeeringConnection"]
    yield "EC2::VPCPeeringConnection", link["VpcPeeringConnectionId"], request


@case("Endpoints", "medium")
def endpoint(client: Client) -> Steps:
    yield "EC2::VPC", (vpc := _create_vpc(client)), {}
    request = {"VpcId": vpc, "ServiceName": f"com.amazonaws.{REGION}.s3", "VpcEndpointType": "Gateway"}
    yield (
        "EC2::VPCEndpoint",
        client("ec2").create_vpc_endpoint(**request)["VpcEndpoint"]["VpcEndpointId"],
        request,
    )


@case("Routes", "critical")
def route(client: Client) -> Steps:
    vpc = _create_vpc(client)
    table = client("ec2").create_route_table(VpcId=vpc)["RouteTable"]["RouteTableId"]
    yield "EC2::RouteTable", table, {"VpcId": vpc}
    request = {
        "RouteTableId": table,
        "DestinationCidrBlock": "0.0.0.0/0",
        "GatewayId": _attach_gateway(client, vpc),
    }
    client("ec2").create_route(**request)
    yield "EC2::Route", f"{table}|0.0.0.0/0", request


@case("Entries", "critical")
def acl_entry(client: Client) -> Steps:
    acl = client("ec2").create_network_acl(VpcId=_create_vpc(client))["NetworkAcl"]["NetworkAclId"]
    yield "EC2::NetworkAcl", acl, {}
    request = {"NetworkAclId": acl, "RuleNumber": 90, "Protocol": "-1", "RuleAction": "allow"}
    client("ec2").create_network_acl_entry(**request, Egress=False, CidrBlock="0.0.0.0/0")
    yield "EC2::NetworkAclEntry", f"{acl}|90|false", request


_ACTIONS = [
    {"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "200", "ContentType": "text/plain"}}
]


def _create_load_balancer(client: Client) -> str:
    subnets = [_create_subnet(client, _create_vpc(client))]
    return str(
        client("elbv2").create_load_balancer(Name="web", Subnets=subnets)["LoadBalancers"][0][
            "LoadBalancerArn"
        ]
    )


def _create_listener(client: Client, balancer: str, **settings: Any) -> Resource:
    request = {"LoadBalancerArn": balancer, "Protocol": "HTTP", "Port": 80, **settings}
    (created,) = client("elbv2").create_listener(**request, DefaultActions=_ACTIONS)["Listeners"]
    return "ElasticLoadBalancingV2::Listener", created["ListenerArn"], request


@case("Listeners", "high")
def listener(client: Client) -> Steps:
    yield "ElasticLoadBalancingV2::LoadBalancer", (balancer := _create_load_balancer(client)), {}
    type_name, listener_arn, request = _create_listener(client, balancer)
    yield type_name, listener_arn, {**request, "DefaultActions": _ACTIONS}


@case("Rules", "high")
def listener_rule(client: Client) -> Steps:
    yield (parent := _create_listener(client, _create_load_balancer(client)))
    request = {
        "ListenerArn": parent[1],
        "Priority": 1,
        "Conditions": [{"Field": "path-pattern", "Values": ["/a"]}],
    }
    (rule,) = client("elbv2").create_rule(**request, Actions=_ACTIONS)["Rules"]
    yield "ElasticLoadBalancingV2::ListenerRule", rule["RuleArn"], {**request, "Actions": _ACTIONS}


@case("AdditionalCertificates", "medium")
def listener_certificate(client: Client) -> Steps:
    default, added = (
        [{"CertificateArn": client("acm").request_certificate(DomainName=name)["CertificateArn"]}]
        for name in ("a.example.com", "b.example.com")
    )
    yield (
        parent := _create_listener(
            client, _create_load_balancer(client), Protocol="HTTPS", Certificates=default
        )
    )
    request = {"ListenerArn": parent[1], "Certificates": added}
    client("elbv2").add_listener_certificates(**request)
    yield "ElasticLoadBalancingV2::ListenerCertificate", "id", request


@case("Records", "medium")
def dns_record(client: Client) -> Steps:
    zone = client("route53").create_hosted_zone(Name="example.com", CallerReference="a")["HostedZone"]["Id"]
    yield "Route53::HostedZone", zone.rpartition("/")[2], {"Name": "example.com."}
    record = {
        "Name": "dev.example.com.",
        "Type": "NS",
        "TTL": 60,
        "ResourceRecords": [{"Value": "ns.example.org"}],
    }
    client("route53").change_resource_record_sets(
        HostedZoneId=zone, ChangeBatch={"Changes": [{"Action": "CREATE", "ResourceRecordSet": record}]}
    )
    yield (
        "Route53::RecordSetGroup",
        "id",
        {
            "HostedZoneName": "example.com.",
            "RecordSets": [{"Name": "Dev.example.com", "Type": "NS", "ResourceRecords": ["ns.example.org."]}],
        },
    )


@case("Services", "high", removable=False)
def ecs_service(client: Client) -> Steps:
    client("ecs").create_cluster(clusterName="apps")
    yield "ECS::Cluster", "apps", {}
    client("ecs").register_task_definition(
        family="web", containerDefinitions=[{"name": "a", "image": "a", "memory": 64}]
    )
    service = client("ecs").create_service(
        cluster="apps", serviceName="web", taskDefinition="web", desiredCount=0
    )["service"]
    yield "ECS::Service", f"{service['serviceArn']}|apps", {"Cluster": arn("ecs", "cluster/apps")}


@case("Instances", "critical", removable=False)
def db_instance(client: Client) -> Steps:
    cluster = {"DBClusterIdentifier": "db", "Engine": "aurora-mysql"}
    client("rds").create_db_cluster(**cluster, MasterUsername="admin", MasterUserPassword="unused-Passw0rd")
    member = {**cluster, "DBInstanceClass": "db.r6g.large"}
    client("rds").create_db_instance(**member, DBInstanceIdentifier="application-autoscaling-61aabbcc-4e2f")
    yield "RDS::DBCluster", "db", {}
    client("rds").create_db_instance(**member, DBInstanceIdentifier="reader", PubliclyAccessible=True)
    yield "RDS::DBInstance", "reader", member


_GROUP = {"AutoScalingGroupName": "web"}


def _create_group(client: Client) -> Resource:
    client("autoscaling").create_launch_configuration(
        LaunchConfigurationName="web", ImageId="ami-12c6146b", InstanceType="t3.micro"
    )
    client("autoscaling").create_auto_scaling_group(
        **_GROUP, LaunchConfigurationName="web", MinSize=0, MaxSize=1, AvailabilityZones=[f"{REGION}a"]
    )
    return "AutoScaling::AutoScalingGroup", "web", {}


@case("ScalingPolicies", "medium")
def group_policy(client: Client) -> Steps:
    yield _create_group(client)
    client("autoscaling").put_scaling_policy(
        **_GROUP, PolicyName="up", AdjustmentType="ChangeInCapacity", ScalingAdjustment=1
    )
    yield (
        "AutoScaling::ScalingPolicy",
        arn("autoscaling", "scalingPolicy:1:autoScalingGroupName/web:policyName/up"),
        _GROUP,
    )


@case("ScheduledActions", "medium")
def group_schedule(client: Client) -> Steps:
    yield _create_group(client)
    client("autoscaling").put_scheduled_update_group_action(
        **_GROUP, ScheduledActionName="night", Recurrence="0 0 * * *", MaxSize=0
    )
    yield "AutoScaling::ScheduledAction", "night|web", _GROUP


_TARGET = {
    "ResourceId": "table/orders",
    "ScalableDimension": "dynamodb:table:ReadCapacityUnits",
    "ServiceNamespace": "dynamodb",
}


def _create_target(client: Client) -> Resource:
    client("application-autoscaling").register_scalable_target(**_TARGET, MinCapacity=1, MaxCapacity=2)
    return "ApplicationAutoScaling::ScalableTarget", "|".join(_TARGET.values()), _TARGET


@case("ScalingPolicies", "medium")
def target_policy(client: Client) -> Steps:
    yield (target := _create_target(client))
    client("application-autoscaling").put_scaling_policy(
        **_TARGET,
        PolicyName="up",
        PolicyType="TargetTrackingScaling",
        TargetTrackingScalingPolicyConfiguration={"TargetValue": 50},
    )
    yield "ApplicationAutoScaling::ScalingPolicy", "id", {"ScalingTargetId": target[1], "PolicyName": "up"}


@case("Schedules", "medium")
def target_schedule(client: Client) -> Steps:
    yield _create_target(client)
    client("application-autoscaling").put_scheduled_action(
        **_TARGET, ScheduledActionName="night", Schedule="rate(1 day)"
    )


@case("MountTargets", "high", removable=False)
def mount_target(client: Client) -> Steps:
    yield "EFS::FileSystem", (files := client("efs").create_file_system()["FileSystemId"]), {}
    request = {"FileSystemId": files, "SubnetId": _create_subnet(client, _create_vpc(client))}
    yield "EFS::MountTarget", client("efs").create_mount_target(**request)["MountTargetId"], request


@case("AccessPoints", "high")
def access_point(client: Client) -> Steps:
    yield "EFS::FileSystem", (files := client("efs").create_file_system()["FileSystemId"]), {}
    yield (
        "EFS::AccessPoint",
        client("efs").create_access_point(FileSystemId=files)["AccessPointId"],
        {"FileSystemId": files},
    )
