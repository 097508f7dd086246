"""CloudFront origin access identities and origin access controls."""

from collections.abc import Callable
from typing import Any, Final

from driftwarden.resources.spec.attached_policies import RESOURCE_SHARE, build_optional_policy
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.citations import CDKD_READER
from driftwarden.resources.spec.converters import pick
from driftwarden.resources.spec.identity import LiveAttribute
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import SEARCH_PAGE, ResourceType
from driftwarden.resources.spec.warnings import RevertWarning, becomes
from driftwarden.resources.spec.writes import Write, as_is


def _build_merge_finalizer(
    operation: str, kind: str
) -> Callable[[ResourceUpdate, dict[str, Any]], dict[str, Any]]:
    """Build a finalizer that adds the ETag, and the current fields that no template has."""
    name = f"{kind}Config"

    def finalize(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
        response = update.call_read(operation, {"Id": update.id})
        removed = dict.fromkeys(update.live[name], "")  # Each field is a text.
        return request | {"IfMatch": response["ETag"], name: response[kind][name] | removed | request[name]}

    return finalize


_IDENTITY = Write(
    "UpdateCloudFrontOriginAccessIdentity",
    {"Id": "{id}"},
    finalize_request=_build_merge_finalizer(
        "GetCloudFrontOriginAccessIdentity", "CloudFrontOriginAccessIdentity"
    ),
)

ORIGIN_ACCESS_IDENTITY = ResourceType(
    name="AWS::CloudFront::CloudFrontOriginAccessIdentity",
    console_page=SEARCH_PAGE,
    attributes={"S3CanonicalUserId": LiveAttribute("S3CanonicalUserId")},
    not_found_codes=("NoSuchCloudFrontOriginAccessIdentity",),
    calls=(
        Call(
            "GetCloudFrontOriginAccessIdentity", {"Id": "{id}"}, result_path="CloudFrontOriginAccessIdentity"
        ),
    ),
    properties={
        "CloudFrontOriginAccessIdentityConfig": Prop(
            pick("Comment"), empty={}, write=_IDENTITY, unset={"Comment": ""}, evidence=CDKD_READER
        )
    },
)

_ACCESS_CONTROL: Final = (
    "Name",
    "Description",
    "OriginAccessControlOriginType",
    "SigningBehavior",
    "SigningProtocol",
)

_CONTROL = Write(
    "UpdateOriginAccessControl",
    {"Id": "{id}"},
    finalize_request=_build_merge_finalizer("GetOriginAccessControl", "OriginAccessControl"),
)

ORIGIN_ACCESS_CONTROL = ResourceType(
    name="AWS::CloudFront::OriginAccessControl",
    console_page=SEARCH_PAGE,
    not_found_codes=("NoSuchOriginAccessControl",),
    calls=(Call("GetOriginAccessControl", {"Id": "{id}"}, result_path="OriginAccessControl"),),
    properties={
        "OriginAccessControlConfig": Prop(
            read=lambda context: {
                name: context.get(f"main.OriginAccessControlConfig.{name}", "") for name in _ACCESS_CONTROL
            },
            write=_CONTROL,
            serialize=as_is,
        ),
        "OriginAccessControlConfig.SigningBehavior": Prop(
            warn=RevertWarning("requests to the origin are no longer signed", becomes("never", "no-override"))
        ),
    },
)


_VPC_ORIGIN_ARN = "arn:{partition}:cloudfront::{account}:vpcorigin/{id}"

VPC_ORIGIN = ParentType(
    name="AWS::CloudFront::VpcOrigin",
    service="cloudfront",
    children=(
        build_optional_policy(
            "GetResourcePolicy",
            {"ResourceArn": _VPC_ORIGIN_ARN},
            "PolicyDocument",
            "EntityNotFound",
            arn=_VPC_ORIGIN_ARN,
            declared_by=(RESOURCE_SHARE,),
        ),
    ),
)
