"""Asks AWS the questions that need no deployment, such as whether a stack event masks a NoEcho value."""

import json
import secrets
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import partial
from typing import Any, Final, cast

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import DriftwardenError
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.scan.sources import open_source
from driftwarden.state.cloudformation.source import CloudFormationSource
from driftwarden.state.template.resolver import TemplateResolver
from scripts.polling import poll
from scripts.smoke.checks import templates, workflows
from scripts.smoke.results import Result
from scripts.smoke.samples import read_template
from scripts.smoke.stacks import Stack
from scripts.smoke.steps import step

_NESTED_KEY: Final = "nested.yaml"
_WAIT_SECONDS: Final = 300


@dataclass(slots=True)
class Probe:
    """The stack of `templates/probe.yaml`, which the first check creates.

    Attributes:
        hidden: The value of its NoEcho parameter.
    """

    stack: Stack
    hidden: str = field(default_factory=partial(secrets.token_hex, 8), repr=False)
    steps: dict[object, Any] = field(default_factory=dict, repr=False)

    def list_checks(self) -> dict[str, Callable[[], Result]]:
        """Return the checks by their names in `ASSUMPTIONS`."""
        return {
            "scalars": partial(self._check_tags, "scalar-"),
            "list": partial(self._check_tags, "list"),
            "NoEcho event": lambda: templates.check_masked_tag(self._create().list_events(), self.hidden),
            "reference": self._check_reference,
            "NoEcho output": self._check_output,
            "by name": lambda: templates.check_current_by_name(self._nest()),
            "nested NoEcho": self._check_nested_parameter,
            "used name": self._check_used_name,
        }

    def _check_tags(self, prefix: str) -> Result:
        tags = _open_resolver(self._create()).resolve_resource("Tagged").properties["Tags"]
        ours = {tag["Key"]: tag["Value"] for tag in tags if tag["Key"].startswith(prefix)}
        return templates.check_same_values(ours, self._read_tags())

    def _check_reference(self) -> Result:
        value = self._read_tags()["reference"]
        client = self.stack.clients.retrying_client("cloudformation")
        template = client.get_template(StackName=self.stack.name, TemplateStage="Processed")["TemplateBody"]
        return templates.check_unresolved_reference(self.stack.list_events(), str(template), value)

    def _check_output(self) -> Result:
        return templates.check_unmasked_output(self._create().read_outputs()["Hidden"], self.hidden)

    def _check_nested_parameter(self) -> Result:
        self._nest()
        return templates.check_masked_parameter(self.stack.list_events(), self.hidden)

    def _check_used_name(self) -> Result:
        machine = self._create().fetch_physical_ids()["Machine"]
        return workflows.check_used_name(self.stack.clients, machine, _WAIT_SECONDS)

    def _read_tags(self) -> dict[str, str]:
        url = self._create().fetch_physical_ids()["Tagged"]
        return self.stack.clients.retrying_client("sqs").list_queue_tags(QueueUrl=url).get("Tags", {})

    @step("Creating the probe stack")
    def _create(self) -> Stack:
        self.stack.create({"Hidden": self.hidden}, TemplateBody=read_template("probe"))
        return self.stack

    @step("Adding the nested stack")
    def _nest(self) -> list[tuple[str, str]]:
        """Return the statuses that the stack had during that update, each read by ARN and then by name."""
        stack = self._create()
        arn = stack.list_events()[0]["StackId"]
        statuses = []

        def has_ended() -> bool:
            statuses.append((stack.read_status(arn), stack.read_status(stack.name)))
            return statuses[-1][0].startswith("UPDATE_") and not statuses[-1][0].endswith("_IN_PROGRESS")

        s3 = stack.clients.retrying_client("s3")
        location: Any = {"Bucket": stack.name, "Key": _NESTED_KEY}
        s3.put_object(**location, Body=read_template("nested").encode())
        parameters = {
            "Hidden": self.hidden,
            "NestedUrl": f"{s3.meta.endpoint_url}/{stack.name}/{_NESTED_KEY}",
        }
        try:
            with stack.updating(parameters, UsePreviousTemplate=True):
                poll(has_ended, _WAIT_SECONDS)
        finally:
            # CloudFormation deletes only an empty bucket.
            s3.delete_object(**location)
        return statuses


def check_attributes(stack: Stack) -> Result:
    """Compare a stack's outputs, each of which is an `Fn::GetAtt`, with what Driftwarden derives for them."""
    deployed = stack.read_outputs()
    resolver = _open_resolver(stack)
    return templates.check_same_values({name: resolver.resolve_output(name) for name in deployed}, deployed)


def _open_resolver(stack: Stack) -> TemplateResolver:
    source = cast("CloudFormationSource", open_source(SourceKind.CLOUDFORMATION, stack.clients))
    return source.open_loader(StackRef(stack.name, stack.clients.region, SourceKind.CLOUDFORMATION)).resolver


def edit_through_cloud_control(clients: Clients, log_group: str) -> datetime:
    """Create a log group, set its retention through Cloud Control, and return the time of that edit."""
    clients.retrying_client("logs").create_log_group(logGroupName=log_group)
    client = clients.retrying_client("cloudcontrol")
    patch = json.dumps([{"op": "add", "path": "/RetentionInDays", "value": 1}])
    started = client.update_resource(
        TypeName="AWS::Logs::LogGroup", Identifier=log_group, PatchDocument=patch
    )

    def read_progress() -> Any:
        token = started["ProgressEvent"]["RequestToken"]
        return client.get_resource_request_status(RequestToken=token)["ProgressEvent"]

    if not poll(lambda: read_progress()["OperationStatus"] not in ("PENDING", "IN_PROGRESS"), _WAIT_SECONDS):
        raise DriftwardenError(f"It is still running after {_WAIT_SECONDS} s.")
    if (progress := read_progress())["OperationStatus"] != "SUCCESS":
        raise DriftwardenError(f"It is {progress['OperationStatus']}: {progress.get('StatusMessage')}")
    return datetime.now(UTC)
