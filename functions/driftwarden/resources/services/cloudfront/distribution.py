"""Amazon CloudFront distributions.

An UpdateDistribution request must contain the whole configuration.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT, Properties
from driftwarden.resources.services.cloudfront.config import (
    CONFIG,
    complete_config,
    convert_config,
    convert_to_template,
)
from driftwarden.resources.services.cloudfront.dependencies import (
    DISTRIBUTION_DEPENDENCIES,
    LEGACY_CERTIFICATE_FIELDS,
)
from driftwarden.resources.spec.citations import (
    DOMAIN_NAMES,
    LIVE_REVERT,
    NOT_IN_RESPONSE,
    RECORDED,
    TEMPLATE_REFERENCE,
    TERRAFORM,
)
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList
from driftwarden.resources.spec.converters import non_empty, to_request_value
from driftwarden.resources.spec.identity import LiveAttribute
from driftwarden.resources.spec.prop import TERRAFORM_SET, Prop
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import EmptyResponseError, get_list, get_path
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.resources.spec.tagging_api import build_tags_call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import Model, UpdateHandler, drop_fields, find_objects
from driftwarden.resources.spec.warnings import (
    RevertWarning,
    becomes,
    becomes_empty,
    removes_elements,
    removes_keyed_elements,
)
from driftwarden.resources.spec.writes import RequestBody, TagWrite, Write

_NOT_FOUND_CODES = ("NoSuchDistribution",)


def _get_initial_price_class(distribution: Properties) -> Any:
    """A multi-tenant distribution has no price class (DistributionConfig reference)."""
    if get_path(distribution, "DistributionConfig.ConnectionMode") == "tenant-only":
        return ABSENT
    return "PriceClass_All"


def _extract_config(response: Any, _: ResourceRead) -> Any:
    if response.get("DistributionConfig") is None:
        raise EmptyResponseError("cloudfront:GetDistributionConfig", "DistributionConfig")
    return response["DistributionConfig"]


def _convert_tags(tags: list[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Convert tags as cdkd captures them: in API order, without `aws:cdk:` keys."""
    kept = [tag for tag in tags if tag.get("Key") and not tag["Key"].startswith("aws:cdk:")]
    return [{"Key": tag["Key"], "Value": tag.get("Value", "")} for tag in kept]


def _select_default_certificate(model: Model, _: Properties) -> None:
    """Name the default certificate if there is no other. AWS returns a method for it, but accepts none."""
    for certificate in find_objects(model, "ViewerCertificate"):
        if not (certificate.get("AcmCertificateArn") or certificate.get("IamCertificateId")):
            certificate["CloudFrontDefaultCertificate"] = True
            drop_fields(certificate, "SslSupportMethod")


def _build_update_request(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Send each changed field as planned, and the others as AWS has them. The update replaces all of them.

    The ETag makes the update fail after a concurrent change.
    """
    response = update.call_read("GetDistributionConfig", {"Id": update.id})
    planned, live = update.get_values("DistributionConfig", {})
    desired = complete_config(planned, live)
    names = {name for name in {*planned, *live} if planned.get(name) != live.get(name)}

    changed = {name: value for name, value in desired.items() if name in names}
    _select_default_certificate(changed, live)
    drop_fields(changed.get("ViewerCertificate", {}), *LEGACY_CERTIFICATE_FIELDS)
    current = response["DistributionConfig"]
    config = {field: value for field, value in current.items() if _get_template_name(field) not in names}
    config |= to_request_value(CONFIG, changed)
    return {**request, "IfMatch": response["ETag"], "DistributionConfig": config}


def _get_template_name(field: str) -> str:
    """Converting a one-field object gives the name that an API field has in a template."""
    (name,) = CONFIG({field: {}})
    return str(name)


def _list_missing_origins(distribution: Properties) -> set[str]:
    """Return the ids to which cache behaviors send requests, but that no origin or origin group has."""
    config = distribution.get("DistributionConfig")
    origins = (*get_list(config, "Origins"), *get_list(config, "OriginGroups.Items"))
    behaviors = (get_path(config, "DefaultCacheBehavior"), *get_list(config, "CacheBehaviors"))
    targets = {get_path(behavior, "TargetOriginId") for behavior in behaviors} - {ABSENT}
    return targets - {get_path(origin, "Id") for origin in origins}


def _check_origins_exist(update: CheckedUpdate) -> None:
    if missing := _list_missing_origins(update.desired) - _list_missing_origins(update.live):
        raise UpdateFailed(
            f"a cache behavior would send requests to the origin {min(missing)}, which the distribution "
            "would not have. Revert the origins and the cache behaviors together"
        )


_DISTRIBUTION = Write(
    "UpdateDistribution",
    {"Id": "{id}"},
    body=RequestBody.CUSTOM,
    check=_check_origins_exist,
    finalize_request=_build_update_request,
)
_TAGS = TagWrite(
    "TagResource", "UntagResource", {"Resource": "{arn}"}, tags_path="Tags.Items", keys_path="TagKeys.Items"
)


def _build_functions_prop(arn_field: str) -> Prop:
    text = "an edge function that the revert removes no longer checks or changes requests"
    return replace(TERRAFORM_SET, warn=RevertWarning(text, removes_keyed_elements(arn_field)))


def _removes_last_signer(desired: Any, live: Any) -> bool:
    return bool(list_or_empty(live)) and not list_or_empty(desired)


_SIGNERS = Prop(warn=RevertWarning("viewers no longer need a signed URL or cookie", _removes_last_signer))
# CloudFront Developer Guide, "Set up IAM permissions and roles for Lambda@Edge".
_EDGE_FUNCTION = Prop(dependent_actions=("lambda:EnableReplication*", "lambda:GetFunction"))
# CloudFront Developer Guide, "Configure standard logging (legacy)".
_LOG_SETTING = Prop(dependent_actions=("s3:GetBucketAcl", "s3:PutBucketAcl"))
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
            convert_uncaptured=convert_to_template,
            response_path="main",
            write=_DISTRIBUTION,
        ),
        "DistributionConfig.Aliases": Prop(
            warn=RevertWarning(
                "the alternate domain names (aliases) that the revert removes are no longer served",
                removes_elements,
            )
        ),
        "DistributionConfig.Aliases.*": Prop(kind=ComparisonKind.DNS_NAME, evidence=DOMAIN_NAMES),
        "DistributionConfig.CacheBehaviors": Prop(
            kind=ComparisonKind.ORDERED, evidence="CacheBehavior reference"
        ),
        "DistributionConfig.CacheBehaviors.*.FunctionAssociations": _build_functions_prop("FunctionARN"),
        "DistributionConfig.CacheBehaviors.*.LambdaFunctionAssociations": _build_functions_prop(
            "LambdaFunctionARN"
        ),
        "DistributionConfig.CacheBehaviors.*.LambdaFunctionAssociations.*.LambdaFunctionARN": _EDGE_FUNCTION,
        "DistributionConfig.CacheBehaviors.*.TrustedKeyGroups": _SIGNERS,
        "DistributionConfig.CacheBehaviors.*.TrustedSigners": _SIGNERS,
        "DistributionConfig.Comment": Prop(initial_value="", evidence=TEMPLATE_REFERENCE),
        "DistributionConfig.ContinuousDeploymentPolicyId": Prop(
            refuse="a continuous deployment policy links this distribution to another distribution, so "
            "Driftwarden does not change it"
        ),
        "DistributionConfig.CustomErrorResponses": Prop(kind=KeyedList(("ErrorCode",)), evidence=TERRAFORM),
        "DistributionConfig.CustomOrigin": _LEGACY_ORIGIN,
        "DistributionConfig.DefaultCacheBehavior.AllowedMethods": Prop(
            initial_value=["GET", "HEAD"], evidence=RECORDED
        ),
        "DistributionConfig.DefaultCacheBehavior.CachedMethods": Prop(
            initial_value=["GET", "HEAD"], evidence=RECORDED
        ),
        "DistributionConfig.DefaultCacheBehavior.Compress": Prop(
            initial_value=False, evidence=TEMPLATE_REFERENCE
        ),
        "DistributionConfig.DefaultCacheBehavior.FunctionAssociations": _build_functions_prop("FunctionARN"),
        "DistributionConfig.DefaultCacheBehavior.LambdaFunctionAssociations": _build_functions_prop(
            "LambdaFunctionARN"
        ),
        "DistributionConfig.DefaultCacheBehavior.LambdaFunctionAssociations.*.LambdaFunctionARN": (
            _EDGE_FUNCTION
        ),
        "DistributionConfig.DefaultCacheBehavior.OriginRequestPolicyId": Prop(
            never_defaulted=True, evidence=RECORDED
        ),
        "DistributionConfig.DefaultCacheBehavior.ResponseHeadersPolicyId": Prop(
            never_defaulted=True, evidence=RECORDED
        ),
        "DistributionConfig.DefaultCacheBehavior.TrustedKeyGroups": _SIGNERS,
        "DistributionConfig.DefaultCacheBehavior.TrustedSigners": _SIGNERS,
        "DistributionConfig.DefaultRootObject": Prop(initial_value="", evidence=RECORDED),
        "DistributionConfig.Enabled": Prop(
            titles=(("the distribution is disabled", becomes(False)),),
            warn=RevertWarning(
                "the revert disables the distribution, so viewers are no longer served", becomes(False)
            ),
        ),
        "DistributionConfig.HttpVersion": Prop(
            initial_value="http1.1",
            earlier_defaults=("http2",),
            evidence=f"{TEMPLATE_REFERENCE}; http2 in the DistributionConfig reference",
        ),
        "DistributionConfig.Logging.Bucket": replace(_LOG_SETTING, never_defaulted=True, evidence=RECORDED),
        "DistributionConfig.Logging.Prefix": _LOG_SETTING,
        "DistributionConfig.OriginGroups.Items": Prop(kind=KeyedList(("Id",)), evidence=TERRAFORM),
        "DistributionConfig.OriginGroups.Items.*.Members.Items": Prop(
            kind=ComparisonKind.ORDERED,
            evidence="CloudFront Developer Guide: the first member of a group is its primary origin",
        ),
        "DistributionConfig.Origins": Prop(kind=KeyedList(("Id",)), evidence=TERRAFORM),
        "DistributionConfig.Origins.*.ConnectionAttempts": Prop(initial_value=3, evidence="Origin reference"),
        "DistributionConfig.Origins.*.ConnectionTimeout": Prop(initial_value=10, evidence="Origin reference"),
        "DistributionConfig.Origins.*.CustomOriginConfig.OriginKeepaliveTimeout": Prop(
            initial_value=5, evidence="CustomOriginConfig reference"
        ),
        "DistributionConfig.Origins.*.CustomOriginConfig.OriginReadTimeout": Prop(
            initial_value=30, evidence="CustomOriginConfig reference"
        ),
        # CloudFront fills these in if a request has none. The schema's default is CloudFormation's own.
        "DistributionConfig.Origins.*.CustomOriginConfig.OriginSSLProtocols": Prop(
            earlier_defaults=(["TLSv1", "TLSv1.1", "TLSv1.2"],), evidence=RECORDED
        ),
        "DistributionConfig.Origins.*.OriginCustomHeaders": replace(
            TERRAFORM_SET,
            warn=RevertWarning(
                "the origin no longer gets a custom header, which the origin may use to check requests",
                removes_keyed_elements("HeaderName"),
            ),
        ),
        "DistributionConfig.Origins.*.OriginPath": Prop(initial_value="", evidence=RECORDED),
        "DistributionConfig.PriceClass": Prop(
            initial_value=_get_initial_price_class, default="PriceClass_All", evidence=TEMPLATE_REFERENCE
        ),
        "DistributionConfig.Restrictions": Prop(
            initial_value={"GeoRestriction": {"RestrictionType": "none", "Locations": []}}, evidence=RECORDED
        ),
        "DistributionConfig.S3Origin": _LEGACY_ORIGIN,
        "DistributionConfig.Staging": Prop(refuse="the staging flag can only be set at creation"),
        "DistributionConfig.WebACLId": Prop(
            never_defaulted=True,
            # `web_acl_id` of Terraform's aws_cloudfront_distribution. The second is for WAF Classic.
            dependent_actions=("wafv2:GetWebACL", "waf:GetWebACL"),
            effect="requests are filtered by the expected web ACL",
            refuse=RevertWarning(
                "the distribution would lose its web ACL, which Firewall Manager may manage", becomes_empty
            ),
            evidence=RECORDED,
        ),
        "Tags": Prop(lambda tags: non_empty()(_convert_tags(tags)), response_path="tags", write=_TAGS),
    },
    read_formats={"DistributionConfig": 1},
    dependencies=DISTRIBUTION_DEPENDENCIES,
    update_handler=UpdateHandler(
        finalize_model=_select_default_certificate,
        evidence=f"the rejection: {LIVE_REVERT}; the accepted form: ViewerCertificate reference",
    ),
)
