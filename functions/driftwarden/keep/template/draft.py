"""One version of the user's file, resolved with the inputs of the deployed stack.

The first draft is the file as it is, and each patch makes a new one. Comparing two drafts shows all that a
patch changes, such as a second queue that uses the same parameter.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import cached_property
from typing import Any

from driftwarden.core.model import PropertyPath, ResourceState
from driftwarden.core.public_ids import is_public_id
from driftwarden.keep.template.sam_transform import SAM_TRANSFORM, expand_sam
from driftwarden.keep.template.traces import trace_expression
from driftwarden.keep.text.refusal import Refusal
from driftwarden.state.cloudformation.loader import StackLoader
from driftwarden.state.template.evaluator import is_function
from driftwarden.state.template.functions import to_text
from driftwarden.state.template.parser import parse_template
from driftwarden.state.template.resolver import TemplateResolver


class TemplateDraft:
    """A template's text and the parameters that the deploy must change. Contains secrets.

    Attributes:
        source: The template as it is written.
        template: The template after the SAM transform.

    Raises:
        ConfigurationError: The SAM translator is needed, but not installed.
        Refusal: The file has another transform.
        TemplateError: The text is not a valid template.
    """

    def __init__(self, text: str, parameters: Mapping[str, str], stack: StackLoader) -> None:
        self.text = text
        self.parameters = parameters
        self.stack = stack
        self.source = parse_template(text)

        document = self.source.document
        transforms = document.get("Transform") or []
        is_sam = transforms in (SAM_TRANSFORM, [SAM_TRANSFORM])
        # `Fn::Transform` and `Fn::ForEach` can stand in place of a section or a resource.
        has_macro = any("Fn::" in key for key in (*document, *document["Resources"]))
        if has_macro or (transforms and not is_sam):
            raise Refusal("The file has a transform other than SAM, which only CloudFormation can expand")

        defaults = {
            name: to_text(item["Default"])
            for name, item in self.source.parameters.items()
            if isinstance(item.get("Default"), str | int | float)
        }
        inputs = replace(stack.inputs, parameters={**defaults, **stack.inputs.parameters, **parameters})

        self.template = self.source
        if is_sam:
            self.template = expand_sam(self.source, inputs)
        self.resolver = TemplateResolver(self.template, inputs, stack)
        self.evaluator = self.resolver.evaluator
        self._records: dict[str, ResourceState] = {}

    def resolve(self, deployed: ResourceState) -> ResourceState:
        """Return a deployed resource as this draft declares it. Raises Refusal if it does not."""
        if deployed.logical_id not in self._records:
            self._records[deployed.logical_id] = self._resolve(deployed)
        return self._records[deployed.logical_id]

    def _resolve(self, deployed: ResourceState) -> ResourceState:
        declaration = self.template.resources.get(deployed.logical_id, {})
        if not declaration and is_public_id(deployed.logical_id, deployed.resource_type):
            raise Refusal("The subscription's logical id contains its URL", "Edit the file manually")
        condition = declaration.get("Condition")
        is_created = not isinstance(condition, str) or self.evaluator.conditions.evaluate(condition)
        if declaration.get("Type") != deployed.resource_type or not is_created:
            raise Refusal("The file does not declare this resource", "Name the template of this stack")

        record = self.resolver.resolve_resource(deployed.logical_id)
        return replace(
            deployed,
            properties=record.properties,
            no_echo_leaves=record.no_echo_leaves,
            no_echo_patterns=record.no_echo_patterns,
            unknown_values=record.unknown_values,
            current_outputs=record.current_outputs,
            has_lossy_text=False,
        )

    def list_changes(self, other: TemplateDraft) -> list[PropertyPath]:
        """Return the paths in `template` at which an expression, or anything that it reads, differs."""
        own = self._traces
        others = other._traces
        return [path for path in own | others if own.get(path) != others.get(path)]

    @cached_property
    def _traces(self) -> dict[PropertyPath, list[Any]]:
        sections = {"Resources": self.template.resources, "Outputs": self.template.outputs}
        return {
            path: trace_expression(self.evaluator, item) for path, item in _iter_expressions(sections, ())
        }


def _iter_expressions(value: Any, path: PropertyPath) -> Iterator[tuple[PropertyPath, Any]]:
    """Yield each scalar, list and intrinsic function in nested maps, with its path."""
    if value is None:
        return
    if isinstance(value, Mapping) and not is_function(value):
        for key, item in value.items():
            yield from _iter_expressions(item, (*path, key))
    elif path[2:] == ("Condition",):
        # In this form, the trace of `Resources.Queue.Condition` includes the condition's definition.
        yield path, {"Condition": value}
    else:
        yield path, value
