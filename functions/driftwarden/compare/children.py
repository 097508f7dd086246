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

import glob
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from fnmatch import fnmatchcase
from functools import partial
from typing import Any, Final

from driftwarden.compare.canonical.arns import SECRET_SUFFIX
from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.canonical.policy import is_policy, normalize_policy
from driftwarden.compare.canonical.unordered import find_unmatched
from driftwarden.core.answer import NO, YES, Answer
from driftwarden.core.arns import get_arn_account
from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.core.unknown_values import format_unknown, has_unknown, is_hidden
from driftwarden.resources.spec.children import Child, ChildCollection, DeclaredBy, parse_resource_name
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.sdk_calls import find_sdk_calls
from driftwarden.resources.spec.siblings import SiblingLookup

HIDDEN_DECLARATION: Final = Answer.unknown("A declaration contains a secret or an unknown value.")

_GLOBALLY_NAMED: Final = ("AWS::IAM::", "AWS::Route53::", "AWS::S3::")
_MASKED: Final = re.compile(r"\*\*\*(?: \(#[0-9a-f]+\))?")
"""A mask with or without a fingerprint: `***` or `*** (#1f3a)`."""
_REGIONAL_ARN: Final = re.compile(r"arn:[^:]+:[^:]+:(?P<region>[^:]+):")
"""The start of an ARN that has a region: `arn:aws:sns:eu-west-1:`."""
_CDK_PHYSICAL_ID: Final = "PHYSICAL:RESOURCEID:"
"""The placeholder that CDK's `AwsCustomResource` replaces with its physical id during a deploy."""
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
        self._names = list_parent_names(parent)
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
                    _assign_owner(record, partial(creates, record), children, owners)
            else:
                self._assign_owners_by_key(declaration, children, owners)

        for call in find_sdk_calls(self._resources, self._collection.created_by):
            is_in_scope = call.region in ("", self._region) or self._is_global
            if is_in_scope and self._mentions(call.request, self._names):
                is_created = partial(_creates, call.request, self._collection, names=self._names)
                _assign_owner(call.record, is_created, children, owners)
        return owners

    def _assign_owners_by_key(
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
            _assign_masked_owners(by_key, keys, owners)

    def find_missing(self, children: Sequence[Child]) -> list[ResourceState]:
        """Return the resources that declare a child that is not listed."""
        owners = list(filter(None, self.find_declarations(children)))
        missing = []
        for declaration in self._collection.declared_by:
            for record in self._find_possible_owners(declaration):
                if record in owners or not any(_list_keys(declaration, record)):
                    continue
                if declaration.parent or self._mentions(record.properties, self._names):
                    missing.append(record)
        return missing

    def find_uncertain(self, children: Sequence[Child]) -> list[bool]:
        """Return for each child whether a resource with an unknown target or key may declare it.

        The target is the parent that the resource names. For example, a subscription with a secret
        `TopicArn` may belong to this topic, so the live child with its key is uncertain.
        """
        collection = self._collection
        uncertain = [False] * len(children)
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
                uncertain[index] |= matches_any or not keys.isdisjoint(names)
        for call in find_sdk_calls(self._resources, collection.created_by):
            if has_unknown(call.request):
                is_target = self._mentions(call.request, self._names)
                for index, child in enumerate(children):
                    uncertain[index] |= is_target or _creates(call.request, collection, child, self._names)
        return uncertain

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
        names = self._names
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


def _assign_owner(
    record: ResourceState,
    is_created: Callable[[Child], bool],
    children: Sequence[Child],
    owners: list[ResourceState | None],
) -> None:
    """Make `record` the owner of each child that it creates, unless the child already has an owner."""
    for index, child in enumerate(children):
        if owners[index] is None and is_created(child):
            owners[index] = record


def _assign_masked_owners(
    by_key: Mapping[str, ResourceState], keys: Sequence[str], owners: list[ResourceState | None]
) -> None:
    """Give a declaration with a masked key, such as a webhook URL, the only child that it can describe."""
    for pattern, record in by_key.items():
        if _MASKED.search(pattern) and record not in owners:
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


def check_values(declarations: Iterable[DeclaredBy], properties: Properties, child: Child) -> Answer:
    """Return whether a child has the `DeclaredBy.values` of `properties`. Omitted ones match."""
    differing = []
    for declaration in declarations:
        if not declaration.values:
            continue
        for declared, live in declaration.values(properties, child):
            if declared not in (ABSENT, None, "") and str(declared).lower() != str(live).lower():
                differing.append(declared)

    if not differing:
        return YES
    if all(map(is_hidden, differing)):
        return HIDDEN_DECLARATION
    return NO


def _creates(request: Mapping[str, Any], collection: ChildCollection, child: Child, names: set[str]) -> bool:
    """Return whether the request of a custom resource's SDK call describes this child.

    Nothing else compares such a child, so its content counts too. The first case that applies decides:
    1. A policy must match a policy in the request.
    2. A child whose listed values contradict the request does not match.
    3. A child matches if it has no identity, or if the request contains all parts of it.
    4. The scalar fields that both have must be equal. Those that hold one of the parent's `names` do not
       count, and at least one must remain.
    """
    values = {value.rstrip(".") for value in iter_strings(request)}
    if "Statement" in child:
        return any(_is_same_policy(text, child) for text in values if "Statement" in text)
    # Request parameters are named like the properties, apart from their first letter.
    properties = {name[:1].upper() + name[1:]: value for name, value in request.items()}
    if not collection.describe and check_values(collection.declared_by, properties, child).is_no:
        return False
    identity = collection.identify(child)
    if not identity or values.issuperset(identity.split(":")):
        return True

    # AWS generated the child's id, so compare the other fields that the request and the child both have.
    shared = []
    for name, value in request.items():
        if name in child and isinstance(value, str | int) and parse_resource_name(str(value)) not in names:
            shared.append(name)
    return bool(shared) and all(request[name] == child[name] for name in shared)


def _is_same_policy(text: str, policy: Child) -> bool:
    """Compare statements, or only principals if the declared text has parts that a deploy fills in."""
    declared = try_parse_json(text)
    if is_policy(declared) and not (is_hidden(text) or _CDK_PHYSICAL_ID in text):
        return matches_definition(_list_statements(declared), _list_statements(policy))
    principals = iter_strings([statement.get("Principal") for statement in policy["Statement"]])
    return all(_names_principal(text, principal) for principal in principals)


def _names_principal(text: str, principal: str) -> bool:
    """Return whether a policy's text has the principal, or the account id of a root principal."""
    if f'"{principal}"' in text:
        return True
    if not principal.endswith(":root"):
        return False
    account_id = get_arn_account(principal)
    return account_id in text


def _list_statements(policy: Child) -> list[dict[str, Any]]:
    """Return the normalized statements without their ids, which some services generate."""
    return [{**statement, "Sid": ""} for statement in normalize_policy(policy)["Statement"]]


def matches_definition(known: Any, live: Any) -> bool:
    """Compare a live definition with a declared or accepted one, in which a mask stands for any text.

    Lists are unordered, except for the functions of a pipeline resolver.
    """
    if isinstance(known, Mapping) and isinstance(live, Mapping):
        return known.keys() == live.keys() and all(
            _matches_field(key, value, live[key]) for key, value in known.items()
        )
    if isinstance(known, list) and isinstance(live, list):
        return not any(find_unmatched(known, live, matches_definition))
    if isinstance(known, str) and isinstance(live, str) and known != live:
        visible_parts = map(glob.escape, _MASKED.split(known))
        return fnmatchcase(live, "*".join(visible_parts))
    return bool(known == live)


def _matches_field(name: str, known: Any, live: Any) -> bool:
    if name == "functions":
        return bool(known == live)
    return matches_definition(known, live)
