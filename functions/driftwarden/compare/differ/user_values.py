"""Heuristics that tell user-configured values from service defaults when no default is known."""

import re
from collections.abc import Mapping
from typing import Any

from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.core.arns import Arn, find_arn
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.canonical.policy import get_statements, is_policy
from driftwarden.properties.rules import name_rules
from driftwarden.properties.rules.blocks import is_deeply_empty, is_disabled
from driftwarden.properties.rules.properties import WILDCARD, PropertyContext


def looks_user_added(differ: ResourceDiffer, prop: PropertyContext, actual: Any) -> bool:
    """Return whether a user must have set a value whose default is not known."""
    if differ.values.get_user_tags(prop, actual) or prop.spec.never_defaulted:
        return True
    # A create-only value cannot have been edited since the deploy.
    if prop.create_only and WILDCARD not in prop.schema_path and not prop.spec.has_default:
        return False
    policy = try_parse_json(actual)
    if is_policy(policy):
        return bool(policy["Statement"])
    return (
        is_public_or_cross_account(actual, differ.record, differ.context.account_id)
        or _has_extra_security_groups(prop, actual, differ.record)
        or _is_new_key_or_description(differ, prop, actual)
        or _differs_from_unconfigured(differ, prop, actual)
    )


def _is_new_key_or_description(differ: ResourceDiffer, prop: PropertyContext, actual: Any) -> bool:
    """Match a KMS key or description that Cloud Control would have captured had it been set."""
    is_complete = differ.baseline_read_from_aws and differ.record.provisioned_by == "cc-api"
    if not (is_complete and isinstance(actual, str)) or name_rules.AWS_MANAGED_KEY.search(actual):
        return False
    return prop.name == "Description" or ":kms:" in actual or actual.startswith("alias/")


def _differs_from_unconfigured(differ: ResourceDiffer, prop: PropertyContext, actual: Any) -> bool:
    """Return whether the value differs from what AWS reports for an unconfigured property.

    Objects are checked field by field instead. AWS always fills in placement, such as subnets.
    """
    is_object = isinstance(actual, Mapping) and bool(prop.shape.properties)
    if is_object or WILDCARD in prop.schema_path or name_rules.PLACEMENT.search(prop.name):
        return False
    is_api_only = (
        prop.is_free_form
        and prop.rules.schema.root.properties
        and prop.schema_path not in prop.rules.owned_by
    )
    if is_api_only or (isinstance(actual, str) and name_rules.AWS_MANAGED_KEY.search(actual)):
        return False
    unconfigured_values = prop.spec.unconfigured_values
    if not unconfigured_values or actual is False:
        return _is_unlike_a_default(prop, actual, differ.record)
    for value in unconfigured_values:
        unconfigured = value
        if is_deeply_empty(value):
            unconfigured = ABSENT
        if differ.matches_template(prop, unconfigured, actual):
            return False
    return True


def _is_unlike_a_default(prop: PropertyContext, actual: Any, record: ResourceState) -> bool:
    """Return whether an undeclared value is of a kind that services do not set by default.

    These are collections of names or documents, ARNs of customer resources, enabled opt-in flags, and a
    stopped resource status. A value that only restates the template or the physical id is derived by AWS.
    """
    if isinstance(actual, list | Mapping):
        if isinstance(actual, Mapping) and (
            is_disabled(actual) or name_rules.SETTINGS_DOCUMENT.search(prop.name)
        ):
            return False
        return not (_has_only_options(prop, actual) or _is_derived(actual, record))
    if isinstance(actual, str):
        if _is_resource_status(prop):
            return actual.lower() in name_rules.STOPPED_VALUES
        arn = find_arn(actual)
        return arn is not None and not (_may_be_service_owned(arn) or _is_derived(actual, record))
    return actual is True and name_rules.OPT_IN_FLAG.search(prop.name) is not None


def _has_extra_security_groups(prop: PropertyContext, actual: Any, record: ResourceState) -> bool:
    """Return whether an undeclared security group list contains more than the VPC's default group."""
    if not (name_rules.SECURITY_GROUPS.search(prop.name) and isinstance(actual, list) and len(actual) > 1):
        return False
    return not any(map(name_rules.SECURITY_GROUP_SOURCE.search, record.properties))


def is_public_or_cross_account(actual: Any, record: ResourceState, account_id: str | None) -> bool:
    """Return whether a value is another account's KMS or IAM ARN, or a public or cross-account policy."""
    document = try_parse_json(actual)
    if is_policy(document):
        return any(_allows_external(statement, account_id) for statement in get_statements(document))
    if not isinstance(actual, str):
        return False
    arn = find_arn(actual)
    if arn is None or arn.service not in ("kms", "iam"):
        return False
    return _is_other_account(arn.account, account_id) and not _is_derived(actual, record)


def _allows_external(statement: Mapping[str, Any], account_id: str | None) -> bool:
    if statement["Effect"] != "Allow":
        return False
    if "NotPrincipal" in statement:
        return True
    for principal in iter_strings(statement.get("Principal")):
        if principal == "*" and not statement.get("Condition"):
            return True
        account = principal
        if arn := find_arn(principal):
            account = arn.account
        if _is_other_account(account, account_id):
            return True
    return False


def _is_other_account(account: str, account_id: str | None) -> bool:
    return account_id is not None and account.isdecimal() and account != account_id


def _has_only_options(prop: PropertyContext, actual: Any) -> bool:
    """Match a collection of enum values and flags, such as the features that a service enables by default."""
    if isinstance(actual, list):
        return all(_has_only_options(prop.element, item) for item in actual)
    if isinstance(actual, Mapping):
        return bool(prop.shape.properties) and all(
            _has_only_options(prop.get_child(key), item) for key, item in actual.items()
        )
    if isinstance(actual, str):
        return (
            prop.shape.case_insensitive
            or actual.lower() in ("", "default")
            or name_rules.ENUM_VALUE.fullmatch(actual) is not None
        )
    return actual is None or isinstance(actual, bool)


def _is_derived(actual: Any, record: ResourceState) -> bool:
    """Return whether every string in the value names the resource, its parent, or a declared value."""
    known = {*iter_strings(record.properties), *record.physical_id.split("|")}
    strings = list(filter(None, iter_strings(actual)))
    return bool(strings) and all(text in known or _is_arn_of(text, known) for text in strings)


def _is_arn_of(text: str, known: set[str]) -> bool:
    arn = find_arn(text)
    if arn is None:
        return False
    is_parent = any(other.startswith((f"{text}:", f"{text}/")) for other in known)
    # A role often shares its name with the resource that uses it.
    return is_parent or (arn.service != "iam" and re.split("[:/]", text)[-1] in known)


def _is_resource_status(prop: PropertyContext) -> bool:
    """Return whether this enum is the whole resource's status, such as `State` or a flow's `FlowStatus`."""
    if len(prop.path) != 1 or not prop.shape.case_insensitive:
        return False
    match = name_rules.RESOURCE_STATUS.fullmatch(prop.name)
    return match is not None and prop.rules.schema.name.endswith(match[1])


def _may_be_service_owned(arn: Arn) -> bool:
    """Match AWS's own resources, service-linked roles, and KMS keys, which may be AWS managed."""
    return (
        not arn.account.isdecimal()
        or arn.service == "kms"
        or arn.resource.startswith("role/aws-service-role/")
    )
