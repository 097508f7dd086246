"""Helpers shared by the IAM resource types."""

from collections.abc import Mapping
from typing import Final

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call

NOT_FOUND: Final = ("NoSuchEntity",)
"""In a secondary call, this code means that the property is absent, not that the resource is deleted."""

INLINE_POLICY: Final = "AWS::IAM::Policy"


def build_list_call(
    operation: str,
    params: Mapping[str, str],
    result_path: str,
    result_key: str,
    *,
    paginate: bool = True,
    cached_path: str = "",
) -> Call:
    """Build a secondary call for a list that IAM may omit from the response when empty."""
    return Call(
        operation,
        params,
        result_path=result_path,
        result_key=result_key,
        paginate=paginate,
        not_configured_codes=NOT_FOUND,
        default=[],
        cached_path=cached_path,
    )


def get_sibling_policy_names(context: ResourceRead, principal_property: str) -> set[str]:
    """Return the names of inline policies that the stack's AWS::IAM::Policy resources add to this principal.

    `principal_property` is `Roles`, `Users` or `Groups`.
    """
    names = set()
    for sibling in context.siblings.values():
        if sibling.resource_type != INLINE_POLICY or not sibling.is_deployed.is_yes:
            continue
        principals = sibling.properties.get(principal_property) or ()
        if context.id in principals:
            names.add(sibling.properties.get("PolicyName", ""))
    return names


PRINCIPAL_NAME: Final = Prop(
    kind=ComparisonKind.CASELESS, evidence="CreateRole reference: names are not distinguished by case"
)
"""The name of a role, user or group. IAM accepts any letter case, and returns its own."""
