"""Decide whether two differently formatted values are equivalent, such as 5 and "5".

AWS reformats template values, so more forms are equivalent for them than for a baseline read from AWS.

`@trace_rule` records its text and this file's name as the explanation of a match.

A service can rewrite an IAM policy when it stores it. It may fill in an omitted `Resource`, expand the short
ARNs of a REST API, number the statements, or return another name for a principal. None of these is drift.
"""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from driftwarden.compare.values.documents import parse_documents
from driftwarden.compare.values.kms import is_same_key
from driftwarden.compare.values.string_rules import (
    allows_version_prefix,
    get_value_kind,
    is_case_insensitive,
    is_verbatim_text,
)
from driftwarden.core.model import ABSENT, UNKNOWN, ResourceState, SecretText
from driftwarden.properties.canonical import arns, graphql, scalars, text
from driftwarden.properties.canonical.equality import is_canonically_equal
from driftwarden.properties.canonical.policy import (
    PolicyContext,
    get_statements,
    normalize_policy,
    omits_resource,
)
from driftwarden.properties.canonical.tags import NormalizedTags, normalize_tags
from driftwarden.properties.rules import name_rules
from driftwarden.properties.rules.blocks import is_disabled, is_empty
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.explain import Verdict, trace_rule
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.networks import normalize_cidr, normalize_ip_protocol
from driftwarden.resources.spec.tags import is_aws_managed_tag, is_tag_property

SERVICE_MASK = re.compile(r"\*{4,}")
"""Four or more asterisks, which services return for sensitive values."""
_QUESTION_MARKS = re.compile(r"\?{3,}")
_NON_ASCII = re.compile(r"[^\x00-\x7f]+")

_SERVICE_NORMALIZERS: Mapping[ComparisonKind, Callable[[str], str]] = {
    ComparisonKind.CASELESS: str.lower,
    ComparisonKind.ENUM: lambda value: value.lower().replace("_", "-"),
    ComparisonKind.DNS_NAME: text.normalize_dns_name,
    ComparisonKind.UNITS: text.normalize_task_size,
    ComparisonKind.ASSIGNMENTS: text.sort_assignments,
    ComparisonKind.URL: text.strip_https_prefix,
    ComparisonKind.CUSTOM_NAME: text.strip_custom_prefix,
    ComparisonKind.PROTOCOL: normalize_ip_protocol,
    ComparisonKind.GRAPHQL: graphql.normalize_schema,
}
"""Normalizations that the service itself applies, so they cannot hide a real edit."""
_TEMPLATE_NORMALIZERS: Mapping[ComparisonKind, Callable[[str], str]] = {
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

A capture is already in AWS's format, so a format change there is a real edit.
"""

_ORIGIN_IDENTITY_TYPE = "AWS::CloudFront::CloudFrontOriginAccessIdentity"
_ORIGIN_IDENTITY_ARN_PREFIX = "arn:aws:iam::cloudfront:user/CloudFront Origin Access Identity "
_ID_ATTRIBUTES = {
    "AWS::IAM::Role": "RoleId",
    "AWS::IAM::User": "UserId",
    _ORIGIN_IDENTITY_TYPE: "S3CanonicalUserId",
}


@trace_rule("The setting is off, as when a service starts to return a new feature.", Verdict.DEFAULT)
def is_inactive_setting(prop: PropertyContext, actual: Any) -> bool:
    """Return whether the value is a false flag, a disabled object or enum, or the IPv4 default.

    Services start returning such values when they launch a feature, so older captures and snapshots lack
    them.

    It does not apply to user-defined keys, or if the property is known to have another default.
    """
    if (
        prop.is_free_form
        or prop.aws_adds_no_keys
        or prop.spec.enabled_by_presence
        or prop.get_initial_value(parent={}) not in (ABSENT, UNKNOWN, actual)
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


@trace_rule("AWS returns asterisks in place of this credential.", Verdict.NOT_CHECKED)
def _is_masked(prop: PropertyContext, actual: str) -> bool:
    is_mask = not is_verbatim_text(prop) and SERVICE_MASK.fullmatch(actual)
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
    is_placeholder = actual in ("", []) and actual in prop.spec.unconfigured_values
    return is_placeholder and prop.is_default(expected)


@trace_rule("Both values mean that the setting is not configured.", Verdict.DEFAULT)
def _are_both_unconfigured(prop: PropertyContext, expected: Any, actual: Any) -> bool:
    """Match an undone edit: a topic has no `TracingConfig` at first, and "PassThrough" after an undo."""
    if not prop.spec.unconfigured_values:
        return False
    values = [*prop.spec.unconfigured_values, prop.spec.default]
    # These only stand for an omitted field, for which the service uses its initial value. Another `empty`
    # value is a state of its own, such as a bucket without ownership controls.
    if prop.spec.empty in ("", [], {}):
        values.append(prop.spec.initial_value)
    return expected in values and actual in values


@trace_rule("The service normalizes both values to the same stored form.")
def _is_same_when_stored(prop: PropertyContext, expected: str, actual: str) -> bool:
    kind = get_value_kind(prop)
    if kind is not None:
        normalize = _SERVICE_NORMALIZERS.get(kind)
        if normalize is not None and normalize(expected) == normalize(actual):
            return True
    if is_case_insensitive(prop) and expected.lower() == actual.lower():
        return True
    return scalars.is_equal_as_type(expected, actual, prop.shape.json_types)


@dataclass(frozen=True, kw_only=True)
class ValueComparator:
    """Compares the scalars, tags and documents of one resource."""

    record: ResourceState
    context: ComparisonContext
    baseline_read_from_aws: bool

    @cached_property
    def aliases(self) -> dict[str, str]:
        return _get_principal_aliases(self.context)

    @trace_rule("A number, boolean or timestamp equals its string form.")
    def is_equivalent(self, prop: PropertyContext, expected: Any, actual: Any) -> bool:
        """Return whether two scalars or tag sets are equivalent. Does not recurse into other containers."""
        if isinstance(expected, SecretText):
            # Joining the characters gives the plaintext as an ordinary string.
            return self._is_same_secret(prop, "".join(expected), actual)
        if self._are_same_tags(prop, expected, actual) or _are_both_unconfigured(prop, expected, actual):
            return True
        if not self.baseline_read_from_aws and _is_omitted_default(prop, expected, actual):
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
        documents = parse_documents(prop, expected, actual)
        if documents is not None and is_canonically_equal(*documents):
            return True
        right = scalars.stringify_scalar(actual)
        if prop.has_exact_types or not isinstance(right, str):
            return False
        stored = not prop.is_free_form and _is_same_when_stored(prop, expected, right)
        if stored or expected == right:
            return True
        return not self.baseline_read_from_aws and _is_masked(prop, right)

    def is_tags(self, prop: PropertyContext) -> bool:
        """Return whether the property is a collection of tags."""
        has_fixed_fields = len(prop.path) > 1 and bool(prop.shape.properties)
        is_named = is_tag_property(prop.name) and not has_fixed_fields
        return prop.is_named_property and (is_named or prop.path == (prop.rules.schema.tag_property,))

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

    def drop_aws_tags(self, prop: PropertyContext, elements: list[Any]) -> list[Any]:
        """Return a list without the tags that a service maintains, or the same list if it has none."""
        kept = [item for item in elements if not self.has_no_user_tags(prop, [item])]
        if len(kept) == len(elements):
            return elements
        return kept

    def normalize_policies(self, expected: Any, actual: Any) -> tuple[dict[str, Any], dict[str, Any]]:
        """Return two IAM policies in canonical form.

        If they still differ, they are normalized again to allow for what services rewrite: principals, API
        ARNs, an omitted `Resource`, and generated statement ids.
        """
        normalized = normalize_policy(expected), normalize_policy(actual)
        if is_canonically_equal(*normalized):
            return normalized

        policy_context = _build_policy_context(
            expected,
            self.record,
            self.context,
            self.aliases,
            baseline_read_from_aws=self.baseline_read_from_aws,
        )
        return normalize_policy(expected, policy_context), normalize_policy(actual, policy_context)

    @trace_rule("The tags are equal, ignoring order, format and AWS-generated tags.")
    def _are_same_tags(self, prop: PropertyContext, expected: Any, actual: Any) -> bool:
        left = self.get_user_tags(prop, expected)
        right = self.get_user_tags(prop, actual)
        return left is not None and right is not None and is_canonically_equal(left, right)

    def _are_equivalent_strings(self, prop: PropertyContext, expected: Any, actual: Any) -> bool:
        if not (isinstance(expected, str) and isinstance(actual, str)):
            return False
        if not self.baseline_read_from_aws and (
            _is_masked(prop, actual) or _has_lost_non_ascii(prop, expected, actual)
        ):
            return True
        if prop.is_free_form:
            return False
        if _is_same_when_stored(prop, expected, actual):
            return True
        return not self.baseline_read_from_aws and self._is_equivalent_format(prop, expected, actual)

    @trace_rule("AWS returns the declared value in an equivalent format.")
    def _is_equivalent_format(self, prop: PropertyContext, expected: str, actual: str) -> bool:
        if allows_version_prefix(prop) and text.is_version_prefix(expected, actual):
            return True
        # A case difference in a create-only property cannot be a later edit.
        ignore_case = prop.create_only or actual.lower() in name_rules.TOGGLE_VALUES
        if expected.lower() == actual.lower() and ignore_case and not is_verbatim_text(prop):
            return True
        normalize = scalars.normalize_enum_value
        if prop.shape.case_insensitive and normalize(expected) == normalize(actual):
            return True
        kind = get_value_kind(prop)
        if kind is ComparisonKind.RESOURCE and is_same_key(
            expected, actual, self.context, keeps_alias=prop.spec.keeps_alias
        ):
            return True
        return kind is not None and _is_equal_as_kind(kind, expected, actual, self.context)


def _is_equal_as_kind(kind: ComparisonKind, expected: str, actual: str, context: ComparisonContext) -> bool:
    """Return whether `actual` is a form in which AWS returns the template value `expected`."""
    normalize = _TEMPLATE_NORMALIZERS.get(kind)
    if normalize and normalize(expected) == normalize(actual):
        return True
    if kind is ComparisonKind.SERVICE_ROLE:
        return arns.is_service_linked_role(actual, context.account_id)
    # The template lets the service choose, as with `LATEST`, and AWS returns the choice.
    if kind is ComparisonKind.CHOSEN:
        return (
            expected.upper() in name_rules.SERVICE_RESOLVED_VALUES
            and actual not in name_rules.OLD_FARGATE_PLATFORMS
        )
    return kind is ComparisonKind.RESOURCE and arns.is_same_resource(
        expected, actual, context.region, context.account_id
    )


def _build_policy_context(
    expected: Any,
    record: ResourceState,
    context: ComparisonContext,
    aliases: dict[str, str],
    *,
    baseline_read_from_aws: bool,
) -> PolicyContext:
    """Return the rewrites to allow for when a live policy is compared with `expected`.

    Args:
        expected: The expected policy document.
        record: The resource that has the policy.
        context: Gives the resource's region and account.
        aliases: The result of `_get_principal_aliases`.
        baseline_read_from_aws: If true, `expected` already has any generated statement ids.
    """
    resource_arn = None
    if any(map(omits_resource, get_statements(expected))):
        resource_arn = _compile_resource_arn(record, context)
    has_no_sids = not any(statement.get("Sid") for statement in get_statements(expected))
    return PolicyContext(
        aliases=aliases,
        api_arn_prefix=_compile_api_arn_prefix(record, context),
        resource_arn=resource_arn,
        ignore_numeric_sids=has_no_sids and not baseline_read_from_aws,
        has_unknown_lists=any(value.may_be_list for value in record.unknown_values),
    )


def _compile_api_arn_prefix(record: ResourceState, context: ComparisonContext) -> re.Pattern[str] | None:
    """Match `arn:aws:execute-api:eu-west-1:111122223333:<id>/`. Return None unless this is a REST API."""
    if record.resource_type != "AWS::ApiGateway::RestApi":
        return None
    location = _build_location_pattern(context)
    return re.compile(rf"^arn:aws[\w-]*:execute-api:{location}:{re.escape(record.physical_id)}/")


def _compile_resource_arn(record: ResourceState, context: ComparisonContext) -> re.Pattern[str]:
    """Match the resource's ARN, such as `arn:aws:ecr:eu-west-1:111122223333:repository/<id>`."""
    location = _build_location_pattern(context)
    return re.compile(rf"arn:aws[\w-]*:[\w-]+:{location}:(.+[:/])?{re.escape(record.physical_id)}")


def _build_location_pattern(context: ComparisonContext) -> str:
    """Return a regular expression for the `region:account` part of an ARN."""
    return f"{re.escape(context.region)}:{context.account_id or r'[0-9]+'}"


def _get_principal_aliases(context: ComparisonContext) -> dict[str, str]:
    """Return ARNs by unique id (roles, users) or canonical user id (origin access identities).

    IAM shows a principal's unique id briefly after creation and permanently after deletion. Only the recorded
    principal's id is equivalent to its ARN (IAM User Guide, "Unique identifiers").
    """
    aliases = {}
    for record in context.find_by_type(*_ID_ATTRIBUTES):
        alias = record.attributes.get(_ID_ATTRIBUTES[record.resource_type])
        arn = record.attributes.get("Arn")
        if record.resource_type == _ORIGIN_IDENTITY_TYPE:
            arn = _ORIGIN_IDENTITY_ARN_PREFIX + record.physical_id
        if isinstance(alias, str) and isinstance(arn, str):
            aliases[alias] = arn
    return aliases
