"""Converters between a distribution's configuration in the API and in a template.

The API wraps most lists: a template's `["a"]` is `{"Quantity": 1, "Items": ["a"]}`.
"""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.keyed_lists import pair_by_name
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.schema.types import Shape
from driftwarden.resources.spec.converters import (
    Converter,
    ConvertFunction,
    chain,
    convert_fields,
    map_items,
    rename_fields,
    to_request_value,
)
from driftwarden.resources.spec.siblings import list_or_empty, mapping_or_empty
from driftwarden.resources.spec.writes import as_is


def _unwrap_items(item: ConvertFunction = as_is, *, enabled: bool = False) -> Converter:
    """Build a converter for `{Quantity, Items}` wrappers. One without `Items` is left unchanged.

    With `enabled`, the wrapper has an `Enabled` flag. Its items do not apply while that is false.
    """

    def read(wrapper: Any) -> Any:
        has_items = isinstance(wrapper, Mapping) and wrapper.get("Items") is not None
        if not has_items:
            return wrapper
        if enabled and wrapper.get("Enabled") is False:
            return []
        return map_items(item)(wrapper["Items"])

    def write(values: Any) -> Any:
        if not isinstance(values, list):
            return values
        items = [to_request_value(item, value) for value in values]
        wrapper = {"Quantity": len(items), "Items": items}
        if enabled:
            return {"Enabled": bool(values), **wrapper}
        return wrapper

    return Converter(read=read, write=write)


def _drop_field(fields: Mapping[str, Any], dropped: str) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if name != dropped}


def _read_behavior(behavior: Mapping[str, Any]) -> dict[str, Any]:
    result: dict[str, Any] = _BEHAVIOR_LISTS(_drop_field(behavior, "CachedMethods"))
    methods = behavior.get("AllowedMethods")
    if isinstance(methods, Mapping) and methods.get("CachedMethods") is not None:
        # CloudFormation has CachedMethods beside AllowedMethods, the API has it inside.
        result["AllowedMethods"] = _unwrap_items()(_drop_field(methods, "CachedMethods"))
        result["CachedMethods"] = _unwrap_items()(methods["CachedMethods"])
    return result


def _write_behavior(behavior: Mapping[str, Any]) -> dict[str, Any]:
    result: dict[str, Any] = to_request_value(_BEHAVIOR_LISTS, behavior)
    cached = result.pop("CachedMethods", None)
    if cached is not None and isinstance(result.get("AllowedMethods"), Mapping):
        result["AllowedMethods"] = result["AllowedMethods"] | {"CachedMethods": cached}
    return result


_BEHAVIOR: Final = Converter(read=_read_behavior, write=_write_behavior)

_BEHAVIOR_LISTS: Final = convert_fields(
    AllowedMethods=_unwrap_items(),
    CachedMethods=_unwrap_items(),
    LambdaFunctionAssociations=_unwrap_items(),
    FunctionAssociations=_unwrap_items(),
    TrustedSigners=_unwrap_items(enabled=True),
    TrustedKeyGroups=_unwrap_items(enabled=True),
    ForwardedValues=convert_fields(
        Headers=_unwrap_items(),
        QueryStringCacheKeys=_unwrap_items(),
        Cookies=convert_fields(WhitelistedNames=_unwrap_items()),
    ),
)

_ORIGIN: Final = chain(
    rename_fields({"CustomHeaders": "OriginCustomHeaders"}),
    convert_fields(
        OriginCustomHeaders=_unwrap_items(),
        CustomOriginConfig=chain(
            rename_fields({"OriginSslProtocols": "OriginSSLProtocols"}),
            convert_fields(OriginSSLProtocols=_unwrap_items()),
        ),
    ),
)


def _read_logging(logging: Mapping[str, Any]) -> Mapping[str, Any]:
    """A template has no `Enabled` flag, so a bucket that gets no logs must not count as a destination."""
    if logging.get("Enabled") is False and logging.get("Bucket"):
        return {**logging, "Bucket": ""}
    return logging


def _write_logging(logging: Mapping[str, Any]) -> dict[str, Any]:
    """While `Enabled` is false, CloudFront discards the bucket and the prefix (LoggingConfig reference)."""
    off = {"Bucket": "", "IncludeCookies": False, "Prefix": ""}
    return {**off, **logging, "Enabled": bool(logging.get("Bucket"))}


def _read_restriction(restriction: Mapping[str, Any]) -> dict[str, Any]:
    renamed = rename_fields({"Items": "Locations"})(restriction)
    return _drop_field(renamed, "Quantity")


def _write_restriction(restriction: Mapping[str, Any]) -> dict[str, Any]:
    result = dict(restriction)
    locations = result.pop("Locations", None) or []
    result["Quantity"] = len(locations)
    if locations:
        result["Items"] = locations
    return result


_RESTRICTION: Final = Converter(read=_read_restriction, write=_write_restriction)

CONFIG: Final = chain(
    rename_fields({"IsIPV6Enabled": "IPV6Enabled"}),
    convert_fields(
        Aliases=_unwrap_items(),
        CacheBehaviors=_unwrap_items(_BEHAVIOR),
        CustomErrorResponses=_unwrap_items(),
        DefaultCacheBehavior=_BEHAVIOR,
        Logging=Converter(read=_read_logging, write=_write_logging),
        Origins=_unwrap_items(_ORIGIN),
        Restrictions=convert_fields(GeoRestriction=_RESTRICTION),
        ViewerCertificate=rename_fields(
            {
                "ACMCertificateArn": "AcmCertificateArn",
                "IAMCertificateId": "IamCertificateId",
                "SSLSupportMethod": "SslSupportMethod",
            }
        ),
    ),
)


def convert_config(config: Mapping[str, Any]) -> Any:
    """Convert the API's configuration to the `DistributionConfig` property, as cdkd captures it."""
    return CONFIG(_drop_field(config, "CallerReference"))


def convert_to_template(config: Mapping[str, Any]) -> Any:
    """Convert the API's configuration to the `DistributionConfig` property, as a template has it."""
    result = _unwrap_empty_lists(convert_config(config))
    if isinstance(result.get("Logging"), Mapping):
        result["Logging"] = _drop_field(result["Logging"], "Enabled")
    return result


def _unwrap_empty_lists(value: Any) -> Any:
    """Replace the wrappers without `Items`, which cdkd captures as they are, with a template's empty list."""
    if isinstance(value, list):
        return [_unwrap_empty_lists(item) for item in value]
    if not isinstance(value, Mapping):
        return value
    if value.get("Quantity") == 0 and value.keys() <= {"Enabled", "Quantity"}:
        return []

    result = dict(value)
    for name, item in value.items():
        # A template has the wrappers of OriginGroups too.
        if name != "OriginGroups":
            result[name] = _unwrap_empty_lists(item)
    return result


_BEHAVIOR_FIELDS: Final = {
    "AllowedMethods": ["GET", "HEAD"],
    "CachedMethods": ["GET", "HEAD"],
    "Compress": False,
    "FieldLevelEncryptionId": "",
    "FunctionAssociations": [],
    "LambdaFunctionAssociations": [],
    "SmoothStreaming": False,
    "TrustedKeyGroups": [],
    "TrustedSigners": [],
}
_LEGACY_CACHE_FIELDS: Final = {"DefaultTTL": 86_400, "MaxTTL": 31_536_000, "MinTTL": 0}
_REQUIRED_FIELDS: Final[Mapping[str, Mapping[str, Any]]] = {
    "CacheBehaviors": _BEHAVIOR_FIELDS,
    "CustomErrorResponses": {"ErrorCachingMinTTL": 300, "ResponseCode": "", "ResponsePagePath": ""},
    "CustomOriginConfig": {
        "HTTPPort": 80,
        "HTTPSPort": 443,
        "OriginKeepaliveTimeout": 5,
        "OriginReadTimeout": 30,
        "OriginSSLProtocols": ["SSLv3", "TLSv1"],
    },
    "DefaultCacheBehavior": _BEHAVIOR_FIELDS,
    "DistributionConfig": {
        "Aliases": [],
        "CacheBehaviors": [],
        "Comment": "",
        "CustomErrorResponses": [],
        "DefaultRootObject": "",
        "HttpVersion": "http1.1",
        "Logging": {},
        "OriginGroups": {"Quantity": 0},
        "PriceClass": "PriceClass_All",
        "Restrictions": {},
        "ViewerCertificate": {},
    },
    "ForwardedValues": {"Cookies": {"Forward": "none"}, "Headers": [], "QueryStringCacheKeys": []},
    "GeoRestriction": {"RestrictionType": "none"},
    "Origins": {"OriginCustomHeaders": [], "OriginPath": ""},
    "Restrictions": {"GeoRestriction": {}},
    "S3OriginConfig": {"OriginAccessIdentity": ""},
}
"""By the name of an object or of its list, the fields that an update needs although a template can omit them.

The API's model calls most of them optional. Sources: cdkd issue 1371, boto3 issue 1558, aws-sdk-ruby issue
490 and aws-sdk-net issue 825. The defaults are the schema's.
"""


def complete_config(planned: Mapping[str, Any], live: Mapping[str, Any]) -> Any:
    """Return a copy of a planned `DistributionConfig` with all that an update needs, in a template's form.

    A required field gets its empty value or default. Only a field that is newer than the schema keeps its
    live value, because no plan shows it.
    """
    schema = get_schema("AWS::CloudFront::Distribution")
    root = schema.root if schema else Shape()
    return _complete("DistributionConfig", planned, live, root.get_field("DistributionConfig"))


def _complete(name: str, value: Any, live: Any, shape: Shape) -> Any:
    if isinstance(value, list):
        pairs = pair_by_name(value, list_or_empty(live))
        return [_complete(name, item, other, shape.element) for item, other in pairs]
    if not (isinstance(value, Mapping) and shape.properties):
        return value  # This includes the wrapper of an empty list, as cdkd captures it.

    live = mapping_or_empty(live)
    # A field that AWS does not return for an object does not apply to it.
    fields = {key: item for key, item in _REQUIRED_FIELDS.get(name, {}).items() if key in live or not live}
    fields |= {key: item for key, item in live.items() if key not in shape.properties}
    fields |= value
    if fields.get("CachePolicyId") and not live.get("CachePolicyId"):
        # CloudFront rejects even the default TTLs beside a cache policy.
        fields = {key: item for key, item in fields.items() if key not in _LEGACY_CACHE_FIELDS}
    elif "ForwardedValues" in fields and not fields.get("CachePolicyId"):
        fields = _LEGACY_CACHE_FIELDS | fields
    return {key: _complete(key, item, live.get(key), shape.get_field(key)) for key, item in fields.items()}
