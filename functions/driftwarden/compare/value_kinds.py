"""The equivalent spellings of each kind of string, such as a DNS name, a schedule or an ARN."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from driftwarden.compare import name_rules
from driftwarden.compare.canonical import arns, graphql, text
from driftwarden.compare.context import ComparisonContext
from driftwarden.compare.kms import is_same_key
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.networks import normalize_cidr, normalize_ip_protocol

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

A capture is already in AWS's format, so a format change there is a real edit.
"""


def is_equal_as_kind(kind: ComparisonKind, expected: str, actual: str, context: ComparisonContext) -> bool:
    """Return whether `actual` is a form in which AWS returns the template value `expected`."""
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
        arns.is_same_resource(expected, actual, context.region, context.account_id)
        or is_same_key(expected, actual, context)
    )
