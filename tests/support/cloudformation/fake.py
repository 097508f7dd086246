"""An in-memory CloudFormation that describes stacks as AWS does, but creates no resources.

Create the live resources with moto or a stub, and pass their ids to `deploy`.
"""

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from typing import Any
from uuid import uuid4

import pytest
from botocore.client import BaseClient

from tests.support.memory.memory_aws import build_client_error

PAGE_SIZE = 100
NESTED = "AWS::CloudFormation::Stack"


@dataclass
class FakeStack:
    """API structures that a test may edit. `events` are newest first."""

    description: dict[str, Any]
    template: Any = None
    rows: dict[str, dict[str, Any]] = field(default_factory=dict)
    events: list[dict[str, Any]] = field(default_factory=list)
    change_sets: dict[str, dict[str, Any]] = field(default_factory=dict)

    @property
    def arn(self) -> str:
        return str(self.description["StackId"])

    @property
    def names(self) -> list[str | None]:
        return [self.description.get(key) for key in ("StackId", "StackName", "AliasName")]

    def set_status(self, status: str) -> None:
        self.description["StackStatus"] = status

    def add_change_set(
        self, name: str, template: Any, replacements: Mapping[str, str], imported: Sequence[str] = ()
    ) -> None:
        """Record a change set, given its processed template and the `Replacement` of each change."""
        changes = [
            {"ResourceChange": {"LogicalResourceId": key, "Replacement": value}}
            for key, value in replacements.items()
        ]
        changes += [{"ResourceChange": {"LogicalResourceId": key, "Action": "Import"}} for key in imported]
        self.change_sets[name] = {
            **self.description,
            "Status": "CREATE_COMPLETE",
            "Changes": changes,
            "TemplateBody": _replace_non_ascii(template),
        }

    def add_event(self, logical_id: str, properties: Any, **fields: Any) -> None:
        """Record a completed event with the resource's properties as deployed."""
        self.events.insert(
            0, {**self.rows[logical_id], "ResourceProperties": json.dumps(properties), **fields}
        )


class History:
    """Records the operations on one resource of a stack, oldest first."""

    def __init__(self, stack: FakeStack, logical_id: str = "It") -> None:
        self.stack, self.row = stack, stack.rows[logical_id]

    def add(self, status: str, properties: Any = None, reason: str = "", **fields: Any) -> History:
        self.row["ResourceStatus"] = status
        event = {**self.row, "ResourceStatusReason": reason, **fields}
        recorded = {} if properties is None else {"ResourceProperties": json.dumps(properties)}
        self.stack.events.insert(0, recorded | event)
        return self

    def add_status(self, *statuses: str) -> History:
        own = {"LogicalResourceId": "Shop", "PhysicalResourceId": self.stack.arn}
        self.stack.events[:0] = [{**own, "ResourceStatus": status} for status in reversed(statuses)]
        return self

    def create(self) -> History:
        return self.add("CREATE_COMPLETE").add_status("CREATE_COMPLETE")

    def adopt(self, properties: Any, outcome: str = "IMPORT_COMPLETE", recorded: Any = None) -> History:
        """Import the resource. `recorded` replaces the properties in the event IMPORT_COMPLETE."""
        self.add("IMPORT_COMPLETE", recorded or properties, "Resource import completed.")
        self.add(
            "UPDATE_IN_PROGRESS", properties, "Apply stack-level tags to imported resource if applicable."
        )
        return self.add("UPDATE_COMPLETE", properties).add_status(outcome)

    def update(self, properties: Any, outcome: str = "UPDATE_COMPLETE", **fields: Any) -> History:
        self.add_status("UPDATE_IN_PROGRESS").add("UPDATE_IN_PROGRESS", properties)
        return self.add("UPDATE_COMPLETE", properties, **fields).add_status(outcome)

    def roll_back(self, properties: Any) -> History:
        self.add_status("UPDATE_ROLLBACK_IN_PROGRESS").add("UPDATE_COMPLETE", properties)
        return self.add_status("UPDATE_ROLLBACK_COMPLETE_CLEANUP_IN_PROGRESS", "UPDATE_ROLLBACK_COMPLETE")

    def replace(self, old_id: str) -> History:
        reason = "Requested update requires the creation of a new physical resource; hence creating one."
        return self.add("UPDATE_IN_PROGRESS", None, reason, PhysicalResourceId=old_id).add("UPDATE_COMPLETE")


class FakeCloudFormation:
    """Answers every CloudFormation request. Create it after other patches of `_make_api_call`.

    Other regions have no stacks. With `is_regional`, their requests go to an earlier instance.

    Attributes:
        calls: The operations requested so far.
        errors: An error code by operation, such as `{"ListExports": "AccessDenied"}`.
    """

    def __init__(
        self,
        monkeypatch: pytest.MonkeyPatch,
        region: str = "us-east-1",
        account: str = "123456789012",
        *,
        is_regional: bool = False,
    ) -> None:
        self.stacks: dict[str, FakeStack] = {}
        self.exports: dict[str, str] = {}
        self.errors: dict[str, str] = {}
        self.calls: list[str] = []
        self._arn_prefix = f"arn:aws:cloudformation:{region}:{account}:stack"
        original = BaseClient._make_api_call

        def call(client: Any, operation: str, params: Any) -> Any:
            is_elsewhere = is_regional and client.meta.region_name != region
            if client.meta.service_model.service_name != "cloudformation" or is_elsewhere:
                return original(client, operation, params)
            stacks = list(self.stacks.values()) if client.meta.region_name == region else []
            return self._respond(operation, params, stacks)

        monkeypatch.setattr(BaseClient, "_make_api_call", call)

    def deploy(
        self,
        name: str,
        resources: Mapping[str, tuple[str, str, Any]],
        *,
        parameters: Mapping[str, str] | None = None,
        tags: Mapping[str, str] | None = None,
        outputs: Mapping[str, str] | None = None,
        **sections: Any,
    ) -> FakeStack:
        """Create or update a stack.

        Args:
            name: The stack's name. Deploy a nested stack first, then list its ARN in the parent.
            resources: (type, physical id, template properties) by logical id.
            parameters: Deployed values. They are declared as strings, and as NoEcho if the value is `****`.
            tags: Stack tags.
            outputs: Deployed output values.
            sections: Other template sections, such as `Outputs`.
        """
        now, parameters, outputs = datetime.now(UTC), parameters or {}, outputs or {}
        if stack := self.stacks.get(name):
            stack.description |= {"StackStatus": "UPDATE_COMPLETE", "LastUpdatedTime": now}
        else:
            identity = {"StackName": name, "StackId": f"{self._arn_prefix}/{name}/{uuid4()}"}
            stack = self.stacks[name] = FakeStack(
                {**identity, "StackStatus": "CREATE_COMPLETE", "CreationTime": now}
            )
        stack.description |= {
            "Parameters": _to_pairs(parameters, "Parameter"),
            "Tags": _to_pairs(tags or {}, ""),
            "Outputs": _to_pairs(outputs, "Output"),
        }
        stack.template = {
            "Parameters": {
                key: {"Type": "String", "NoEcho": value == "****"} for key, value in parameters.items()
            },
            "Resources": {
                key: {"Type": kind, "Properties": values} for key, (kind, _, values) in resources.items()
            },
            "Outputs": {key: {"Value": value} for key, value in outputs.items()},
            **sections,
        }
        stack.template = json.loads(json.dumps(stack.template))
        stack.rows = {
            key: {
                "LogicalResourceId": key,
                "ResourceType": kind,
                "PhysicalResourceId": physical_id,
                "ResourceStatus": stack.description["StackStatus"],
                "LastUpdatedTimestamp": now,
            }
            for key, (kind, physical_id, _) in resources.items()
        }
        children = {physical_id for kind, physical_id, _ in resources.values() if kind == NESTED}
        for child in self.stacks.values():
            if child.arn in children:
                child.description["ParentId"] = stack.arn
        return stack

    def deploy_state(self, name: str, rows: Mapping[str, Mapping[str, Any]]) -> FakeStack:
        """Deploy the equivalent of the `resources` of a cdkd state. Its masks become a NoEcho parameter."""
        resources = {}
        for logical_id, row in rows.items():
            properties = json.dumps(row["properties"]).replace('"***"', '{"Ref": "Hidden"}')
            resources[logical_id] = (row["resourceType"], row["physicalId"], json.loads(properties))
        return self.deploy(name, resources, parameters={"Hidden": "****"})

    def _respond(self, operation: str, params: Mapping[str, Any], stacks: list[FakeStack]) -> Any:
        self.calls.append(operation)
        if code := self.errors.get(operation):
            raise build_client_error(code, operation, message="injected")
        if operation == "ListExports":
            return _get_page("Exports", [{"Name": k, "Value": v} for k, v in self.exports.items()], params)
        if "StackName" not in params:
            existing = [s.description for s in stacks if s.description["StackStatus"] != "DELETE_COMPLETE"]
            return _get_page("StackSummaries" if operation == "ListStacks" else "Stacks", existing, params)
        stack = next((s for s in stacks if params["StackName"] in s.names), None)
        if stack is None:
            message = f"Stack with id {params['StackName']} does not exist"
            if not re.fullmatch(r"[a-zA-Z][-a-zA-Z0-9]*|arn:.*", params["StackName"]):
                message = "1 validation error detected: Value at 'stackName' failed to satisfy constraint"
            raise build_client_error("ValidationError", operation, message=message)
        if name := params.get("ChangeSetName"):
            if name not in stack.change_sets:
                raise build_client_error("ChangeSetNotFound", operation)
            return stack.change_sets[name]
        if operation == "GetTemplate":
            return {"TemplateBody": _replace_non_ascii(stack.template)}
        key, items = {
            "DescribeStacks": ("Stacks", [stack.description]),
            "ListStackResources": ("StackResourceSummaries", list(stack.rows.values())),
            "DescribeStackEvents": ("StackEvents", stack.events),
        }[operation]
        return _get_page(key, items, params)


def use_physical_ids(monkeypatch: pytest.MonkeyPatch, provisioned_by: str) -> None:
    """Skip the translation of ids, for generated resources that lack their identifying properties."""
    monkeypatch.setattr(
        "driftwarden.state.template.identifiers.ResourceIdentity.locate",
        lambda identity: replace(identity.record, provisioned_by=provisioned_by),
    )


def _get_page(key: str, items: list[dict[str, Any]], params: Mapping[str, Any]) -> dict[str, Any]:
    start = int(params.get("NextToken", 0))
    end = start + PAGE_SIZE
    return {key: list(map(dict, items[start:end])), **({"NextToken": str(end)} if end < len(items) else {})}


def _to_pairs(values: Mapping[str, str], prefix: str) -> Any:
    return _replace_non_ascii(
        [{f"{prefix}Key": key, f"{prefix}Value": value} for key, value in values.items()]
    )


def _replace_non_ascii(value: Any) -> Any:
    """Damage text as AWS does (cloudformation-coverage-roadmap, issues 814 and 1220)."""
    return json.loads(re.sub(r"[^\x00-\x7f]", "?", json.dumps(value, ensure_ascii=False)))
