"""IAM statements for reading live resources and the secrets that they reference."""

import json
from collections.abc import Collection, Iterable, Iterator, Sequence
from fnmatch import fnmatchcase
from functools import cache
from os.path import commonprefix
from pathlib import Path
from typing import Final

from aws_cdk import aws_iam as iam
from constructs import Construct

from driftwarden.aws.data_actions import is_data_action
from driftwarden.core.arns import parse_arn
from driftwarden.core.grouping import group_by
from driftwarden.remediation.permissions.actions import (
    CLOUD_CONTROL_READ,
    MULTI_REGION_TYPES,
    list_batch_actions,
    list_default_types,
    list_handler_read_actions,
    list_read_actions,
    list_update_read_actions,
)
from driftwarden.resources.schema.store import list_known_types
from driftwarden.secrets.resolve.fetch import (
    BATCH_GET_SECRET,
    DECRYPT,
    GET_PARAMETER,
    GET_PARAMETERS,
    GET_SECRET,
    LIST_VERSIONS,
)

from ..config.grants import ReadGrants
from ..config.tables import WatchedStack
from .cloudformation import ALL_STACKS_ARN, allow_stack_reads
from .customer_data import DENIED_ACTIONS
from .nag import suppress_all_resources, suppress_wildcard_arns
from .regions import build_region_condition, get_global_regions
from .statements import append_statement, create_managed_policies

READ_JUSTIFICATIONS: Final = {
    "Read": "The resources are known only at run time, and list actions have no resource-level permissions. "
    "The actions are read-only, and decrypting SecureString parameters is denied."
}
"""Justification for `Resource: *`, by Sid prefix."""

READ_POLICY_NAME: Final = "ReadAllTypes"
"""Start of the logical ids of the default read policies."""

READ_PATTERNS_FILE: Final = Path(__file__).with_name("read_patterns.json")
"""Generated patterns that match only actions of the default read policies."""

S3_EXPRESS_SESSION: Final = "s3express:CreateSession"
PARAMETER_CONTEXT: Final = "kms:EncryptionContext:PARAMETER_ARN"
SECRET_SUFFIX: Final = "-??????"  # noqa: S105 - matches the random suffix of a secret's ARN

_SERVICES_WITH_DATA_LISTINGS: Final = frozenset(
    {
        "bedrock-agentcore",
        "cloudformation",
        "cognito-identity",
        "cognito-idp",
        "identitystore",
        "profile",
        "qbusiness",
        "s3",
        "s3vectors",
        "ses",
        "ssm",
        "states",
        "aidevops",
        "connect",
        "securityagent",
        "storagegateway",
    }
)
"""No wildcards: some Describe or List actions of these services return credentials or user data."""


def uses_default_read_policy(watched: WatchedStack) -> bool:
    """Return whether the stack is in this account and its resource types are not configured."""
    return not (watched.role_arn or watched.resource_types)


def get_resource_types(watched: WatchedStack) -> tuple[str, ...]:
    """Return the configured types, or else the default types."""
    return tuple(watched.resource_types or list_default_types())


def allow_update_reads(stacks: Sequence[WatchedStack]) -> iam.PolicyStatement:
    """Allow the reads that writers make during an update or its dry run."""
    types = {name for watched in stacks for name in get_resource_types(watched)}
    return _allow_reads("ReadDuringUpdates", list_update_read_actions(types))


def create_default_read_policies(scope: Construct, regions: Iterable[str] = ()) -> list[iam.ManagedPolicy]:
    """Create the managed policies that read every type in the CloudFormation registry.

    A role that uses them also needs `deny_parameter_decryption`.

    Args:
        scope: Parent construct.
        regions: Regions of the stacks to read. Empty allows all regions.
    """
    statement = _allow_reads("Read", abbreviate_actions(list_default_actions()), regions)
    policies = create_managed_policies(scope, READ_POLICY_NAME, [statement], READ_JUSTIFICATIONS)
    deny = iam.PolicyStatement(
        sid="DenyCustomerData", effect=iam.Effect.DENY, actions=list(DENIED_ACTIONS), resources=["*"]
    )
    return append_statement(scope, policies, deny)


def create_shared_read_policies(scope: Construct, stacks: Iterable[WatchedStack]) -> list[iam.ManagedPolicy]:
    """Create the default read policies for those stacks that use them; none if no stack does."""
    regions = {watched.region for watched in stacks if uses_default_read_policy(watched)}
    if not regions:
        return []
    policies = create_default_read_policies(scope, regions)
    for statement in (_allow_replica_reads(MULTI_REGION_TYPES), *allow_stack_reads()):
        policies = append_statement(scope, policies, statement)
        suppress_all_resources(policies[-1], READ_JUSTIFICATIONS)
        suppress_wildcard_arns(policies[-1], "Any stack of the account can own a resource.", ALL_STACKS_ARN)
    return policies


def abbreviate_actions(actions: Iterable[str]) -> set[str]:
    """Shorten the default actions. Written out, they exceed the policy size that one role can have."""
    abbreviated = abbreviate_listings(actions)
    written_out = [action for action in abbreviated if "*" not in action]
    for pattern in json.loads(READ_PATTERNS_FILE.read_text(encoding="utf-8")):
        start = pattern.partition("*")[0]
        matches = {
            action for action in written_out if action.startswith(start) and fnmatchcase(action, pattern)
        }
        if matches:
            abbreviated -= matches
            abbreviated.add(pattern)
    return abbreviated


def abbreviate_listings(actions: Iterable[str]) -> set[str]:
    """Replace each service's Describe and List actions with a wildcard after their common prefix.

    Get actions often return data, so they never get a pattern with an open end.
    """
    abbreviated = set()
    for group in group_by(actions, _get_listing_group).values():
        if len(group) > 1:
            abbreviated.add(f"{commonprefix(group)}*")  # noqa: RUF071
        else:
            abbreviated.add(group[0])
    return abbreviated


def _get_listing_group(action: str) -> str:
    """Return `ec2:Describe` for `ec2:DescribeVpcs`. An action that gets no wildcard is its own group."""
    service, _, name = action.partition(":")
    if service in _SERVICES_WITH_DATA_LISTINGS:
        return action
    for verb in ("Describe", "List"):
        if name.startswith(verb):
            return f"{service}:{verb}"
    return action


def build_resource_read_statements(watched: WatchedStack) -> Iterator[iam.PolicyStatement]:
    """Yield the stack's read statements, except for those in the default read policies."""
    types = get_resource_types(watched)
    if not uses_default_read_policy(watched):
        yield from allow_stack_reads()
        actions = _list_required_actions(types) | {*list_batch_actions(types)}
        yield _allow_reads("ReadResources", actions, [watched.region])
        if replicated := MULTI_REGION_TYPES.intersection(types):
            yield _allow_replica_reads(replicated)
    yield from allow_configured_reads([watched], [watched.region])


def _allow_replica_reads(types: Iterable[str]) -> iam.PolicyStatement:
    """A replica can be in any region, so the statement has no region condition."""
    return _allow_reads("ReadReplicas", list_read_actions(types))


def _allow_directory_bucket_reads() -> iam.PolicyStatement:
    """Allow the session that HeadBucket needs on a directory bucket. It can read objects, so it is opt-in."""
    return iam.PolicyStatement(
        sid="ReadDirectoryBuckets",
        actions=[S3_EXPRESS_SESSION],
        resources=["*"],
        conditions={"StringEquals": {"s3express:SessionMode": "ReadOnly"}},
    )


def allow_configured_reads(
    grants: Sequence[ReadGrants], regions: Iterable[str] = ()
) -> Iterator[iam.PolicyStatement]:
    """Yield the statements for `extra_read_actions`, `secrets` and `secret_kms_key_arns`."""
    extra = {action for grant in grants for action in grant.extra_read_actions}
    if S3_EXPRESS_SESSION in extra:
        yield _allow_directory_bucket_reads()
    if actions := extra - {S3_EXPRESS_SESSION}:
        yield _allow_reads("ReadWithExtraActions", actions, regions)

    if secrets := list_secret_arns(grants, "secretsmanager"):
        completed = [arn + SECRET_SUFFIX for arn in secrets if not arn.endswith((SECRET_SUFFIX, "*"))]
        yield iam.PolicyStatement(
            sid="ReadNamedSecrets", actions=[GET_SECRET, LIST_VERSIONS], resources=secrets + completed
        )
        # BatchGetSecretValue returns only the secrets that GetSecretValue is allowed on.
        yield _allow_reads("ReadNamedSecretsInBatches", [BATCH_GET_SECRET])
    if parameters := list_secret_arns(grants, "ssm"):
        yield iam.PolicyStatement(
            sid="ReadNamedParameters", actions=[GET_PARAMETER, GET_PARAMETERS], resources=parameters
        )

    if keys := sorted({key for grant in grants for key in grant.secret_kms_key_arns}):
        yield iam.PolicyStatement(
            sid="DecryptThroughServices",
            actions=[DECRYPT],
            resources=keys,
            conditions={"Null": {"kms:ViaService": "false"}},
        )


def deny_parameter_decryption(grants: Sequence[ReadGrants]) -> iam.PolicyStatement:
    """Deny decrypting the SecureString parameters that `secrets` does not list.

    Not granting `kms:Decrypt` is not enough: the policy of the `aws/ssm` key admits the whole account.
    """
    conditions: dict[str, object] = {"Null": {PARAMETER_CONTEXT: "false"}}
    if parameters := list_secret_arns(grants, "ssm"):
        conditions["StringNotLike"] = {PARAMETER_CONTEXT: parameters}
    return iam.PolicyStatement(
        sid="DenySecureStrings",
        effect=iam.Effect.DENY,
        actions=[DECRYPT],
        resources=["*"],
        conditions=conditions,
    )


@cache
def list_default_actions() -> frozenset[str]:
    """Return the actions of the default read policies, unabbreviated."""
    types = {*list_known_types(), *list_default_types()}
    actions = {*_list_required_actions(types), *list_batch_actions(types)}
    return frozenset(action for action in actions if not is_data_action(action))


def _list_required_actions(types: Collection[str]) -> set[str]:
    """Include the read handlers of all types, because cdkd can provision any type through Cloud Control."""
    handler_actions = (action for name in types for action in list_handler_read_actions(name))
    return {*list_read_actions(types), *handler_actions, CLOUD_CONTROL_READ} - {S3_EXPRESS_SESSION}


def _allow_reads(sid: str, actions: Iterable[str], regions: Iterable[str] = ()) -> iam.PolicyStatement:
    allowed = (name for region in regions for name in (region, *get_global_regions(region)))
    return iam.PolicyStatement(
        sid=sid, actions=sorted(actions), resources=["*"], conditions=build_region_condition(allowed)
    )


def suppress_secret_patterns(role: iam.Role, grants: Sequence[ReadGrants]) -> None:
    """Suppress the cdk-nag findings for the patterns in `secrets`."""
    patterns = [arn for arn in _list_configured_secrets(grants) if "*" in arn]
    completed = (arn + SECRET_SUFFIX for arn in patterns)
    suppress_wildcard_arns(role, "The pattern is configured in `secrets`.", *patterns, *completed)


def list_secret_arns(grants: Sequence[ReadGrants], service: str) -> list[str]:
    """Return the entries of `secrets` that belong to `secretsmanager`, or to `ssm`."""
    return [arn for arn in _list_configured_secrets(grants) if parse_arn(arn).service == service]


def _list_configured_secrets(grants: Sequence[ReadGrants]) -> list[str]:
    return sorted({arn for grant in grants for arn in grant.secrets})
