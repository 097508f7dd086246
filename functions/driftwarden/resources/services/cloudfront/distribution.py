"""Amazon CloudFront distributions."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from driftwarden.resources.services.cloudfront.config import convert_config, unwrap_empty_lists
from driftwarden.resources.services.cloudfront.dependencies import (
    DISTRIBUTION_DEPENDENCIES,
)
from driftwarden.resources.services.cloudfront.requests import (
    merge_into_current_config,
    select_default_certificate,
)
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList
from driftwarden.resources.spec.converters import non_empty
from driftwarden.resources.spec.identity import LiveAttribute
from driftwarden.resources.spec.prop import TERRAFORM_SET, Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import EmptyResponseError
from driftwarden.resources.spec.sources import DOMAIN_NAMES, LIVE_REVERT, NOT_IN_RESPONSE, RECORDED, TERRAFORM
from driftwarden.resources.spec.tagging_api import build_tags_call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler
from driftwarden.resources.spec.warnings import RevertWarning, becomes, becomes_empty
from driftwarden.resources.spec.writes import RequestBody, TagWrite, Write

_NOT_FOUND_CODES = ("NoSuchDistribution",)


def _extract_config(response: Any, _: ResourceRead) -> Any:
    if response.get("DistributionConfig") is None:
        raise EmptyResponseError("cloudfront:GetDistributionConfig", "DistributionConfig")
    return response["DistributionConfig"]


def _convert_tags(tags: list[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Convert tags as cdkd captures them: in API order, without `aws:cdk:` keys."""
    kept = [tag for tag in tags if tag.get("Key") and not tag["Key"].startswith("aws:cdk:")]
    return [{"Key": tag["Key"], "Value": tag.get("Value", "")} for tag in kept]


_DISTRIBUTION = Write(
    "UpdateDistribution", {"Id": "{id}"}, body=RequestBody.CUSTOM, finalize_request=merge_into_current_config
)
_TAGS = TagWrite(
    "TagResource", "UntagResource", {"Resource": "{arn}"}, tags_path="Tags.Items", keys_path="TagKeys.Items"
)


_LEGACY_ORIGIN = Prop(unreadable_reason="CloudFront returns it as one of Origins", evidence=NOT_IN_RESPONSE)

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
        "DistributionConfig.CustomOrigin": _LEGACY_ORIGIN,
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
        "DistributionConfig.S3Origin": _LEGACY_ORIGIN,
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
        finalize_model=select_default_certificate,
        evidence=f"the rejection: {LIVE_REVERT}; the accepted form: ViewerCertificate reference",
    ),
)
