"""Match live children against the resources that declare them.

A child is attached to a parent resource, as a subscription is to a topic. Its owner is the resource that
declares it: an `AWS::SNS::Subscription`, or a custom resource that calls `Subscribe`. An owner must name the
parent, for example in `TopicArn`, and have the key that identifies the child.
"""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from typing import Any, Final

from driftwarden.compare.owners.child_contents import request_creates_child
from driftwarden.compare.owners.child_definitions import MASK, matches_definition
from driftwarden.core.arns import find_arn
from driftwarden.core.credential_ids import hash_url
from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.properties.canonical.arns import SECRET_SUFFIX
from driftwarden.resources.spec.children import Child, ChildCollection, DeclaredBy, parse_resource_name
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.sdk_calls import find_sdk_calls
from driftwarden.resources.spec.siblings import SiblingLookup

_GLOBALLY_NAMED: Final = ("AWS::IAM::", "AWS::Route53::", "AWS::S3::")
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
        self.collection = collection
        self.resources = resources
        self._region = region
        self.parent_names = list_parent_names(parent)
        self._is_global = parent.resource_type.startswith(_GLOBALLY_NAMED)

    def find_declarations(self, children: Sequence[Child]) -> list[ResourceState | None]:
        """Find the resource that declares each live child, including CDK `AwsCustomResource` calls.

        The first owner wins, and ordinary resources come before SDK calls.

        Returns:
            One entry per child, in order: the declaring resource, or None.
        """
        owners: list[ResourceState | None] = [None] * len(children)
        for owner_type in self.collection.declared_by:
            if creates := owner_type.creates:
                for record in self._find_possible_owners(owner_type):
                    _fill_owners_where(record, partial(creates, record), children, owners)
            else:
                self._fill_owners_by_key(owner_type, children, owners)

        for call in find_sdk_calls(self.resources, self.collection.created_by):
            is_in_scope = call.region in ("", self._region) or self._is_global
            if is_in_scope and self.mentions(call.request, self.parent_names):
                is_created = partial(
                    request_creates_child, call.request, self.collection, names=self.parent_names
                )
                _fill_owners_where(call.record, is_created, children, owners)
        return owners

    def _fill_owners_by_key(
        self, owner_type: DeclaredBy, children: Sequence[Child], owners: list[ResourceState | None]
    ) -> None:
        """Fill the empty entries of `owners` with the resources that declare those children's keys."""
        by_key: dict[str, ResourceState] = {}
        for record in self._find_possible_owners(owner_type):
            if self.collection.identity:
                for key in list_declared_keys(owner_type, record):
                    by_key[key] = record
            else:
                by_key[_ONLY_CHILD_KEY] = record
        if not by_key:
            return

        keys = [self.collection.identify(child, owner_type.child_key) for child in children]
        for index, key in enumerate(keys):
            if owners[index] is None:
                # The summary of another stack has only the hash of a subscription's URL.
                owners[index] = by_key.get(key) or by_key.get(hash_url(key))
        if owner_type.parent:
            _fill_owners_by_masked_key(by_key, keys, owners)

    def find_missing(self, children: Sequence[Child]) -> list[ResourceState]:
        """Return the resources that declare a child that is not listed."""
        owners = list(filter(None, self.find_declarations(children)))
        missing = []
        for owner_type in self.collection.declared_by:
            for record in self._find_possible_owners(owner_type):
                if record in owners or not any(list_declared_keys(owner_type, record)):
                    continue
                if owner_type.parent or self.mentions(record.properties, self.parent_names):
                    missing.append(record)
        return missing

    def _find_possible_owners(self, owner_type: DeclaredBy) -> list[ResourceState]:
        records = self.resources.find_by_type(owner_type.resource_type)
        return [record for record in records if self.targets_parent(owner_type, record)]

    def targets_parent(self, owner_type: DeclaredBy, record: ResourceState) -> bool:
        """Return whether a resource names the parent. True if its type has no property for the parent."""
        if not owner_type.parent:
            return True
        names = self.parent_names
        references = list(iter_strings(get_path(record.properties, owner_type.parent)))
        if owner_type.ignore_case:
            references = [text.lower() for text in references]
            names = names | set(map(str.lower, names))
        # The parent's name is missing or secret, so look for it in the owner's composite id.
        if not references or any("{{resolve:" in reference for reference in references):
            references += re.split(r"[|,]", record.physical_id)
        return self.mentions(references, names)

    def mentions(self, value: Any, names: set[str]) -> bool:
        """Return whether a value refers to one of the names. An ARN of another region does not count."""
        for text in iter_strings(value):
            arn = find_arn(text)
            if arn and arn.region not in ("", self._region):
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
    """Return the names by which an owner can refer to `parent`."""
    name = parse_resource_name(parent.physical_id)
    if ":secret:" in parent.physical_id:
        return {name, SECRET_SUFFIX.sub("", name)}
    if parent.resource_type == "AWS::Route53::HostedZone":
        return {name, parse_resource_name(str(parent.properties.get("Name")))}
    if parent.resource_type == "AWS::SSM::Parameter":
        return {name, name.removeprefix("/")}  # An ARN has no leading slash.
    if parent.resource_type == "AWS::S3Tables::Table":
        return {name, parse_resource_name(str(parent.attributes.get("TableARN", name)))}
    if parent.resource_type == "AWS::WAFv2::WebACL" and "|" in name:
        return {name, "webacl/" + "/".join(name.split("|")[:2])}  # Cloud Control's id is `name|id|scope`.
    return {name}


def list_declared_keys(owner_type: DeclaredBy, record: ResourceState) -> Iterable[str]:
    """Return the keys of the children that a resource declares.

    `owner_type.keys` is a function or a property name. Without it, the key is the last part of the
    physical id: `prod` in `a1b2c3|prod`.
    """
    if callable(owner_type.keys):
        return owner_type.keys(record)
    if owner_type.keys:
        return iter_strings(record.properties.get(owner_type.keys))
    return [record.physical_id.rpartition("|")[2]]
