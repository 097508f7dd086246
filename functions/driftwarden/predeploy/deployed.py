"""A deployed stack as its deployment tool, CloudFormation or cdkd, sees it.

A new template refers to what is deployed, as in `!GetAtt Queue.Arn`. CloudFormation answers that from the
deployed template and its resources, and cdkd from its state file. `DeployedStack` hides the difference.
"""

from __future__ import annotations

import hashlib
import json
import re
from abc import ABC, abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final
from uuid import UUID

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error
from driftwarden.core.errors import StateError, ValueUnavailable
from driftwarden.core.model import ResourceState, StackRef, StackState
from driftwarden.core.property_paths import get_value, map_leaves
from driftwarden.keep.declarations import mark_undetermined
from driftwarden.resources.spec.partition import get_partition
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.secrets import MASK, LiveResolver
from driftwarden.secrets.fetch import ResolvedReference
from driftwarden.state.cloudformation.source import CloudFormationSource
from driftwarden.state.source import StackSource
from driftwarden.state.store import StateStore
from driftwarden.state.template.evaluator import Evaluator
from driftwarden.state.template.inputs import NO_CONSUMER, StackInputs
from driftwarden.state.template.parser import Template
from driftwarden.state.template.resolver import TemplateResolver
from driftwarden.state.template.stack_outputs import OutputReference
from driftwarden.state.template.unknowns import SECRET, UnknownReasons

_SSM_REFERENCE: Final = re.compile(r"\{\{resolve:ssm:[^{}]+\}\}")


@dataclass(frozen=True, slots=True, kw_only=True)
class AccountAccess:
    """What the stacks of one check share."""

    source: StackSource
    clients: Clients
    secrets: LiveResolver
    reasons: UnknownReasons


class DeployedStack(ABC):
    """Answers a new template's references to what is deployed. Lookups raise `ValueUnavailable`.

    Attributes:
        inputs: The pseudo parameters, and the parameter values that a deployment keeps.
        evaluator: Evaluates the deployed template. None for cdkd, which stores only its results.
    """

    inputs: StackInputs
    evaluator: Evaluator | None = None

    def __init__(self, state: StackState, access: AccountAccess) -> None:
        self.state = state
        self.access = access

    @property
    def is_cdkd(self) -> bool:
        """Whether cdkd deploys the stack, so that there is no deployed template."""
        return self.evaluator is None

    @abstractmethod
    def get_attribute(self, logical_id: str, name: str) -> Any:
        """Return a resource's attribute, or its `Ref` if `name` is `REF_ATTRIBUTE`."""

    @abstractmethod
    def get_output(self, name: str) -> Any:
        """Return an output of the stack."""

    @abstractmethod
    def get_export(self, name: str) -> Any:
        """Return an export of another stack. Raises StateError if that stack cannot be loaded."""

    @abstractmethod
    def get_stack_output(self, reference: OutputReference) -> Any:
        """Return the current output of another stack. Raises StateError if that stack cannot be loaded."""

    @abstractmethod
    def list_zones(self, region: str) -> Any:
        """Return the result of `Fn::GetAZs`."""

    @abstractmethod
    def _rewrite_text(self, text: str, record: ResourceState) -> str:
        """Apply what the tool does to a string before it looks for changes."""

    def rewrite(self, value: Any, record: ResourceState) -> Any:
        """Return a new value of `record` in the form that the tool compares with the deployed one."""

        def rewrite_leaf(leaf: Any) -> Any:
            if isinstance(leaf, str):
                return self._rewrite_text(leaf, record)
            return leaf

        return map_leaves(value, rewrite_leaf)

    def read_parameter(self, name: str) -> str:
        """Return the current value of a Parameter Store parameter that is not a secret, or a token."""
        resolution = self.access.secrets.resolve_token(f"{{{{resolve:ssm:{name}}}}}", self.state)
        if isinstance(resolution, ResolvedReference):
            if resolution.secret:
                return SECRET
            return resolution.text
        return mark_undetermined(self.access.reasons, f"SSM parameter {name}", resolution.reason)


class _CloudFormationStack(DeployedStack):
    def __init__(self, state: StackState, access: AccountAccess, source: CloudFormationSource) -> None:
        super().__init__(state, access)
        self._loader = source.open_loader(state.ref)
        self.inputs = self._loader.inputs
        self.evaluator = self._loader.resolver.evaluator

    def get_attribute(self, logical_id: str, name: str) -> Any:
        return self._loader.resolver.get_attribute(logical_id, name)

    def get_output(self, name: str) -> Any:
        output = self._loader.get_output(name)
        if output == MASK:
            return SECRET
        return output

    def get_export(self, name: str) -> Any:
        return self._loader.get_export(name)

    def get_stack_output(self, reference: OutputReference) -> Any:
        value = self._loader.get_stack_output(reference, NO_CONSUMER).value
        if value == MASK:
            return SECRET + mark_undetermined(self.access.reasons, reference.label, "it is a secret")
        return value

    def list_zones(self, region: str) -> Any:
        return self._loader.resolver.evaluator.evaluate({"Fn::GetAZs": region})

    def _rewrite_text(self, text: str, record: ResourceState) -> str:
        """An update reads `ssm` references again, so a newer parameter changes the resource."""

        def check(match: re.Match[str]) -> str:
            resolution = self.access.secrets.resolve_token(match[0], self.state, record.resolved_at)
            if isinstance(resolution, ResolvedReference):
                return match[0]
            reason = "its parameter is unreadable, or changed after the last deploy"
            return mark_undetermined(self.access.reasons, "an ssm reference", reason)

        return _SSM_REFERENCE.sub(check, text)


class _CdkdStack(DeployedStack):
    """cdkd resolves the new template against its state, and compares the result with `properties`.

    See `analyzer/diff-calculator.ts` and `deployment/intrinsic-function-resolver.ts` in cdkd 0.284.
    """

    def __init__(self, state: StackState, access: AccountAccess, store: StateStore) -> None:
        super().__init__(state, access)
        self._store = store
        self._document = store.load_document(state.ref)

        ref = state.ref
        account = access.clients.account_id
        prefix = f"arn:{get_partition(ref.region)}:cloudformation:{ref.region}:{account}:stack/{ref.name}"
        self.inputs = StackInputs(
            stack_id=f"{prefix}/{_derive_stack_id_suffix(self._document)}",
            physical_ids={name: _derive_ref(record) for name, record in state.records.items()},
        )

        # A template of the recorded properties yields the attributes that the state lacks.
        resources = {
            name: {"Type": record.resource_type, "Properties": record.properties}
            for name, record in state.records.items()
        }
        recorded = Template(
            resources=resources, parameters={}, outputs={}, conditions={}, mappings={}, document={}
        )
        self._resolver = TemplateResolver(recorded, self.inputs)

        self._producers: dict[StackRef, _CdkdStack] = {}
        self._cdk_storage = re.compile(
            rf"(?<![\w.-])cdk-[a-z0-9]+-(?P<image>container-)?assets-"
            rf"{account}-{re.escape(ref.region)}(?![\w-])"
        )

    def get_attribute(self, logical_id: str, name: str) -> Any:
        attributes = self.state.records[logical_id].attributes
        value = attributes.get(name, get_value(attributes, tuple(name.split("."))))
        if isinstance(value, str | int | float | list):
            if value == MASK:
                return SECRET
            return value
        return self._resolver.get_attribute(logical_id, name)

    def get_output(self, name: str) -> Any:
        """Cdkd also records each exported output under the name of the export."""
        value = get_value(self._document, ("outputs", name))
        if not isinstance(value, str | int | float | list):
            raise ValueUnavailable(f"the state of {self.state.ref.name} does not record it")
        return value

    def get_export(self, name: str) -> Any:
        for entry in list_or_empty(self._document.get("imports")):
            match entry:
                case {"exportName": export, "sourceStack": str(stack), "sourceRegion": str(region)}:
                    if export == name:
                        return self._load_producer(StackRef(stack, region)).get_output(name)
        raise ValueUnavailable("the stack did not import it from a cdkd stack before")

    def get_stack_output(self, reference: OutputReference) -> Any:
        return self._load_producer(StackRef(reference.stack, reference.region)).get_output(reference.name)

    def _load_producer(self, ref: StackRef) -> _CdkdStack:
        if ref not in self._producers:
            self._producers[ref] = _CdkdStack(self._store.load(ref), self.access, self._store)
        return self._producers[ref]

    def list_zones(self, region: str) -> Any:
        if region not in ("", self.state.ref.region):
            return mark_undetermined(self.access.reasons, "GetAZs", "it names another region")
        return self._own_zones

    def _rewrite_text(self, text: str, record: ResourceState) -> str:
        """Make the two replacements that cdkd makes before it writes a text to its state.

        An `ssm` reference becomes its value, unless it is secret or the state has the reference itself.
        The CDK's asset bucket and image repository become those of `cdkd bootstrap`.
        """

        def resolve(match: re.Match[str]) -> str:
            if match[0] in json.dumps(record.properties):
                return match[0]
            value = self.read_parameter(match[0].removeprefix("{{resolve:ssm:").removesuffix("}}"))
            if value != SECRET:
                return value
            return match[0]

        def redirect(match: re.Match[str]) -> str:
            if match["image"]:
                return self._asset_storage.get("containerRepo", match[0])
            return self._asset_storage.get("assetBucket", match[0])

        resolved = _SSM_REFERENCE.sub(resolve, text)
        return self._cdk_storage.sub(redirect, resolved)

    @cached_property
    def _own_zones(self) -> Any:
        region = self.state.ref.region
        filters = [{"Name": "region-name", "Values": [region]}, {"Name": "state", "Values": ["available"]}]
        try:
            ec2 = self.access.clients.retrying_client("ec2", region)
            response = ec2.describe_availability_zones(Filters=filters)
        except (BotoCoreError, ClientError) as error:
            reason = f"ec2:DescribeAvailabilityZones failed ({format_aws_error(error)})"
            return mark_undetermined(self.access.reasons, "GetAZs", reason)
        return sorted(zone["ZoneName"] for zone in response["AvailabilityZones"])

    @cached_property
    def _asset_storage(self) -> Mapping[str, str]:
        """The names in the region's bootstrap marker (`assets/asset-redirect.ts`). Empty without one."""
        key = f"cdkd-bootstrap/{self.state.ref.region}.json"
        names = ("assetBucket", "containerRepo")
        try:
            stored = self._store.bucket.get(key)
            if not stored:
                return {}
            return {name: str(json.loads(stored.body)[name]) for name in names}
        except StateError as error:
            reason = str(error)
        except (LookupError, TypeError, ValueError):
            reason = f"{key} in the state bucket is malformed"
        return dict.fromkeys(names, mark_undetermined(self.access.reasons, "the asset location", reason))


def _derive_stack_id_suffix(document: Mapping[str, Any]) -> str:
    """Return the last segment of `AWS::StackId`. See `state/stack-id-tail.ts` in cdkd."""
    if not document.get("stackIdFromInstance"):
        return "cdkd"
    digest = hashlib.sha256(f"AWS::StackId\0{document.get('stackInstanceId')}".encode()).digest()
    return str(UUID(bytes=digest[:16], version=4))


def _derive_ref(record: ResourceState) -> str:
    """Return the part of a composite id that names the resource itself, and not its parent."""
    parts = record.physical_id.split("|")
    for part in parts:
        if part not in record.properties.values():
            return part
    return parts[-1]


def wrap_deployed_state(state: StackState, access: AccountAccess) -> DeployedStack:
    """Return the view of a loaded stack. Raises StateError if its template cannot be read."""
    if isinstance(access.source, CloudFormationSource):
        return _CloudFormationStack(state, access, access.source)
    if isinstance(access.source, StateStore):
        return _CdkdStack(state, access, access.source)
    raise TypeError(access.source.kind)
