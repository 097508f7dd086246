"""Least-privilege IAM statements for scanner roles."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from pathlib import Path

import aws_cdk as cdk
from aws_cdk import aws_iam as iam

from driftwarden.model import StackId
from driftwarden.permissions import CLOUD_CONTROL_READ, batch_actions, read_actions
from driftwarden.reports_bucket.keys import (
    PAGES,
    REPORTS,
    account_key,
    history_key,
    latest_key,
    memory_key,
    names_key,
    running_key,
)
from driftwarden.resources.registry import all_types
from infra.config import Defaults, WatchedStack
from infra.recorded import recorded
from infra.trust import with_key

VALUE_READS = frozenset(
    {"ssm:GetParameter", "ssm:GetParameters", "ssm:GetParameterHistory", "secretsmanager:GetSecretValue"}
)
"""Actions that return secret values. Granted only on configured resources."""

MOST_ACTIONS = 100
MOST_RESOURCES = 20

SESSION = "s3express:CreateSession"
"""Required to read directory buckets. Granted for read-only sessions."""

GLOBAL_REGIONS = ("us-east-1", "us-west-2")
"""Endpoint regions of global services in the `aws` partition; us-west-2 is for Global Accelerator."""

GLOBAL_SERVICES = frozenset({"budgets", "cloudfront", "globalaccelerator", "iam", "organizations", "route53"})
"""IAM prefixes of global services. Writes to other services are limited to the stack's region."""

OPEN_READS = {
    "Read": "The resources are known only at run time, and list actions have no resource-level permissions. "
    "The actions are read-only, listed individually and restricted by region.",
    "ReadDirectoryBuckets": "The buckets are known only at run time. "
    "Sessions are read-only and restricted by region.",
}
"""Justifications for `Resource: *`, by Sid prefix."""
OWNERS_ARE_FOUND = "A tag can set the owner at run time. The pattern covers only owner topics."
ASK_WHO = {"AskWho": "cloudtrail:LookupEvents has no resource-level permissions."}


def stack_id(watched: WatchedStack) -> StackId:
    """Return the id of a watched stack, using a CDK token for the deployment's own account."""
    account, region, name = watched.identity
    return StackId(account=account or cdk.Aws.ACCOUNT_ID, region=region, name=name)


def scanner_statements(
    watched: WatchedStack, defaults: Defaults, *, types: bool = True
) -> Iterator[iam.PolicyStatement]:
    """Yield the statements needed to read a stack's state, secrets and live resources.

    Args:
        watched: The stack. If it has a `role_arn`, only `sts:AssumeRole` is granted.
        defaults: Deployment defaults.
        include_resource_reads: False if shared managed policies already grant the resource reads.
    """
    if watched.role_arn:
        yield _allow("AssumeReader", ["sts:AssumeRole"], [watched.role_arn])
        return
    yield from _state(watched, defaults)
    if types:
        yield from read_statements(watched)
    if watched.attribution:
        yield _allow("AskWho", ["cloudtrail:LookupEvents"], ["*"])
    yield from _named_values(watched)


@dataclass(frozen=True, slots=True, kw_only=True)
class Outputs:
    """ARNs of everything a scanner writes to."""

    reports: str
    topics: list[str]
    chat: str
    queue: str
    changes: str
    key: str


def output_statements(watched: WatchedStack, outputs: Outputs) -> Iterator[iam.PolicyStatement]:
    """Yield the statements needed to store and publish results, limited to the stack's own S3 keys."""
    stack = stack_id(watched)
    latest, running = f"{outputs.reports}/{latest_key(stack)}", f"{outputs.reports}/{running_key(stack)}"
    names = [f"{outputs.reports}/{names_key(stack)}"] if watched.watch_events else []
    yield _allow("WriteReports", ["s3:PutObject"], [*report_history(watched, outputs), latest, *names])
    remembered = [f"{outputs.reports}/{key(stack)}" for key in (history_key, memory_key)]
    yield _allow("Remember", ["s3:GetObject", "s3:PutObject"], remembered)
    yield _seal_memory(watched, outputs)
    yield _allow("MarkRunning", ["s3:PutObject", "s3:GetObject", "s3:DeleteObject"], [running])
    if watched.role_arn:
        known = f"{outputs.reports}/{account_key(watched.role_arn)}"
        yield _allow("TellOfAccount", ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"], [known])
    yield _allow("Alert", ["sns:Publish"], [*outputs.topics, *([outputs.chat] if watched.chat else [])])
    if watched.security_hub and not watched.role_arn:
        yield _allow("TellSecurityHub", ["securityhub:BatchImportFindings"], [own_product(watched.region)])
    if watched.event_bus:
        yield _allow("TellEvents", ["events:PutEvents"], [bus_arn(watched.event_bus)])
    yield _allow("KeepFailedEvents", ["sqs:SendMessage"], [outputs.queue])
    if watched.watch_events:
        yield _allow("PutOff", ["sqs:GetQueueUrl", "sqs:SendMessage"], [outputs.changes])
    yield with_key(outputs.key, "s3", "sns", "sqs", sid="EncryptOutput")


def own_product(region: str) -> str:
    """Return the ARN of the account's default Security Hub product, used for custom findings."""
    own = f"{region}:{cdk.Aws.ACCOUNT_ID}:product/{cdk.Aws.ACCOUNT_ID}/default"
    return f"arn:{cdk.Aws.PARTITION}:securityhub:{own}"


def bus_arn(bus: str) -> str:
    """Return the ARN for an event bus name. An ARN is returned unchanged."""
    here = f"{cdk.Aws.REGION}:{cdk.Aws.ACCOUNT_ID}"
    return bus if bus.startswith("arn:") else f"arn:{cdk.Aws.PARTITION}:events:{here}:event-bus/{bus}"


def owner_topics(defaults: Defaults) -> dict[str, str]:
    """Return the environment variable with the owner topic prefix; empty if there are no owners."""
    return {"OWNER_TOPICS": f"{defaults.deployment}-alerts-"} if defaults.alert_owners else {}


def topics_of_owners(defaults: Defaults) -> list[str]:
    """Return a list with the ARN pattern of the owner topics; empty if there are no owners."""
    here = f"{cdk.Aws.REGION}:{cdk.Aws.ACCOUNT_ID}"
    return [f"arn:{cdk.Aws.PARTITION}:sns:{here}:{name}*" for name in owner_topics(defaults).values()]


def chat_topic(defaults: Defaults) -> str:
    """Return the chat topic's ARN without creating a cross-stack reference."""
    here = f"{cdk.Aws.REGION}:{cdk.Aws.ACCOUNT_ID}"
    return f"arn:{cdk.Aws.PARTITION}:sns:{here}:{chat_topic_name(defaults)}"


def chat_topic_name(defaults: Defaults) -> str:
    """Return the fixed name of the chat topic."""
    return f"{defaults.deployment}-chat"


def changes_queue(defaults: Defaults) -> str:
    """Return the fixed name of the change event queue."""
    return f"{defaults.deployment}-changes"


def _seal_memory(watched: WatchedStack, outputs: Outputs) -> iam.PolicyStatement:
    """Allow use of the data key that hashes secrets in this stack's snapshot."""
    stack = stack_id(watched)
    purpose = {
        "driftwarden": "memory",
        "account": stack.account,
        "region": stack.region,
        "stack": stack.name,
    }
    context = {f"kms:EncryptionContext:{name}": value for name, value in purpose.items()}
    return iam.PolicyStatement(
        sid="SealMemory",
        actions=["kms:Decrypt", "kms:GenerateDataKey"],
        resources=[outputs.key],
        conditions={"StringEquals": context},
    )


def report_history(watched: WatchedStack, outputs: Outputs) -> tuple[str, ...]:
    """Return the S3 ARN patterns of the stack's JSON and HTML reports."""
    latest = latest_key(stack_id(watched))
    place = latest.removeprefix("latest/").removesuffix(".json")
    return tuple(f"{outputs.reports}/{folder}{place}/*" for folder in (REPORTS, PAGES))


def state_records(watched: WatchedStack, defaults: Defaults) -> list[str]:
    """Return the S3 ARN patterns of the stack's state, its parent stacks' state and the ignore rules."""
    prefix = watched.state_prefix or defaults.state_prefix
    bucket = _state_bucket_arn(watched, defaults)
    return [f"{bucket}/{prefix}/{name}/*" for name in (*_lineage(watched.name), "_driftwarden")]


def state_bucket(watched: WatchedStack, defaults: Defaults) -> str:
    """Return the stack's state bucket, falling back to the deployment's default and then to cdkd's."""
    return watched.state_bucket or defaults.state_bucket or f"cdkd-state-{cdk.Aws.ACCOUNT_ID}"


def _state_bucket_arn(watched: WatchedStack, defaults: Defaults) -> str:
    return f"arn:{cdk.Aws.PARTITION}:s3:::{state_bucket(watched, defaults)}"


def _state(watched: WatchedStack, defaults: Defaults) -> Iterator[iam.PolicyStatement]:
    bucket = _state_bucket_arn(watched, defaults)
    yield _allow("FindState", ["s3:GetBucketLocation", "s3:ListBucket"], [bucket])
    yield _allow("ReadState", ["s3:GetObject"], state_records(watched, defaults))
    key = watched.state_key or defaults.state_key
    if key:
        yield with_key(key, "s3", write=False, sid="DecryptState")


def _lineage(name: str) -> list[str]:
    """Expand `{parent}~{logicalId}`. Ancestors' imports determine how references are resolved."""
    parts = name.split("~")
    return ["~".join(parts[: depth + 1]) for depth in range(len(parts))]


def reads_everything(watched: WatchedStack) -> bool:
    """Return whether the stack has no read overrides and can share the policy for all types."""
    named = (watched.role_arn, watched.resource_types, watched.state_file, watched.extra_read_actions)
    return watched.batch_reads and not any(named)


def read_statements(watched: WatchedStack) -> Iterator[iam.PolicyStatement]:
    """Yield statements that allow reading the stack's resource types in its region and global regions."""
    types = types_of(watched)
    actions = {*read_actions(types), *watched.extra_read_actions, CLOUD_CONTROL_READ}
    if watched.batch_reads:
        actions |= {*batch_actions(types)}
    yield from reading(actions, {"aws:RequestedRegion": sorted({watched.region, *GLOBAL_REGIONS})})


def reading(
    actions: AbstractSet[str], where: Mapping[str, list[str]] | None = None
) -> Iterator[iam.PolicyStatement]:
    """Yield statements that allow `actions` on all resources, except those that return secrets.

    `conditions` become a `StringEquals` block.
    """
    where = where or {}
    yield iam.PolicyStatement(
        sid="ReadResources",
        actions=sorted(actions - VALUE_READS - {SESSION}),
        resources=["*"],
        conditions={"StringEquals": where} if where else None,
    )
    if SESSION in actions:
        yield iam.PolicyStatement(
            sid="ReadDirectoryBuckets",
            actions=[SESSION],
            resources=["*"],
            conditions={"StringEquals": {**where, "s3express:SessionMode": "ReadOnly"}},
        )


def types_of(watched: WatchedStack) -> tuple[str, ...]:
    """Return the types from `resource_types` or `state_file`, or else all types that have a reader."""
    if watched.resource_types is not None:
        return tuple(watched.resource_types)
    if watched.state_file is not None:
        return recorded(Path(watched.state_file)).types
    return tuple(declared.name for declared in all_types() if declared.has_reader)


def _named_values(watched: WatchedStack) -> Iterator[iam.PolicyStatement]:
    secrets = [arn for arn in watched.secrets if ":secretsmanager:" in arn]
    parameters = [arn for arn in watched.secrets if ":ssm:" in arn]
    if watched.state_file is not None:
        parameters += [
            _parameter_arn(watched, name) for name in recorded(Path(watched.state_file)).parameters
        ]
    if secrets:
        yield _allow("ReadNamedSecrets", ["secretsmanager:GetSecretValue"], secrets)
    if parameters:
        yield _allow("ReadNamedParameters", ["ssm:GetParameter", "ssm:GetParameters"], parameters)
    for number, key in enumerate(watched.secret_keys, 1):
        yield with_key(key, "secretsmanager", "ssm", write=False, sid=f"DecryptNamedSecrets{number}")


def _parameter_arn(watched: WatchedStack, name: str) -> str:
    return f"arn:{cdk.Aws.PARTITION}:ssm:{watched.region}:{cdk.Aws.ACCOUNT_ID}:parameter/{name.lstrip('/')}"


def _allow(sid: str, actions: list[str], resources: list[str]) -> iam.PolicyStatement:
    return iam.PolicyStatement(sid=sid, actions=actions, resources=resources)


def compact(statements: Iterable[iam.PolicyStatement], name: str) -> Iterator[iam.PolicyStatement]:
    """Merge and deduplicate allow statements, then split them so that each fits a managed policy.

    IAM limits a managed policy to 6,144 characters. Each statement gets a numbered Sid, which stops the CDK
    from merging them again.
    """
    number = 0
    for (actions, where), resources in _merged(statements).items():
        for some in _chunks(sorted(actions), MOST_ACTIONS):
            for places in _chunks(sorted(resources), MOST_RESOURCES):
                number += 1
                yield iam.PolicyStatement(
                    sid=f"{name}{number}", actions=some, resources=places, conditions=json.loads(where)
                )


def _merged(statements: Iterable[iam.PolicyStatement]) -> dict[tuple[frozenset[str], str], set[str]]:
    """Group resources by (actions, conditions)."""
    by_resource: dict[tuple[str, str], set[str]] = {}
    for statement in statements:
        where = json.dumps(statement.conditions, sort_keys=True)
        for resource in statement.resources:
            by_resource.setdefault((resource, where), set()).update(statement.actions)
    by_actions: dict[tuple[frozenset[str], str], set[str]] = {}
    for (resource, where), actions in by_resource.items():
        by_actions.setdefault((frozenset(actions), where), set()).add(resource)
    return by_actions


def _chunks(values: list[str], most: int) -> Iterator[list[str]]:
    for start in range(0, len(values), most):
        yield values[start : start + most]
