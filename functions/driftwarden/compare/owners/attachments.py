"""Find the captured rules and policies that neither the stack declares nor AWS creates.

cdkd captures everything that is attached to a resource during a deploy, including what was added by hand.
Expecting that would hide it, and a revert would restore it after its removal.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Any

from driftwarden.compare.differ.undeclared import find_undeclared
from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.core.model import ABSENT, Properties, PropertyPath, ResourceState
from driftwarden.core.property_paths import get_value, replace_value
from driftwarden.core.unknown_values import contains_unknown, has_masked
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.canonical.policy import is_policy
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.elements import get_property
from driftwarden.properties.rules.properties import get_root_context
from driftwarden.resources.spec.siblings import list_or_empty


def find_captured_attachments(
    record: ResourceState, capture: Properties, context: ComparisonContext
) -> Iterator[tuple[PropertyPath, Any]]:
    """Yield the path of each undeclared property that holds such attachments, and its value without them.

    Args:
        record: The resource's state. The yielded values are parts of its capture, or ABSENT.
        capture: Those properties with dynamic references resolved.
        context: The stack, whose other resources may declare an attachment.
    """
    differ = ResourceDiffer.from_record(replace(record, cdkd_capture=None), record.properties, context)
    yield from _find_captured_elements(differ, record, capture)
    yield from _find_captured_policies(differ, capture)


def drop_ambiguous_attachments(
    record: ResourceState,
    *,
    template: Properties,
    capture: Properties,
    live: Properties,
    ambiguous: Mapping[str, list[Any]],
    context: ComparisonContext,
) -> ResourceState:
    """Return the record without the undeclared elements that cdkd may have captured for another reason.

    For example, the captured `Roles` of a managed policy also has the roles whose boundary it is. Three
    kinds of role are therefore not expected:

    - The role was deleted, or the policy is its boundary now. If it is attached too, that is undeclared.
    - The role is no longer listed, and its own resource in the stack names the policy. That resource reports
      the loss itself, and its revert knows what to put back.
    - The role is no longer listed, and belongs to another stack, whose update may have detached the policy.
      If that stack still declares the attachment, its own scan reports the loss.

    Any other removed element stays expected, because nothing else would report it. If a declared element is
    unknown, any captured element could be it, so only those of the first kind that are not live are dropped.

    Args:
        record: The resource's state. It is returned itself if nothing is dropped.
        template: Its declared properties with dynamic references resolved.
        capture: Its captured properties, also resolved.
        live: Its live properties.
        ambiguous: The results of `Prop.read_ambiguous`, by property.
        context: The stack.
    """
    root = get_root_context(record.resource_type)
    for name in sorted(path[0] for path in root.rules.detachable):
        prop = root.get_child(name)
        present = live.get(name)
        if not (prop.spec.read_ambiguous and isinstance(present, list)):
            continue

        differ = ResourceDiffer.from_record(replace(record, cdkd_capture=None), template, context)
        recorded = list_or_empty(record.baseline.get(name))
        captured = list_or_empty(capture.get(name))
        declared = template.get(name, [])
        doubtful = [item for item in captured if item in ambiguous.get(name, ())]
        if _has_only_known_names(declared):
            unowned = differ.remove_sibling_values(prop, [], captured)
            doubtful += [item for item in captured if item not in present and item not in unowned]
            doubtful += _select_foreign(name, [item for item in captured if item not in present], context)
            matches = partial(differ.matches_template, prop.element)
            dropped = [item for item in doubtful if not any(matches(other, item) for other in declared)]
        else:
            dropped = [item for item in doubtful if item not in present]

        if dropped:
            kept = [element for element, item in zip(recorded, captured, strict=False) if item not in dropped]
            record = replace(record, cdkd_capture=replace_value(record.baseline, (name,), kept))
    return record


def _select_foreign(name: str, principals: list[Any], context: ComparisonContext) -> list[Any]:
    """Return the principals of a list such as `Roles` that other stacks declare."""
    if not principals:
        return []
    others = context.other_stacks.find_by_type(f"AWS::IAM::{name.removesuffix('s')}")
    return [other.physical_id for other in others if other.physical_id in principals]


def _has_only_known_names(declared: Any) -> bool:
    if not isinstance(declared, list) or has_masked(declared) or contains_unknown(declared):
        return False
    return all(isinstance(name, str) for name in declared)


def _find_captured_elements(
    differ: ResourceDiffer, record: ResourceState, capture: Properties
) -> Iterator[tuple[PropertyPath, Any]]:
    """Yield each undeclared list with only the elements that a sibling declares or that AWS creates."""
    for path in sorted(differ.root.rules.detachable):
        captured = list_or_empty(get_value(capture, path))
        if not captured or get_value(record.properties, path) is not ABSENT:
            continue

        prop = get_property(record.resource_type, path)
        defaults = list_or_empty(prop.get_initial_value(resource=capture))
        unowned = differ.remove_sibling_values(prop, [], captured)
        kept = []
        for recorded, item in zip(get_value(record.baseline, path), captured, strict=False):
            is_owned = item not in unowned
            # Compare the resolved item, but keep its recorded form, which has its references.
            if is_owned or any(differ.matches_template(prop.element, default, item) for default in defaults):
                kept.append(recorded)
        if len(kept) < len(captured):
            yield path, kept


def _find_captured_policies(
    differ: ResourceDiffer, capture: Properties
) -> Iterator[tuple[PropertyPath, Any]]:
    """Yield ABSENT for each optional resource policy that the stack does not declare."""
    policy_paths = set()
    for name, value in capture.items():
        if name in differ.record.properties or not is_policy(try_parse_json(value)):
            continue
        if not differ.root.get_child(name).shape.required:
            policy_paths.add((name,))
    if not policy_paths:
        return

    for item in find_undeclared(differ, capture):
        if item.path in policy_paths:
            yield item.path, ABSENT
