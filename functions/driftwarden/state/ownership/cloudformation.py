"""The declarations of the CloudFormation stacks in one region.

A scan uses them to tell whether another stack declares something that it found, such as a role's policy.
Only the requested and the commonly attached types are resolved. The others are marked `NOT_LOADED`.
"""

import math
import time
from collections.abc import Collection
from dataclasses import replace
from functools import cache
from typing import Final

from driftwarden.core.answer import Answer
from driftwarden.core.errors import StateNotFound
from driftwarden.core.model import ResourceState
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.core.unknown_values import format_unknown
from driftwarden.resources.spec.sdk_calls import SDK_CALL_TYPE
from driftwarden.state.cloudformation.api import StackApi
from driftwarden.state.cloudformation.catalog import AttributeReader, StackCatalog
from driftwarden.state.cloudformation.contents import StackContents
from driftwarden.state.cloudformation.description import StackDescription
from driftwarden.state.cloudformation.failures import FailedStackLoader
from driftwarden.state.cloudformation.loader import StackLoader, create_loader
from driftwarden.state.ownership.declarations import (
    NOT_LOADED,
    StackDeclarations,
    build_deploying_answer,
    is_commonly_attached,
)

_RETRY_SECONDS: Final = 3600
"""How long a summary is reused if a denied or failed request left a value unknown."""


class CloudFormationDeclarations:
    """A `DeclarationLoader` that needs only `ListStacks` to tell which stacks changed."""

    max_concurrency = 4

    def __init__(self, api: StackApi, read_attribute: AttributeReader) -> None:
        self.location = f"cloudformation:{api.region}:{api.clients.account_id}"
        self.description = api.region
        self._catalog = StackCatalog(api, read_attribute)
        self._list_by_arn = cache(self._catalog.list_by_arn)

    def list_stacks(self) -> dict[str, StackDeclarations]:
        return {arn: self._build_entry(stack) for arn, stack in sorted(self._list_by_arn().items())}

    def list_deploying(self) -> list[StackRef]:
        return [self._build_entry(stack).ref for stack in self._list_by_arn().values() if stack.is_deploying]

    def _build_entry(self, stack: StackDescription) -> StackDeclarations:
        ref = StackRef(stack.name, self._catalog.api.region, SourceKind.CLOUDFORMATION)
        if stack.is_deploying:
            return StackDeclarations(ref=ref)  # Without a revision, it is never reused.
        return StackDeclarations(ref=ref, revision=stack.revision)

    def load(self, key: str, type_names: Collection[str]) -> StackDeclarations:
        """Fetch the template only if the resource list has one of the types."""
        try:
            return self._load(self._list_by_arn()[key], type_names)
        except StateNotFound:
            return StackDeclarations(ref=self._build_entry(self._list_by_arn()[key]).ref)

    def _load(self, stack: StackDescription, type_names: Collection[str]) -> StackDeclarations:
        entry = self._build_entry(stack)
        contents = self._catalog.get_contents(stack)
        types_by_resource = _list_types(stack, contents)
        if stack.is_stable:  # Otherwise, a resource can also have the id from before its replacement.
            entry = replace(entry, listed_ids=_list_ids(contents))
        present = {kind for kinds in types_by_resource.values() for kind in kinds}
        if present.isdisjoint(type_names):
            return replace(entry, by_type=dict.fromkeys(present, NOT_LOADED))

        wanted = {kind for kind in present if kind in type_names or is_commonly_attached(kind)}
        names = [name for name, kinds in types_by_resource.items() if kinds & wanted]
        ref = replace(entry.ref, name=self._catalog.find_name(stack))
        records = self._load_records(ref, stack, names)

        expires_at = math.inf
        if any(_has_failed_lookup(record) for record in records.values()):
            expires_at = time.time() + _RETRY_SECONDS
        declarations = StackDeclarations(
            ref=ref,
            revision=entry.revision,
            expires_at=expires_at,
            listed_ids=entry.listed_ids,
            by_type=dict.fromkeys(present - wanted, NOT_LOADED),
        )
        return declarations.add_records(records)

    def _load_records(
        self, ref: StackRef, stack: StackDescription, names: Collection[str]
    ) -> dict[str, ResourceState]:
        loader = create_loader(self._catalog, ref.name, self._catalog.describe_lineage(ref.name))
        records = loader.resources.load_records(names)
        if stack.is_deploying:
            deploying = build_deploying_answer(ref)
            for name, record in loader.resources.load_changing(names).items():
                physical_id = record.physical_id
                if not record.source_id:  # The resource is not created yet.
                    physical_id = format_unknown(name)
                records[name] = replace(record, physical_id=physical_id, is_deployed=deploying)
        elif not stack.is_stable:
            records = self._load_failed(loader, stack, names)
        return records

    def _load_failed(
        self, loader: StackLoader, stack: StackDescription, names: Collection[str]
    ) -> dict[str, ResourceState]:
        """Return what a failed stack still declares. An update may not have reached every resource."""
        failed = FailedStackLoader(loader, stack, self._catalog.get_contents(stack))
        records = failed.load_records(names)
        if not stack.has_failed_update:
            return records
        finished = [name for name, record in records.items() if record.is_deployed.is_yes]
        failure = Answer.unknown(f"Stack {stack.name} is {stack.status}.")
        for name in loader.resources.load_changing(finished):
            records[name] = replace(records[name], is_deployed=failure)
        # Declarations are stored, and an event can have a secret that the template hides.
        without_secrets = [name for name in finished if not records[name].no_echo_leaves]
        return records | failed.load_last_deployed(without_secrets)


def _list_ids(contents: StackContents) -> dict[str, list[str]]:
    ids: dict[str, list[str]] = {}
    for row in contents.list_resources().values():
        ids.setdefault(row["ResourceType"], []).append(row.get("PhysicalResourceId", ""))
    return ids


def _list_types(stack: StackDescription, contents: StackContents) -> dict[str, set[str]]:
    """Return the types under which each resource can be looked up, by logical id."""
    rows = contents.list_resources()
    types = {}
    # The list lacks what a deploy has not started yet. An empty one is checked by the loader.
    if stack.is_deploying or not rows:
        for name, declaration in contents.get_template().resources.items():
            types[name] = _list_lookup_types(declaration["Type"])
    for name, row in rows.items():
        if row["ResourceStatus"] != "DELETE_COMPLETE":
            types[name] = _list_lookup_types(row["ResourceType"])
    return types


def _list_lookup_types(type_name: str) -> set[str]:
    """Only the template shows whether a custom resource is an `AwsCustomResource`."""
    if type_name.startswith("Custom::"):
        return {type_name, SDK_CALL_TYPE}
    return {type_name}


def _has_failed_lookup(record: ResourceState) -> bool:
    if record.id_error and record.id_error.fixable:
        return True
    return any(value.fixable for value in record.unknown_values)
