"""The in-memory account of a team whose tools edit resources outside CloudFormation, and its month.

The month starts on a Monday. Each write is logged as CloudTrail logs it. For example, Lambda's response has
the function's whole configuration, and `environment` is empty in every request and response (recording
`update_function.json` in StackVista/stackstate-agent-integrations).
"""

import hashlib
import io
import json
from base64 import b64encode
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any

import pytest
from botocore.response import StreamingBody

from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.memory.tool_estate import (
    REGION,
    MemoryAccount,
    Resource,
    build_policy,
    build_queue,
    build_role,
    build_scaling_group,
    build_security_group,
    build_service,
    build_task_definition,
    get_service_arn,
)
from tests.support.scan.cloudtrail_records import (
    Record,
    build_code_upload,
    build_function_update,
    build_group_update,
    build_record,
    build_role_session,
    build_service_update,
)

Step = tuple[timedelta, Callable[[], object]]
"""The time since the start of the month, and what happens then."""


def to_time(day: int, hour: int = 0, minute: int = 0) -> timedelta:
    """Return the time since the start of the month. The first day is 1."""
    return timedelta(days=day - 1, hours=hour, minutes=minute)


DAYS = range(1, 31)
TOOLS = ("FunctionReleases", "ServiceReleases", "NightScheduler", "WeekendBatch", "KeyWriter")
"""The role of each tool."""
ATTACKER = "LegacyAdmin"
INTRUDER = "ForgottenVendor"
INCIDENT = to_time(9, 14, 5)
ATTACK = to_time(12, 3, 25)
OUTAGE = to_time(16, 13)
INTRUSION = to_time(23, 22, 20)
KEY_PREFIX = "Zq81xKt4planted"

_WEEKDAYS = [day for day in DAYS if 0 < day % 7 < 6]
_ENGINEER = "aws-reserved/sso.amazonaws.com/AWSReservedSSO_OnCall_0123456789abcdef"
_SECRET = f"arn:aws:secretsmanager:{REGION}:{ACCOUNT}:secret:billing-AbCdEf"
_DEPLOYED_STACKS = ("Api", "Cart", "Catalog", "Checkout", "Staging", "Web")
_ASSET = b"the template's code"
_UNAVAILABLE = ("Describe", "GetFunction", "GetQueueAttributes", "GetRole", "LookupEvents")
"""The reads that fail during the outage. Driftwarden's own buckets, queues and topics keep working."""


def hash_code(code: bytes) -> str:
    return b64encode(hashlib.sha256(code).digest()).decode()


def _build_function(name: str, **variables: str) -> Resource:
    properties = {
        "Code": {"S3Bucket": "assets", "S3Key": f"{name}.zip"},
        "MemorySize": 256,
        "Environment": {"Variables": {"STAGE": "live", **variables}},
    }
    return "AWS::Lambda::Function", name, properties


def _build_templates() -> dict[str, dict[str, Resource]]:
    rule = {"Name": "staging-sync", "ScheduleExpression": "rate(5 minutes)", "State": "ENABLED"}
    templates: dict[str, dict[str, Resource]] = {
        "Api": {"Function": _build_function("api"), "Role": build_role("api-role")},
        "Billing": {
            "Function": _build_function("billing", PARTNER_API_KEY="placeholder"),
            "Secret": ("AWS::SecretsManager::Secret", _SECRET, {"Name": "billing"}),
        },
        "Cart": {"Service": build_service("cart")},
        "Catalog": {},
        "Checkout": {"Function": _build_function("checkout", GIT_SHA="initial")},
        "Identity": {"Role": build_role("support")},
        "Network": {"Group": build_security_group("sg-0123abcd")},
        "Orders": {"Service": build_service("orders")},
        "Reports": {"Function": _build_function("reports")},
        "Search": {"Function": _build_function("search")},
        "Staging": {
            "Service": build_service("staging"),
            "Workers": build_scaling_group("staging-workers"),
            "Rule": ("AWS::Events::Rule", "staging-sync", rule),
        },
        "Web": {},
    }
    for name in _DEPLOYED_STACKS:
        templates[name]["Queue"] = build_queue(f"{name}-jobs")
    return templates


class PipelineAccount(MemoryAccount):
    """Twelve stacks.

    Attributes:
        on_write: Receives the CloudTrail record of each write, without its `eventTime`.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        super().__init__(monkeypatch)
        monkeypatch.setattr("driftwarden.aws.clients.Clients.assume_role", lambda own, *_, **__: own)
        self.on_write: Callable[[Record], None] = lambda _: None
        self._is_available = True
        self._created_at = datetime.now(UTC)
        self._templates = _build_templates()
        for name, resources in self._templates.items():
            self.deploy(name, **resources)
        for function in self._select("Lambda::Function").values():
            function["CodeSha256"] = hash_code(_ASSET)
            function["LastModified"] = self._created_at.isoformat()

    def plan_month(self) -> list[Step]:
        """Return everything that happens in the account, in no particular order."""
        return [*self._plan_deploys(), *self._plan_tools(), *self._plan_trouble()]

    def _plan_deploys(self) -> Iterator[Step]:
        """Of 42 deploys, two roll back, and the rollback of a third fails for five hours."""
        for number in range(42):
            start = to_time(_WEEKDAYS[number // 2], 10 + number % 2 * 4, number * 13 % 60)
            end = start + timedelta(minutes=6)
            stack = _DEPLOYED_STACKS[number % len(_DEPLOYED_STACKS)]
            yield start, partial(self._deploy_timeout, stack, 1, "UPDATE_IN_PROGRESS")
            if number == 17:
                yield end, partial(self._deploy_timeout, stack, -1, "UPDATE_ROLLBACK_FAILED")
                yield (
                    end + timedelta(hours=5),
                    partial(self.api.stacks[stack].set_status, "UPDATE_ROLLBACK_COMPLETE"),
                )
            elif number in (7, 27):
                yield end, partial(self._deploy_timeout, stack, -1, "UPDATE_ROLLBACK_COMPLETE")
            else:
                yield end, partial(self.api.stacks[stack].set_status, "UPDATE_COMPLETE")

    def _plan_tools(self) -> Iterator[Step]:
        """Each of the 22 weekdays has four releases. Some come minutes before a run, at half past."""
        for day in _WEEKDAYS:
            minute = day * 17 % 60
            yield to_time(day, 10, minute), partial(self._release_function, "checkout", day)
            yield to_time(day, 11, minute), partial(self._release_service, "ServiceReleases", "cart", day + 1)
            yield to_time(day, 14, minute), partial(self._release_function, "search", day)
            yield (
                to_time(day, 16, minute),
                partial(self._release_service, "ServiceReleases", "orders", day + 1),
            )
            yield to_time(day, 7), partial(self._schedule, 2, "EnableRule", "ENABLED")
            yield to_time(day, 19), partial(self._schedule, 0, "DisableRule", "DISABLED")
        for saturday in DAYS[5::7]:
            yield to_time(saturday, 1), partial(self._set_memory, "WeekendBatch", "reports", 2048)
            yield to_time(saturday + 2, 5), partial(self._set_memory, "WeekendBatch", "reports", 256)
            yield to_time(saturday + 1, 4), self._rotate_secret
        for day in (5, 20):
            key = f"{KEY_PREFIX}{day}"
            yield to_time(day, 2), partial(self._set_variables, "KeyWriter", "billing", PARTNER_API_KEY=key)

    def _plan_trouble(self) -> Iterator[Step]:
        yield INCIDENT, partial(self._set_memory, _ENGINEER, "api", 1024)
        yield INCIDENT + timedelta(minutes=20), partial(self._set_variables, _ENGINEER, "api", STAGE="safe")
        yield INCIDENT + timedelta(minutes=70), partial(self._change_access, "AttachRolePolicy")
        undone = INCIDENT + timedelta(days=2)
        yield undone, partial(self._set_memory, _ENGINEER, "api", 256)
        yield undone, partial(self._set_variables, _ENGINEER, "api", STAGE="live")
        yield undone, partial(self._change_access, "DetachRolePolicy")
        yield OUTAGE, self._start_outage
        yield OUTAGE + timedelta(hours=2), self._end_outage
        yield ATTACK, partial(self._set_trust, ATTACKER, {"AWS": "*"})
        yield ATTACK, partial(self._change_port, ATTACKER, "AuthorizeSecurityGroupIngress")
        contained = ATTACK + timedelta(hours=3)
        yield contained, partial(self._set_trust, _ENGINEER, {"Service": "lambda.amazonaws.com"})
        yield contained, partial(self._change_port, _ENGINEER, "RevokeSecurityGroupIngress")
        yield INTRUSION, partial(self._upload_code, INTRUDER, "checkout", b"a backdoor")
        yield INTRUSION, partial(self._release_service, INTRUDER, "cart", 666)

    def _log(self, role: str, record: Record, **identity: str) -> None:
        session = build_role_session(role, ACCOUNT, session=f"job-{self._requests}")
        self.on_write({**record, "userIdentity": session | identity, "recipientAccountId": ACCOUNT})

    def _deploy_timeout(self, name: str, increase: int, status: str) -> None:
        """Update a stack's queue. CloudFormation does not touch its other resources."""
        _, url, declared = self._templates[name]["Queue"]
        declared["VisibilityTimeout"] += increase
        self.resources[url].update(declared)
        rows = self.api.stacks[name].rows
        stack = self.api.deploy(name, self._templates[name])
        stack.rows = rows | {"Queue": stack.rows["Queue"]}
        stack.set_status(status)
        request = {"queueUrl": url, "attributes": {"VisibilityTimeout": str(declared["VisibilityTimeout"])}}
        record = build_record("sqs", "SetQueueAttributes", request)
        self._log("Deployments", record, invokedBy="cloudformation.amazonaws.com")

    def _release_function(self, name: str, day: int) -> None:
        code = f"{name} of day {day}".encode()
        self._upload_code("FunctionReleases", name, code)
        self._set_variables("FunctionReleases", name, GIT_SHA=hashlib.sha256(code).hexdigest()[:40])

    def _upload_code(self, role: str, name: str, code: bytes) -> None:
        self.resources[name]["CodeSha256"] = hash_code(code)
        self._log_function(role, name, build_code_upload(name, hash_code(code)))

    def _set_variables(self, role: str, name: str, **variables: str) -> None:
        self.resources[name]["Environment"]["Variables"].update(variables)
        self._log_function(role, name, build_function_update(name))

    def _set_memory(self, role: str, name: str, size: int) -> None:
        self.resources[name]["MemorySize"] = size
        self._log_function(role, name, build_function_update(name, memorySize=size))

    def _log_function(self, role: str, name: str, record: Record) -> None:
        live = self.resources[name]
        live["LastModified"] = datetime.now(UTC).isoformat()
        record["responseElements"] |= {
            "functionName": name,
            "functionArn": f"arn:aws:lambda:{REGION}:{ACCOUNT}:function:{name}",
            "codeSha256": live["CodeSha256"],
            "memorySize": live["MemorySize"],
            "lastModified": live["LastModified"],
        }
        self._log(role, record)

    def _release_service(self, role: str, name: str, revision: int) -> None:
        arn = build_task_definition(name, revision)
        self.resources[get_service_arn(name)]["TaskDefinition"] = arn
        registered = {"taskDefinition": {"taskDefinitionArn": arn, "family": name, "revision": revision}}
        self._log(role, build_record("ecs", "RegisterTaskDefinition", {"family": name}, registered))
        self._log_service(role, name, taskDefinition=f"{name}:{revision}")

    def _log_service(self, role: str, name: str, **request: Any) -> None:
        live = self.resources[get_service_arn(name)]
        service = {
            "serviceArn": get_service_arn(name),
            "serviceName": name,
            "desiredCount": live["DesiredCount"],
            "taskDefinition": live["TaskDefinition"],
        }
        self._log(role, build_service_update(name, **request) | {"responseElements": {"service": service}})

    def _schedule(self, size: int, operation: str, state: str) -> None:
        self.get("Staging", "Service")["DesiredCount"] = size
        self._log_service("NightScheduler", "staging", desiredCount=size)
        self.get("Staging", "Workers").update(MinSize=size, DesiredCapacity=size)
        self._log("NightScheduler", build_group_update("staging-workers", minSize=size, desiredCapacity=size))
        self.get("Staging", "Rule")["State"] = state
        self._log("NightScheduler", build_record("events", operation, {"name": "staging-sync"}))

    def _rotate_secret(self) -> None:
        self.resources[_SECRET]["LastRotatedDate"] = datetime.now(UTC)
        for operation in ("PutSecretValue", "UpdateSecretVersionStage"):
            self._log("SecretRotation", build_record("secretsmanager", operation, {"secretId": _SECRET}))

    def _change_access(self, operation: str) -> None:
        policy = "arn:aws:iam::aws:policy/AmazonS3FullAccess"
        attached = self.get("Api", "Role").setdefault("ManagedPolicyArns", [])
        if operation == "AttachRolePolicy":
            attached.append(policy)
        else:
            attached.remove(policy)
        self._log(_ENGINEER, build_record("iam", operation, {"roleName": "api-role", "policyArn": policy}))

    def _set_trust(self, role: str, principal: dict[str, str]) -> None:
        policy = build_policy(Principal=principal, Action="sts:AssumeRole")
        self.get("Identity", "Role")["AssumeRolePolicyDocument"] = policy
        request = {"roleName": "support", "policyDocument": json.dumps(policy)}
        self._log(role, build_record("iam", "UpdateAssumeRolePolicy", request))

    def _change_port(self, role: str, operation: str) -> None:
        rules = self.get("Network", "Group")["SecurityGroupIngress"]
        if operation == "AuthorizeSecurityGroupIngress":
            rules.append({"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0"})
        else:
            rules.pop()
        ranges = {"items": [{"cidrIp": "0.0.0.0/0"}]}
        rule = {"ipProtocol": "tcp", "fromPort": 22, "toPort": 22, "ipRanges": ranges}
        request = {"groupId": "sg-0123abcd", "ipPermissions": {"items": [rule]}}
        self._log(role, build_record("ec2", operation, request, {"_return": True}))

    def _start_outage(self) -> None:
        self._is_available = False
        self.api.errors = dict.fromkeys(("ListStacks", "DescribeStacks"), "ServiceUnavailable")

    def _end_outage(self) -> None:
        self._is_available = True
        self.api.errors = {}

    def _call_s3(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        if request["Bucket"] != "assets":
            return super()._call_s3(operation, request)
        body = StreamingBody(io.BytesIO(_ASSET), len(_ASSET))
        return {"Body": body, "ContentLength": len(_ASSET), "LastModified": self._created_at}

    def _read(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        if not self._is_available and operation.startswith(_UNAVAILABLE):
            raise build_client_error("ServiceUnavailable", operation, status=503)
        if operation == "DescribeRule":
            arn = f"arn:aws:events:{REGION}:{ACCOUNT}:rule/{request['Name']}"
            return {"Arn": arn, **self.resources[request["Name"]]}
        if operation == "DescribeSecret":
            return {"ARN": _SECRET, **self.resources[_SECRET]}
        return super()._read(operation, request)
