"""Creates and edits the sample stacks. Also creates the queue and roles that the test uses."""

from __future__ import annotations

import io
import json
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final
from zipfile import ZipFile

from botocore.exceptions import ClientError

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import DriftwardenError, RoleNotAssumed
from driftwarden.core.model import ResourceState
from scripts.demo.walkthrough import Inbox
from scripts.polling import poll, retry
from scripts.smoke.stacks import Stack

DEPLOYED_DELAY: Final = "5"
DEPLOYED_PATTERN: Final = "ERROR"
UPDATED_RETENTION: Final = "3"
_TEMPLATES: Final = Path(__file__).with_name("templates")
_IAM_SECONDS: Final = 120
"""IAM needs some time until a new role and its policy take effect."""
_FILTER_TYPE: Final = "AWS::Logs::MetricFilter"


@dataclass(frozen=True, slots=True)
class Edit:
    """A write to a resource. `operation` is its name in CloudTrail."""

    resource: ResourceState
    operation: str
    time: datetime


@dataclass(frozen=True, slots=True)
class Sample:
    """The stack of `templates/sample.yaml`. Its values are read without Driftwarden's readers."""

    stack: Stack

    def create(self) -> None:
        self.stack.create({"RetentionDays": "1"}, TemplateBody=_read_template("sample"))

    def update(self) -> None:
        """Change the retention of the resource `Log`."""
        self.stack.update({"RetentionDays": UPDATED_RETENTION}, TemplateBody=_read_template("sample"))

    def edit_queue(self) -> Edit:
        url = self._get_queue_url()
        self._get_client("sqs").set_queue_attributes(QueueUrl=url, Attributes={"DelaySeconds": "10"})
        return _build_edit("Queue", "AWS::SQS::Queue", url, "SetQueueAttributes")

    def edit_role(self) -> Edit:
        self._get_client("iam").update_role(RoleName=self.stack.name, Description="Edited by the smoke test")
        return _build_edit("Role", "AWS::IAM::Role", self.stack.name, "UpdateRole")

    def edit_filter(self) -> None:
        """Change the filter's pattern through Cloud Control, which shows that an administrator can."""
        client = self._get_client("cloudcontrol")
        patch = json.dumps([{"op": "replace", "path": "/FilterPattern", "value": "WARNING"}])
        token = client.update_resource(**self._filter, PatchDocument=patch)["ProgressEvent"]["RequestToken"]

        def read_event() -> Any:
            return client.get_resource_request_status(RequestToken=token)["ProgressEvent"]

        poll(lambda: read_event()["OperationStatus"] not in ("PENDING", "IN_PROGRESS"), 300)
        event = read_event()
        if event["OperationStatus"] != "SUCCESS":
            raise DriftwardenError(f"The edit is {event['OperationStatus']}: {event.get('StatusMessage')}")

    def upload_code(self, role: str) -> str:
        """Replace the function's code as the named role, and return the new `CodeSha256`."""
        archive = io.BytesIO()
        with ZipFile(archive, "w") as files:
            files.writestr("index.py", "def handler(event, context): return 2")
        client = assume_new_role(self.stack.clients, role).retrying_client("lambda")
        response = retry(
            lambda: client.update_function_code(FunctionName=self.stack.name, ZipFile=archive.getvalue()),
            ClientError,
            _IAM_SECONDS,
        )
        return response["CodeSha256"]

    def read_delay(self) -> str:
        response = self._get_client("sqs").get_queue_attributes(
            QueueUrl=self._get_queue_url(), AttributeNames=["DelaySeconds"]
        )
        return str(response["Attributes"]["DelaySeconds"])

    def read_pattern(self) -> str:
        response = self._get_client("cloudcontrol").get_resource(**self._filter)
        return str(json.loads(response["ResourceDescription"]["Properties"]).get("FilterPattern"))

    @property
    def _filter(self) -> dict[str, str]:
        return {"TypeName": _FILTER_TYPE, "Identifier": f"{self.stack.name}|sample"}

    def _get_queue_url(self) -> str:
        return str(self._get_client("sqs").get_queue_url(QueueName=self.stack.name)["QueueUrl"])

    def _get_client(self, service: str) -> Any:
        return self.stack.clients.retrying_client(service)


def import_log_group(stack: Stack) -> None:
    """Create a log group, and a stack that imports it as `Log`. Both have the same name."""
    stack.clients.retrying_client("logs").create_log_group(logGroupName=stack.name)
    kind = "AWS::Logs::LogGroup"
    identifier = {"LogGroupName": stack.name}
    template = {"Resources": {"Log": {"Type": kind, "DeletionPolicy": "Delete", "Properties": identifier}}}
    resource = {"ResourceType": kind, "LogicalResourceId": "Log", "ResourceIdentifier": identifier}
    stack.create_by_import(json.dumps(template), [resource])


def create_access(stack: Stack, outputs: Mapping[str, str]) -> Inbox:
    """Create the stack of `templates/access.yaml` from a deployment's outputs, and return its queue."""
    names = ("AlertsTopicArn", "AlarmsTopicArn", "RequesterPolicyArn", "ApproverPolicyArn")
    parameters = {name: outputs[name] for name in names}
    callers = ",".join(list_principal_arns(stack.clients.caller_arn))
    stack.create(parameters | {"CallerArns": callers}, TemplateBody=_read_template("access"))
    ids = {row["LogicalResourceId"]: row["PhysicalResourceId"] for row in stack.list_resources()}
    return Inbox(stack.clients.retrying_client("sqs"), ids["Inbox"])


def assume_new_role(clients: Clients, name: str) -> Clients:
    """Return the clients of a role that was just created. Raises RoleNotAssumed."""
    partition = clients.caller_arn.split(":")[1]
    session = clients.assume_role(f"arn:{partition}:iam::{clients.account_id}:role/{name}")
    retry(lambda: session.caller_arn, RoleNotAssumed, _IAM_SECONDS)
    return session


def list_principal_arns(caller_arn: str) -> list[str]:
    """Return patterns for `aws:PrincipalArn`. It has a role's path, which the ARN of a session omits."""
    start, separator, session = caller_arn.partition(":assumed-role/")
    if not separator:
        return [caller_arn]
    prefix = start.replace(":sts:", ":iam:")
    role = session.partition("/")[0]
    # A comma in a name would split the list.
    return [f"{prefix}:role/{path}{role.replace(',', '?')}" for path in ("", "*/")]


def _read_template(name: str) -> str:
    return (_TEMPLATES / f"{name}.yaml").read_text(encoding="utf-8")


def _build_edit(logical_id: str, resource_type: str, physical_id: str, operation: str) -> Edit:
    resource = ResourceState(
        logical_id=logical_id, resource_type=resource_type, physical_id=physical_id, properties={}
    )
    return Edit(resource, operation, datetime.now(UTC))
