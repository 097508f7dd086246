"""Decide whether two differently formatted values are equivalent, such as 5 and "5".

`observed` is True if the expected values were read from AWS after a deploy (captured), and False if they come
from the template. AWS reformats template values, so more forms are equivalent for them.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from driftwarden.compare import name_rules
from driftwarden.compare.canonical import arns, graphql, scalars, text
from driftwarden.compare.canonical.document import try_parse_json, try_parse_yaml
from driftwarden.compare.canonical.policy import (
    PolicyContext,
    UnorderedList,
    get_statements,
    is_policy,
    normalize_policy,
    omits_resource,
)
from driftwarden.compare.canonical.tags import NormalizedTags, normalize_tags
from driftwarden.compare.canonical.unordered import find_unmatched
from driftwarden.compare.context import ComparisonContext
from driftwarden.compare.explain import Verdict, trace_rule
from driftwarden.compare.kms import is_same_key
from driftwarden.compare.principals import get_principal_aliases
from driftwarden.compare.rules import PropertyContext
from driftwarden.core.model import ABSENT, UNKNOWN, ResourceState, SecretText
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import normalize_cidr, normalize_ip_protocol
from driftwarden.resources.spec.tags import is_aws_managed_tag, is_tag_property

SERVICE_NORMALIZERS: Mapping[ComparisonKind, Callable[[str], str]] = {
    ComparisonKind.CASELESS: str.lower,
    ComparisonKind.DNS_NAME: text.normalize_dns_name,
    ComparisonKind.UNITS: text.normalize_task_size,
    ComparisonKind.ASSIGNMENTS: text.sort_assignments,
    ComparisonKind.URL: text.strip_https_prefix,
    ComparisonKind.CUSTOM_NAME: text.strip_custom_prefix,
    ComparisonKind.PROTOCOL: normalize_ip_protocol,
    ComparisonKind.GRAPHQL: graphql.normalize_schema,
}
"""Normalizations that the service itself applies, so they cannot hide a real edit."""

TEMPLATE_NORMALIZERS: Mapping[ComparisonKind, Callable[[str], str]] = {
    ComparisonKind.NETWORK: normalize_cidr,
    ComparisonKind.INSTANT: text.normalize_timestamp,
    ComparisonKind.SCHEDULE: text.normalize_schedule,
    ComparisonKind.PRINCIPAL: arns.normalize_account_principal,
    ComparisonKind.PEM: text.normalize_pem,
    ComparisonKind.GRAPHQL: graphql.normalize_without_descriptions,
    ComparisonKind.BUCKET_PATH: text.strip_s3_prefix,
    ComparisonKind.RESOURCE: arns.normalize_resource_id,
}
"""Normalizations for template baselines only.

An observed baseline is already in AWS's format, so a format change there is a real edit.
"""

_SERVICE_MASK = re.compile(r"\*{4,}")
"""Four or more asterisks, which services return for sensitive values."""
_QUESTION_MARKS = re.compile(r"\?{3,}")
_NON_ASCII = re.compile(r"[^\x00-\x7f]+")


def is_empty(value: Any) -> bool:
    """Return whether the value is None, an empty mapping or an empty list."""
    return value is None or (isinstance(value, Mapping | list) and not value)


def is_disabled(block: Mapping[str, Any]) -> bool:
    """Return whether an object is disabled by an `Enabled`, `Status` or `State` field."""
    if has_enabled_false(block):
        return True
    for key, value in block.items():
        is_status = key in name_rules.STATUS_FIELDS and isinstance(value, str)
        if is_status and value.lower() in name_rules.DISABLED_VALUES:
            return True
    return False


def has_enabled_false(block: Mapping[str, Any]) -> bool:
    """Return whether a settings block has an enabled flag that is false."""
    return any(
        name_rules.ENABLED_FLAG.search(key) and scalars.stringify_scalar(value) == "false"
        for key, value in block.items()
    )


@trace_rule("The setting is off, as when a service starts to return a new feature.", Verdict.DEFAULT)
def is_inactive_setting(prop: PropertyContext, actual: Any) -> bool:
    """Return whether the value is a false flag, a disabled object or enum, or the IPv4 default.

    Services start returning such values when they launch a feature, so older observed baselines lack them.

    It does not apply to user-defined keys, or if the property is known to have another default.
    """
    if (
        prop.is_free_form
        or prop.aws_adds_no_keys
        or prop.get_default({}, {}) not in (ABSENT, UNKNOWN, actual)
    ):
        return False
    if isinstance(actual, Mapping):
        fields = {key: value for key, value in actual.items() if not is_empty(value) and value != ""}
        if not fields or not prop.shape.properties:
            return False
        if is_disabled(fields):
            return True
        return all(is_inactive_setting(prop.get_child(key), value) for key, value in fields.items())
    if isinstance(actual, str):
        if actual.lower() in name_rules.DISABLED_VALUES and prop.shape.case_insensitive:
            return True
        return actual.lower() == "ipv4" and name_rules.IP_VERSION.search(prop.name) is not None
    return actual is False and name_rules.ENABLED_FLAG.search(prop.name) is None


def is_canonically_equal(expected: Any, actual: Any) -> bool:
    """Compare canonical values recursively.

    UNKNOWN matches any present value, and the order of an `UnorderedList` is ignored.
    """
    if expected is UNKNOWN or actual is UNKNOWN:
        return ABSENT not in (expected, actual)
    if isinstance(expected, UnorderedList) and isinstance(actual, UnorderedList):
        return find_unmatched(expected, actual, is_canonically_equal) == ([], [])
    if isinstance(expected, Mapping) and isinstance(actual, Mapping):
        keys = {**expected, **actual}
        return all(is_canonically_equal(expected.get(key, ABSENT), actual.get(key, ABSENT)) for key in keys)
    if isinstance(expected, list) and isinstance(actual, list):
        return len(expected) == len(actual) and all(map(is_canonically_equal, expected, actual))
    return bool(expected == actual)


@trace_rule("AWS returns asterisks in place of this credential.", Verdict.NOT_CHECKED)
def _is_masked(prop: PropertyContext, actual: str) -> bool:
    is_mask = not prop.is_verbatim_text and _SERVICE_MASK.fullmatch(actual)
    return bool(is_mask and name_rules.CREDENTIAL.search(str(prop.path[-1])))


@trace_rule("Both texts are equal, except for non-ASCII characters that became question marks.")
def _has_lost_non_ascii(_: PropertyContext, expected: str, actual: str) -> bool:
    """Return whether `expected` is `actual` with every character replaced by `?`.

    CloudFormation returns templates with `?` for each non-ASCII character. Strings that also contain other
    characters do not match, because their `?` may be literal.
    """
    return len(expected) == len(actual) and bool(
        _QUESTION_MARKS.fullmatch(expected) and _NON_ASCII.fullmatch(actual)
    )


@trace_rule("The template declares the default, which AWS returns as an unset value.", Verdict.DEFAULT)
def _is_omitted_default(prop: PropertyContext, expected: Any, actual: Any) -> bool:
    is_placeholder = actual in ("", []) and actual in prop.declaration.unconfigured_values
    return is_placeholder and prop.is_default(expected)


@trace_rule("The service normalizes both values to the same stored form.")
def _is_same_when_stored(prop: PropertyContext, expected: str, actual: str) -> bool:
    kind = prop.value_kind
    if kind is not None:
        normalize = SERVICE_NORMALIZERS.get(kind)
        if normalize is not None and normalize(expected) == normalize(actual):
            return True
    if prop.case_insensitive and expected.lower() == actual.lower():
        return True
    return scalars.is_equal_as_type(expected, actual, prop.shape.json_types)


@dataclass(frozen=True, kw_only=True)
class ValueComparator:
    """Compares the scalars, tags and documents of one resource."""

    record: ResourceState
    context: ComparisonContext
    observed: bool

    @cached_property
    def aliases(self) -> dict[str, str]:
        return get_principal_aliases(self.context)

    @property
    def _api_arn_prefix(self) -> re.Pattern[str] | None:
        """Matches `arn:aws:execute-api:eu-west-1:111122223333:<id>/`. None unless this is a REST API."""
        if self.record.resource_type != "AWS::ApiGateway::RestApi":
            return None
        return re.compile(
            rf"^arn:aws[\w-]*:execute-api:{self._region_and_account}:{re.escape(self.record.physical_id)}/"
        )

    @property
    def _resource_arn(self) -> re.Pattern[str]:
        """Matches this resource's ARN, such as `arn:aws:ecr:eu-west-1:111122223333:repository/<id>`."""
        return re.compile(
            rf"arn:aws[\w-]*:[\w-]+:{self._region_and_account}:(.+[:/])?{re.escape(self.record.physical_id)}"
        )

    @property
    def _region_and_account(self) -> str:
        """Regular expression for the `region:account` part of an ARN."""
        return f"{re.escape(self.context.region)}:{self.context.account_id or r'[0-9]+'}"

    @trace_rule("A number, boolean or timestamp equals its string form.")
    def is_equivalent(self, prop: PropertyContext, expected: Any, actual: Any) -> bool:
        """Return whether two scalars or tag sets are equivalent. Does not recurse into other containers."""
        if isinstance(expected, SecretText):
            # Joining the characters gives the plaintext as an ordinary string.
            return self._is_same_secret(prop, "".join(expected), actual)
        if self._are_same_tags(prop, expected, actual):
            return True
        if not self.observed and _is_omitted_default(prop, expected, actual):
            return True
        if prop.has_exact_types or isinstance(expected, Mapping | list) or isinstance(actual, Mapping | list):
            return False
        left = scalars.stringify_scalar(expected)
        right = scalars.stringify_scalar(actual)
        return (
            left == right
            or scalars.matches_float_repr(expected, actual)
            or self._are_equivalent_strings(prop, left, right)
        )

    @trace_rule("The live value is the stored or masked form of the resolved secret.")
    def _is_same_secret(self, prop: PropertyContext, expected: str, actual: Any) -> bool:
        documents = self.parse_documents(prop, expected, actual)
        if documents is not None and is_canonically_equal(*documents):
            return True
        right = scalars.stringify_scalar(actual)
        if prop.has_exact_types or not isinstance(right, str):
            return False
        stored = not prop.is_free_form and _is_same_when_stored(prop, expected, right)
        if stored or expected == right:
            return True
        return not self.observed and _is_masked(prop, right)

    def is_tags(self, prop: PropertyContext) -> bool:
        """Return whether the property is a collection of tags."""
        has_fixed_fields = len(prop.path) > 1 and bool(prop.shape.properties)
        is_named = is_tag_property(prop.name) and not has_fixed_fields
        return prop.is_list and (is_named or prop.path == (prop.rules.schema.tag_property,))

    def are_tags(self, prop: PropertyContext, *sides: Any) -> bool:
        """Return whether all values are tag collections rather than conditions on tags."""
        return self.is_tags(prop) and None not in map(normalize_tags, sides)

    def has_no_user_tags(self, prop: PropertyContext, value: Any) -> bool:
        """Return whether the value is a tag collection without user-defined tags."""
        return self.get_user_tags(prop, value) == {}

    def get_user_tags(self, prop: PropertyContext, value: Any) -> NormalizedTags | None:
        """Return the tags that no service maintains, or None if the value is not a tag collection."""
        if not self.is_tags(prop):
            return None
        tags = normalize_tags(value)
        if tags is None or not prop.is_resource_tags:
            return tags
        return {key: tag for key, tag in tags.items() if not is_aws_managed_tag(key, self.record)}

    def normalize_policies(self, expected: Any, actual: Any) -> tuple[dict[str, Any], dict[str, Any]] | None:
        """Return both values in canonical form, or None unless both are IAM policies.

        If they still differ, they are normalized again to allow for what services rewrite: principals, API
        ARNs, an omitted `Resource`, and generated statement ids.
        """
        if not (is_policy(expected) and is_policy(actual)):
            return None
        normalized = normalize_policy(expected), normalize_policy(actual)
        if is_canonically_equal(*normalized):
            return normalized

        resource_arn = None
        if any(map(omits_resource, get_statements(expected))):
            resource_arn = self._resource_arn
        has_no_sids = not any(statement.get("Sid") for statement in get_statements(expected))
        policy_context = PolicyContext(
            aliases=self.aliases,
            api_arn_prefix=self._api_arn_prefix,
            resource_arn=resource_arn,
            ignore_numeric_sids=has_no_sids and not self.observed,
            has_unknown_lists=any(value.may_be_list for value in self.record.unknown_values),
        )
        return normalize_policy(expected, policy_context), normalize_policy(actual, policy_context)

    @trace_rule("The tags are equal, ignoring order, format and AWS-generated tags.")
    def _are_same_tags(self, prop: PropertyContext, expected: Any, actual: Any) -> bool:
        left = self.get_user_tags(prop, expected)
        right = self.get_user_tags(prop, actual)
        return left is not None and right is not None and is_canonically_equal(left, right)

    def parse_documents(self, prop: PropertyContext, expected: Any, actual: Any) -> tuple[Any, Any] | None:
        """Parse both values as documents when at least one is a string.

        YAML is tried only if the other value is JSON or an object. Returns None if the values are not
        documents or must match verbatim.
        """
        if not (isinstance(expected, str) or isinstance(actual, str)):
            return None
        if prop.is_free_form and not prop.is_document:
            return None
        is_verbatim = prop.is_verbatim_text and not prop.accepts_object_or_string
        if is_verbatim and isinstance(expected, str) and isinstance(actual, str):
            return None

        left = try_parse_json(expected)
        right = try_parse_json(actual)
        if prop.is_document and isinstance(left, str) != isinstance(right, str):
            if isinstance(left, str):
                left = try_parse_yaml(left)
            else:
                right = try_parse_yaml(right)
        for kind in (Mapping, list):
            if isinstance(left, kind) and isinstance(right, kind):
                return left, right
        return None

    def _are_equivalent_strings(self, prop: PropertyContext, expected: Any, actual: Any) -> bool:
        if not (isinstance(expected, str) and isinstance(actual, str)):
            return False
        if not self.observed and (_is_masked(prop, actual) or _has_lost_non_ascii(prop, expected, actual)):
            return True
        if prop.is_free_form:
            return False
        if _is_same_when_stored(prop, expected, actual):
            return True
        return not self.observed and self._is_equivalent_format(prop, expected, actual)

    @trace_rule("AWS returns the declared value in an equivalent format.")
    def _is_equivalent_format(self, prop: PropertyContext, expected: str, actual: str) -> bool:
        if prop.allows_version_prefix and text.is_version_prefix(expected, actual):
            return True
        # A case difference in a create-only property cannot be a later edit.
        ignore_case = prop.create_only or actual.lower() in name_rules.TOGGLE_VALUES
        if expected.lower() == actual.lower() and ignore_case and not prop.is_verbatim_text:
            return True
        normalize = scalars.normalize_enum_value
        if prop.shape.case_insensitive and normalize(expected) == normalize(actual):
            return True
        kind = prop.value_kind
        return kind is not None and self._is_equal_as_kind(kind, expected, actual)

    def _is_equal_as_kind(self, kind: ComparisonKind, expected: str, actual: str) -> bool:
        normalize = TEMPLATE_NORMALIZERS.get(kind)
        if normalize and normalize(expected) == normalize(actual):
            return True
        if kind is ComparisonKind.SERVICE_ROLE:
            return ":role/aws-service-role/" in actual
        # The template lets the service choose, as with `LATEST`, and AWS returns the choice.
        if kind is ComparisonKind.CHOSEN:
            return (
                expected.upper() in name_rules.SERVICE_RESOLVED_VALUES
                and actual not in name_rules.OLD_FARGATE_PLATFORMS
            )
        return kind is ComparisonKind.RESOURCE and (
            arns.is_same_resource(expected, actual, self.context.region, self.context.account_id)
            or is_same_key(expected, actual, self.context)
        )
