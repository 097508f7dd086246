"""`make invoke`: run the handler of an event in this process, and print its response. See events/README.md.

The handler gets the environment of its deployed function, and reads from AWS with your credentials. Its
writes are printed and not sent, so no event can cause an alert or change what the deployment has stored.

To scan without a deployment, set REPORTS_BUCKET, ALERTS_TOPIC_ARN and the scanner's settings:

    export SCANNER_SETTINGS='{"": {"scanTarget": "Shop", "targetRegion": "us-east-1", "source": "cloudformation"}}'
"""  # noqa: E501 - the command must stay on one line

import argparse
import hashlib
import importlib
import io
import json
import os
import shlex
import sys
import tempfile
import urllib.request
import uuid
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, redirect_stdout
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from http import HTTPStatus
from pathlib import Path
from typing import Any, Final, NamedTuple, TypeAlias
from zipfile import ZipFile

from botocore.awsrequest import AWSResponse
from botocore.compat import HTTPHeaders
from botocore.handlers import BUILTIN_HANDLERS
from botocore.response import StreamingBody

from driftwarden.aws.clients import Clients
from driftwarden.core.advice import DEFAULT_DEPLOYMENT
from driftwarden.core.arns import parse_arn
from driftwarden.core.deployment_outputs import DIGEST_OUTPUT
from driftwarden.core.deployment_settings import advise_change
from driftwarden.core.errors import ConfigurationError, DriftwardenError, UsageError
from driftwarden.core.stacks import StackId, list_lineage
from driftwarden.core.text_files import read_text
from driftwarden.deployment.lookup import Deployment, find_deployment, translate_aws_errors
from driftwarden.deployment.scanners import find_stack_scanner
from driftwarden.deployment.watched import WatchedStacks
from driftwarden.fleet.settings import SETTINGS_ENV_VAR

SCANNER: Final = "scan_stack"
WATCHER: Final = "process_change_events"
DIGEST: Final = "send_digest"
_SAMPLE_STACK: Final = "Shop"
_SAMPLE_ACCOUNT: Final = "111122223333"
_SAMPLE_REGION: Final = "us-east-1"
_CLI_COMMANDS: Final = {
    "revert": "`driftwarden revert request`",
    "decide": "`driftwarden revert approve` or `reject`",
    "respond": "`driftwarden accept`, `ignore` or `scan`",
}


_WRITE_PREFIXES: Final = (
    "BatchImport",
    "BatchUpdate",
    "Create",
    "Delete",
    "Invoke",
    "Publish",
    "Put",
    "Send",
    "Start",
    "Update",
)
_RESPONSES: Final[dict[str, dict[str, Any]]] = {
    "BatchImportFindings": {"FailedCount": 0, "SuccessCount": 0, "FailedFindings": []},
    "Invoke": {"StatusCode": HTTPStatus.ACCEPTED},
    "Publish": {"MessageId": "not-sent"},
    "PutEvents": {"FailedEntryCount": 0, "Entries": []},
    "SendMessage": {"MessageId": "not-sent"},
}
_PARAMETERS_KEY: Final = "dry_run_parameters"

_Response: TypeAlias = tuple[AWSResponse, dict[str, Any]]


@dataclass(frozen=True, kw_only=True)
class LocalContext:
    """The subset of the Lambda context object that the handlers and Powertools use."""

    function_name: str
    invoked_function_arn: str
    memory_limit_in_mb: int = 512
    aws_request_id: str = field(default_factory=lambda: str(uuid.uuid4()))

    def get_remaining_time_in_millis(self) -> int:
        return 900_000


class Invocation(NamedTuple):
    """A handler's package in `functions/`, its event, and the ARN of the function that it stands in for."""

    handler: str
    event: dict[str, Any]
    function_arn: str


def main() -> int:
    parser = argparse.ArgumentParser(
        description="Run the Lambda handler of an event locally, without writes."
    )
    parser.add_argument("event", type=Path, help="a JSON file, such as events/scan-stack.json")
    parser.add_argument("--deployment", default=DEFAULT_DEPLOYMENT, help="whose settings to use")
    parser.add_argument("--stack", help="the stack to scan instead of the event's")
    args = parser.parse_args()
    try:
        # Handlers log to stdout, which is kept for the response.
        with tempfile.TemporaryDirectory() as layers, redirect_stdout(sys.stderr), skip_writes():
            response = _run(_prepare(args.event, args.deployment, args.stack, Path(layers)))
    except DriftwardenError as error:
        print(error, file=sys.stderr)
        return 1
    print(json.dumps(response, indent=2, default=str))
    return 0


def _prepare(path: Path, deployment_name: str, stack: str | None, layers: Path) -> Invocation:
    """Choose the handler by the event's fields, and give this process the environment of its function."""
    event = _load_event(path)
    if "planId" in event:
        raise _build_gate_error(path, "decide", deployment_name)
    if "action" in event:
        raise _build_gate_error(path, "respond", deployment_name)
    if event.keys() & {"findings", "cancel", "reason"}:
        raise _build_gate_error(path, "revert", deployment_name)
    if "detail" in event:
        return _prepare_change(event, _find_deployment(deployment_name), layers)
    if event.keys() == {"scheduledTime"}:
        return _prepare_digest(event, _find_deployment(deployment_name), layers)
    if not isinstance(event.get("stack"), str):
        raise UsageError(
            f"{path} is not an event of the scanner, the change watcher or the digest. See events/README.md."
        )

    event["stack"] = stack or event["stack"]
    if os.environ.get(SETTINGS_ENV_VAR):
        clients = Clients()
        partition = parse_arn(clients.caller_arn).partition
        arn = f"arn:{partition}:lambda:{clients.region}:{clients.account_id}:function:{SCANNER}"
        return Invocation(SCANNER, event, arn)
    return _prepare_scan(event, _find_deployment(deployment_name), layers)


def _load_event(path: Path) -> dict[str, Any]:
    try:
        event = json.loads(read_text(path))
    except (ConfigurationError, ValueError) as error:
        raise UsageError(f"{path} is not a valid event file: {error}") from None
    if not isinstance(event, dict):
        raise UsageError(f"{path} is not a valid event file: it must contain a JSON object.")
    return event


def _find_deployment(name: str) -> Deployment:
    try:
        return find_deployment(Clients(), name)
    except ConfigurationError as error:
        raise ConfigurationError(f"{error} The handler needs a deployment: see events/README.md.") from error


def _build_gate_error(path: Path, machine: str, deployment_name: str) -> UsageError:
    """Say how to start a state machine whose functions refuse every direct invocation."""
    lines = [
        f"{path} was not run. It is the input of the state machine {deployment_name}-{machine}, and must go "
        f"through Step Functions. Use {_CLI_COMMANDS[machine]}."
    ]
    try:
        deployment = find_deployment(Clients(), deployment_name)
    except ConfigurationError as error:
        return UsageError(f"{lines[0]}\n{error}")
    if arn := deployment.main.outputs.get(f"{machine.capitalize()}StateMachineArn"):
        options = [
            "--region",
            deployment.clients.region,
            "--state-machine-arn",
            arn,
            "--input",
            f"file://{path}",
        ]
        lines.append("Or put your own values in the file, and start the state machine:")
        lines.append(f"aws stepfunctions start-execution {shlex.join(options)}")
    else:
        advice = advise_change("set `revert` to true")
        lines.append(f"This deployment has no approval gate. To add it, {advice}.")
    return UsageError("\n".join(lines))


def _prepare_scan(event: dict[str, Any], deployment: Deployment, layers: Path) -> Invocation:
    watched = WatchedStacks(deployment.reports, deployment)
    stack = select_stack([*watched.listed, *watched.discovered], event)
    print(f"Scanning {stack.description}.", file=sys.stderr)
    scanner = find_stack_scanner(watched, stack)
    # The alias would take only the stack's name.
    arn = scanner.arn.rpartition(":")[0]
    with translate_aws_errors("read the scanner's settings"):
        function = deployment.clients.retrying_client("lambda").get_function_configuration(FunctionName=arn)
    load_settings(function, deployment.clients, layers)
    return Invocation(SCANNER, event | scanner.event, arn)


def select_stack(watched: list[StackId], event: Mapping[str, Any]) -> StackId:
    """Return the stack that a scan event names. The samples' `Shop` also stands for the only watched stack.

    Raises:
        UsageError: No watched stack fits, or several do.
    """
    name = event["stack"]
    root = list_lineage(name)[-1]
    roots = [stack for stack in watched if stack.ref == stack.ref.root]
    named = [stack for stack in watched if stack.name == name]
    matches = named or [stack for stack in roots if stack.name == root]
    if not matches and root == _SAMPLE_STACK and len(roots) == 1:
        return replace(roots[0], name=name.replace(root, roots[0].name, 1))
    if not matches:
        raise UsageError(
            f'The deployment does not watch {root}. Add ARGS="--stack NAME" for a stack that it does.'
        )

    for key in ("region", "account", "source"):
        matches = [stack for stack in matches if getattr(stack, key) == event.get(key)] or matches
    if len(matches) > 1:
        raise UsageError(
            f"Several watched stacks are named {root}. Set region, account and source in the event."
        )
    return replace(matches[0], name=name)


def _prepare_change(event: dict[str, Any], deployment: Deployment, layers: Path) -> Invocation:
    """Move a sample to the deployment's account and region, and wrap it as the watcher's queue does."""
    clients = deployment.clients
    names = deployment.list_resources()["AWS::Lambda::Function"]
    with translate_aws_errors("read the change watcher's settings"):
        pages = clients.get_paginator("lambda", "list_functions").paginate()
        candidates = pages.search(f"Functions[?Handler == '{WATCHER}.handler.handler']")
        function = next((item for item in candidates if item["FunctionName"] in names), None)
    if function is None:
        raise ConfigurationError(
            "This deployment has no change watcher. It needs the setting `watch_events`."
        )
    load_settings(function, clients, layers)

    body = json.dumps(event)
    if event.get("account") == _SAMPLE_ACCOUNT:
        body = body.replace(_SAMPLE_ACCOUNT, clients.account_id).replace(_SAMPLE_REGION, clients.region)
    return Invocation(WATCHER, {"Records": [{"messageId": "local", "body": body}]}, function["FunctionArn"])


def _prepare_digest(event: dict[str, Any], deployment: Deployment, layers: Path) -> Invocation:
    arn = deployment.get_output(DIGEST_OUTPUT)
    with translate_aws_errors("read the digest function's settings"):
        function = deployment.clients.retrying_client("lambda").get_function_configuration(FunctionName=arn)
    load_settings(function, deployment.clients, layers)
    return Invocation(DIGEST, event, arn)


def load_settings(function: Mapping[str, Any], clients: Clients, layers: Path) -> None:
    """Copy a function's environment variables to this process, and extract its settings layer to `layers`."""
    environment = function["Environment"]
    if "Error" in environment:
        raise ConfigurationError(
            f"The environment of {function['FunctionName']} could not be read. Allow kms:Decrypt on its key."
        )
    os.environ.update(environment["Variables"], AWS_REGION=clients.region)

    # The first layer has the dependencies. Settings get a second one if they are too large for a variable.
    for layer in function.get("Layers", [])[1:]:
        with translate_aws_errors("read the settings layer"):
            version = clients.retrying_client("lambda").get_layer_version_by_arn(Arn=layer["Arn"])
        try:
            with urllib.request.urlopen(version["Content"]["Location"], timeout=30) as response:  # noqa: S310 - from Lambda
                ZipFile(io.BytesIO(response.read())).extractall(layers)
        except OSError as error:
            raise ConfigurationError(f"The layer {layer['Arn']} could not be downloaded: {error}") from None
    sys.path.append(str(layers / "python"))


def _run(invocation: Invocation) -> Any:
    os.environ.pop("HEARTBEAT_URL", None)  # A heartbeat would hide that the real scans have stopped.
    handler = importlib.import_module(f"{invocation.handler}.handler").handler
    context = LocalContext(function_name=invocation.handler, invoked_function_arn=invocation.function_arn)
    return handler(invocation.event, context)


@contextmanager
def skip_writes() -> Iterator[None]:
    """Skip the writes of all boto3 sessions that are created in the block. Each is printed to stderr."""
    dry_run = _DryRun()
    hooks: list[Any] = [("provide-client-params", _keep_parameters), ("before-call", dry_run.respond)]
    BUILTIN_HANDLERS.extend(hooks)
    try:
        yield
    finally:
        for hook in hooks:
            BUILTIN_HANDLERS.remove(hook)


def _keep_parameters(params: dict[str, Any], context: dict[str, Any], **_: Any) -> None:
    """Keep the caller's parameters, because `before-call` gets only the serialized request."""
    context[_PARAMETERS_KEY] = dict(params)


class _DryRun:
    """Answers writes. S3 objects are kept in memory, because a scan reads back what it stored."""

    def __init__(self) -> None:
        self._objects: dict[str, bytes | None] = {}

    def respond(self, model: Any, context: dict[str, Any], **_: Any) -> _Response | None:
        """Return the response to a request, or None if it may be sent."""
        parameters = context.get(_PARAMETERS_KEY, {})
        if model.name in ("DeleteObject", "GetObject", "HeadObject", "PutObject"):
            return self._respond_for_object(model.name, parameters)
        if not model.name.startswith(_WRITE_PREFIXES):
            return None
        print(f"Not sent: {_describe_request(model.name, parameters)}", file=sys.stderr)
        return _build_response(_RESPONSES.get(model.name, {}))

    def _respond_for_object(self, operation: str, parameters: dict[str, Any]) -> _Response | None:
        uri = f"s3://{parameters['Bucket']}/{parameters['Key']}"
        if operation == "DeleteObject":
            self._objects[uri] = None
            return _build_response({})
        if operation == "PutObject":
            if uri not in self._objects:
                print(f"Not stored: {uri}", file=sys.stderr)
            content = parameters["Body"]
            if isinstance(content, str):
                content = content.encode()
            self._objects[uri] = content
        if uri not in self._objects:
            return None

        body = self._objects[uri]
        if body is None:
            return _build_response({"Error": {"Code": "NoSuchKey"}}, HTTPStatus.NOT_FOUND)
        fields: dict[str, Any] = {"ETag": f'"{hashlib.sha256(body).hexdigest()}"'}
        if operation != "PutObject":
            fields |= {"ContentLength": len(body), "LastModified": datetime.now(UTC)}
        if operation == "GetObject":
            fields["Body"] = StreamingBody(io.BytesIO(body), len(body))
        return _build_response(fields)


def _describe_request(operation: str, parameters: dict[str, Any]) -> str:
    if operation == "Publish":
        text = parameters["Message"]
        if parameters.get("MessageStructure") == "json":
            forms = json.loads(text)
            text = forms.get("email", forms["default"])
        return f"a message to {parameters['TopicArn']}\nSubject: {parameters.get('Subject', '')}\n\n{text}\n"
    if operation == "Invoke":
        return f"an event for {parameters['FunctionName']}\n{parameters['Payload'].decode()}"
    if operation == "SendMessage":
        return f"a message to {parameters['QueueUrl']}\n{parameters['MessageBody']}"
    return operation


def _build_response(fields: dict[str, Any], status: int = HTTPStatus.OK) -> _Response:
    response = AWSResponse("", status, HTTPHeaders(), None)
    return response, {**fields, "ResponseMetadata": {"HTTPStatusCode": status, "HTTPHeaders": {}}}


if __name__ == "__main__":
    sys.exit(main())
