"""Expand a SAM template, and find where it declares the values of a generated resource."""

from __future__ import annotations

import json
import logging
import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

import boto3

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.core.errors import ConfigurationError
from driftwarden.core.model import ABSENT, Path, Properties
from driftwarden.core.property_paths import get_value, iter_nodes
from driftwarden.keep.refusal import Refusal
from driftwarden.keep.values import normalize, pair_elements
from driftwarden.resources.spec.converters import tag_map
from driftwarden.state.template.inputs import StackInputs
from driftwarden.state.template.parser import Template, TemplateError, parse_template

SAM_TRANSFORM: Final = "AWS::Serverless-2016-10-31"

_PREFIX: Final = "AWS::Serverless::"
_UPLOADED: Final = "s3://bucket/key"
_UPLOADS: Final = {
    "Api": "DefinitionUri",
    "Function": "CodeUri",
    "GraphQLApi": "SchemaUri",
    "HttpApi": "DefinitionUri",
    "LayerVersion": "ContentUri",
    "StateMachine": "DefinitionUri",
}
"""The properties whose local path `sam package` replaces."""
_RENAMED: Final = {
    "AWS::Events::Rule": {"ScheduleExpression": "Schedule", "EventPattern": "Pattern"},
    "AWS::StepFunctions::StateMachine": {
        "LoggingConfiguration": "Logging",
        "TracingConfiguration": "Tracing",
    },
}
"""SAM's names for the properties of generated resources, where they differ."""


def expand_sam(template: Template, inputs: StackInputs) -> Template:
    """Apply the SAM transform without any request to AWS.

    Raises:
        ConfigurationError: The translator is not installed.
        TemplateError: It rejects the template.
    """
    try:
        from samtranslator.parser.parser import Parser
        from samtranslator.translator.translator import Translator
    except ImportError:
        raise ConfigurationError("A SAM template needs an extra: pip install 'driftwarden[sam]'") from None
    logging.getLogger("samtranslator").setLevel(logging.CRITICAL)  # Its messages quote the template.
    document = json.loads(json.dumps(template.document))  # The translator changes its input.
    for node in iter_nodes(document):
        if isinstance(node, dict) and isinstance(attribute := node.get("Fn::GetAtt"), str):
            node["Fn::GetAtt"] = attribute.split(".", 1)
    _replace_local_paths(document)
    session = boto3.Session(region_name=inputs.pseudo_parameters["AWS::Region"])
    try:
        expanded = Translator(None, Parser(), boto_session=session).translate(
            document, dict(inputs.parameters), get_managed_policy_map=dict
        )
    except Exception as error:
        names = re.findall(
            r"Resource with id \[(\w+)\]", str([c.message for c in getattr(error, "causes", ())])
        )
        subject = ", ".join(dict.fromkeys(names)) or "the template"
        raise TemplateError(
            f"The SAM translator rejects {subject}. Run `sam validate` for details."
        ) from None
    return parse_template(json.dumps(expanded))


def _replace_local_paths(document: dict[str, Any]) -> None:
    for resource in document["Resources"].values():
        kind, properties = resource["Type"].removeprefix(_PREFIX), resource.get("Properties") or {}
        if kind == "Application":  # The translator would ask the application repository for it.
            properties["Location"] = "https://bucket.s3.amazonaws.com/key"
        elif kind == "Function" and properties.get("PackageType") == "Image":
            properties.setdefault("ImageUri", "image")
        elif _UPLOADS.get(kind) in properties or (kind == "Function" and "InlineCode" not in properties):
            properties[_UPLOADS[kind]] = _UPLOADED


class SamSource:
    """Converts a change of a generated resource to changes of the SAM resource that generates it.

    A property that is not listed here is assumed to have the same name. The checks of a patch confirm that.

    Args:
        template: The template as it is written.
        logical_id: The generated resource.
        resource_type: Its type.
        evaluate: Resolves an expression.
    """

    def __init__(
        self, template: Template, logical_id: str, resource_type: str, evaluate: Callable[[Any], Any]
    ) -> None:
        owners = [
            name for name in template.resources if logical_id.startswith(name) and is_sam(template, name)
        ]
        if not owners:
            raise Refusal("SAM generates this resource by itself", "Declare the resource in the file")
        # `OrderRole` belongs to `Order`, even if there is an `OrderR`.
        owners = [name for name in owners if logical_id in (name, f"{name}Role")] or owners
        self._owner, self._type = max(owners, key=len), resource_type
        self.path: Path = ("Resources", self._owner, "Properties")
        event = ("Events", logical_id.removeprefix(self._owner))
        if get_value(template.document, (*self.path, *event)) is not ABSENT:
            self.path = (*self.path, *event, "Properties")
        own = evaluate(get_value(template.document, self.path))
        self.own: Properties = own if isinstance(own, Mapping) else {}
        """The resolved properties at `path`."""

    def convert(self, old: Properties, new: Properties) -> Properties:
        """Return `own` as it must be for the generated resource to change from `old` to `new`."""
        result = dict(self.own)
        for name in (key for key in {**old, **new} if old.get(key) != new.get(key)):
            before, after = old.get(name, ABSENT), new.get(name, ABSENT)
            if self._type == "AWS::IAM::Role" and name in ("Policies", "ManagedPolicyArns"):
                result["Policies"] = (
                    self._convert_policies(result.get("Policies", []), before, after) or ABSENT
                )
            else:
                (key, before), (_, after) = self._rename(name, before), self._rename(name, after)
                result[key] = _rebase(self.own.get(key, ABSENT), before, after)
        return {key: value for key, value in result.items() if value is not ABSENT}

    def _rename(self, name: str, value: Any) -> tuple[str, Any]:
        if name == "Tags" and isinstance(value, list):
            return name, tag_map.read(value)
        if name == "TracingConfig":
            return "Tracing", get_value(value, ("Mode",))
        if name == "State" and "Enabled" in self.own:
            return "Enabled", value != "DISABLED"
        return _RENAMED.get(self._type, {}).get(name, name), value

    def _convert_policies(self, own: Any, old: Any, new: Any) -> Any:
        """SAM's `Policies` has the ARNs and names of managed policies, documents and policy templates."""
        entries = dict(enumerate(own if isinstance(own, list) else [own]))
        for before, after in _iter_element_changes(old, new):
            if isinstance(before, Mapping) or isinstance(after, Mapping):
                index = self._find_document(entries, before, after)
                entries[index] = try_parse_json(get_value(after, ("PolicyDocument",)))
            else:
                names = (before, str(before).rpartition("/")[2])
                entries[next((n for n, item in entries.items() if item in names), len(entries))] = after
        items = [item for item in entries.values() if item is not ABSENT]
        return items[0] if len(items) == 1 and not isinstance(own, list) else items

    def _find_document(self, entries: Mapping[int, Any], before: Any, after: Any) -> int:
        name = get_value(before, ("PolicyName",))
        if name is ABSENT or get_value(after, ("PolicyName",)) not in (name, ABSENT):
            step = "Put its statements into `Policies` by hand, deploy, and delete the added policy"
            raise Refusal("SAM chooses the names of a role's inline policies", step)
        document = normalize(before.get("PolicyDocument"))
        for index, entry in entries.items():
            if normalize(entry) == document:
                return index
        step = (
            f"Add a policy document to the `Policies` of {self._owner}, and revert the edit after deploying"
        )
        raise Refusal("The policy comes from a SAM policy template, an event or a connector", step)


def is_sam(template: Template, logical_id: str) -> bool:
    """Return whether a resource of the expanded template is generated from a SAM resource."""
    return bool(template.resources.get(logical_id, {"Type": _PREFIX})["Type"].startswith(_PREFIX))


def _rebase(own: Any, old: Any, new: Any) -> Any:
    """Apply the change from `old` to `new` to the part that neither `Globals` nor SAM itself supplies."""
    if old == new:
        return own
    if normalize(own) == normalize(old):
        return new
    if isinstance(old, Mapping) and (isinstance(new, Mapping) or new is ABSENT):
        keys = [*(own if isinstance(own, Mapping) else ()), *(() if new is ABSENT else new)]
        fields = {key: _rebase(*(get_value(side, (key,)) for side in (own, old, new))) for key in keys}
        return {key: item for key, item in fields.items() if item is not ABSENT} or ABSENT
    if isinstance(old, list) and isinstance(new, list):
        return new[len(old) - len(own if isinstance(own, list) else ()) :]  # `Globals` come first.
    return new


def _iter_element_changes(old: Any, new: Any) -> Iterator[tuple[Any, Any]]:
    old, new = (side if isinstance(side, list) else [] for side in (old, new))
    pairs = pair_elements(old, new)
    changes = [(item, new[pairs[n]] if n in pairs else ABSENT) for n, item in enumerate(old)]
    yield from ((before, after) for before, after in changes if before != after)
    yield from ((ABSENT, item) for n, item in enumerate(new) if n not in pairs.values())
