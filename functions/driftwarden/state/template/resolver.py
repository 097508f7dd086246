"""Resolve a template's resources to the values with which they were deployed.

Most values follow from the template, its parameters and the physical ids. Others need a lookup in AWS, such
as an export. What is still unknown then, such as a custom resource's attribute, is taken from the stack event
in which CloudFormation recorded the resource's properties.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from functools import cached_property, partial
from typing import Any, Final, NoReturn

from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import RETAIN_POLICIES, ResourceState, UnknownValue
from driftwarden.core.property_paths import get_value, iter_strings
from driftwarden.resources.skipped import NESTED_STACK_TYPE
from driftwarden.resources.spec.identity import LiveAttribute
from driftwarden.secrets.output.physical_ids import is_name_path
from driftwarden.secrets.text.references import MASK
from driftwarden.state.template.evaluator import REF_ATTRIBUTE, Evaluator
from driftwarden.state.template.identifiers import ResourceIdentity
from driftwarden.state.template.inputs import ALL_PARAMETERS, NO_CONSUMER, Lookups, StackInputs
from driftwarden.state.template.parser import Template, TemplateError
from driftwarden.state.template.properties import PropertyEvaluator
from driftwarden.state.template.stack_outputs import OutputReference, add_current_outputs
from driftwarden.state.template.unknowns import SECRET, PathCollector, has_secret

_SECRET_ATTRIBUTE: Final = re.compile(r"(ApiKey|Password|PrivateKey|Secret(AccessKey|String)?|Token)$")


class TemplateResolver:
    """Resolves the resources of one stack on demand, and caches the results. Not thread-safe.

    A value that cannot be resolved becomes a placeholder text, or token (see `core/unknown_values.py`).

    Args:
        template: The parsed template.
        inputs: The values with which the stack was deployed.
        lookups: Supplies what only AWS knows. Without it, those values are unknown.
        uses_current_outputs: Whether to use other stacks' outputs that may have changed since the deploy.
    """

    def __init__(
        self,
        template: Template,
        inputs: StackInputs,
        lookups: Lookups | None = None,
        *,
        uses_current_outputs: bool = False,
    ) -> None:
        self._template = template
        self._inputs = inputs
        self._lookups = lookups or Lookups()
        self._uses_current_outputs = uses_current_outputs
        self._has_outdated_output = False
        functions = {}
        if lookups:
            functions["Fn::GetStackOutput"] = self._get_stack_output
        self.evaluator = Evaluator(
            template, inputs, self.get_attribute, self._lookups.get_export, functions=functions
        )
        self._identities: dict[str, ResourceIdentity] = {}
        self._properties = PropertyEvaluator(self.evaluator, self._lookups)
        self._secret_names: dict[str, bool] = {}
        self._dependencies: defaultdict[str, set[str]] = defaultdict(set)

    def resolve_resource(self, logical_id: str) -> ResourceState:
        """Return the state of a resource in the template, whatever its condition.

        An output of another stack that may have changed since the deploy is unknown. A second resolver then
        resolves the resource with today's outputs, for the record's `current_outputs`. A scan uses those to
        confirm a live value, but never to report drift.
        """
        record = self._build_record(logical_id)
        if not self._has_outdated_output or not record.unknown_values:
            return record
        current = self._current_outputs_resolver.resolve_resource(logical_id)
        identity = self._current_outputs_resolver._get_identity(logical_id)
        return add_current_outputs(record, current, identity.identifying_properties)

    @cached_property
    def _current_outputs_resolver(self) -> TemplateResolver:
        return TemplateResolver(self._template, self._inputs, self._lookups, uses_current_outputs=True)

    def _build_record(self, logical_id: str) -> ResourceState:
        identity = self._get_identity(logical_id)
        record = identity.locate()
        attributes = identity.list_arns()
        values = self._properties.get_all(logical_id)
        declaration = self._template.resources[logical_id]
        if not isinstance(values, Mapping):
            error = self.evaluator.reasons.explain(values)
            return replace(
                record,
                id_error=UnknownValue(path=(), reason=str(error), fixable=error.fixable, fault=error.fault),
            )

        paths = PathCollector(self.evaluator.reasons)
        depends_on = iter_strings(declaration.get("DependsOn"))
        return replace(
            record,
            properties=paths.convert(values),
            attributes=attributes,
            no_echo_leaves=tuple(paths.secret),
            no_echo_patterns=tuple(paths.secret_patterns),
            unknown_values=tuple(paths.unknown),
            dependencies=tuple(sorted({*self._dependencies[logical_id], *depends_on})),
            is_retained=self.evaluator.evaluate(declaration.get("DeletionPolicy")) in RETAIN_POLICIES,
        )

    def resolve_output(self, name: str) -> Any:
        """Return an output's value with masks and tokens, or ABSENT if it is not declared."""
        value = self.evaluator.evaluate(get_value(self._template.outputs, (name, "Value")))
        return PathCollector(self.evaluator.reasons).convert(value)

    def is_secret_output(self, name: str) -> bool:
        """Return whether an output is built from a secret. CloudFormation does not mask outputs."""
        value = self.resolve_output(name)
        return MASK in iter_strings(value) or has_secret(value)

    def get_secret_parameters(self, logical_id: str) -> frozenset[str]:
        """Return the parameters of a nested stack that receive a secret, or `ALL_PARAMETERS`."""
        parameters = self._properties.get(logical_id, "Parameters")
        if not isinstance(parameters, Mapping):
            parameters = {ALL_PARAMETERS: parameters}
        return frozenset(name for name, value in parameters.items() if has_secret(value))

    def _get_identity(self, logical_id: str) -> ResourceIdentity:
        if logical_id not in self._identities:
            physical_id = self._inputs.physical_ids.get(logical_id, "")
            record = ResourceState(
                logical_id=logical_id,
                resource_type=self._template.resources[logical_id]["Type"],
                physical_id=physical_id,
                source_id=physical_id,
                properties={},
            )
            self._identities[logical_id] = ResourceIdentity(
                record, partial(self._properties.get, logical_id), self.evaluator, self._lookups
            )
        return self._identities[logical_id]

    def _get_stack_output(self, arguments: Any) -> str:
        """Return the result of `Fn::GetStackOutput`, or a token that the stack event may replace."""
        reference = OutputReference.parse(arguments, self._inputs.pseudo_parameters)
        try:
            return self._find_deployed_output(reference)
        except ValueUnavailable as error:
            return self.evaluator.reasons.add(reference.label, error)

    def _find_deployed_output(self, reference: OutputReference) -> str:
        """Return the value that another stack's output had when the consuming resource was deployed.

        AWS returns only the current value. The first rule that applies decides:

        1. A secret output is `SECRET`. This comes first, because the stack event has it in plaintext.
        2. Without a consumer, there is no deploy to compare with, so the value is unknown.
        3. If the consumer's stack event has the property, the event supplies the value.
        4. The current value is used if the other stack was not updated since, or with `uses_current_outputs`.
        5. Otherwise, the value is unknown.

        Raises:
            ValueUnavailable: The output cannot be read, or rule 2, 3 or 5 applies.
        """
        consumer, property_name = self._properties.being_evaluated
        output = self._lookups.get_stack_output(reference, consumer)
        if output.value == MASK:
            return SECRET
        if consumer == NO_CONSUMER:
            raise ValueUnavailable("its deployed result is not available")

        event = self._properties.get_event(consumer)
        if isinstance(event, Mapping) and property_name in event:
            _defer_to_event()
        if self._uses_current_outputs or not output.may_have_changed:
            return output.value

        self._has_outdated_output = True
        raise ValueUnavailable("that stack was updated after this resource was deployed")

    def get_attribute(self, logical_id: str, name: str) -> Any:
        """Return a resource's attribute, or its `Ref` for `REF_ATTRIBUTE`. Raises `ValueUnavailable`."""
        consumer = self._properties.being_evaluated.logical_id
        self._dependencies[consumer].add(logical_id)
        if logical_id not in self._template.resources or not self._inputs.physical_ids.get(logical_id):
            raise ValueUnavailable("the stack has no such resource")
        identity = self._get_identity(logical_id)
        if identity.record.resource_type == NESTED_STACK_TYPE and name.startswith("Outputs."):
            output = self._lookups.get_nested_output(identity.record, name.removeprefix("Outputs."))
            if output == MASK:
                return SECRET
            return output

        is_credential = identity.spec.secret_id or _SECRET_ATTRIBUTE.search(name)
        if is_credential or self._has_secret_name(identity.record):
            return SECRET

        # Some attributes can change after the deploy, so the event is a better source than a live read.
        declared = identity.spec.attributes.get(name)
        prefers_event = isinstance(declared, LiveAttribute) and declared.prefer_event
        if prefers_event and consumer != NO_CONSUMER and self._properties.get_event(consumer):
            _defer_to_event()
        if name == REF_ATTRIBUTE:
            return identity.id
        return identity.get_attribute(name)

    def _has_secret_name(self, record: ResourceState) -> bool:
        """Return whether the physical id, and so every ARN, may contain a NoEcho value."""
        logical_id = record.logical_id
        if SECRET not in self.evaluator.parameters.values():
            return False
        if logical_id not in self._secret_names:
            names = [
                name for name in self._properties.get_expressions(logical_id) if is_name_path(record, (name,))
            ]
            is_secret = any(SECRET in str(self._properties.get(logical_id, name)) for name in names)
            self._secret_names[logical_id] = is_secret
        return self._secret_names[logical_id]


def _defer_to_event() -> NoReturn:
    """Leave a value unknown for now, so that `PropertyEvaluator` takes it from the resource's stack event.

    The user sees this reason only if that fails.
    """
    raise ValueUnavailable("the stack event does not contain it")


@contextmanager
def limit_recursion() -> Iterator[None]:
    """Raise `TemplateError` instead of `RecursionError`."""
    try:
        yield
    except RecursionError:
        raise TemplateError("The template has a chain of references that is too long to resolve.") from None
