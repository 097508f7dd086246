"""Find the live children, such as a topic's subscriptions, whose owner has secret or unresolved values."""

from collections.abc import Iterator, Sequence

from driftwarden.compare.owners.child_contents import request_creates_child
from driftwarden.compare.owners.children import ChildMatcher, list_declared_keys
from driftwarden.core.credential_ids import hash_url
from driftwarden.core.unknown_values import format_unknown, has_unknown, has_unknown_or_masked
from driftwarden.resources.spec.children import Child, DeclaredBy
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.sdk_calls import find_sdk_calls


def find_uncertain_children(matcher: ChildMatcher, children: Sequence[Child]) -> list[bool]:
    """Return for each child whether a resource with an unknown target or key may declare it.

    The target is the parent that the resource names. For example, a subscription with a secret
    `TopicArn` may belong to this topic, so the live child with its key is uncertain.
    """
    uncertain = {*_iter_uncertain_by_key(matcher, children), *_iter_uncertain_by_sdk_call(matcher, children)}
    return [index in uncertain for index in range(len(children))]


def _iter_uncertain_by_key(matcher: ChildMatcher, children: Sequence[Child]) -> Iterator[int]:
    """Yield the positions of the children that an ordinary resource may declare."""
    collection = matcher.collection
    for owner_type in collection.declared_by:
        keys = _list_uncertain_keys(matcher, owner_type)
        if not keys:
            continue
        matches_any = any(not collection.identity or has_unknown(key) for key in keys)
        for index, child in enumerate(children):
            name = collection.identify(child, owner_type.child_key)
            names = {name, hash_url(name)}
            if owner_type.child_key == "Arn":
                # An owner whose id was not translated to an ARN may have the child's name as its key.
                names.add(collection.identify(child))
            if matches_any or not keys.isdisjoint(names):
                yield index


def _iter_uncertain_by_sdk_call(matcher: ChildMatcher, children: Sequence[Child]) -> Iterator[int]:
    """Yield the positions of the children that an SDK call with an unknown parameter may create."""
    for call in find_sdk_calls(matcher.resources, matcher.collection.created_by):
        if has_unknown(call.request):
            is_target = matcher.mentions(call.request, matcher.parent_names)
            for index, child in enumerate(children):
                if is_target or request_creates_child(
                    call.request, matcher.collection, child, matcher.parent_names
                ):
                    yield index


def _list_uncertain_keys(matcher: ChildMatcher, owner_type: DeclaredBy) -> set[str]:
    """Return the keys of the children that may be declared. An unknown key stands for any child."""
    keys: set[str] = set()
    for record in matcher.resources.find_by_type(owner_type.resource_type):
        is_target_unknown = False
        if owner_type.parent:
            is_target_unknown = has_unknown_or_masked(get_path(record.properties, owner_type.parent))
        if not (is_target_unknown or matcher.targets_parent(owner_type, record)):
            continue

        declared = list(list_declared_keys(owner_type, record))
        keys.update(key for key in declared if is_target_unknown or has_unknown(key))
        if record.id_error and owner_type.child_key == "Arn":
            # The id was not translated, so it can be the child's name instead of its ARN.
            keys.update(declared)
        is_id_masked = record.physical_id == "***"
        if is_id_masked or (record.id_error and has_unknown_or_masked(declared)):
            # Nothing tells which child this resource declares, so it may be any of them.
            keys.add(format_unknown(record.logical_id))
    return keys
