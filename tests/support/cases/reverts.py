"""Cases that revert an edit of one resource, and an account that answers from such a case."""

import copy
import json
from collections.abc import Mapping
from typing import Any, Final

import pytest
from botocore.client import BaseClient
from moto import mock_aws
from pydantic import Field

from driftwarden.aws.clients import Clients
from driftwarden.core.property_paths import map_leaves
from driftwarden.read.access import ReadAccess
from driftwarden.read.api import read_resource
from driftwarden.read.quotas import RateLimiter
from driftwarden.resources.registry import find_service_reader
from tests.support.cases.loading import Case
from tests.support.cli.cdkd_account import BUCKET, REGION, build_row, put_state
from tests.support.cli.runner import CliResult, invoke_cli_without_capsys, use_fake_credentials
from tests.support.clients import get_client
from tests.support.cloudformation.fake import FakeCloudFormation
from tests.support.memory.memory_aws import build_client_error
from tests.support.resources.responses import StubResponses, assert_live
from tests.support.reverts.delays import skip_revert_delays
from tests.support.scanners import make_record

_READS: Final = ("BatchGet", "Describe", "Get", "Head", "List", "Lookup")
_PATCHED: Final = {"ProgressEvent": {"OperationStatus": "SUCCESS", "RequestToken": "token"}}


class RevertCase(Case):
    """An edit of the resource `It`, and what `drift --revert --remove-undeclared` does about it.

    Attributes:
        properties: The template's properties.
        others: More resources of a CloudFormation stack, as `[type, physical id, properties]` by logical id.
        responses: AWS's responses before the edit, and again after the first write, by operation. A text is
            an error code, and the default is an empty response. `GetResource` has only the properties.
        edit: What the edit changes in those responses, by a path such as `GetRole.Role.Tags.0`. null removes.
        restores: By write, the reads whose edits it undoes. By default, the first write undoes all.
        captured: Whether the stack is cdkd's, with a capture from before the edit. Otherwise it is a
            CloudFormation stack without a snapshot.
        rejections: By operation, the error codes with which AWS answers its first requests.
        options: More options of the command.
        requests: Every write in order, as `{Operation: parameters}`. `UpdateResource` has only the patch,
            and a policy is parsed.
        says: A part of the output, such as the reason for a refusal.
        status: The exit status.
    """

    folder = "reverts"

    resource_type: str
    physical_id: str
    properties: dict[str, Any]
    others: dict[str, tuple[str, str, dict[str, Any]]] = Field(default_factory=dict)
    responses: dict[str, Any]
    edit: dict[str, Any]
    restores: dict[str, list[str]] = Field(default_factory=dict)
    captured: bool = False
    rejections: dict[str, list[str]] = Field(default_factory=dict)
    options: list[str] = Field(default_factory=list)
    requests: list[dict[str, Any]]
    says: str = ""
    status: int = 0


class CaseAccount:
    """Answers from a case, and lists the writes in `requests`. moto has only cdkd's state."""

    def __init__(self, case: RevertCase, monkeypatch: pytest.MonkeyPatch) -> None:
        self.requests: list[dict[str, Any]] = []
        self._case = case
        self._monkeypatch = monkeypatch
        self._responses: Mapping[str, Any] = case.responses
        self._rejections = copy.deepcopy(case.rejections)

    def revert(self) -> CliResult:
        """Deploy the stack, make the edit, and run the revert."""
        use_fake_credentials(self._monkeypatch, REGION)
        skip_revert_delays(self._monkeypatch)
        with mock_aws():
            self._intercept_requests()
            source = self._deploy()
            self._responses = _apply_edit(self._case.responses, self._case.edit)
            options = ("--revert", "--yes", "--remove-undeclared", *self._case.options)
            return invoke_cli_without_capsys("drift", "Shop", *source, *options)

    def _intercept_requests(self) -> None:
        send = BaseClient._make_api_call  # type: ignore[attr-defined]

        def intercept(client: Any, operation: str, params: dict[str, Any]) -> Any:
            service = client.meta.service_model.service_name
            if service in ("cloudformation", "sts") or params.get("Bucket", "").startswith(BUCKET):
                return send(client, operation, params)
            stub = StubResponses()
            stub[f"{service}:{operation}"] = self._respond(operation, params)
            return stub.respond(client, operation, params)

        self._monkeypatch.setattr(BaseClient, "_make_api_call", intercept)

    def _deploy(self) -> tuple[str, str]:
        """Create the stack, and return the option that finds it."""
        case = self._case
        resource = (case.resource_type, case.physical_id, case.properties)
        if not case.captured:
            FakeCloudFormation(self._monkeypatch).deploy("Shop", {"It": resource, **case.others})
            return "--source", "cloudformation"

        record = make_record(case.resource_type, case.properties, physical_id=case.physical_id)
        access = ReadAccess(region=REGION, clients=Clients(region=REGION), rate_limiter=RateLimiter())
        capture = assert_live(read_resource(record, access, {record.logical_id: record}))
        get_client("s3").create_bucket(Bucket=BUCKET)
        provider = "sdk" if find_service_reader(case.resource_type) else "cc-api"
        put_state({"It": build_row(*resource) | {"observedProperties": capture, "provisionedBy": provider}})
        return "--state-bucket", BUCKET

    def _respond(self, operation: str, params: dict[str, Any]) -> Any:
        if operation == "UpdateResource":
            params = json.loads(params["PatchDocument"])
        if not operation.startswith(_READS):
            self.requests.append({operation: map_leaves(params, _parse_policy)})
            if codes := self._rejections.get(operation):
                return build_client_error(codes.pop(0), operation)
            original = self._case.responses
            restored = self._case.restores.get(operation, {*self._responses, *original})
            self._responses = {**self._responses, **{name: original.get(name, {}) for name in restored}}

        response = copy.deepcopy(self._responses.get(operation, {}))
        if isinstance(response, str):
            return build_client_error(response, operation)
        if operation == "GetResource":
            return {"ResourceDescription": {"Identifier": "id", "Properties": json.dumps(response)}}
        if operation == "UpdateResource":
            return _PATCHED
        return response


def _parse_policy(value: Any) -> Any:
    if isinstance(value, str) and '"Statement"' in value:
        return json.loads(value)
    return value


def _apply_edit(responses: Mapping[str, Any], edit: Mapping[str, Any]) -> dict[str, Any]:
    # Unlike a deep copy, this separates the values that share a YAML anchor.
    edited: dict[str, Any] = json.loads(json.dumps(responses))
    for path, value in edit.items():
        *parents, last = (int(name) if name.isdecimal() else name for name in path.split("."))
        target: Any = edited
        for name in parents:
            target = target[name]
        if value is None:
            del target[last]
        else:
            target[last] = value
    return edited
