"""Which CloudTrail records are writes to a resource, and which only mention it or a namesake."""

from dataclasses import replace
from typing import Any

from driftwarden.cloudtrail.attribution.resource_names import targets_resource
from driftwarden.cloudtrail.event_sources import get_event_source
from driftwarden.core.model import UNKNOWN, ResourceState
from tests.support.scanners import make_record
from tests.support.tables import table

OWN = "111122223333"
OTHER = "444455556666"


def arn(service: str, name: str, account: str = OWN) -> str:
    return f"arn:aws:{service}:us-east-1:{account}:{name}"


def make_resource(kind: str, physical_id: str, attributes: Any = None, **properties: Any) -> ResourceState:
    return make_record(kind, properties, physical_id=physical_id, attributes=attributes or {})


QUEUE = make_resource("SQS::Queue", f"https://sqs.us-east-1.amazonaws.com/{OWN}/orders")
ROLE = make_resource("IAM::Role", "web")
FUNCTION = make_resource("Lambda::Function", "api")
GROUP = make_resource("EC2::SecurityGroup", "sg-0123456789")
LOGS = make_resource("Logs::LogGroup", "/app/web")
SECRET = make_resource("SecretsManager::Secret", arn("secretsmanager", "secret:prod/db-AbC123"))
SERVICE = make_resource("ECS::Service", arn("ecs", "service/shop/web"))
OLD_SERVICE_ARN = arn("ecs", "service/web")
RULE = make_resource("Events::Rule", "hourly")
TOPIC = make_resource("SNS::Topic", arn("sns", "news"))
PROXY = make_resource("RDS::DBProxy", "shop", {"DBProxyArn": arn("rds", "db-proxy:prx-01")})
GROUP_RULE = make_resource("EC2::SecurityGroupIngress", "sg-01|tcp|5432|5432")
RECORD = make_resource("Route53::RecordSet", "Z1|a.test|A")
WIDER_PORTS = {"GroupId": "sg-01", "SecurityGroupRuleId": "sgr-01", "FromPort": 0, "ToPort": 65535}


@table(
    "resource, parameters, is_target",
    {
        "queue": (QUEUE, {"queueUrl": QUEUE.physical_id}, True),
        "queue at a legacy endpoint": (
            QUEUE,
            {"queueUrl": f"https://queue.amazonaws.com/{OWN}/orders"},
            True,
        ),
        "queue of another account": (QUEUE, {"queueUrl": QUEUE.physical_id.replace(OWN, OTHER)}, False),
        "role in another case": (ROLE, {"roleName": "WEB"}, True),
        "role with a final dot": (ROLE, {"roleName": "web."}, False),
        "final dot only in the request": (RECORD, {"hostedZoneId": "Z1", "set": ["a.test.", "A"]}, True),
        "final dot only in the template": (
            replace(RECORD, physical_id="Z1|a.test.|A"),
            {"hostedZoneId": "Z1", "set": ["a.test", "A"]},
            True,
        ),
        "subdomain": (RECORD, {"hostedZoneId": "Z1", "set": ["b.a.test.", "A"]}, False),
        "user of that name": (ROLE, {"userName": "web"}, False),
        "policy of that name": (ROLE, {"policyArn": f"arn:aws:iam::{OWN}:policy/web"}, False),
        "function by ARN": (FUNCTION, {"functionName": arn("lambda", "function:api:live")}, True),
        "function as a resource": (FUNCTION, {"resourceArn": arn("lambda", "function:api")}, True),
        "function of another account": (
            FUNCTION,
            {"functionName": arn("lambda", "function:api", OTHER)},
            False,
        ),
        "tag with the name": (FUNCTION, {"resource": "jobs", "tags": {"calls": "api"}}, False),
        "empty id field": (FUNCTION, {"functionName": "", "resource": "api"}, True),
        "request that is a list": (FUNCTION, ["api"], True),
        "bucket": (make_resource("S3::Bucket", "files"), {"bucketName": "files"}, True),
        "bucket that receives another's logs": (
            make_resource("S3::Bucket", "files"),
            {"bucketName": "site", "LoggingEnabled": {"TargetBucket": "files"}},
            False,
        ),
        "cluster of that name": (
            make_resource("RDS::DBInstance", "shop"),
            {"dBClusterIdentifier": "shop"},
            False,
        ),
        "security group": (GROUP, {"groupId": GROUP.physical_id}, True),
        "source of another group's rule": (
            GROUP,
            {"groupId": "sg-9876543210", "ipPermissions": {"groups": [{"groupId": GROUP.physical_id}]}},
            False,
        ),
        "log group": (LOGS, {"logGroupName": "/app/web"}, True),
        "log group by ARN": (LOGS, {"resourceArn": arn("logs", "log-group:/app/web")}, True),
        "log group below it": (LOGS, {"logGroupName": "/app/web/old"}, False),
        "secret by name": (SECRET, {"secretId": "prod/db"}, True),
        "secret by ARN": (SECRET, {"secretId": SECRET.physical_id}, True),
        "other secret that mentions it": (SECRET, {"secretId": "prod/key", "source": "prod/db"}, False),
        "subscription of a topic": (TOPIC, {"subscriptionArn": f"{TOPIC.physical_id}:c81e"}, True),
        "encoded ARN": (TOPIC, {"resourceArn": TOPIC.physical_id.replace(":", "%3A")}, True),
        "service": (SERVICE, {"cluster": "shop", "service": "web"}, True),
        "service of another cluster": (
            SERVICE,
            {"cluster": "test", "service": "web", "family": "shop"},
            False,
        ),
        "service of the default cluster": (SERVICE, {"service": "web"}, False),
        "older ARN": (
            make_resource("ECS::Service", OLD_SERVICE_ARN, Cluster="shop"),
            {"cluster": "shop", "service": "web"},
            True,
        ),
        "older ARN in another cluster": (
            make_resource("ECS::Service", OLD_SERVICE_ARN, Cluster="shop"),
            {"cluster": "test", "service": "web"},
            False,
        ),
        "older ARN with an unknown cluster": (
            make_resource("ECS::Service", OLD_SERVICE_ARN, Cluster=UNKNOWN),
            {"cluster": "test", "service": "web"},
            True,
        ),
        "rule": (RULE, {"name": "hourly", "eventBusName": "default"}, True),
        "rule of another bus": (RULE, {"name": "hourly", "eventBusName": "partners"}, False),
        "number in a composite id": (
            make_resource("EC2::NetworkAclEntry", "acl-01|100|false"),
            {"networkAclId": "acl-01", "ruleNumber": 100, "egress": False},
            True,
        ),
        "group rule by CloudFormation's id": (replace(GROUP_RULE, source_id="sgr-01"), WIDER_PORTS, True),
        "group rule of cdkd": (
            replace(GROUP_RULE, attributes={"Id": "sgr-01"}),
            WIDER_PORTS,
            True,
        ),
        "another rule of that group": (replace(GROUP_RULE, source_id="sgr-02"), WIDER_PORTS, False),
        "ARN without the name": (PROXY, {"resourceName": PROXY.attributes["DBProxyArn"]}, True),
        "type without known fields": (make_resource("Lightsail::Disk", "data"), {"volumeName": "data"}, True),
        "resource without an id": (make_resource("SQS::Queue", ""), {"name": "orders"}, False),
    },
)
def test_request(resource: ResourceState, parameters: Any, is_target: bool) -> None:
    record = {
        "eventSource": get_event_source(resource.resource_type),
        "recipientAccountId": OWN,
        "requestParameters": parameters,
    }
    assert targets_resource(record, resource) is is_target


@table(
    "fields, is_target",
    {
        "response": ({"responseElements": {"functionName": "api"}}, True),
        "account unknown": ({"resources": [{"ARN": arn("lambda", "function:api")}]}, True),
        "other service": ({"eventSource": "sns.amazonaws.com", "requestParameters": {"name": "api"}}, False),
    },
)
def test_other_fields(fields: dict[str, Any], is_target: bool) -> None:
    assert targets_resource({"eventSource": "lambda.amazonaws.com"} | fields, FUNCTION) is is_target
