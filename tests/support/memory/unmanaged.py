"""An in-memory account in which people and tools create resources outside its stack."""

import json
from datetime import UTC, datetime
from typing import Any

import pytest

from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.findings.model.history import FindingHistory
from driftwarden.storage.keys import build_history_key
from tests.support.memory.cloudtrail_fleet import CloudTrailFleet
from tests.support.memory.memory_aws import ACCOUNT, MANAGED, build_client_error
from tests.support.memory.memory_fleet import Alert
from tests.support.memory.tool_estate import REGION, MemoryAccount, Resource, build_queue, build_role
from tests.support.notifications.pager import URGENT_TOPIC
from tests.support.scan.cloudtrail_records import Record, build_record, build_role_session

PLACEHOLDER = StackId.for_unmanaged(ACCOUNT, REGION)
MALLORY = {"type": "IAMUser", "arn": f"arn:aws:iam::{ACCOUNT}:user/mallory", "userName": "mallory"}
TERRAFORM = build_role_session("Terraform", ACCOUNT)
CLOUDFORMATION = build_role_session("Deploy", ACCOUNT) | {"invokedBy": "cloudformation.amazonaws.com"}


class CreationAccount(MemoryAccount):
    """Also has IAM users, and knows when an IAM resource is gone. `operations` lists the requests."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        super().__init__(monkeypatch)
        self.operations: list[str] = []

    def call(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        self.operations.append(operation)
        return super().call(operation, request)

    def add(self, resource: Resource) -> None:
        resource_type, physical_id, properties = resource
        self.resources[physical_id] = dict(properties)
        self._types[physical_id] = resource_type

    def _read(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        name = request.get("UserName") or request.get("RoleName")
        if operation == "GetLoginProfile" or (name and name not in self.resources):
            raise build_client_error("NoSuchEntity")
        if operation == "GetResource" and request["Identifier"] not in self.resources:
            raise build_client_error("ResourceNotFoundException")
        if operation == "DescribeSecurityGroups" and "GroupNames" in request:
            groups = self._select("EC2::SecurityGroup")
            ids = [key for key, live in groups.items() if live.get("GroupName") in request["GroupNames"]]
            if not ids:
                raise build_client_error("InvalidGroup.NotFound")
            return super()._read(operation, {"GroupIds": ids})
        if operation == "ListRegions":
            return {"Regions": [{"RegionName": REGION}, {"RegionName": "eu-west-1"}]}
        if operation == "ListUsers":
            users = self._select("IAM::User").items()
            return {"Users": [{"UserName": key, "UserId": live.get("UserId", "")} for key, live in users]}
        if operation == "GetUser":
            return {"User": {"UserName": name, "Arn": f"arn:aws:iam::{ACCOUNT}:user/{name}"}}
        if operation == "ListAttachedUserPolicies":
            return super()._read("ListAttachedRolePolicies", {"RoleName": name})
        return super()._read(operation, request)


class CreationFleet(CloudTrailFleet):
    """An hourly fleet with a pager, after its first run over the stack Shop."""

    account: CreationAccount

    def __init__(self, monkeypatch: pytest.MonkeyPatch, **table: Any) -> None:
        super().__init__(CreationAccount(monkeypatch), monkeypatch, has_events=False)
        self.table |= table
        self.fields["connections"]["urgentTopicArn"] = URGENT_TOPIC
        self.account.deploy("Shop", Orders=build_queue("orders"))
        self.run_hours(1)

    def run_hours(self, hours: int = 2) -> list[Alert]:
        """Run on the schedule. A creation is rated in the second run."""
        return [alert for _ in range(hours) for alert in self.run(is_scheduled=True)]

    def log(self, caller: Record, call: str, request: Record, response: Record | None = None) -> None:
        """Log a call such as `iam:CreateUser`."""
        service, name = call.split(":")
        self.log_write(build_record(service, name, request, response) | {"userIdentity": caller})

    def create_queue(self, name: str, caller: Record = MALLORY) -> Resource:
        queue = build_queue(name)
        self.account.add(queue)
        self.log(caller, "sqs:CreateQueue", {"queueName": name}, {"queueUrl": queue[1]})
        return queue

    def create_role(self, name: str, caller: Record = MALLORY, trust: Record | None = None) -> Resource:
        role = build_role(name, trust)
        self.account.add(role)
        request = {
            "roleName": name,
            "assumeRolePolicyDocument": json.dumps(role[2]["AssumeRolePolicyDocument"]),
        }
        self.log(caller, "iam:CreateRole", request, {"role": {"roleName": name}})
        return role

    def create_admin_role(self, name: str, caller: Record = MALLORY) -> Resource:
        resource_type, _, _ = self.create_role(name, caller)
        self.attach_admin("Role", name, caller)
        return resource_type, name, self.account.resources[name]

    def create_admin_user(self, name: str) -> None:
        user_id = f"AIDA{name.upper()}"
        self.account.add(("AWS::IAM::User", name, {"UserId": user_id}))
        self.log(
            MALLORY, "iam:CreateUser", {"userName": name}, {"user": {"userName": name, "userId": user_id}}
        )
        self.attach_admin("User", name)
        self.log(MALLORY, "iam:CreateAccessKey", {"userName": name})

    def attach_admin(self, kind: str, name: str, caller: Record = MALLORY) -> None:
        self.account.resources[name]["ManagedPolicyArns"] = [MANAGED["Admin"]]
        request = {f"{kind.lower()}Name": name, "policyArn": MANAGED["Admin"]}
        self.log(caller, f"iam:Attach{kind}Policy", request)

    def deploy_with_cdkd(self, stack: str, **resources: Resource) -> None:
        rows = {
            name: {"resourceType": resource_type, "physicalId": physical_id, "properties": properties}
            for name, (resource_type, physical_id, properties) in resources.items()
        }
        state = {"version": 8, "stackName": stack, "region": REGION, "resources": rows, "outputs": {}}
        state["lastModified"] = int(datetime.now(UTC).timestamp() * 1000)
        self.account.objects[f"cdkd/{stack}/{REGION}/state.json"] = json.dumps(state).encode()

    @property
    def history(self) -> FindingHistory:
        """That of the placeholder stack."""
        if body := self.account.objects.get(build_history_key(PLACEHOLDER)):
            return FindingHistory.parse(body)
        return FindingHistory(stack=PLACEHOLDER.name, region=REGION, source=SourceKind.CDKD)

    @property
    def levels(self) -> dict[str, str]:
        """The severity of each resource with an open finding."""
        return {finding.logical_id: finding.level for finding in self.history.open_findings}

    def get_id(self, logical_id: str) -> str:
        history = self.history
        return next(history.get_id(item) for item in history.open_findings if item.logical_id == logical_id)
