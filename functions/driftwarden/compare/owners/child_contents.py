"""Decide whether a live child has the contents that a resource or an SDK call declares.

A child is attached to a parent resource, as a subscription is to a topic. It is given as an item of the
service's list response. A declared value is unknown if it is secret or unresolved.
"""

from collections.abc import Iterable, Mapping
from typing import Any, Final

from driftwarden.compare.owners.child_definitions import matches_definition
from driftwarden.core.answer import NO, YES, Answer
from driftwarden.core.arns import get_root_account
from driftwarden.core.credential_ids import hash_url
from driftwarden.core.model import ABSENT, Properties
from driftwarden.core.property_paths import iter_strings
from driftwarden.core.unknown_values import has_unknown_or_masked
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.canonical.policy import is_policy, normalize_policy
from driftwarden.resources.spec.children import Child, ChildCollection, DeclaredBy, parse_resource_name

PARTLY_UNKNOWN_DECLARATION: Final = Answer.unknown("A declaration contains a secret or an unknown value.")
_CDK_PHYSICAL_ID: Final = "PHYSICAL:RESOURCEID:"
"""The placeholder that CDK's `AwsCustomResource` replaces with its physical id during a deploy."""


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
    if all(map(has_unknown_or_masked, differing)):
        return PARTLY_UNKNOWN_DECLARATION
    return NO


def request_creates_child(
    request: Mapping[str, Any], collection: ChildCollection, child: Child, names: set[str]
) -> bool:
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
    return bool(shared) and all(request[name] in (child[name], hash_url(str(child[name]))) for name in shared)


def _is_same_policy(text: str, policy: Child) -> bool:
    """Compare statements, or only principals if the declared text has parts that a deploy fills in."""
    declared = try_parse_json(text)
    if is_policy(declared) and not (has_unknown_or_masked(text) or _CDK_PHYSICAL_ID in text):
        return matches_definition(_list_statements(declared), _list_statements(policy))
    principals = iter_strings([statement.get("Principal") for statement in policy["Statement"]])
    return all(_names_principal(text, principal) for principal in principals)


def _names_principal(text: str, principal: str) -> bool:
    """Return whether a policy's text has the principal, or the account id of a root principal."""
    if f'"{principal}"' in text:
        return True
    account_id = get_root_account(principal)
    return account_id is not None and account_id in text


def _list_statements(policy: Child) -> list[dict[str, Any]]:
    """Return the normalized statements without their ids, which some services generate."""
    return [{**statement, "Sid": ""} for statement in normalize_policy(policy)["Statement"]]
