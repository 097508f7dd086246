"""Loads a stack's template and resource list, and reads what the template refers to, such as an export."""

import copy
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from datetime import datetime
from typing import Any

from driftwarden.aws.errors import find_fault
from driftwarden.core.errors import StateError, StateNotFound, ValueUnavailable
from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import map_leaves
from driftwarden.properties.canonical.scalars import stringify_scalar
from driftwarden.resources.spec.siblings import mapping_or_empty
from driftwarden.secrets.text.references import MASK
from driftwarden.state.cloudformation.api import Item
from driftwarden.state.cloudformation.catalog import StackCatalog
from driftwarden.state.cloudformation.description import StackDescription
from driftwarden.state.cloudformation.resources import StackResources
from driftwarden.state.cloudformation.secret_versions import (
    WrittenSecrets,
    find_written_secrets,
    list_written_parameters,
)
from driftwarden.state.template.inputs import ALL_PARAMETERS, Lookups, StackInputs
from driftwarden.state.template.resolver import TemplateResolver
from driftwarden.state.template.stack_outputs import OutputReference, StackOutput
from driftwarden.state.template.unknowns import CLOUDFORMATION_MASK, SECRET


class StackLoader(Lookups):
    """Loads one stack. Not thread-safe.

    Its `resolver` evaluates the template, and calls the `Lookups` methods of this class for what only AWS
    knows. Those raise `ValueUnavailable`, which makes one value unknown.

    Args:
        catalog: The stacks of its region.
        stack: The stack's description.
        secret_parameters: The parameters to which the parent stack passes a secret.
        output_stacks: Shared by the loaders of stacks that refer to each other.

    Raises:
        StateError: The template or the resource list is unavailable or malformed.
    """

    def __init__(
        self,
        catalog: StackCatalog,
        stack: StackDescription,
        secret_parameters: frozenset[str] = frozenset(),
        output_stacks: OutputStackCache | None = None,
    ) -> None:
        self._catalog = catalog
        self._stack = stack
        self._contents = catalog.get_contents(stack)
        self._summaries, self._template = self._contents.load()
        self._has_made_lookup = False
        self._has_unmasked_events = False
        self._output_stacks = output_stacks or OutputStackCache()
        self._secret_outputs: dict[str, bool] = {}
        self._children: dict[str, StackLoader | StateError] = {}

        ids = {
            name: summary["PhysicalResourceId"]
            for name, summary in self._summaries.items()
            if summary.get("PhysicalResourceId")
        }
        self.inputs = StackInputs.from_description(stack.item, ids, secret_parameters=secret_parameters)
        self.resolver = TemplateResolver(self._template, self.inputs, self)
        if stack.is_stable and not self._summaries and self.resources.list_not_yet_created():
            raise StateError(f"CloudFormation listed none of the resources of {stack.name}. Try again later.")

    @property
    def resources(self) -> StackResources:
        """The stack's resources, whose values are resolved with this loader's lookups."""
        return StackResources(self._stack, self._summaries, self._template, self.resolver)

    def create_child(self, logical_id: str, child: StackDescription) -> StackLoader:
        """Return the loader of a nested stack. A NoEcho value stays secret there."""
        if logical_id in self._template.resources:
            secrets = self.resolver.get_secret_parameters(logical_id)
        else:
            # A deploy is removing the nested stack, so the origin of its parameters is unknown.
            secrets = frozenset({ALL_PARAMETERS})
        values = {
            item["ParameterKey"]: item.get("ParameterValue") for item in child.item.get("Parameters", ())
        }
        written: set[str] = set()
        if not self._stack.has_succeeded:
            record = self.resources.resolve_record(logical_id)
            written = list_written_parameters(self._find_written_secrets(record))
            # The nested stack can still have the value of such a write, instead of the template's.
            suspects = values.keys() if ALL_PARAMETERS in written else values.keys() & written
            secrets |= {name for name in suspects if not self._is_declared(record, child, name, values[name])}
        loader = StackLoader(self._catalog, child, secrets, self._output_stacks)
        loader._has_unmasked_events = any(
            values.get(name) != CLOUDFORMATION_MASK for name in secrets | written
        )
        return loader

    def _is_declared(self, record: ResourceState, child: StackDescription, name: str, value: Any) -> bool:
        """Return whether a nested stack's parameter has the value that one of the two templates gives it."""
        default = self._catalog.get_contents(child).get_template().parameters.get(name, {}).get("Default")
        declared = mapping_or_empty(record.properties.get("Parameters")).get(name, default)
        return bool(stringify_scalar(declared) == value)

    def add_secret_versions(self, record: ResourceState) -> ResourceState:
        """Return a record with its `secret_versions`. Reads events unless the last operation succeeded."""
        if self._stack.has_succeeded:
            return record
        name = record.logical_id
        written = self._find_written_secrets(record)
        loaders = (self.with_event_properties({name: properties}) for properties in written.versions)
        versions = tuple(loader.resources.resolve_record(name) for loader in loaders)
        return replace(record, secret_versions=versions, has_unknown_versions=not written.is_complete)

    def _find_written_secrets(self, record: ResourceState) -> WrittenSecrets:
        return find_written_secrets(
            record, self._stack, self._contents, has_unmasked=self._has_unmasked_events
        )

    def with_event_properties(self, properties: Mapping[str, Item]) -> StackLoader:
        """Return a loader whose template has the properties of some resources' events, by logical id."""
        resources = dict(self._template.resources)
        for name, values in properties.items():
            marked = map_leaves(values, _mark_secret)
            declaration = {"Type": self._summaries[name]["ResourceType"], "Properties": marked}
            resources[name] = {**resources.get(name, {}), **declaration}
        loader = copy.copy(self)
        loader._template = replace(self._template, resources=resources)
        loader.resolver = TemplateResolver(loader._template, self.inputs, loader)
        return loader

    def add_states_without_lookups(self, records: dict[str, ResourceState]) -> dict[str, ResourceState]:
        """Set `without_lookups` on the records that depend on a lookup.

        It is the record with those values unknown. A finding may have been accepted while a lookup failed,
        and its acceptance then matches only that form.
        """
        result = dict(records)
        if not self._has_made_lookup:
            return result

        resolver_without_lookups = TemplateResolver(self._template, self.inputs)
        for name, record in records.items():
            if record.id_error:
                continue
            without_lookups = resolver_without_lookups.resolve_resource(name)
            if without_lookups.properties != record.properties:
                result[name] = replace(record, without_lookups=without_lookups)
        return result

    def list_exports(self) -> Mapping[str, str]:
        """Return the values of the region's exports by name. Raises `ValueUnavailable`."""
        with self._look_up():
            return self._catalog.list_exports(self._stack)

    def get_export(self, name: str) -> str:
        exports = self.list_exports()
        if name not in exports:
            raise ValueUnavailable("CloudFormation does not list the export")
        return exports[name]

    def get_nested_output(self, record: ResourceState, name: str) -> str:
        with self._look_up():
            return self._get_child(record).get_output(name)

    def get_output(self, name: str) -> str:
        """Return an output of this stack, or the mask if it is built from a secret."""
        if name not in self._stack.outputs:
            raise ValueUnavailable("that stack does not have this output")
        if self._is_secret_output(name):
            return MASK
        return self._stack.outputs[name]

    def _is_secret_output(self, name: str) -> bool:
        if name not in self._secret_outputs:
            # Outputs of two stacks can refer to each other. Such a cycle finds this entry, and is masked.
            self._secret_outputs[name] = True
            self._secret_outputs[name] = self.resolver.is_secret_output(name)
        return self._secret_outputs[name]

    def get_stack_output(self, reference: OutputReference, consumer: str) -> StackOutput:
        """Return another stack's output for `Fn::GetStackOutput` in the resource `consumer`."""
        reference.require_own_account()
        with self._look_up():
            catalog = self._catalog.open_region(reference.region)
            output_stack = self._output_stacks.load(catalog, reference.stack)

        resolved_at = self._estimate_resolution_time(consumer)
        return StackOutput(
            value=output_stack.get_output(reference.name),
            may_have_changed=output_stack.was_updated_after(resolved_at),
        )

    def _estimate_resolution_time(self, logical_id: str) -> datetime:
        """Return the earliest time at which CloudFormation may have resolved a resource's references."""
        summary = self._summaries.get(logical_id, {})
        deployed_at = summary.get("LastUpdatedTimestamp") or self._stack.updated_at
        # A resource's timestamp is the end of its update. Only the start of the last operation is known.
        return min(self._stack.get_earliest_resolution(deployed_at), self._stack.updated_at)

    def was_updated_after(self, time: datetime) -> bool:
        """Return whether the stack's last operation had not finished by then."""
        if not self._stack.is_stable or self._stack.updated_at > time:
            return True
        return any(summary.get("LastUpdatedTimestamp", time) > time for summary in self._summaries.values())

    def read_attribute(self, record: ResourceState, name: str) -> Any:
        self._has_made_lookup = True
        return self._catalog.read_attribute(self._catalog.api.region, record, name)

    def get_deployed_properties(self, logical_id: str) -> Item | None:
        with self._look_up():
            return self._contents.find_deployed_properties(logical_id)

    @contextmanager
    def _look_up(self) -> Iterator[None]:
        """Turn a failed request into one unknown value, so that the rest of the stack is still compared."""
        self._has_made_lookup = True
        try:
            yield
        except StateError as error:
            fault = find_fault(error, "cloudformation")
            raise ValueUnavailable(str(error).rstrip("."), fixable=True, fault=fault) from error

    def _get_child(self, record: ResourceState) -> StackLoader:
        name = record.logical_id
        arn = self._contents.list_children().get(name)
        if arn is None:
            raise ValueUnavailable("the nested stack is not deployed")
        if name not in self._children:
            try:
                self._children[name] = self.create_child(name, self._catalog.describe(arn))
            except StateError as error:
                self._children[name] = error
        child = self._children[name]
        if isinstance(child, StateError):
            raise child
        return child


class OutputStackCache:
    """Loads each stack that `Fn::GetStackOutput` names at most once. Not thread-safe."""

    def __init__(self) -> None:
        self._loaders: dict[tuple[str, str], StackLoader | StateError] = {}

    def load(self, catalog: StackCatalog, stack: str) -> StackLoader:
        """Return the loader of a stack, given its name, alias or ARN.

        Raises:
            ValueUnavailable: The stack does not exist.
            StateError: A request failed.
        """
        key = (catalog.api.region, stack)
        if key not in self._loaders:
            # Loading a nested stack evaluates its parameters, which can refer to it again.
            self._loaders[key] = StateError("the parameters of that stack depend on its own outputs")
            try:
                self._loaders[key] = self._create_loader(catalog, catalog.describe(stack))
            except StateError as error:
                self._loaders[key] = error
        loader = self._loaders[key]
        if isinstance(loader, StateNotFound):
            raise ValueUnavailable("that stack does not exist")
        if isinstance(loader, StateError):
            raise loader
        return loader

    def _create_loader(self, catalog: StackCatalog, stack: StackDescription) -> StackLoader:
        if not stack.parent_arn:
            return StackLoader(catalog, stack, output_stacks=self)
        name = catalog.find_name(stack)
        return create_loader(catalog, name, catalog.describe_lineage(name), self)


def _mark_secret(value: Any) -> Any:
    if isinstance(value, str) and CLOUDFORMATION_MASK in value:
        return SECRET
    return value


def create_loader(
    catalog: StackCatalog,
    name: str,
    lineage: Sequence[StackDescription],
    output_stacks: OutputStackCache | None = None,
) -> StackLoader:
    """Return the loader of the stack `name`, given its ancestors and itself from the root down."""
    root, *descendants = lineage
    loader = StackLoader(catalog, root, output_stacks=output_stacks)
    _root_name, *logical_ids = name.split("~")  # A nested stack is named `Root~LogicalId~LogicalId`.
    for logical_id, child in zip(logical_ids, descendants, strict=True):
        loader = loader.create_child(logical_id, child)
    return loader
