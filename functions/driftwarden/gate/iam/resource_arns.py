"""Derive the ARNs that IAM authorizes an update against, from a resource's state and `iam_arns.json`.

That file lists the ARN formats of each action, such as `arn:{p}:lambda:{r}:{a}:function:{}`. The placeholders
are the partition, the region, the account and a name. The kind of that ARN is `function`.

An action can have formats of several kinds. A resource's own formats are those that can name it.

The first source that gives an ARN is used:

1. The target of an attachment, such as the queue of a queue policy.
2. An ARN in the state that matches an own format.
3. An own format, filled with names from the properties or the physical id.
4. `*`, except for an IAM action or a physical id with a wildcard, which get no grant.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from typing import Final

from driftwarden.core.model import ResourceState
from driftwarden.gate.iam.arn_formats import (
    IAM_SPECIAL_CHARS,
    WILDCARD,
    compile_format,
    escape_name,
    fill_format,
    get_arn_kind,
    load_formats,
)
from driftwarden.gate.iam.arn_names import (
    find_names_in_properties,
    find_placeholder_values,
    list_property_values,
    matches_type_name,
)
from driftwarden.remediation.permissions.actions import MULTI_REGION_TYPES, list_write_actions

_MAX_ARN_KINDS: Final = 6
"""An action with more formats is granted only on the resource itself."""
_MAX_FALLBACK_FORMATS: Final = 2
"""If nothing identifies the resource's own format, all are used, but only up to this many."""


_TARGET_PROPERTIES: Final = {
    "ec2": (("groupid",), "security-group/"),
    "lambda": (("functionname", "targetfunctionarn"), "function:"),
    "sns": (("topics", "topicarn"), ""),
    "sqs": (("queues", "queue"), ""),
}
"""By service: the properties that name the authorized resource, and the prefix of its name in an ARN."""

_PEER_PROPERTIES: Final = {
    "ec2:AuthorizeSecurityGroupEgress": (),
    "ec2:AuthorizeSecurityGroupIngress": (),
    "ec2:ModifySecurityGroupRules": ("sourcesecuritygroupid", "destinationsecuritygroupid"),
}
"""By action on a group's rules: the properties that name further targets in any account.

A new rule needs no permission on the group that it names, but a modified one does (pulumi-aws issue 6373).
"""

_PREFIX_LIST_OWNER: Final = re.compile(r"\d+(?=:prefix-list/)")
"""The account in the ARN of a prefix list, which need not be that of the rule that names the list.

ModifySecurityGroupRules is also authorized against the list, unlike the actions that add or revoke a rule, or
write a route (Service Authorization Reference, Amazon EC2). Another account can share a list, and those of
CloudFront and S3 have the account `aws` (`PrefixListArn` in responses of DescribeManagedPrefixLists).
"""

_VARIANTS: Final = (
    # Requests name an IAM entity without its path, but IAM authorizes the ARN with it.
    (re.compile(r"(:iam::\d+:(?:role|user|group|instance-profile))/([^/*]+)$"), r"\1/*/\2"),
    # Versions and aliases of a function, streams of a log group, and indexes of a table.
    (re.compile(r":(function|log-group):[^:*]+$"), r"\g<0>:*"),
    (re.compile(r":dynamodb:.*:table/[^/*]+$"), r"\g<0>/*"),
)
"""Substitutions that give further ARNs of the same resource."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ArnScope:
    """The partition, region and account used to build resource ARNs."""

    partition: str
    region: str
    account: str


def resolve_arns(action: str, record: ResourceState, scope: ArnScope) -> set[str]:
    """Return the ARN patterns on which an update of the resource needs `action`.

    Returns:
        `{"*"}` if the ARNs cannot be derived. Empty if the action must not be granted.
    """
    arns = _find_target_arns(action, record, scope) or _derive_arns(action, record, scope)
    if record.resource_type in MULTI_REGION_TYPES:
        arns = {arn.replace(f":{scope.region}:", ":*:", 1) for arn in arns}
    if action.startswith(("rds:", "elasticache:")):
        # These services store names in lowercase, but the physical id keeps the template's case.
        arns |= {arn.lower() for arn in arns}
    return arns | {pattern.sub(variant, arn) for pattern, variant in _VARIANTS for arn in arns}


def _find_target_arns(action: str, record: ResourceState, scope: ArnScope) -> set[str]:
    """Return the resources that a policy, rule, subscription or setting is attached to."""
    service = action.partition(":")[0]
    names, resource = _TARGET_PROPERTIES.get(service, ((), ""))
    target_format = f"arn:{{p}}:{service}:{{r}}:{{a}}:{resource}{{}}"
    if load_formats().get(action) != (target_format,) and action not in _PEER_PROPERTIES:
        return set()

    prefix = f"arn:{scope.partition}:{service}:{scope.region}:{scope.account}:{resource}"
    arns = set()
    for value in list_property_values(record, names):
        if value.startswith("arn:"):
            arns.add(escape_name(value))
        else:
            name = value.rpartition("/")[2]  # The value can be a queue's URL.
            arns.add(escape_name(prefix + name))

    if arns and action in _PEER_PROPERTIES:
        any_account = prefix.replace(f":{scope.account}:", ":*:")
        arns |= {
            any_account + escape_name(name) for name in list_property_values(record, _PEER_PROPERTIES[action])
        }
        arns |= _build_related_arns(_list_formats(action, scope), [prefix + "{}"])
    return arns


def _list_formats(action: str, scope: ArnScope) -> list[str]:
    return [
        arn_format.replace("{p}", scope.partition).replace("{r}", scope.region).replace("{a}", scope.account)
        for arn_format in load_formats().get(action, (WILDCARD,))
    ]


def _derive_arns(action: str, record: ResourceState, scope: ArnScope) -> set[str]:
    """Return the ARNs of the resource itself, and wildcards for the action's other kinds."""
    formats = _list_formats(action, scope)
    own_formats = _select_own_formats(formats, record)

    # Prefer an ARN that the state has. Otherwise build one from the resource's names.
    resource_arns = {
        arn
        for arn in _get_recorded_arns(record)
        if any(compile_format(arn_format).fullmatch(arn) for arn_format in own_formats)
    }
    if not resource_arns:
        resource_arns = {
            fill_format(arn_format, names)
            for arn_format in own_formats
            for names in find_placeholder_values(arn_format, record)
        }
    if not resource_arns:
        # Never fall back to `*` for IAM actions, or for a physical id that contains a wildcard.
        if IAM_SPECIAL_CHARS.search(record.physical_id) or action.startswith("iam:"):
            return set()
        return {WILDCARD}

    # A tagging action lists every kind that can be tagged, but a request needs only the resource itself.
    if "tag" in action.lower():
        return resource_arns
    return resource_arns | _build_related_arns(formats, own_formats)


def _build_related_arns(formats: Sequence[str], own_formats: Sequence[str]) -> set[str]:
    """Return wildcard ARNs for the other resource kinds that an action is authorized against.

    They have no effect without the grant on the resource itself.
    """
    if len(formats) > _MAX_ARN_KINDS:
        return set()
    own_kinds = {get_arn_kind(arn_format) for arn_format in own_formats}
    others = [arn_format for arn_format in formats if get_arn_kind(arn_format) not in own_kinds]
    return {_PREFIX_LIST_OWNER.sub(WILDCARD, fill_format(arn_format, ())) for arn_format in others}


def _select_own_formats(formats: Sequence[str], record: ResourceState) -> list[str]:
    """Select the resource's own ARN formats, using its other actions, its type name or its properties."""
    primary_kinds = _get_primary_kinds(record.resource_type)
    by_actions = [arn_format for arn_format in formats if get_arn_kind(arn_format) in primary_kinds]
    if len(by_actions) == 1:
        return by_actions

    by_name = [arn_format for arn_format in formats if matches_type_name(arn_format, record)]
    if by_name:
        # `DBCluster` contains the kinds `db` and `cluster`. The longer one is more specific.
        longest = max(len(get_arn_kind(arn_format)) for arn_format in by_name)
        return [arn_format for arn_format in by_name if len(get_arn_kind(arn_format)) == longest]

    by_property = [arn_format for arn_format in formats if find_names_in_properties(arn_format, record)]
    if by_property:
        return by_property
    if len(formats) <= _MAX_FALLBACK_FORMATS:
        return list(formats)
    return []


@cache
def _get_primary_kinds(resource_type: str) -> frozenset[str]:
    """Return the ARN kinds of the type's write actions that support exactly one kind."""
    kinds = set()
    for action in list_write_actions([resource_type]):
        formats = load_formats().get(action, ())
        if len(formats) == 1:
            kinds.add(get_arn_kind(formats[0]))
    return frozenset(kinds - {"", WILDCARD})


def _get_recorded_arns(record: ResourceState) -> set[str]:
    """Return the recorded texts that may be the resource's ARN. One with a wildcard would match others."""
    values = [record.physical_id, *record.attributes.values()]
    # The `Arn` attribute of a log group ends with `:*`.
    texts = {value.removesuffix(":*") for value in values if isinstance(value, str)}
    return {text for text in texts if not IAM_SPECIAL_CHARS.search(text)}
