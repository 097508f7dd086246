"""Match live children against the resources that declare them.

A child is attached to a parent resource, as a subscription is to a topic. Its owner is the resource that
declares it: an `AWS::SNS::Subscription`, or a custom resource that calls `Subscribe`.

A `declaration` (`DeclaredBy`) describes one type of owner. Its `parent` is the property that names the
parent, such as `TopicArn`. Its `keys` identify the children that an owner declares, and `child_key` is the
live field to match them with. A value is *hidden* if it is secret or unresolved.

If `declaration.parent` is empty, every resource of that type is a possible owner. If `collection.identity`
is empty, the child has no identifying fields, as with the only policy of a bucket.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any, Final

from driftwarden.compare.canonical.arns import SECRET_SUFFIX
from driftwarden.compare.child_contents import request_creates_child
from driftwarden.compare.child_definitions import MASK, matches_definition
from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.core.unknown_values import format_unknown, has_unknown, is_hidden
from driftwarden.resources.spec.children import Child, ChildCollection, DeclaredBy, parse_resource_name
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.sdk_calls import find_sdk_calls
from driftwarden.resources.spec.siblings import SiblingLookup

_GLOBALLY_NAMED: Final = ("AWS::IAM::", "AWS::Route53::", "AWS::S3::")
_REGIONAL_ARN: Final = re.compile(r"arn:[^:]+:[^:]+:(?P<region>[^:]+):")
"""The start of an ARN that has a region: `arn:aws:sns:eu-west-1:`."""
_ONLY_CHILD_KEY: Final = ""
"""The key of a child that has no identifying fields, such as a bucket's policy."""


class ChildMatcher:
    """Matches one kind of child of a resource with the resources that can declare it.

    The `children` argument of its methods holds items of the service's list response.

    Args:
        collection: The kind of child, with the resource types that can declare one.
        parent: The resource that the children are attached to.
        resources: The resources to search, from this stack or others.
        region: The parent's region.
    """

    def __init__(
        self, collection: ChildCollection, parent: ResourceState, resources: SiblingLookup, region: str
    ) -> None:
        self._collection = collection
        self._resources = resources
        self._region = region
        self._parent_names = list_parent_names(parent)
        self._is_global = parent.resource_type.startswith(_GLOBALLY_NAMED)

    def find_declarations(self, children: Sequence[Child]) -> list[ResourceState | None]:
        """Find the resource that declares each live child, including CDK `AwsCustomResource` calls.

        The first owner wins, and ordinary resources come before SDK calls.

        Returns:
            One entry per child, in order: the declaring resource, or None.
        """
        owners: list[ResourceState | None] = [None] * len(children)
        for declaration in self._collection.declared_by:
            if creates := declaration.creates:
                for record in self._find_possible_owners(declaration):
                    _fill_owners_where(record, partial(creates, record), children, owners)
            else:
                self._fill_owners_by_key(declaration, children, owners)

        for call in find_sdk_calls(self._resources, self._collection.created_by):
            is_in_scope = call.region in ("", self._region) or self._is_global
            if is_in_scope and self._mentions(call.request, self._parent_names):
                is_created = partial(
                    request_creates_child, call.request, self._collection, names=self._parent_names
                )
                _fill_owners_where(call.record, is_created, children, owners)
        return owners

    def _fill_owners_by_key(
        self, declaration: DeclaredBy, children: Sequence[Child], owners: list[ResourceState | None]
    ) -> None:
        """Fill the empty entries of `owners` with the resources that declare those children's keys."""
        by_key: dict[str, ResourceState] = {}
        for record in self._find_possible_owners(declaration):
            if self._collection.identity:
                for key in _list_keys(declaration, record):
                    by_key[key] = record
            else:
                by_key[_ONLY_CHILD_KEY] = record
        if not by_key:
            return

        keys = [self._collection.identify(child, declaration.child_key) for child in children]
        for index, key in enumerate(keys):
            if owners[index] is None:
                owners[index] = by_key.get(key)
        if declaration.parent:
            _fill_owners_by_masked_key(by_key, keys, owners)

    def find_missing(self, children: Sequence[Child]) -> list[ResourceState]:
        """Return the resources that declare a child that is not listed."""
        owners = list(filter(None, self.find_declarations(children)))
        missing = []
        for declaration in self._collection.declared_by:
            for record in self._find_possible_owners(declaration):
                if record in owners or not any(_list_keys(declaration, record)):
                    continue
                if declaration.parent or self._mentions(record.properties, self._parent_names):
                    missing.append(record)
        return missing

    def find_uncertain(self, children: Sequence[Child]) -> list[bool]:
        """Return for each child whether a resource with an unknown target or key may declare it.

        The target is the parent that the resource names. For example, a subscription with a secret
        `TopicArn` may belong to this topic, so the live child with its key is uncertain.
        """
        uncertain = {*self._iter_uncertain_by_key(children), *self._iter_uncertain_by_sdk_call(children)}
        return [index in uncertain for index in range(len(children))]

    def _iter_uncertain_by_key(self, children: Sequence[Child]) -> Iterator[int]:
        """Yield the positions of the children that an ordinary resource may declare."""
        collection = self._collection
        for declaration in collection.declared_by:
            keys = self._list_uncertain_keys(declaration)
            if not keys:
                continue
            matches_any = any(not collection.identity or has_unknown(key) for key in keys)
            for index, child in enumerate(children):
                names = {collection.identify(child, declaration.child_key)}
                if declaration.child_key == "Arn":
                    # An owner whose id was not translated to an ARN may have the child's name as its key.
                    names.add(collection.identify(child))
                if matches_any or not keys.isdisjoint(names):
                    yield index

    def _iter_uncertain_by_sdk_call(self, children: Sequence[Child]) -> Iterator[int]:
        """Yield the positions of the children that an SDK call with an unknown parameter may create."""
        for call in find_sdk_calls(self._resources, self._collection.created_by):
            if has_unknown(call.request):
                is_target = self._mentions(call.request, self._parent_names)
                for index, child in enumerate(children):
                    if is_target or request_creates_child(
                        call.request, self._collection, child, self._parent_names
                    ):
                        yield index

    def _list_uncertain_keys(self, declaration: DeclaredBy) -> set[str]:
        """Return the keys of the children that may be declared. An unknown key stands for any child."""
        keys: set[str] = set()
        for record in self._resources.find_by_type(declaration.resource_type):
            is_target_hidden = False
            if declaration.parent:
                is_target_hidden = is_hidden(get_path(record.properties, declaration.parent))
            if not (is_target_hidden or self._targets_parent(declaration, record)):
                continue

            declared = list(_list_keys(declaration, record))
            keys.update(key for key in declared if is_target_hidden or has_unknown(key))
            if record.id_error and declaration.child_key == "Arn":
                # The id was not translated, so it can be the child's name instead of its ARN.
                keys.update(declared)
            is_id_masked = record.physical_id == "***"
            if is_id_masked or (record.id_error and is_hidden(declared)):
                # Nothing tells which child this resource declares, so it may be any of them.
                keys.add(format_unknown(record.logical_id))
        return keys

    def _find_possible_owners(self, declaration: DeclaredBy) -> list[ResourceState]:
        records = self._resources.find_by_type(declaration.resource_type)
        return [record for record in records if self._targets_parent(declaration, record)]

    def _targets_parent(self, declaration: DeclaredBy, record: ResourceState) -> bool:
        if not declaration.parent:
            return True
        names = self._parent_names
        references = list(iter_strings(get_path(record.properties, declaration.parent)))
        if declaration.ignore_case:
            references = [text.lower() for text in references]
            names = names | set(map(str.lower, names))
        # The parent's name is missing or secret, so look for it in the owner's composite id.
        if not references or any("{{resolve:" in reference for reference in references):
            references += re.split(r"[|,]", record.physical_id)
        return self._mentions(references, names)

    def _mentions(self, value: Any, names: set[str]) -> bool:
        """Return whether a value refers to one of the names. An ARN of another region does not count."""
        for text in iter_strings(value):
            arn = _REGIONAL_ARN.match(text)
            if arn and arn["region"] != self._region:
                continue
            if parse_resource_name(text) in names:
                return True
        return False


def _fill_owners_where(
    record: ResourceState,
    is_created: Callable[[Child], bool],
    children: Sequence[Child],
    owners: list[ResourceState | None],
) -> None:
    """Put `record` in the empty entries of `owners` whose children it creates."""
    for index, child in enumerate(children):
        if owners[index] is None and is_created(child):
            owners[index] = record


def _fill_owners_by_masked_key(
    by_key: Mapping[str, ResourceState], keys: Sequence[str], owners: list[ResourceState | None]
) -> None:
    """Fill the empty entries of `owners` with resources whose key is masked, such as a webhook URL.

    Such a resource owns a child only if exactly one child without an owner matches the key's visible parts.
    """
    for pattern, record in by_key.items():
        if MASK.search(pattern) and record not in owners:
            matches = [i for i, key in enumerate(keys) if not owners[i] and matches_definition(pattern, key)]
            if len(matches) == 1:
                owners[matches[0]] = record


def list_parent_names(parent: ResourceState) -> set[str]:
    """Return the names by which a declaration can refer to `parent`."""
    name = parse_resource_name(parent.physical_id)
    if ":secret:" in parent.physical_id:
        return {name, SECRET_SUFFIX.sub("", name)}
    if parent.resource_type == "AWS::Route53::HostedZone":
        return {name, parse_resource_name(str(parent.properties.get("Name")))}
    return {name}


def _list_keys(declaration: DeclaredBy, record: ResourceState) -> Iterable[str]:
    """Return the keys of the children that a resource declares.

    `declaration.keys` is a function or a property name. Without it, the key is the last part of the
    physical id: `prod` in `a1b2c3|prod`.
    """
    if callable(declaration.keys):
        return declaration.keys(record)
    if declaration.keys:
        return iter_strings(record.properties.get(declaration.keys))
    return [record.physical_id.rpartition("|")[2]]
