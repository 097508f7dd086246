"""Build elements of list properties, such as tags and security group rules."""

from typing import Any

GROUP, BALANCER = "EC2::SecurityGroup", "ElasticLoadBalancingV2::LoadBalancer"
MANAGED = "arn:aws:iam::aws:policy/"
SECRET = "Zq7c41be09d3f5a8x2Lm6Tt0"


def rule(port: int, cidr: str = "0.0.0.0/0") -> dict[str, Any]:
    return {"IpProtocol": "tcp", "FromPort": port, "ToPort": port, "CidrIp": cidr}


def pair(key: str, value: str = "1") -> dict[str, str]:
    return {"Key": key, "Value": value}
