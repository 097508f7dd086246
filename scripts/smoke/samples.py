"""Creates and edits the sample stacks. Also creates the queue and roles that the test uses."""

import io
import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Final
from zipfile import ZipFile

from botocore.exceptions import ClientError

from driftwarden.aws.clients import Clients
from driftwarden.core.arns import parse_arn
from driftwarden.core.errors import DriftwardenError, RoleNotAssumed
from driftwarden.core.model import ResourceState
from scripts.demo.walkthrough import Inbox
from scripts.polling import poll, retry
from scripts.smoke.sample_types import SampleType
from scripts.smoke.stacks import Stack

UPDATED_RETENTION: Final = "3"
_TEMPLATES: Final = Path(__file__).with_name("templates")
_IAM_SECONDS: Final = 120
"""IAM needs some time until a new role and its policy take effect."""


@dataclass(frozen=True, slots=True)
class Edit:
    """An edit of a sample. `is_restored` reads whether the resource has its earlier value."""

    resource: ResourceState
    time: datetime
    is_restored: Callable[[], bool]


@dataclass(frozen=True, slots=True)
class Sample:
    """The stack of `templates/sample.yaml`."""

    stack: Stack

    def create(self) -> None:
        self.stack.create({"RetentionDays": "1"}, TemplateBody=read_template("sample"))

    def update(self) -> None:
        """Change the retention of the resource `Log`."""
        self.stack.update({"RetentionDays": UPDATED_RETENTION}, TemplateBody=read_template("sample"))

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


def create_network(stack: Stack) -> None:
    """Create the stack of `templates/network.yaml`."""
    stack.create({}, TemplateBody=read_template("network"))


def edit_resource(stack: Stack, sample: SampleType, seconds: float) -> Edit:
    """Make a type's edit, and wait until a read shows it.

    Raises:
        DriftwardenError: No read showed it within `seconds`, so that none could confirm a revert.
    """
    ids = stack.fetch_physical_ids()
    client = stack.clients.retrying_client(sample.service)
    deployed = sample.read(client, ids)
    sample.edit(client, ids)
    resource = ResourceState(
        logical_id=sample.logical_id,
        resource_type=sample.name,
        physical_id=ids[sample.logical_id],
        properties={},
    )

    def is_restored() -> bool:
        # For example, IAM can name a new policy version before it returns it.
        return retry(lambda: sample.read(client, ids), ClientError, seconds) == deployed

    edit = Edit(resource, datetime.now(UTC), is_restored)
    if not poll(lambda: not is_restored(), seconds):
        raise DriftwardenError(f"The value is unchanged after {seconds:.0f} s.")
    return edit


def import_log_group(stack: Stack) -> None:
    """Create a log group, and a stack that imports it as `Log`. Both have the same name."""
    stack.clients.retrying_client("logs").create_log_group(logGroupName=stack.name)
    kind = "AWS::Logs::LogGroup"
    identifier = {"LogGroupName": stack.name}
    template = {"Resources": {"Log": {"Type": kind, "DeletionPolicy": "Delete", "Properties": identifier}}}
    resource = {"ResourceType": kind, "LogicalResourceId": "Log", "ResourceIdentifier": identifier}
    stack.create_by_import(json.dumps(template), [resource])


def create_access(stack: Stack, outputs: Mapping[str, str], function_name: str) -> Inbox:
    """Create the stack of `templates/access.yaml` from a deployment's outputs, and return its queue."""
    topics = ("AlertsTopicArn", "AlarmsTopicArn", "ApprovalsTopicArn")
    policies = ("ViewerPolicyArn", "ResponderPolicyArn", "RequesterPolicyArn", "ApproverPolicyArn")
    parameters = {name: outputs[name] for name in (*topics, *policies)} | {"FunctionName": function_name}
    callers = ",".join(list_principal_arns(stack.clients.caller_arn))
    stack.create(parameters | {"CallerArns": callers}, TemplateBody=read_template("access"))
    return open_inbox(stack, "Inbox")


def open_inbox(stack: Stack, logical_id: str) -> Inbox:
    """Return a queue of the stack of `templates/access.yaml`."""
    return Inbox(stack.clients.retrying_client("sqs"), stack.fetch_physical_ids()[logical_id])


def assume_new_role(clients: Clients, name: str) -> Clients:
    """Return the clients of a role that was just created. Raises RoleNotAssumed."""
    partition = parse_arn(clients.caller_arn).partition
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


def read_template(name: str) -> str:
    """Return the text of a YAML file in `templates/`."""
    return (_TEMPLATES / f"{name}.yaml").read_text(encoding="utf-8")
