"""Two-way converters for bucket configurations between the S3 API and CloudFormation.

`pick("Status", Id="ID")` copies `Status`, and maps the API's `ID` to CloudFormation's `Id`. Calling a
converter reads an API value, and `to_request_value` converts in the other direction.
"""

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.controllers import ControlledValue
from driftwarden.resources.spec.converters import (
    Converter,
    ConvertFunction,
    drop_empty_result,
    iso_time,
    map_items,
    non_empty,
    pick,
    to_request_value,
)
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.warnings import decreases

_SELECTORS: Final = ("Prefix", "ObjectSizeGreaterThan", "ObjectSizeLessThan", "AccessPointArn")


def unwrap_field(field: str) -> ConvertFunction:
    """Build a converter that unwraps one field: `{"Suffix": "index.html"}` becomes `"index.html"`."""
    return Converter(read=lambda value: get_path(value, field), write=lambda value: {field: value})


_CONDITIONS: Final = pick(*_SELECTORS, TagFilters="Tags")


def _flatten_filter(rule_filter: Mapping[str, Any]) -> Any:
    if "And" in rule_filter:
        return _CONDITIONS(rule_filter["And"])
    if "Tag" in rule_filter:
        return {"TagFilters": [rule_filter["Tag"]]}
    return pick(*_SELECTORS)(rule_filter)


def _build_filter(conditions: Mapping[str, Any]) -> dict[str, Any]:
    fields: dict[str, Any] = to_request_value(_CONDITIONS, conditions)
    tags = fields.pop("Tags", [])
    if len(fields) + len(tags) > 1:
        if tags:
            fields["Tags"] = tags
        return {"And": fields}
    if not tags:
        return fields
    return {"Tag": tags[0]}


filter_converter: Final = Converter(read=_flatten_filter, write=_build_filter)
"""Converts between S3's filter (one condition, or several under `And`) and flat CloudFormation fields."""

_LIFECYCLE_RULE: Final = pick(
    "Status",
    "Prefix",
    "NoncurrentVersionExpiration",
    Id="ID",
    Filter=("Filter", drop_empty_result(filter_converter)),
    AbortIncompleteMultipartUpload=("AbortIncompleteMultipartUpload", pick("DaysAfterInitiation")),
    Transitions=(
        "Transitions",
        non_empty(
            map_items(pick("StorageClass", TransitionInDays="Days", TransitionDate=("Date", iso_time)))
        ),
    ),
    NoncurrentVersionTransitions=(
        "NoncurrentVersionTransitions",
        non_empty(
            map_items(pick("StorageClass", "NewerNoncurrentVersions", TransitionInDays="NoncurrentDays"))
        ),
    ),
)
_EXPIRATION: Final = pick(
    "ExpiredObjectDeleteMarker", ExpirationInDays="Days", ExpirationDate=("Date", iso_time)
)


_FLAT_CONDITIONS: Final = ("TagFilters", "ObjectSizeGreaterThan", "ObjectSizeLessThan")


def _read_lifecycle_rule(rule: Mapping[str, Any]) -> dict[str, Any]:
    return {**_LIFECYCLE_RULE(rule), **_EXPIRATION(rule.get("Expiration", {}))}


def _convert_deprecated_fields(rule: Mapping[str, Any]) -> dict[str, Any]:
    """Return the current form of the singular fields that templates may still use."""
    fields: dict[str, Any] = {
        f"{name}s": [rule[name]] for name in ("Transition", "NoncurrentVersionTransition") if name in rule
    }
    if days := rule.get("NoncurrentVersionExpirationInDays"):
        fields["NoncurrentVersionExpiration"] = {"NoncurrentDays": days}
    return fields


def _serialize_lifecycle_rule(rule: Mapping[str, Any]) -> dict[str, Any]:
    """Convert a rule to the API format, which allows a top-level Prefix only as the sole condition.

    A template has its conditions, such as `TagFilters`, on the rule itself, and they move into `Filter`. A
    rule that was read from S3 already has them there. A rule without conditions gets an empty `Filter`.
    """
    rule = {**_convert_deprecated_fields(rule), **rule}
    flat = {name: rule[name] for name in ("Prefix", *_FLAT_CONDITIONS) if name in rule}
    result: dict[str, Any] = to_request_value(_LIFECYCLE_RULE, rule)
    expiration = to_request_value(_EXPIRATION, rule)
    if "Days" in expiration or "Date" in expiration:
        expiration.pop("ExpiredObjectDeleteMarker", None)
    if expiration:
        result["Expiration"] = expiration

    if any(name in flat for name in _FLAT_CONDITIONS):
        result["Filter"] = filter_converter.write(flat)
    elif "Prefix" not in result:
        result.setdefault("Filter", {})
    return drop_legacy_prefix(result)


def drop_legacy_prefix(rule: Mapping[str, Any]) -> dict[str, Any]:
    """Drop the top-level Prefix from a rule that has a Filter. S3 rejects both together."""
    return {name: value for name, value in rule.items() if name != "Prefix" or "Filter" not in rule}


def move_prefix_to_filter(rule: dict[str, Any]) -> dict[str, Any]:
    """Move a rule's top-level Prefix into its Filter."""
    rest = {name: value for name, value in rule.items() if name != "Prefix"}
    if "Prefix" not in rule:
        return rule
    return {**rest, "Filter": {"Prefix": rule["Prefix"]}}


lifecycle_rule: Final = Converter(read=_read_lifecycle_rule, write=_serialize_lifecycle_rule)
"""CloudFormation flattens the fields of `Expiration` into the rule."""


class Expiration(NamedTuple):
    """One way in which a lifecycle rule deletes objects.

    Attributes:
        conditions: Select the objects. Empty for all.
        field: The rule's field, such as `ExpirationInDays`.
        limits: Its values. A larger number keeps more.
    """

    conditions: Mapping[str, Any]
    field: str
    limits: Mapping[str, Any]

    def is_no_later_than(self, other: Expiration) -> bool:
        """Return whether this deletes an object that both select in the same way, and no later."""
        if self.field != other.field:
            return False
        if self.field == "ExpirationDate":  # ISO 8601, and always at midnight UTC.
            return str(self.limits[self.field])[:10] <= str(other.limits[self.field])[:10]
        return all(
            limit == other.limits.get(name) or not decreases(other.limits.get(name), limit)
            for name, limit in self.limits.items()
        )


def list_expirations(rule: Any) -> list[Expiration]:
    """Return what an enabled lifecycle rule deletes. The rule is from a template, or was read from S3."""
    if not isinstance(rule, Mapping) or rule.get("Status") == "Disabled":
        return []
    fields = {**_convert_deprecated_fields(rule), **rule, **(rule.get("Filter") or {})}
    conditions = {name: fields[name] for name in ("Prefix", *_FLAT_CONDITIONS) if fields.get(name)}
    names = ("ExpirationInDays", "ExpirationDate", "ExpiredObjectDeleteMarker", "NoncurrentVersionExpiration")
    expirations = []
    for name in filter(fields.get, names):
        limits = fields[name]
        if not isinstance(limits, Mapping):
            limits = {name: limits}
        expirations.append(Expiration(conditions, name, limits))
    return expirations


def flatten_lifecycle_filters(configuration: Mapping[str, Any]) -> dict[str, Any]:
    """Move each lifecycle rule's Filter conditions into the rule itself, as in templates."""

    def flatten(rule: Mapping[str, Any]) -> dict[str, Any]:
        return {name: value for name, value in rule.items() if name != "Filter"} | (rule.get("Filter") or {})

    return {**configuration, "Rules": [flatten(rule) for rule in configuration.get("Rules", ())]}


encryption_rule: Final = pick(
    "BucketKeyEnabled",
    ServerSideEncryptionByDefault="ApplyServerSideEncryptionByDefault",
    BlockedEncryptionTypes=("BlockedEncryptionTypes", drop_empty_result(pick("EncryptionType"))),
)

cors_rule: Final = pick(
    "AllowedHeaders",
    "AllowedMethods",
    "AllowedOrigins",
    Id="ID",
    ExposedHeaders="ExposeHeaders",
    MaxAge="MaxAgeSeconds",
)

logging: Final = pick(
    "TargetObjectKeyFormat", DestinationBucketName="TargetBucket", LogFilePrefix="TargetPrefix"
)

website: Final = pick(
    "RedirectAllRequestsTo",
    IndexDocument=("IndexDocument", unwrap_field("Suffix")),
    ErrorDocument=("ErrorDocument", unwrap_field("Key")),
    RoutingRules=(
        "RoutingRules",
        non_empty(map_items(pick(RoutingRuleCondition="Condition", RedirectRule="Redirect"))),
    ),
)


_SINGLE_CONDITION: Final = pick("Prefix", TagFilter="Tag")


def _read_replication_filter(rule_filter: Mapping[str, Any]) -> Any:
    if "And" in rule_filter:
        return {"And": filter_converter(rule_filter)}
    return _SINGLE_CONDITION(rule_filter)


def _serialize_replication_filter(conditions: Mapping[str, Any]) -> Any:
    if "And" in conditions:
        return {"And": to_request_value(_CONDITIONS, conditions["And"])}
    return to_request_value(_SINGLE_CONDITION, conditions)


_REPLICA: Final = pick(
    "Bucket",
    "Account",
    "StorageClass",
    "AccessControlTranslation",
    ReplicationTime=("ReplicationTime", pick("Status", Time=("Time", non_empty()))),
    Metrics=("Metrics", pick("Status", EventThreshold=("EventThreshold", non_empty()))),
    EncryptionConfiguration=("EncryptionConfiguration", drop_empty_result(pick("ReplicaKmsKeyID"))),
)

_REPLICATION_RULE: Final = pick(
    "Status",
    "Priority",
    "Prefix",
    Id="ID",
    DeleteMarkerReplication=("DeleteMarkerReplication", non_empty()),
    Filter=(
        "Filter",
        drop_empty_result(Converter(read=_read_replication_filter, write=_serialize_replication_filter)),
    ),
    SourceSelectionCriteria=("SourceSelectionCriteria", non_empty()),
    Destination=("Destination", _REPLICA),
)


def _serialize_replication_rule(rule: Mapping[str, Any]) -> dict[str, Any]:
    """Convert a rule to one of the API's two forms (ReplicationRule reference).

    The legacy form has a Prefix and no Priority. The other needs a Filter, even an empty one.
    """
    result = drop_legacy_prefix(to_request_value(_REPLICATION_RULE, rule))
    if not {"Filter", "Priority"} & result.keys():
        return {"Prefix": "", **result}
    return {"Filter": {}, **move_prefix_to_filter(result)}


replication_rule: Final = Converter(read=_REPLICATION_RULE, write=_serialize_replication_rule)
replication: Final = pick("Role", Rules=("Rules", map_items(replication_rule)))

object_lock: Final = pick(
    "ObjectLockEnabled",
    Rule=(
        "Rule",
        pick(DefaultRetention=("DefaultRetention", pick("Mode", "Days", "Years", "DefaultEventHold"))),
    ),
)

_EXPORT: Final = pick("Format", "Prefix", "BucketAccountId", BucketArn="Bucket")


def _unwrap_bucket_destination(destination: ConvertFunction) -> ConvertFunction:
    return Converter(
        read=lambda value: destination(value.get("S3BucketDestination", {})),
        write=lambda value: {"S3BucketDestination": to_request_value(destination, value)},
    )


def add_filter_fields(convert: ConvertFunction) -> Converter:
    """Extend a converter to map the API's Filter to top-level fields and back."""

    def write(value: Mapping[str, Any]) -> dict[str, Any]:
        rule_filter = filter_converter.write(value)
        request = dict(to_request_value(convert, value))
        if rule_filter:
            request["Filter"] = rule_filter
        return request

    return Converter(
        read=lambda value: {**convert(value), **filter_converter(value.get("Filter", {}))}, write=write
    )


_ANALYSIS: Final = pick(
    DataExport=(
        "DataExport",
        pick("OutputSchemaVersion", Destination=("Destination", _unwrap_bucket_destination(_EXPORT))),
    )
)
_ANALYTICS: Final = pick("Id", StorageClassAnalysis=("StorageClassAnalysis", non_empty(_ANALYSIS)))

metrics: Final = add_filter_fields(pick("Id"))
analytics: Final = add_filter_fields(
    Converter(
        read=_ANALYTICS,
        write=lambda value: {"StorageClassAnalysis": {}, **to_request_value(_ANALYTICS, value)},
    )
)
"""The API requires StorageClassAnalysis even when it is empty."""

intelligent_tiering: Final = add_filter_fields(pick("Id", "Status", "Tierings"))

_INVENTORY_DESTINATION: Final = pick("Format", "Prefix", BucketArn="Bucket", BucketAccountId="AccountId")


inventory: Final = add_filter_fields(
    pick(
        "Id",
        "IncludedObjectVersions",
        "OptionalFields",
        Enabled="IsEnabled",
        ScheduleFrequency=("Schedule", unwrap_field("Frequency")),
        Destination=("Destination", _unwrap_bucket_destination(_INVENTORY_DESTINATION)),
    )
)


def is_sse_c_rollout(value: ControlledValue) -> bool:
    """Match the setting that S3 added to existing buckets, first as NONE and then blocking SSE-C."""
    types = get_path(value.actual, "EncryptionType")
    is_new_field = types == ["NONE"] and value.expected is ABSENT
    return value.declared is ABSENT and (types == ["SSE-C"] or is_new_field)
