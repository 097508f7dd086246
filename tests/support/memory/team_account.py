"""A product team's in-memory account, and what happens in it in each hour of a month."""

from collections.abc import Callable
from typing import Any

import pytest

from tests.support.cloudformation.fake import FakeCloudFormation
from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.memory.tool_estate import (
    REGION,
    MemoryAccount,
    Resource,
    build_log_group,
    build_queue,
    build_role,
    build_security_group,
)
from tests.support.scan.cloudtrail_records import Record, build_record, build_role_session


def to_hour(day: int, hour: int) -> int:
    """Return the hours since the start of the month. The first day is 1."""
    return (day - 1) * 24 + hour


HOURS = range(to_hour(31, 0))
LASTING_STACKS = ("Api", "Billing", "Catalog", "Network", "Reports", "Web", "Worker")
TAG, NEW_REGION = "CostCenter", "eu-south-2"
HOTFIX_POLICY = "arn:aws:iam::aws:policy/AmazonS3FullAccess"
FIRST_TAGGING, HOTFIX, HOTFIX_END = to_hour(3, 2), to_hour(8, 15), to_hour(15, 11)
READ_DENIED, THROTTLED, REGION_ENABLED = to_hour(12, 10), to_hour(18, 14), to_hour(22, 11)

_WORKING_HOURS = [to_hour(day, hour) for day in range(1, 31) if 0 < day % 7 < 6 for hour in range(9, 18)]
_LIFETIMES = (3, 26, 6, 48, 20, 4, 72, 30)
_PREVIEW_STARTS = [_WORKING_HOURS[number * (len(_WORKING_HOURS) - 18) // 48] for number in range(48)]
PREVIEWS = {
    f"Preview-{number}": range(start, start + _LIFETIMES[number % len(_LIFETIMES)])
    for number, start in enumerate(_PREVIEW_STARTS)
}
"""The hours in which each preview stack exists."""
DEPLOYS = {
    _WORKING_HOURS[number * len(_WORKING_HOURS) // 131]: LASTING_STACKS[number % len(LASTING_STACKS)]
    for number in range(131)
}
"""The stack that is updated in each hour."""
_FAILED_DEPLOY = to_hour(10, 17)
_DENIAL_CODE = "UnauthorizedOperation"
_THROTTLED_OPERATIONS = ("Role", "Function", "LookupEvents")
"""Parts of the names of the IAM, Lambda and CloudTrail operations that a run uses."""


class TeamAccount(MemoryAccount):
    """Seven lasting stacks, and the preview stacks of the current hour.

    Attributes:
        first_denial: The hour in which a scan's report first had the denied read.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        super().__init__(monkeypatch)
        monkeypatch.setattr("driftwarden.aws.clients.Clients.assume_role", lambda own, *_, **__: own)
        denied_region = FakeCloudFormation(monkeypatch, NEW_REGION, is_regional=True)
        denied_region.errors = dict.fromkeys(("ListStacks", "DescribeStacks"), "AccessDenied")
        self.first_denial: int | None = None
        self._hour = -1
        self._templates: dict[str, dict[str, Resource]] = {}
        self._timeout_before_failure = 0
        for name in LASTING_STACKS:
            self._create_stack(name)

    def advance(self, hour: int, log_write: Callable[[Record], None]) -> dict[str, str]:
        """Make the changes of an hour, and return an operation of each service that a person wrote to."""
        self._hour = hour
        self._run_pipelines()
        # A deploy's writes are left out. They would only add scans of the unchanged queues of other stacks.
        writes = {}
        if hour >= FIRST_TAGGING and hour % 24 == FIRST_TAGGING % 24:
            self._tag_queues(log_write)
        if hour in (HOTFIX, HOTFIX_END):
            self.get("Api", "Role")["ManagedPolicyArns"] = [HOTFIX_POLICY] if hour == HOTFIX else []
            self.get("Api", "Function")["MemorySize"] = 1024 if hour == HOTFIX else 256
            writes["iam"] = "AttachRolePolicy" if hour == HOTFIX else "DetachRolePolicy"
            writes["lambda"] = "UpdateFunctionConfiguration20150331v2"
        return writes

    def call(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        is_report = operation == "PutObject" and request["Key"].startswith("reports/")
        if is_report and _DENIAL_CODE.encode() in request["Body"]:
            self.first_denial = self.first_denial or self._hour
        return super().call(operation, request)

    def _run_pipelines(self) -> None:
        for name, hours in PREVIEWS.items():
            if self._hour == hours.start:
                self._create_stack(name)
            elif self._hour == hours.stop:
                self._delete_stack(name)
        if self._hour == _FAILED_DEPLOY:
            name = DEPLOYS[_FAILED_DEPLOY]
            self._timeout_before_failure = self.get(name, "Queue")["VisibilityTimeout"]
            self._update_stack(name, self._hour, "UPDATE_IN_PROGRESS")
        elif self._hour == _FAILED_DEPLOY + 1:
            name = DEPLOYS[_FAILED_DEPLOY]
            self._update_stack(name, self._timeout_before_failure, "UPDATE_ROLLBACK_COMPLETE")
        elif self._hour in DEPLOYS:
            self._update_stack(DEPLOYS[self._hour], self._hour, "UPDATE_COMPLETE")

    def _create_stack(self, name: str) -> None:
        resources = {"Queue": build_queue(name), "Logs": build_log_group(f"/team/{name}")}
        if name == "Network":
            resources["Group"] = build_security_group("sg-1")
        if name in ("Api", "Worker"):
            code = {"S3Bucket": "assets", "S3Key": f"{name}.zip"}
            self.denied.add(code["S3Key"])
            resources["Role"] = build_role(f"{name}-role")
            resources["Function"] = ("AWS::Lambda::Function", name, {"Code": code, "MemorySize": 256})
        self._templates[name] = resources
        self.deploy(name, **resources)

    def _update_stack(self, name: str, timeout: int, status: str) -> None:
        """Deploy the queue's visibility timeout. CloudFormation leaves the other live values as they are."""
        template = self._templates[name]
        template["Queue"][2]["VisibilityTimeout"] = self.get(name, "Queue")["VisibilityTimeout"] = timeout
        self.api.deploy(name, template).set_status(status)

    def _delete_stack(self, name: str) -> None:
        del self.api.stacks[name]
        for _, physical_id, _ in self._templates.pop(name).values():
            del self.resources[physical_id]

    def _tag_queues(self, log_write: Callable[[Record], None]) -> None:
        for url, live in self._select("SQS::Queue").items():
            if "tags" not in live:
                live["tags"] = {TAG: "unassigned"}
                record = build_record("sqs", "TagQueue", {"queueUrl": url, "tags": live["tags"]})
                log_write(record | {"userIdentity": build_role_session("Tagger", ACCOUNT)})

    def _read(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        is_affected = operation != "AssumeRole" and any(part in operation for part in _THROTTLED_OPERATIONS)
        if self._hour == THROTTLED and is_affected:
            raise build_client_error("Throttling", operation, message="Rate exceeded")
        if self._hour >= READ_DENIED and operation == "DescribeSecurityGroups":
            message = "Not authorized, with an explicit deny in a service control policy"
            raise build_client_error(_DENIAL_CODE, operation, message=message)
        if operation == "DescribeRegions":
            names = [REGION, NEW_REGION] if self._hour >= REGION_ENABLED else [REGION]
            return {"Regions": [{"RegionName": name} for name in names]}
        return super()._read(operation, request)
