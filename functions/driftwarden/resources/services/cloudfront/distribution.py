"""Amazon CloudFront distributions, origin access identities and origin access controls."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from copy import copy
from typing import Any, Final

from driftwarden.core.model import ABSENT, Properties
from driftwarden.resources.services.cloudfront.config import CONFIG, convert_config, unwrap_empty_lists
from driftwarden.resources.services.cloudfront.dependencies import (
    DISTRIBUTION_DEPENDENCIES,
    LEGACY_CERTIFICATE_FIELDS,
    list_replaced_fields,
)
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList
from driftwarden.resources.spec.converters import non_empty, pick, to_request_value
from driftwarden.resources.spec.identity import LiveAttribute
from driftwarden.resources.spec.prop import TERRAFORM_SET, Prop
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import EmptyResponseError
from driftwarden.resources.spec.sources import CDKD_READER, DOMAIN_NAMES, LIVE_REVERT, RECORDED, TERRAFORM
from driftwarden.resources.spec.tagging_api import build_tags_call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import Model, UpdateHandler, drop_fields, find_objects
from driftwarden.resources.spec.warnings import RevertWarning, becomes, becomes_empty
from driftwarden.resources.spec.writes import RequestBody, TagWrite, Write, as_is

_NOT_FOUND_CODES = ("NoSuchDistribution",)


def _extract_config(response: Any, _: ResourceRead) -> Any:
    if response.get("DistributionConfig") is None:
        raise EmptyResponseError("cloudfront:GetDistributionConfig", "DistributionConfig")
    return response["DistributionConfig"]


def _select_default_certificate(model: Model, _: Properties) -> None:
    """Name the default certificate if there is no other. AWS returns a method for it, but accepts none."""
    for certificate in find_objects(model, "ViewerCertificate"):
        if not (certificate.get("AcmCertificateArn") or certificate.get("IamCertificateId")):
            certificate["CloudFrontDefaultCertificate"] = True
            drop_fields(certificate, "SslSupportMethod")


def _merge_into_current_config(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Merge the changes into the current configuration, because the update replaces all of it.

    The ETag makes the update fail after a concurrent change.
    """
    response = update.call_read("GetDistributionConfig", {"Id": update.id})
    current = response["DistributionConfig"]
    desired = update.desired["DistributionConfig"]
    live = update.live["DistributionConfig"]
    config = {name: value for name, value in current.items() if not _is_extra_field(name, desired, live)}
    changed = {name: copy(value) for name, value in desired.items() if value != live.get(name, ABSENT)}
    _select_default_certificate(changed, live)

    # Values that cdkd captured from AWS are complete. Values from a template may lack required fields.
    is_captured = update.record.observed is not None
    for field, value in to_request_value(CONFIG, changed).items():
        if is_captured:
            config[field] = value
        else:
            config[field] = _fill_from_current(value, current.get(field))

    if "ViewerCertificate" in changed:
        certificate = config["ViewerCertificate"].items()
        config["ViewerCertificate"] = {
            name: value for name, value in certificate if name not in LEGACY_CERTIFICATE_FIELDS
        }
    return {**request, "IfMatch": response["ETag"], "DistributionConfig": config}


def _is_extra_field(field: str, desired: Mapping[str, Any], live: Mapping[str, Any]) -> bool:
    """Return whether an API field is live but not expected, so that the request must omit it."""
    # Converting a one-field object gives the field's name in a template.
    (property_name,) = CONFIG({field: {}})
    return property_name in live and property_name not in desired


def _fill_from_current(value: Any, current: Any) -> Any:
    """Fill fields that the template omits with current values, because the API requires all of them."""
    if isinstance(value, Mapping) and isinstance(current, Mapping):
        # `replaced` names the current fields that must not be carried over. A list is wrapped as `{Quantity,
        # Items}`, and an empty one must not inherit the current items.
        if "Quantity" in value:
            replaced = {"Items"}
        else:
            replaced = list_replaced_fields(value)

        filled = {name: item for name, item in current.items() if name not in replaced}
        for name, item in value.items():
            filled[name] = _fill_from_current(item, current.get(name))
        return filled

    if isinstance(value, list) and isinstance(current, list):
        known = {_get_item_key(item): item for item in current}
        return [_fill_from_current(item, known.get(_get_item_key(item))) for item in value]
    return value


def _get_item_key(item: Any) -> Any:
    if not isinstance(item, Mapping):
        return ABSENT
    return item.get("Id") or item.get("PathPattern")


def _convert_tags(tags: list[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Convert tags as cdkd captures them: in API order, without `aws:cdk:` keys."""
    kept = [tag for tag in tags if tag.get("Key") and not tag["Key"].startswith("aws:cdk:")]
    return [{"Key": tag["Key"], "Value": tag.get("Value", "")} for tag in kept]


_DISTRIBUTION = Write(
    "UpdateDistribution", {"Id": "{id}"}, body=RequestBody.CUSTOM, finalize_request=_merge_into_current_config
)
_TAGS = TagWrite(
    "TagResource", "UntagResource", {"Resource": "{arn}"}, tags_path="Tags.Items", keys_path="TagKeys.Items"
)


DISTRIBUTION = ResourceType(
    name="AWS::CloudFront::Distribution",
    console_page="cloudfront/v4/home#/distributions/{id}",
    attributes={
        "DomainName": LiveAttribute("Distribution.DomainName", Call("GetDistribution", {"Id": "{id}"}))
    },
    not_found_codes=_NOT_FOUND_CODES,
    calls=(
        Call("GetDistributionConfig", {"Id": "{id}"}, result_path=_extract_config),
        Call(
            "GetDistribution",
            {"Id": "{id}"},
            result_path="Distribution.ARN",
            result_key="arn",
            not_configured_codes=_NOT_FOUND_CODES,
        ),
        build_tags_call(
            "ListTagsForResource", {"Resource": "{arn}"}, "Tags.Items", (*_NOT_FOUND_CODES, "NoSuchResource")
        ),
    ),
    properties={
        "DistributionConfig": Prop(
            convert_config,
            convert_uncaptured=lambda config: unwrap_empty_lists(convert_config(config)),
            response_path="main",
            write=_DISTRIBUTION,
        ),
        "DistributionConfig.Aliases": Prop(warn="removed aliases are no longer served"),
        "DistributionConfig.Aliases.*": Prop(kind=ComparisonKind.DNS_NAME, evidence=DOMAIN_NAMES),
        "DistributionConfig.CacheBehaviors": Prop(
            kind=ComparisonKind.ORDERED, evidence="CacheBehavior reference"
        ),
        "DistributionConfig.CacheBehaviors.*.FunctionAssociations": TERRAFORM_SET,
        "DistributionConfig.CacheBehaviors.*.LambdaFunctionAssociations": TERRAFORM_SET,
        "DistributionConfig.ContinuousDeploymentPolicyId": Prop(
            refuse="a continuous deployment policy links it to another distribution"
        ),
        "DistributionConfig.CustomErrorResponses": Prop(kind=KeyedList(("ErrorCode",)), evidence=TERRAFORM),
        "DistributionConfig.DefaultCacheBehavior.FunctionAssociations": TERRAFORM_SET,
        "DistributionConfig.DefaultCacheBehavior.LambdaFunctionAssociations": TERRAFORM_SET,
        "DistributionConfig.Enabled": Prop(
            warn=RevertWarning("viewers are no longer served", becomes(False))
        ),
        "DistributionConfig.OriginGroups.Items": Prop(kind=KeyedList(("Id",)), evidence=TERRAFORM),
        "DistributionConfig.OriginGroups.Items.*.Members.Items": Prop(
            kind=ComparisonKind.ORDERED,
            evidence="CloudFront Developer Guide: the first member of a group is its primary origin",
        ),
        "DistributionConfig.Origins": Prop(kind=KeyedList(("Id",)), evidence=TERRAFORM),
        "DistributionConfig.Origins.*.OriginCustomHeaders": TERRAFORM_SET,
        "DistributionConfig.Staging": Prop(refuse="the staging flag can only be set at creation"),
        "DistributionConfig.WebACLId": Prop(
            never_defaulted=True,
            warn="a different web ACL filters requests",
            refuse=RevertWarning(
                "the distribution would lose its web ACL, which Firewall Manager may manage", becomes_empty
            ),
            evidence=RECORDED,
        ),
        "Tags": Prop(lambda tags: non_empty()(_convert_tags(tags)), response_path="tags", write=_TAGS),
    },
    dependencies=DISTRIBUTION_DEPENDENCIES,
    update_handler=UpdateHandler(
        finalize_model=_select_default_certificate,
        evidence=f"the rejection: {LIVE_REVERT}; the accepted form: ViewerCertificate reference",
    ),
)


def _build_merge_finalizer(
    operation: str, kind: str
) -> Callable[[ResourceUpdate, dict[str, Any]], dict[str, Any]]:
    """Build a finalizer that merges the request into the current configuration and adds its ETag."""
    name = f"{kind}Config"

    def finalize(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
        response = update.call_read(operation, {"Id": update.id})
        return request | {"IfMatch": response["ETag"], name: {**response[kind][name], **request[name]}}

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
