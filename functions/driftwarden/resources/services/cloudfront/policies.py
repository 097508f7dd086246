"""Amazon CloudFront: policies, keys, and the other types that Cloud Control reads."""

from driftwarden.resources.spec.dependencies import Dependency, only_with
from driftwarden.resources.spec.prop import TERRAFORM_SET
from driftwarden.resources.spec.types import ResourceType

REALTIME_LOG_CONFIG = ResourceType(
    name="AWS::CloudFront::RealtimeLogConfig", properties={"Fields": TERRAFORM_SET}
)


def _build_dependencies(parent: str) -> tuple[Dependency, ...]:
    """Declare that only some behaviors have a list of cookies, headers or query strings."""
    return tuple(
        only_with(
            f"{parent}.{kind}sConfig.{kind}Behavior",
            "allExcept",
            "allViewerAndWhitelistCloudFront",
            "whitelist",
            paths=(f"{parent}.{kind}sConfig.{kind}s",),
            evidence="CachePolicyConfig and OriginRequestPolicyConfig references",
        )
        for kind in ("Cookie", "Header", "QueryString")
    )


CACHE_POLICY = ResourceType(
    name="AWS::CloudFront::CachePolicy",
    console_page="cloudfront/v4/home#/policies/cache/{id}",
    dependencies=_build_dependencies("CachePolicyConfig.ParametersInCacheKeyAndForwardedToOrigin"),
)

ORIGIN_REQUEST_POLICY = ResourceType(
    name="AWS::CloudFront::OriginRequestPolicy",
    console_page="cloudfront/v4/home#/policies/origin/{id}",
    dependencies=_build_dependencies("OriginRequestPolicyConfig"),
)

RESPONSE_HEADERS_POLICY = ResourceType(
    name="AWS::CloudFront::ResponseHeadersPolicy",
    console_page="cloudfront/v4/home#/policies/responseHeaders/{id}",
)
