"""Which names and ARNs fit a resource's physical id."""

import pytest

from driftwarden.cli.lookup.physical_names import has_physical_name

PLACE = "us-east-1:123456789012"
BALANCER = f"arn:aws:elasticloadbalancing:{PLACE}:loadbalancer/app/web/50dc6c495c0c9188"
SECRET_ARN = f"arn:aws:secretsmanager:{PLACE}:secret:shop/db-AbCdEf"


@pytest.mark.parametrize(
    ("resource_type", "physical_id", "name", "fits"),
    [
        ("S3::Bucket", "assets", "arn:aws:s3:::assets", True),
        ("S3::Bucket", "assets", "asset", False),
        ("S3::Bucket", "", "arn:aws:s3:::/", False),
        ("SNS::Topic", f"arn:aws:sns:{PLACE}:news", "news", True),
        ("SNS::Subscription", f"arn:aws:sns:{PLACE}:news:1a2b", "news", False),
        ("EC2::SecurityGroup", "sg-1", f"arn:aws:ec2:{PLACE}:security-group/sg-1", True),
        ("Lambda::Function", "worker", f"arn:aws:lambda:{PLACE}:function:worker", True),
        ("IAM::Role", "worker", f"arn:aws:lambda:{PLACE}:function:worker", False),
        ("IAM::Role", "worker", "arn:aws-cn:iam::123456789012:role/service-role/worker", True),
        ("Logs::LogGroup", "/aws/lambda/a", f"arn:aws:logs:{PLACE}:log-group:/aws/lambda/a:*", True),
        ("SSM::Parameter", "token", f"arn:aws:ssm:{PLACE}:parameter/shop/token", False),
        ("CloudWatch::Alarm", "errors", f"arn:aws:cloudwatch:{PLACE}:alarm:errors", True),
        ("EFS::FileSystem", "fs-1", f"arn:aws:elasticfilesystem:{PLACE}:file-system/fs-1", True),
        ("Events::Rule", "bus|nightly", "nightly", True),
        ("Events::Rule", "bus|nightly", f"arn:aws:events:{PLACE}:rule/bus/nightly", True),
        ("ElasticLoadBalancingV2::LoadBalancer", BALANCER, "web", True),
        ("SecretsManager::Secret", SECRET_ARN, "shop/db", True),
    ],
)
def test_name_fits_only_its_resource(resource_type: str, physical_id: str, name: str, fits: bool) -> None:
    assert has_physical_name(f"AWS::{resource_type}", physical_id, name) is fits
