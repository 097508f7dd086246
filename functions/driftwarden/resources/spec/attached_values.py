"""Declares which other resources set a watched field, as an association does for a route table."""

from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.core.unknown_values import has_unknown_or_masked
from driftwarden.resources.spec.children import parse_resource_name
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import ALL_ELEMENTS, OwnedElementsFinder, SiblingLookup
from driftwarden.resources.spec.watched import WatchedField


def attached_by(resource_type: str, parent: str, value: str = "") -> OwnedElementsFinder:
    """Declare that the resources of another type set a watched field.

    Args:
        resource_type: The type, such as `AWS::EC2::SubnetRouteTableAssociation`.
        parent: Its property that names the watched resource or several, such as `RouteTableId`.
        value: Its property with the element that it adds, such as `SubnetId`, or `id` for its physical id.
            By default, it sets the whole field.
    """

    def find_owned(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
        for other in stack.find_by_type(resource_type):
            references = iter_strings(get_path(other.properties, parent))
            if not any(names_resource(reference, record) for reference in references):
                continue
            if value == "id":
                yield other.physical_id
            elif value:
                yield get_path(other.properties, value)
            else:
                yield ALL_ELEMENTS

    return find_owned


def combine_owners(*finders: OwnedElementsFinder) -> OwnedElementsFinder:
    """Declare that several types can set a watched field."""
    return lambda record, stack: (item for find in finders for item in find(record, stack))


def names_resource(reference: str, record: ResourceState) -> bool:
    """Return whether a value is the id, name or ARN of a resource."""
    name = parse_resource_name(record.physical_id)
    if record.resource_type == "AWS::ApiGateway::Stage":
        stage = name.rpartition("|")[2]
        return reference.endswith(f"/restapis/{record.properties.get('RestApiId')}/stages/{stage}")
    names = {name}
    if ":secret:" in record.physical_id:
        names.add(name.rpartition("-")[0])  # Only a secret's full ARN has the random suffix.
    return parse_resource_name(reference) in names


def _find_classic_web_acls(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    """Match the ARN of the web ACL whose id an association of WAF Classic declares."""
    for acl_id in attached_by("AWS::WAFRegional::WebACLAssociation", "ResourceArn", "WebACLId")(
        record, stack
    ):
        yield partial(_is_classic_web_acl, acl_id)


def _is_classic_web_acl(acl_id: Any, arn: str) -> bool:
    return ":waf-regional:" in arn and (has_unknown_or_masked(acl_id) or arn.endswith(f"/{acl_id}"))


def build_web_acl_field(read_from: str) -> WatchedField:
    """Declare the ARN of the web ACL that protects a resource.

    The names of Firewall Manager's web ACLs start with `FMManagedWebACL` (AWS WAF Developer Guide, "Web ACL
    management for AWS WAF policies").
    """
    return WatchedField(
        read_from,
        empty="",
        owned_by=attached_by("AWS::WAFv2::WebACLAssociation", "ResourceArn"),
        set_unseen_by=_find_classic_web_acls,
        set_by=("AssociateWebACL",),
        is_automatic=lambda arn: "/FMManagedWebACL" in arn,
    )


def build_web_acl_call(arn: str, action: str, when: Callable[[ResourceRead], bool] | None = None) -> Call:
    """Declare the read of `WebAclArn` for a resource whose own API does not return it.

    It is costly, because AWS WAF allows one such request per second.

    Args:
        arn: Template of the resource's ARN.
        action: The IAM action of the resource's own service that AWS WAF checks.
        when: Whether this resource can have a web ACL.
    """
    return Call(
        "GetWebACLForResource",
        {"ResourceArn": arn},
        result_path="WebACL.ARN",
        result_key="firewall",
        not_configured_codes=("WAFNonexistentItemException",),
        detects_deletion=False,
        when=when,
        optional=("WebAclArn",),
        is_costly=True,
        service="wafv2",
        dependent_actions=("wafv2:GetWebACL", action),
    )
