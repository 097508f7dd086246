"""Find where a SAM template declares the values of a generated resource.

A scan sees the generated resources, but the file has the SAM resources. For example, an edit of
`ManagedPolicyArns` in the generated `OrderRole` is written into the `Policies` of the function `Order`.
"""

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT, Properties, PropertyPath
from driftwarden.core.property_paths import get_value
from driftwarden.keep.template.sam_transform import SAM_TYPE_PREFIX
from driftwarden.keep.text.refusal import Refusal
from driftwarden.keep.values.pairing import normalize, pair_elements, wrap_in_list
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.resources.spec.converters import tag_map
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.state.template.parser import Template

_RENAMED: Final = {
    "AWS::Events::Rule": {"ScheduleExpression": "Schedule", "EventPattern": "Pattern"},
    "AWS::StepFunctions::StateMachine": {
        "LoggingConfiguration": "Logging",
        "TracingConfiguration": "Tracing",
    },
}
"""SAM's names for the properties of generated resources, where they differ."""


class SamConverter:
    """Converts a change of a generated resource to changes of the SAM resource that generates it.

    A property has the same name in both, unless `_to_sam_property` knows another. The checks of a patch
    confirm that.

    Args:
        template: The template as it is written.
        logical_id: The generated resource.
        resource_type: Its type.
        evaluate: Resolves an expression.

    Attributes:
        path: Where the file has the properties of the SAM resource, or of its event.
        declared: The resolved properties at `path`, without those that `Globals` or SAM itself supplies.
    """

    def __init__(
        self, template: Template, logical_id: str, resource_type: str, evaluate: Callable[[Any], Any]
    ) -> None:
        self._owner = _find_owner(template, logical_id)
        self._type = resource_type

        self.path: PropertyPath = ("Resources", self._owner, "Properties")
        event_path = (*self.path, "Events", logical_id.removeprefix(self._owner))
        if get_value(template.document, event_path) is not ABSENT:
            self.path = (*event_path, "Properties")

        self.declared: Properties = {}
        resolved = evaluate(get_value(template.document, self.path))
        if isinstance(resolved, Mapping):
            self.declared = resolved

    def convert(self, old: Properties, new: Properties) -> Properties:
        """Return `declared` as it must be for the generated resource to change from `old` to `new`."""
        result = dict(self.declared)
        changed = [name for name in {**old, **new} if old.get(name) != new.get(name)]
        for name in changed:
            before = old.get(name, ABSENT)
            after = new.get(name, ABSENT)
            if self._type == "AWS::IAM::Role" and name in ("Policies", "ManagedPolicyArns"):
                policies = _convert_policies(self._owner, result.get("Policies", []), before, after)
                result["Policies"] = policies or ABSENT
            else:
                sam_name, sam_before = self._to_sam_property(name, before)
                _, sam_after = self._to_sam_property(name, after)
                result[sam_name] = _apply_change(self.declared.get(sam_name, ABSENT), sam_before, sam_after)
        return {key: value for key, value in result.items() if value is not ABSENT}

    def _to_sam_property(self, name: str, value: Any) -> tuple[str, Any]:
        """Return a generated property's name and value as SAM declares them."""
        if name == "Tags" and isinstance(value, list):
            return name, tag_map.read(value)
        if name == "TracingConfig":
            return "Tracing", get_value(value, ("Mode",))
        if name == "State" and "Enabled" in self.declared:
            return "Enabled", value != "DISABLED"
        return _RENAMED.get(self._type, {}).get(name, name), value


def is_sam(template: Template, logical_id: str) -> bool:
    """Return whether a resource of the expanded template is generated from a SAM resource."""
    if logical_id not in template.resources:
        return True
    return bool(template.resources[logical_id]["Type"].startswith(SAM_TYPE_PREFIX))


def _apply_change(declared: Any, old: Any, new: Any) -> Any:
    """Apply the change from `old` to `new` to the part that neither `Globals` nor SAM itself supplies.

    For example, if `{A: 1, B: 2}` becomes `{A: 1, B: 3}` and `declared` is `{B: 2}`, the result is `{B: 3}`.
    """
    if old == new:
        return declared
    if normalize(declared) == normalize(old):
        return new
    if isinstance(old, Mapping) and (isinstance(new, Mapping) or new is ABSENT):
        return _apply_map_change(declared, old, new) or ABSENT
    if isinstance(old, list) and isinstance(new, list):
        inherited_count = len(old) - len(list_or_empty(declared))
        return new[inherited_count:]  # The elements of `Globals` come first.
    return new


def _apply_map_change(declared: Any, old: Any, new: Any) -> dict[str, Any]:
    keys: list[str] = []
    if isinstance(declared, Mapping):
        keys.extend(declared)
    if new is not ABSENT:
        keys.extend(new)

    fields = {}
    for key in keys:
        value = _apply_change(get_value(declared, (key,)), get_value(old, (key,)), get_value(new, (key,)))
        if value is not ABSENT:
            fields[key] = value
    return fields


def _find_owner(template: Template, logical_id: str) -> str:
    """Return the SAM resource that generates a resource. Its logical id is a prefix of the generated one."""
    prefixes = [name for name in template.resources if logical_id.startswith(name)]
    owners = [name for name in prefixes if is_sam(template, name)]
    if not owners:
        raise Refusal("SAM generates this resource by itself", "Declare the resource in the file")

    # `OrderRole` belongs to `Order`, even if there is an `OrderR`.
    exact_owners = [name for name in owners if logical_id in (name, f"{name}Role")]
    return max(exact_owners or owners, key=len)


def _convert_policies(sam_resource: str, sam_policies: Any, old: Any, new: Any) -> Any:
    """Return SAM's `Policies` after a change of the role's inline or managed policies.

    Args:
        sam_resource: The logical id of the resource that generates the role.
        sam_policies: Its `Policies`: ARNs and names of managed policies, documents and policy templates.
        old: The role's `Policies` or `ManagedPolicyArns`.
        new: The value that this property of the role must have.
    """
    entries = dict(enumerate(wrap_in_list(sam_policies)))
    for before, after in _iter_element_changes(list_or_empty(old), list_or_empty(new)):
        is_inline_policy = isinstance(before, Mapping) or isinstance(after, Mapping)
        if is_inline_policy:
            index = _find_document(sam_resource, entries, before, after)
            entries[index] = try_parse_json(get_value(after, ("PolicyDocument",)))
        else:
            index = _find_managed_policy(entries, before)
            entries[index] = after

    items = [item for item in entries.values() if item is not ABSENT]
    if len(items) == 1 and not isinstance(sam_policies, list):
        return items[0]
    return items


def _find_document(sam_resource: str, entries: Mapping[int, Any], before: Any, after: Any) -> int:
    """Return the index of the entry that declares the inline policy `before`, or raise Refusal."""
    name = get_value(before, ("PolicyName",))
    if name is ABSENT or get_value(after, ("PolicyName",)) not in (name, ABSENT):
        step = "Put its statements into `Policies` manually, deploy, and delete the added policy"
        raise Refusal("SAM chooses the names of a role's inline policies", step)
    document = normalize(before.get("PolicyDocument"))
    for index, entry in entries.items():
        if normalize(entry) == document:
            return index
    step = f"Add a policy document to the `Policies` of {sam_resource}, and revert the edit after deploying"
    raise Refusal("The policy comes from a SAM policy template, an event or a connector", step)


def _iter_element_changes(old: list[Any], new: list[Any]) -> Iterator[tuple[Any, Any]]:
    """Yield each changed element as `(before, after)`. An added or removed one is ABSENT on one side."""
    pairs = pair_elements(old, new)
    for index, before in enumerate(old):
        if index not in pairs:
            yield before, ABSENT
        elif before != new[pairs[index]]:
            yield before, new[pairs[index]]
    for index, after in enumerate(new):
        if index not in pairs.values():
            yield ABSENT, after


def _find_managed_policy(entries: Mapping[int, Any], arn: Any) -> int:
    """Return the index of the entry with a policy's ARN or name, or else the next free index."""
    name = str(arn).rpartition("/")[2]
    for index, entry in entries.items():
        if entry in (arn, name):
            return index
    return len(entries)
