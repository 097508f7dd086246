"""A series of ordinary deploys sends no alert, although each changes values that were stored."""

import io
import json
import zipfile
from collections.abc import Callable, Mapping
from copy import deepcopy
from typing import Any

import pytest

from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import replace_value
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.spec.watched import CREATION_MARKER
from tests.support.cloudformation.account import REGION, SHOP, TRUST, Account

QUEUES = f"https://sqs.{REGION}.amazonaws.com/123456789012"
BASIC = "arn:aws:iam::123456789012:policy/basic"
Update = Mapping[str, Any]
"""New values by `LogicalId.Property.Field`. ABSENT removes one, and a bare logical id is a whole resource."""


def arn(name: str) -> Any:
    return {"Fn::GetAtt": [name, "Arn"]}


def allow(*actions: str) -> Any:
    statement = {"Effect": "Allow", "Action": list(actions), "Resource": arn("Jobs")}
    return {"Version": "2012-10-17", "Statement": [statement]}


def tags(**values: str) -> Any:
    return [{"Key": key, "Value": value} for key, value in values.items()]


def asset(name: str) -> Any:
    return {"S3Bucket": "assets", "S3Key": f"{name}.zip"}


def index(name: str) -> Any:
    schema = [{"AttributeName": "owner", "KeyType": "HASH"}]
    return {"IndexName": name, "KeySchema": schema, "Projection": {"ProjectionType": "KEYS_ONLY"}}


TYPES = {
    "Failures": ("AWS::SQS::Queue", f"{QUEUES}/failures"),
    "Jobs": ("AWS::SQS::Queue", f"{QUEUES}/jobs"),
    "Role": ("AWS::IAM::Role", "worker"),
    "DefaultPolicy": ("AWS::IAM::Policy", "Shop-Defau-1A2B3C"),
    "Worker": ("AWS::Lambda::Function", "worker"),
    "Logs": ("AWS::Logs::LogGroup", "/shop/worker"),
    "Data": ("AWS::S3::Bucket", "shop-data"),
    "Table": ("AWS::DynamoDB::Table", "orders"),
    "Schedule": ("AWS::Events::Rule", "nightly"),
}
"""The type and physical id by logical id, in order of creation."""

FUNCTION = {"Code": asset("1"), "Handler": "index.handler", "Runtime": "python3.12", "Role": arn("Role")}
TIDY = {"Id": "tidy", "Status": "Enabled", "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 7}}
EXPIRE = {"Id": "expire", "Status": "Enabled", "Prefix": "tmp/", "ExpirationInDays": 30}
TARGET, SECOND = {"Id": "Target0", "Arn": arn("Worker")}, {"Id": "Target1", "Arn": arn("Jobs")}
KEY, OWNER = ({"AttributeName": name, "AttributeType": "S"} for name in ("id", "owner"))

CDK_APP = {
    "Jobs": {},
    "Role": {"AssumeRolePolicyDocument": TRUST, "ManagedPolicyArns": [BASIC]},
    "DefaultPolicy": {
        "PolicyName": "Default",
        "PolicyDocument": allow("sqs:SendMessage"),
        "Roles": [{"Ref": "Role"}],
    },
    "Worker": FUNCTION,
    "Data": {"LifecycleConfiguration": {"Rules": [TIDY]}},
}
CDK_UPDATES: list[Update] = [
    {"Worker.Code": asset("2")},
    {"Worker.Environment": {"Variables": {"QUEUE": {"Ref": "Jobs"}}}},
    {"Worker.MemorySize": 512, "Worker.Timeout": 30},
    {"DefaultPolicy.PolicyDocument": allow("sqs:SendMessage", "sqs:GetQueueUrl")},
    {"Data.LifecycleConfiguration.Rules": [TIDY, EXPIRE]},
    {"Failures": {}, "Jobs.RedrivePolicy": {"deadLetterTargetArn": arn("Failures"), "maxReceiveCount": 3}},
    {"Jobs.Tags": tags(team="shop"), "Worker.Tags": tags(team="shop"), "Data.Tags": tags(team="shop")},
    {"Data.VersioningConfiguration": {"Status": "Enabled"}},
    {"Logs": {"RetentionInDays": 7}, "Worker.Environment.Variables.LOGS": {"Ref": "Logs"}},
    {"Worker.Architectures": ["arm64"]},
    {"Data.LifecycleConfiguration.Rules": [EXPIRE | {"ExpirationInDays": 10}, TIDY]},
    {"Jobs.KmsMasterKeyId": "alias/aws/sqs"},
    {
        "Data.NotificationConfiguration": {
            "QueueConfigurations": [{"Event": "s3:ObjectCreated:*", "Queue": arn("Jobs")}]
        }
    },
    {"Worker.Runtime": "python3.13", "Worker.Code": asset("3")},
    {"Worker.MemorySize": ABSENT, "Logs.RetentionInDays": 30},
    {"Jobs.RedrivePolicy": ABSENT, "Failures": ABSENT},
    {"Worker.Environment.Variables.LOGS": ABSENT, "Logs": ABSENT},
    {"Data.LifecycleConfiguration": ABSENT, "Jobs.KmsMasterKeyId": ABSENT},
    {"DefaultPolicy": ABSENT, "Worker.Environment": ABSENT},
    {"Worker.Runtime": "python3.12", "Worker.Code": asset("2")},
]

SAM_TAGS = tags(**{"lambda:createdBy": "SAM"})
SAM_APP = {
    "Jobs": {},
    "Role": {"AssumeRolePolicyDocument": TRUST, "ManagedPolicyArns": [BASIC], "Tags": SAM_TAGS},
    "Worker": FUNCTION | {"Tags": SAM_TAGS},
    "Table": {
        "AttributeDefinitions": [KEY],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "BillingMode": "PAY_PER_REQUEST",
    },
    "Schedule": {"ScheduleExpression": "rate(1 day)", "Targets": [TARGET]},
}
"""As CloudFormation returns it after the transform."""
SAM_UPDATES: list[Update] = [
    {"Worker.Code": asset("2")},
    {"Role.Policies": [{"PolicyName": "RolePolicy0", "PolicyDocument": allow("sqs:SendMessage")}]},
    {"Schedule.ScheduleExpression": "cron(0 3 * * ? *)"},
    {"Schedule.Targets": [TARGET | {"Input": '{"full": true}'}]},
    {"Worker.TracingConfig": {"Mode": "Active"}},
    {"Table.AttributeDefinitions": [KEY, OWNER], "Table.GlobalSecondaryIndexes": [index("byOwner")]},
    {"Worker.Environment": {"Variables": {"TABLE": {"Ref": "Table"}}}},
    {"Schedule.Targets": [TARGET | {"RetryPolicy": {"MaximumRetryAttempts": 2}}, SECOND]},
    {"Schedule.State": "DISABLED"},
    {"Worker.Environment.Variables.LEVEL": "debug", "Worker.Code": asset("3")},
    {"Table.GlobalSecondaryIndexes": [index("byOwner"), index("recent")]},
    {"Worker.EphemeralStorage": {"Size": 1024}, "Worker.Description": "Processes orders"},
    {"Schedule.State": ABSENT, "Schedule.Targets": [SECOND]},
    {"Jobs.VisibilityTimeout": 180, "Worker.Timeout": 30},
    {"Role.Policies": [{"PolicyName": "RolePolicy0", "PolicyDocument": allow("sqs:ReceiveMessage")}]},
    {"Table.GlobalSecondaryIndexes": [index("recent")], "Worker.Environment.Variables.LEVEL": ABSENT},
    {"Worker.Handler": "app.handler", "Worker.Code": asset("4")},
    {"Worker.EphemeralStorage": ABSENT, "Worker.TracingConfig": ABSENT, "Jobs.VisibilityTimeout": ABSENT},
    {"Schedule": ABSENT, "Role.Policies": ABSENT},
    {"Worker.Handler": "index.handler", "Worker.Code": asset("3")},
]


@pytest.fixture(autouse=True)
def _ignore_recreation(monkeypatch: pytest.MonkeyPatch) -> None:
    """`Provisioner` resets a queue or table by creating it again. CloudFormation updates it in place."""
    for name in ("AWS::DynamoDB::Table", "AWS::SQS::Queue"):
        spec = get_declaration(name)
        assert spec
        monkeypatch.delitem(spec.non_schema_fields, CREATION_MARKER)


class Provisioner:
    """Makes the requests of CloudFormation's handlers, which reset a removed property to its default."""

    def __init__(self, account: Account) -> None:
        self.account = account
        self._deployed: dict[str, Any] = {}
        self._s3, self._iam = self.account.client("s3"), self.account.client("iam")
        self._s3.create_bucket(Bucket="assets")
        logs = {
            "Version": "2012-10-17",
            "Statement": [{"Effect": "Allow", "Action": "logs:*", "Resource": "*"}],
        }
        self._iam.create_policy(PolicyName="basic", PolicyDocument=json.dumps(logs))

    def deploy(self, app: Mapping[str, Any]) -> None:
        self.account.cfn.deploy("Shop", {name: (*TYPES[name], values) for name, values in app.items()})
        resolved = {name: r.properties for name, r in self.account.open_source().load(SHOP).records.items()}
        if "DefaultPolicy" in self._deployed.keys() - resolved.keys():
            self._iam.delete_role_policy(RoleName="worker", PolicyName="Default")
        for name, (kind, physical_id) in TYPES.items():
            if name in resolved and resolved[name] != self._deployed.get(name):
                put: Callable[..., None] = getattr(self, f"put_{kind.rpartition(':')[2].lower()}")
                put(physical_id, resolved[name], self._deployed.get(name))
        self._deployed = resolved

    def put_queue(self, url: str, new: Any, _: Any) -> None:
        sqs, name = self.account.sqs, url.rpartition("/")[2]
        values = {
            key: json.dumps(v) if isinstance(v, dict) else str(v) for key, v in new.items() if key != "Tags"
        }
        if "KmsMasterKeyId" in new:
            values |= {"KmsDataKeyReusePeriodSeconds": "300"}
        if any(url.endswith(name) for url in sqs.list_queues()["QueueUrls"]):
            sqs.delete_queue(QueueUrl=url)
        sqs.create_queue(QueueName=name, Attributes=values, tags=to_map(new))

    def put_role(self, name: str, new: Any, old: Any) -> None:
        if old is None:
            self._iam.create_role(
                RoleName=name, AssumeRolePolicyDocument=json.dumps(TRUST), Tags=new.get("Tags", [])
            )
            self._iam.attach_role_policy(RoleName=name, PolicyArn=BASIC)
        for policy in (old or {}).get("Policies", ()):
            self._iam.delete_role_policy(RoleName=name, PolicyName=policy["PolicyName"])
        for policy in new.get("Policies", ()):
            self.put_policy("", policy, None)

    def put_policy(self, _: str, new: Any, __: Any) -> None:
        document = json.dumps(new["PolicyDocument"])
        self._iam.put_role_policy(RoleName="worker", PolicyName=new["PolicyName"], PolicyDocument=document)

    def put_function(self, name: str, new: Any, old: Any) -> None:
        functions, code = self.account.client("lambda"), io.BytesIO()
        with zipfile.ZipFile(code, "w") as archive:
            archive.writestr(zipfile.ZipInfo("index.py"), new["Code"]["S3Key"])
        self._s3.put_object(Bucket="assets", Key=new["Code"]["S3Key"], Body=code.getvalue())
        if old:
            functions.delete_function(FunctionName=name)
        functions.create_function(FunctionName=name, **new | {"Tags": to_map(new)})

    def put_loggroup(self, name: str, new: Any, old: Any) -> None:
        logs = self.account.client("logs")
        if old is None:
            logs.create_log_group(logGroupName=name)
        logs.put_retention_policy(logGroupName=name, retentionInDays=new["RetentionInDays"])

    def put_bucket(self, name: str, new: Any, _: Any) -> None:
        s3 = self._s3
        s3.create_bucket(Bucket=name)
        s3.delete_bucket_lifecycle(Bucket=name)
        if rules := [to_lifecycle_rule(r) for r in new.get("LifecycleConfiguration", {}).get("Rules", ())]:
            s3.put_bucket_lifecycle_configuration(Bucket=name, LifecycleConfiguration={"Rules": rules})
        if "Tags" in new:
            s3.put_bucket_tagging(Bucket=name, Tagging={"TagSet": new["Tags"]})
        if "VersioningConfiguration" in new:
            s3.put_bucket_versioning(Bucket=name, VersioningConfiguration=new["VersioningConfiguration"])
        # Each request gives a notification a new id.
        for item in new.get("NotificationConfiguration", {}).get("QueueConfigurations", ()):
            queues = [{"QueueArn": item["Queue"], "Events": [item["Event"]]}]
            s3.put_bucket_notification_configuration(
                Bucket=name, NotificationConfiguration={"QueueConfigurations": queues}
            )

    def put_table(self, name: str, new: Any, old: Any) -> None:
        tables = self.account.client("dynamodb")
        if old:
            tables.delete_table(TableName=name)
        tables.create_table(TableName=name, **new)

    def put_rule(self, name: str, new: Any, old: Any) -> None:
        events = self.account.client("events")
        if old:
            events.remove_targets(Rule=name, Ids=[target["Id"] for target in old["Targets"]])
        events.put_rule(
            Name=name, ScheduleExpression=new["ScheduleExpression"], State=new.get("State", "ENABLED")
        )
        events.put_targets(Rule=name, Targets=new["Targets"])


def to_map(properties: Any) -> dict[str, str]:
    return {tag["Key"]: tag["Value"] for tag in properties.get("Tags", ())}


def to_lifecycle_rule(rule: Any) -> dict[str, Any]:
    request = {"ID": rule["Id"], "Status": rule["Status"], "Filter": {"Prefix": rule.get("Prefix", "")}}
    if "ExpirationInDays" in rule:
        return request | {"Expiration": {"Days": rule["ExpirationInDays"]}}
    return request | {"AbortIncompleteMultipartUpload": rule["AbortIncompleteMultipartUpload"]}


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("app", "updates"), [(CDK_APP, CDK_UPDATES), (SAM_APP, SAM_UPDATES)], ids=["CDK", "SAM"]
)
def test_twenty_updates_send_no_alert(
    account: Account, run_scanner: Callable[[], Any], app: Any, updates: list[Update]
) -> None:
    provisioner, app = Provisioner(account), deepcopy(app)
    for update in ({}, *updates):
        for path, value in update.items():
            app = replace_value(app, tuple(path.split(".")), value)
        provisioner.deploy(app)
        assert run_scanner() == [], update
    # The scanner is still watching: this value is known only from the snapshot.
    properties = account.open_source().load(SHOP).records["Worker"].properties
    provisioner.put_function("worker", {**properties, "EphemeralStorage": {"Size": 2048}}, properties)
    assert (len(updates), [alert["kind"] for alert in run_scanner()]) == (20, ["drift"])
