"""An in-memory account with 40 small CloudFormation stacks, most of which belong to tools."""

import json
from contextlib import suppress
from copy import deepcopy
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from typing import Any

import pytest

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import PublishError
from tests.support import clock
from tests.support.cloudformation.fake import FakeCloudFormation, FakeStack
from tests.support.handlers.context import build_context
from tests.support.handlers.deployed import DeployedHandlers
from tests.support.memory.memory_aws import ACCOUNT, MemoryAws, build_client_error

REGION = "us-east-1"
ARCHIVE = f"arn:aws:logs:{REGION}:444455556666:destination:archive"
READ_ONLY = "arn:aws:iam::aws:policy/SecurityAudit"
CLUSTER = "eksctl-shop-cluster"
BEANSTALK = "awseb-e-abcd1234ef-stack"
SERVICES = ("cart", "search", "till", "users")
OWN_STACKS = ("Billing", "Catalog", "Network", "Orders", "Payments", "Reports", "Shipping", "Web")
_FIXED_RESPONSES: dict[str, dict[str, Any]] = {
    "DescribeConfigurationRecorderStatus": {"ConfigurationRecordersStatus": [{"recording": True}]},
    "ListAccounts": {"Accounts": []},
    "ListBuckets": {"Buckets": []},
}

Resource = tuple[str, str, dict[str, Any]]
"""The type, physical id and template properties."""


def build_policy(**statement: Any) -> dict[str, Any]:
    return {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]}


def build_role(name: str, trust: dict[str, Any] | None = None) -> Resource:
    trust = trust or build_policy(Principal={"Service": "lambda.amazonaws.com"}, Action="sts:AssumeRole")
    return "AWS::IAM::Role", name, {"AssumeRolePolicyDocument": trust}


def build_queue(name: str) -> Resource:
    url = f"https://sqs.{REGION}.amazonaws.com/{ACCOUNT}/{name}"
    return "AWS::SQS::Queue", url, {"VisibilityTimeout": 30}


def build_log_group(name: str) -> Resource:
    return "AWS::Logs::LogGroup", name, {"LogGroupName": name, "RetentionInDays": 365}


def build_security_group(group_id: str) -> Resource:
    rule = {"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443, "CidrIp": "10.0.0.0/16"}
    return "AWS::EC2::SecurityGroup", group_id, {"SecurityGroupIngress": [rule]}


def build_scaling_group(name: str) -> Resource:
    return "AWS::AutoScaling::AutoScalingGroup", name, {"MinSize": 2, "MaxSize": 4, "DesiredCapacity": 2}


def build_task_definition(family: str, revision: int) -> str:
    return f"arn:aws:ecs:{REGION}:{ACCOUNT}:task-definition/{family}:{revision}"


def build_service(name: str) -> Resource:
    properties = {"ServiceName": name, "TaskDefinition": build_task_definition(name, 1), "DesiredCount": 2}
    return "AWS::ECS::Service", get_service_arn(name), properties


def get_service_arn(name: str) -> str:
    return f"arn:aws:ecs:{REGION}:{ACCOUNT}:service/shop/{name}"


def get_service_stack(name: str) -> str:
    return f"ECS-Console-V2-Service-{name}-shop-1a2b3c4d"


class MemoryAccount(MemoryAws):
    """Stacks in a fake CloudFormation, whose resources a test edits through `resources`. It starts the clock.

    Attributes:
        resources: The live properties by physical id, in the form of a template. Children are lists of API
            objects under `SubscriptionFilters` and `Schedules`. Types without a reader use Cloud Control.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        clock.start()
        super().__init__()
        monkeypatch.setattr("botocore.client.BaseClient._make_api_call", lambda _, *call: self.call(*call))
        monkeypatch.setenv("OWN_READER_ARN", f"arn:aws:iam::{ACCOUNT}:role/driftwarden-own")
        # The account ignores credentials, and new clients for each scan would take most of a run's time.
        own = SimpleNamespace(assume_role=lambda *_, **__: get_default_clients())
        monkeypatch.setattr("scan_stack.session.get_default_clients", lambda _: own)
        self.api = FakeCloudFormation(monkeypatch)
        self.handlers = DeployedHandlers(monkeypatch)
        self.resources: dict[str, dict[str, Any]] = {}
        self.response: dict[str, Any] = {}
        self._types: dict[str, str] = {}
        self._revisions: dict[str, dict[str, Any]] = {}
        self._requests = 0

    def deploy(self, name: str, **resources: Resource) -> FakeStack:
        """Create or update a stack, and give its resources the declared values. Keywords are logical ids."""
        for resource_type, physical_id, properties in resources.values():
            self.resources[physical_id], self._types[physical_id] = deepcopy(properties), resource_type
        return self.api.deploy(name, resources)

    def get(self, stack: str, logical_id: str) -> dict[str, Any]:
        """Return the live properties of a resource, to be edited in place."""
        return self.resources[self.api.stacks[stack].rows[logical_id]["PhysicalResourceId"]]

    def scan(self, stack: str, **event: Any) -> list[dict[str, Any]]:
        """Scan a listed stack, and return the JSON alerts. `response` is the scanner's."""
        sent = len(self.messages)
        event = {"stack": stack, "region": REGION, "source": "cloudformation", **event}
        self.response = self.handlers.scan(event, self._create_context())
        return [json.loads(message["sqs"]) for message in self.messages[sent:]]

    def run_fleet(self, **fields: Any) -> list[dict[str, str]]:
        """Discover, scan and summarize all stacks, and return each SNS message's text by protocol."""
        sent = len(self.messages)
        event = {
            "run": f"run-{self._requests}",
            "started": datetime.now(UTC).isoformat(),
            "fleet": {"name": "all", "source": "cloudformation", "regions": [REGION]},
            "undeclared": "drift",
            "watchedAccounts": [ACCOUNT],
            **fields,
        }
        discovery = self.handlers.coordinate({**event, "step": "discover"}, self._create_context())
        for region in self._read_lines(discovery["regions"]):
            for request in self._read_lines(region["key"]):
                with suppress(PublishError):  # The state machine tolerates a scanner's error.
                    self.handlers.scan(request, self._create_context())
        self.response = self.handlers.coordinate({**event, "step": "summarize"}, self._create_context())
        return self.messages[sent:]

    def _read_lines(self, key: str) -> list[Any]:
        return [json.loads(line) for line in self.objects[key].splitlines()]

    def _create_context(self) -> Any:
        self._requests += 1
        return build_context("driftwarden", f"request-{self._requests}")

    def _select(self, resource_type: str, ids: list[str] | None = None) -> dict[str, dict[str, Any]]:
        return {
            key: live
            for key, live in self.resources.items()
            if self._types[key] == f"AWS::{resource_type}" and (not ids or key in ids)
        }

    def _read(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        for respond in (self._read_iam, self._read_compute, self._read_others):
            if (response := respond(operation, request)) is not None:
                return deepcopy(response)
        return super()._read(operation, request)

    def _read_iam(self, operation: str, request: dict[str, Any]) -> dict[str, Any] | None:
        name = request.get("RoleName", "")
        role = self.resources.get(name, {})
        match operation:
            case "AssumeRole":
                keys = dict.fromkeys(("AccessKeyId", "SecretAccessKey", "SessionToken"), "testing")
                return {"Credentials": {**keys, "Expiration": datetime.now(UTC) + timedelta(days=365)}}
            case "GetRole":
                identity = {"RoleName": name, "Arn": f"arn:aws:iam::{ACCOUNT}:role/{name}"}
                trust = role.get("AssumeRolePolicyDocument")
                return {"Role": {**identity, "AssumeRolePolicyDocument": trust}}
            case "ListRolePolicies":
                return {"PolicyNames": []}
            case "ListAttachedRolePolicies":
                return {"AttachedPolicies": [{"PolicyArn": arn} for arn in role.get("ManagedPolicyArns", ())]}
        return None

    def get_revision(self, arn: str) -> dict[str, Any]:
        """Return the editable description of a task definition that no stack has."""
        container = {"image": "registry.example.com/" + arn.rpartition("/")[2]}
        return self._revisions.setdefault(arn, {"containerDefinitions": [container], "taskRoleArn": "task"})

    def _read_compute(self, operation: str, request: dict[str, Any]) -> dict[str, Any] | None:
        match operation:
            case "GetFunction":
                name = request["FunctionName"]
                live = {key: value for key, value in self.resources[name].items() if key != "Code"}
                live["Layers"] = [{"Arn": arn} for arn in live.get("Layers", ())]
                return {"Configuration": {"FunctionName": name, "CodeSha256": "v1", **live}}
            case "DescribeServices":
                services = [
                    {"serviceArn": arn, "status": "ACTIVE", **_to_camel_case(live)}
                    for arn, live in self._select("ECS::Service").items()
                    if {arn, live["ServiceName"]} & {*request["services"]}
                ]
                return {"services": services, "failures": []}
            case "DescribeTaskDefinition" if request["taskDefinition"] not in self.resources:
                return {"taskDefinition": self.get_revision(request["taskDefinition"])}
            case "DescribeAutoScalingGroups":
                groups = self._select("AutoScaling::AutoScalingGroup", request.get("AutoScalingGroupNames"))
                return {"AutoScalingGroups": [{"AutoScalingGroupName": k, **v} for k, v in groups.items()]}
            case "DescribeScheduledActions" if "ResourceId" in request:
                key = "|".join(
                    request[name] for name in ("ResourceId", "ScalableDimension", "ServiceNamespace")
                )
                return {"ScheduledActions": self.resources[key].get("Schedules", [])}
            case "DescribeScheduledActions":
                actions = [
                    {"AutoScalingGroupName": name, **action}
                    for name, live in self._select("AutoScaling::AutoScalingGroup").items()
                    for action in live.get("Schedules", ())
                    if request.get("AutoScalingGroupName", name) == name
                ]
                return {"ScheduledUpdateGroupActions": actions}
        return None

    def _read_others(self, operation: str, request: dict[str, Any]) -> dict[str, Any] | None:
        match operation:
            case "GetResource":
                model = {k: v for k, v in self.resources[request["Identifier"]].items() if k != "Schedules"}
                return {"ResourceDescription": {"Properties": json.dumps(model)}}
            case "GetQueueAttributes" | "ListQueueTags":
                if request["QueueUrl"] not in self.resources:
                    raise build_client_error("QueueDoesNotExist")
                live = self.resources[request["QueueUrl"]]
                return {"Attributes": {k: str(v) for k, v in live.items()}, "Tags": live.get("tags", {})}
            case "DescribeLogGroups":
                groups = self._select("Logs::LogGroup").values()
                return {"logGroups": [_to_camel_case(live) for live in groups]}
            case "DescribeSubscriptionFilters":
                filters = self.resources[request["logGroupName"]].get("SubscriptionFilters", [])
                return {"subscriptionFilters": filters}
            case "DescribeSecurityGroups":
                found = self._select("EC2::SecurityGroup", request.get("GroupIds"))
                return {"SecurityGroups": [_describe_security_group(*item) for item in found.items()]}
        return _FIXED_RESPONSES.get(operation)


def _to_camel_case(properties: dict[str, Any]) -> dict[str, Any]:
    return {name[0].lower() + name[1:]: value for name, value in properties.items()}


def _describe_security_group(group_id: str, live: dict[str, Any]) -> dict[str, Any]:
    rules = [{**rule, "IpRanges": [{"CidrIp": rule["CidrIp"]}]} for rule in live["SecurityGroupIngress"]]
    name = {key: value for key, value in live.items() if key == "GroupName"}
    return {"GroupId": group_id, **name, "IpPermissions": rules}


class ToolEstate(MemoryAccount):
    """The 40 stacks, with the changes that their tools made before the first scan.

    Each of `OWN_STACKS` has a `Queue`, a `Logs` group and a security `Group`.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        super().__init__(monkeypatch)
        self._deploy_landing_zone()
        self._deploy_containers()
        self._deploy_applications()
        self._deploy_vendors()
        for name, live in self._select("Logs::LogGroup").items():
            live["SubscriptionFilters"] = [
                {"filterName": name, "filterPattern": "", "destinationArn": ARCHIVE}
            ]

    def run_routine_operations(self, day: int) -> None:
        """Release and scale, and upgrade the cluster every ten days. None of this is drift."""
        for name in SERVICES:
            self.resources[get_service_arn(name)]["TaskDefinition"] = build_task_definition(name, day + 2)
        cluster = self.get(CLUSTER, "ControlPlane")
        cluster["Version"] = f"1.{31 + day // 10}"
        cluster["Tags"] = [{"Key": "alpha.eksctl.io/cluster-oidc-enabled", "Value": "true"}]
        size = day % 5 + 1
        self.resources["shop/web"]["ScalingConfig"] = {"MinSize": size, "MaxSize": 8, "DesiredSize": size}
        self.resources["shop-batch"] |= {"MinSize": size, "MaxSize": 8, "DesiredCapacity": size}
        size = day % 2 * 2
        self.resources["beanstalk"] |= {"MinSize": size, "MaxSize": size * 2, "DesiredCapacity": size}

    def _deploy_landing_zone(self) -> None:
        """Deploy 5 stacks of Control Tower, 3 bootstrap stacks, and 3 of Quick Setup and AWS Config."""
        role = f"arn:aws:iam::{ACCOUNT}:role/recorder"
        recorder = {"Name": "baseline", "RoleARN": role, "RecordingGroup": {"AllSupported": True}}
        self.deploy(
            "StackSet-AWSControlTowerBP-BASELINE-CONFIG-1a2b",
            Recorder=("AWS::Config::ConfigurationRecorder", "baseline", recorder),
        )
        self.resources["baseline"]["RecordingGroup"] = {
            "AllSupported": False,
            "ExclusionByResourceTypes": {"ResourceTypes": ["AWS::EC2::NetworkInterface"]},
        }
        self.deploy("AWSControlTowerBP-BASELINE-CLOUDTRAIL-MASTER", Logs=build_log_group("/control/trail"))
        self.deploy(
            "StackSet-AWSControlTowerBP-BASELINE-CLOUDWATCH-1a2b", Logs=build_log_group("/control/events")
        )
        for name in (
            "StackSet-AWSControlTowerBP-BASELINE-ROLES-1a2b",
            "StackSet-AWSControlTowerBP-BASELINE-SERVICE-ROLES-1a2b",
            "CDKToolkit",
            "CDKToolkit-pipeline",
            "aws-sam-cli-managed-default",
            "StackSet-AWS-QuickSetup-SSMHostMgmt-1a2b",
            "AWS-QuickSetup-PatchPolicy-LocalDeploymentRolesStack",
        ):
            self.deploy(name, Role=build_role(f"{name[-40:]}-Role"))
        rule = {
            "ConfigRuleName": "mfa",
            "Source": {"Owner": "AWS", "SourceIdentifier": "IAM_USER_MFA_ENABLED"},
        }
        self.deploy("awsconfigconforms-baseline-1a2b", Rule=("AWS::Config::ConfigRule", "mfa", rule))

    def _deploy_containers(self) -> None:
        """Deploy 5 stacks of eksctl, 4 of the ECS console and 1 of Elastic Beanstalk."""
        cluster = {"Name": "shop", "Version": "1.30", "ResourcesVpcConfig": {"EndpointPublicAccess": False}}
        self.deploy(CLUSTER, ControlPlane=("AWS::EKS::Cluster", "shop", cluster))
        nodes = {"ClusterName": "shop", "ScalingConfig": {"MinSize": 2, "MaxSize": 4, "DesiredSize": 2}}
        self.deploy("eksctl-shop-nodegroup-web", Nodes=("AWS::EKS::Nodegroup", "shop/web", nodes))
        self.deploy("eksctl-shop-nodegroup-batch", Nodes=build_scaling_group("shop-batch"))
        for name in ("vpc-cni", "iamserviceaccount-shop-till"):
            self.deploy(f"eksctl-shop-addon-{name}", Role=build_role(name))
        for name in SERVICES:
            self.deploy(get_service_stack(name), Service=build_service(name))
        self.deploy(
            BEANSTALK, Instances=build_scaling_group("beanstalk"), Group=build_security_group("sg-eb")
        )

    def _deploy_applications(self) -> None:
        """Deploy 8 stacks that people wrote, and 6 of the Serverless Framework whose code is denied."""
        for number, name in enumerate(OWN_STACKS):
            self.deploy(
                name,
                Queue=build_queue(name),
                Logs=build_log_group(f"/shop/{name}"),
                Group=build_security_group(f"sg-{number}"),
            )
        for name in ("email", "export", "images", "import", "invoices", "webhooks"):
            code = {"S3Bucket": f"{name}-deployments", "S3Key": f"serverless/{name}.zip"}
            function = {"Role": f"arn:aws:iam::{ACCOUNT}:role/{name}", "Code": code}
            self.denied.add(code["S3Key"])
            self.deploy(
                f"{name}-prod",
                Function=("AWS::Lambda::Function", name, function),
                Logs=build_log_group(f"/aws/lambda/{name}"),
            )

    def _deploy_vendors(self) -> None:
        """Deploy 2 stacks of Datadog and 3 of Amplify, whose custom resources then edit their roles."""
        vendor = build_policy(Principal={"AWS": "arn:aws:iam::777788889999:root"}, Action="sts:AssumeRole")
        self.deploy("StackSet-DatadogIntegration-1a2b", Role=build_role("DatadogIntegration", vendor))
        self.resources["DatadogIntegration"]["ManagedPolicyArns"] = [READ_ONLY]
        self.deploy("StackSet-DatadogForwarder-1a2b", Logs=build_log_group("/datadog/forwarder"))
        cognito = "cognito-identity.amazonaws.com"
        trust = {"Principal": {"Federated": cognito}, "Action": "sts:AssumeRoleWithWebIdentity"}
        for stage in ("dev", "test", "prod"):
            role = build_role(f"amplify-{stage}-authRole", build_policy(Effect="Deny", **trust))
            self.deploy(f"amplify-shop-{stage}-1a2b3", AuthRole=role)
            condition = {"StringEquals": {f"{cognito}:aud": f"{REGION}:{stage}"}}
            self.resources[role[1]]["AssumeRolePolicyDocument"] = build_policy(Condition=condition, **trust)
