"""The fields of a distribution that replace each other."""

from typing import Any, Final

from driftwarden.core.model import UNKNOWN, Properties
from driftwarden.resources.spec.citations import ERROR_MESSAGE, UNDOCUMENTED
from driftwarden.resources.spec.dependencies import (
    Dependency,
    excluded_by,
    follows,
    is_set,
    mutually_exclusive,
    only_with,
)
from driftwarden.resources.spec.responses import get_list, get_path

LEGACY_CERTIFICATE_FIELDS: Final = ("Certificate", "CertificateSource")
"""Deprecated copies of the certificate settings, which would contradict a restored certificate."""

_BEHAVIOR: Final = "DistributionConfig.DefaultCacheBehavior."
_CACHE_SETTINGS: Final = ("DefaultTTL", "ForwardedValues", "MaxTTL", "MinTTL")
_POLICIES: Final = ("CachePolicyId", "OriginRequestPolicyId")


def _build_behavior_dependency(field: str, replaced: tuple[str, ...]) -> Dependency:
    return excluded_by(
        _BEHAVIOR + field, paths=tuple(_BEHAVIOR + name for name in replaced), evidence=ERROR_MESSAGE
    )


def _keep_allowed_methods(distribution: Properties) -> list[str]:
    cached = get_list(distribution, _BEHAVIOR + "CachedMethods")
    allowed = get_list(distribution, _BEHAVIOR + "AllowedMethods")
    return [method for method in cached if method in (allowed or ("GET", "HEAD"))]


_CERTIFICATE: Final = "DistributionConfig.ViewerCertificate."
_DEFAULT_CERTIFICATE: Final = _CERTIFICATE + "CloudFrontDefaultCertificate"
_CUSTOM_CERTIFICATES: Final = (_CERTIFICATE + "AcmCertificateArn", _CERTIFICATE + "IamCertificateId")
_LOGGING: Final = "DistributionConfig.Logging."
_RESTRICTION: Final = "DistributionConfig.Restrictions.GeoRestriction."


def _has_custom_certificate(distribution: Properties) -> bool:
    return any(is_set(distribution, path) for path in _CUSTOM_CERTIFICATES)


def _build_default_certificate_dependency(*names: str, value: Any) -> Dependency:
    """Declare certificate fields that get `value` when the custom certificate is removed."""
    return Dependency(
        tuple(_CERTIFICATE + name for name in names),
        on=_CUSTOM_CERTIFICATES,
        when=lambda distribution: not _has_custom_certificate(distribution),
        reason="the distribution gets the default certificate",
        value=value,
        evidence="ViewerCertificate reference",
    )


DISTRIBUTION_DEPENDENCIES: Final = (
    _build_behavior_dependency("CachePolicyId", _CACHE_SETTINGS),
    _build_behavior_dependency("ForwardedValues", _POLICIES),
    Dependency(
        (_BEHAVIOR + "CachedMethods",),
        on=(_BEHAVIOR + "AllowedMethods",),
        when=lambda properties: (
            _keep_allowed_methods(properties) != get_path(properties, _BEHAVIOR + "CachedMethods")
        ),
        reason="each cached method must be in AllowedMethods",
        value=_keep_allowed_methods,
        evidence=UNDOCUMENTED,
    ),
    Dependency(
        _CUSTOM_CERTIFICATES,
        on=(_DEFAULT_CERTIFICATE,),
        when=lambda properties: get_path(properties, _DEFAULT_CERTIFICATE) is True,
        reason="the distribution gets the default certificate",
        evidence="ViewerCertificate reference",
    ),
    *mutually_exclusive(*_CUSTOM_CERTIFICATES, evidence="ViewerCertificate reference"),
    Dependency(
        (_DEFAULT_CERTIFICATE,),
        on=_CUSTOM_CERTIFICATES,
        when=_has_custom_certificate,
        reason="the distribution gets its own certificate",
        value=False,
        evidence="ViewerCertificate reference",
    ),
    _build_default_certificate_dependency("CloudFrontDefaultCertificate", value=True),
    _build_default_certificate_dependency("MinimumProtocolVersion", "SslSupportMethod", value=UNKNOWN),
    follows(
        *_CUSTOM_CERTIFICATES,
        paths=tuple(_CERTIFICATE + name for name in LEGACY_CERTIFICATE_FIELDS),
        evidence="ViewerCertificate reference",
    ),
    follows(f"{_LOGGING}Bucket", paths=(f"{_LOGGING}Enabled",), evidence="LoggingConfig reference"),
    only_with(
        _RESTRICTION + "RestrictionType",
        "blacklist",
        "whitelist",
        paths=(_RESTRICTION + "Locations",),
        value=[],
        evidence="GeoRestriction reference",
    ),
)
