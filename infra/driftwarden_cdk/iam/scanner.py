"""Least-privilege IAM statements for scanner roles, and the names and ARNs of what scanners use."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

import aws_cdk as cdk
from aws_cdk import aws_iam as iam

from driftwarden.core.deployment_outputs import CHANGES_QUEUE_SUFFIX
from driftwarden.core.migrations.snapshots import build_first_key
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.notifications.publish.sns import get_owner_topic_prefix
from driftwarden.state.keys import ControlKeys, StateKeys
from driftwarden.storage.keys import (
    DEPLOYMENT_FACTS_KEY,
    DIGEST_QUEUE,
    OWNERSHIP,
    PAGES,
    REPORT_VALUES,
    REPORTS,
    SCAN_LOG,
    VALUE_KEY,
    build_account_key,
    build_history_key,
    build_latest_key,
    build_lease_key,
    build_resource_index_key,
    build_rule_facts_key,
    build_snapshot_key,
    build_stack_path,
)

from ..config.defaults import DeploymentDefaults
from ..config.tables import WatchedStack
from .cloudformation import allow_rule_version_reads
from .principals import allow_key_use
from .reads import build_resource_read_statements

STATE_JUSTIFICATION = "Ownership checks read the state or template of every stack in the account."
NESTED_STACK_JUSTIFICATION = "Nested stacks are known only at run time. Their names start with `{parent}~`."
ALERT_ACTIONS = ("sns:ListSubscriptionsByTopic", "sns:Publish")
"""An alert is published only if its topic has a confirmed subscriber."""
OWNER_TOPIC_JUSTIFICATION = "A tag can set the owner at run time. The pattern covers only owner topics."
ATTRIBUTION_JUSTIFICATION = {
    "LookUpCloudTrailEvents": "cloudtrail:LookupEvents has no resource-level permissions."
}
_READ_FOLDERS = (REPORTS, REPORT_VALUES)
"""A scanner also reads these: the stack's page shows the values of earlier reports."""
_WRITTEN_FOLDERS = (PAGES, DIGEST_QUEUE, f"{SCAN_LOG}????-??-??/")
"""A `*` for the day would also match the keys of other stacks."""


def get_stack_id(watched: WatchedStack) -> StackId:
    """Return the id of a watched stack, using a CDK token for the deployment's own account."""
    return StackId.from_ref(watched.ref, watched.identity.account or cdk.Aws.ACCOUNT_ID)


def build_scanner_statements(watched: WatchedStack) -> Iterator[iam.PolicyStatement]:
    """Yield the statements needed to read a stack's state, secrets and live resources.

    The role also needs `create_shared_read_policies` and `deny_parameter_decryption`.

    Args:
        watched: The stack. If it has a `role_arn`, only `sts:AssumeRole` is granted.
    """
    if watched.role_arn:
        yield _allow("AssumeReader", ["sts:AssumeRole"], [watched.role_arn])
        return
    yield from _allow_state_reads(watched)
    yield from build_resource_read_statements(watched)
    yield _allow("LookUpCloudTrailEvents", ["cloudtrail:LookupEvents"], ["*"])


@dataclass(frozen=True, slots=True, kw_only=True)
class ScannerOutputArns:
    """ARNs of everything a scanner writes to, and the name of the control bucket."""

    reports: str
    control_bucket: str
    topics: list[str]
    dead_letter_queue: str
    changes_queue: str
    key: str


def build_output_statements(
    watched: WatchedStack, outputs: ScannerOutputArns
) -> Iterator[iam.PolicyStatement]:
    """Yield the statements needed to store and publish results.

    Scanners share only the ownership index, their account's record, the records of their rule files, and
    the key for hidden values with the record of its failure.
    """
    stack = get_stack_id(watched)
    running = f"{outputs.reports}/{build_lease_key(stack)}"
    yield _allow("WriteReports", ["s3:PutObject"], _get_folder_arns(watched, outputs, _WRITTEN_FOLDERS))
    history_arns = [f"{outputs.reports}/{key(stack)}" for key in (build_latest_key, build_history_key)]
    history_arns.append(get_snapshot_arn(watched, outputs))
    history_arns += _get_folder_arns(watched, outputs, _READ_FOLDERS)
    if watched.watch_events:
        history_arns.append(f"{outputs.reports}/{build_resource_index_key(stack)}")
    records = (f"{outputs.reports}/{build_rule_facts_key(uri)}" for uri in _list_rule_files(watched, outputs))
    account_arn = f"{outputs.reports}/{build_account_key(stack, watched.role_arn)}"
    shared_arns = [
        get_ownership_arn(watched, outputs),
        *records,
        account_arn,
        f"{outputs.reports}/{DEPLOYMENT_FACTS_KEY}",
        f"{outputs.reports}/{VALUE_KEY}",
    ]
    # The size of a role's inline policy is limited, so this is one statement, and some others have no Sid.
    yield _allow("UpdateState", ["s3:GetObject", "s3:PutObject"], [*history_arns, *shared_arns])
    if watched.source == SourceKind.CDKD:
        first_key = build_first_key(build_snapshot_key(stack))
        yield iam.PolicyStatement(actions=["s3:GetObject"], resources=[f"{outputs.reports}/{first_key}"])
    yield _allow_snapshot_key(watched, outputs)
    yield _allow("ManageScanLease", ["s3:PutObject", "s3:GetObject", "s3:DeleteObject"], [running])

    yield _allow("PublishAlerts", [*ALERT_ACTIONS], outputs.topics)
    if watched.security_hub and not watched.role_arn:
        yield _allow(
            "ImportSecurityHubFindings",
            ["securityhub:BatchImportFindings"],
            [get_security_hub_product_arn(watched.region)],
        )
    if watched.event_bus:
        yield _allow("PublishEvents", ["events:PutEvents"], [get_event_bus_arn(watched.event_bus)])
    yield iam.PolicyStatement(actions=["sqs:SendMessage"], resources=[outputs.dead_letter_queue])
    if watched.watch_events:
        yield _allow("PostponeScans", ["sqs:GetQueueUrl", "sqs:SendMessage"], [outputs.changes_queue])


def get_security_hub_product_arn(region: str) -> str:
    """Return the ARN of the account's default Security Hub product, used for custom findings."""
    product = f"{region}:{cdk.Aws.ACCOUNT_ID}:product/{cdk.Aws.ACCOUNT_ID}/default"
    return f"arn:{cdk.Aws.PARTITION}:securityhub:{product}"


def get_event_bus_arn(bus: str) -> str:
    """Return the ARN for an event bus name. An ARN is returned unchanged."""
    region_account = f"{cdk.Aws.REGION}:{cdk.Aws.ACCOUNT_ID}"
    if bus.startswith("arn:"):
        return bus
    return f"arn:{cdk.Aws.PARTITION}:events:{region_account}:event-bus/{bus}"


def build_owner_topic_environment(defaults: DeploymentDefaults) -> dict[str, str]:
    """Return the environment variable with the owner topic prefix; empty if there are no owners."""
    if not defaults.alert_owners:
        return {}
    return {"OWNER_TOPICS": get_owner_topic_prefix(defaults.deployment)}


def get_owner_topic_arns(defaults: DeploymentDefaults) -> list[str]:
    """Return a list with the ARN pattern of the owner topics; empty if there are no owners."""
    if not defaults.alert_owners:
        return []
    return [_get_topic_arn(f"{get_owner_topic_prefix(defaults.deployment)}*")]


def get_chat_topic_arn(defaults: DeploymentDefaults) -> str:
    """Return the chat topic's ARN without creating a cross-stack reference."""
    return _get_topic_arn(get_chat_topic_name(defaults))


def get_chat_topic_name(defaults: DeploymentDefaults) -> str:
    """Return the fixed name of the chat topic."""
    return f"{defaults.deployment}-chat"


def get_urgent_topic_arn(defaults: DeploymentDefaults) -> str:
    """Return the urgent topic's ARN without creating a cross-stack reference."""
    return _get_topic_arn(get_urgent_topic_name(defaults))


def get_urgent_topic_name(defaults: DeploymentDefaults) -> str:
    """Return the fixed name of the topic for pagers."""
    return f"{defaults.deployment}-urgent"


def get_alerts_queue_name(defaults: DeploymentDefaults) -> str:
    """Return the fixed name of the queue that makes the coordinator send alerts."""
    return f"{defaults.deployment}-alerts"


def get_changes_queue_name(defaults: DeploymentDefaults) -> str:
    """Return the fixed name of the change event queue."""
    return f"{defaults.deployment}{CHANGES_QUEUE_SUFFIX}"


def get_queue_arn(name: str) -> str:
    """Return the ARN of one of the deployment's queues without creating a cross-stack reference."""
    return f"arn:{cdk.Aws.PARTITION}:sqs:{cdk.Aws.REGION}:{cdk.Aws.ACCOUNT_ID}:{name}"


def _get_topic_arn(name: str) -> str:
    return f"arn:{cdk.Aws.PARTITION}:sns:{cdk.Aws.REGION}:{cdk.Aws.ACCOUNT_ID}:{name}"


def _allow_snapshot_key(watched: WatchedStack, outputs: ScannerOutputArns) -> iam.PolicyStatement:
    """Allow use of the data key that hashes secrets in this stack's snapshot."""
    stack = get_stack_id(watched)
    purpose = {
        "driftwarden": "snapshots",
        "account": stack.account,
        "region": stack.region,
    }
    context = {f"kms:EncryptionContext:{name}": value for name, value in purpose.items()}
    return iam.PolicyStatement(
        actions=["kms:Decrypt", "kms:GenerateDataKey"],
        resources=[outputs.key],
        conditions={
            "StringEquals": context,
            "StringLike": {
                "kms:EncryptionContext:stack": [stack.qualified_name, f"{stack.qualified_name}~*"]
            },
        },
    )


def get_report_arns(watched: WatchedStack, outputs: ScannerOutputArns) -> list[str]:
    """Return the S3 ARN patterns of the stack's JSON and HTML reports, events and queued changes."""
    return _get_folder_arns(watched, outputs, (*_READ_FOLDERS, *_WRITTEN_FOLDERS))


def _get_folder_arns(watched: WatchedStack, outputs: ScannerOutputArns, folders: Iterable[str]) -> list[str]:
    stack_path = build_stack_path(get_stack_id(watched))
    return [f"{outputs.reports}/{folder}{stack_path}/*" for folder in folders]


def get_snapshot_arn(watched: WatchedStack, outputs: ScannerOutputArns) -> str:
    """Return the S3 ARN pattern of the stack's snapshot and its backup."""
    return f"{outputs.reports}/{build_snapshot_key(get_stack_id(watched))}*"


def get_ownership_arn(watched: WatchedStack, outputs: ScannerOutputArns) -> str:
    """Return the S3 ARN pattern of the ownership index of the stack's account."""
    return f"{outputs.reports}/{OWNERSHIP}{get_stack_id(watched).account}/*"


def get_nested_stack_arns(watched: WatchedStack, arns: Iterable[str]) -> list[str]:
    """Convert a stack's ARNs in the reports bucket to patterns for its nested stacks.

    Returns:
        The `arns` that contain `/{region}/{stack}`, cut after the stack name and ending in `~*`. Each
        pattern is listed once, because the size of a role's inline policy is limited.
    """
    path = f"/{watched.region}/{watched.ref.qualified_name}"
    return list(dict.fromkeys(f"{arn.rpartition(path)[0]}{path}~*" for arn in arns if path in arn))


def get_state_arns(watched: WatchedStack) -> list[str]:
    """Return the S3 ARN patterns of all state files and locks, and of Driftwarden's own files."""
    bucket = get_state_bucket_arn(watched)
    return [
        f"{bucket}/{watched.state_prefix}/{key}" for key in ("*/state.json", "*/lock.json", "_driftwarden/*")
    ]


def get_state_bucket_name(watched: WatchedStack) -> str:
    """Return the stack's state bucket, which is always in the stack's own account."""
    return watched.state_bucket or f"cdkd-state-{get_stack_id(watched).account}"


def _list_rule_files(watched: WatchedStack, outputs: ScannerOutputArns) -> Iterator[str]:
    yield f"s3://{outputs.control_bucket}/{ControlKeys.ignore_rules}"
    if watched.source == SourceKind.CDKD:
        yield f"s3://{get_state_bucket_name(watched)}/{StateKeys(watched.state_prefix).ignore_rules}"


def get_state_bucket_arn(watched: WatchedStack) -> str:
    """Return the ARN of the stack's state bucket."""
    return f"arn:{cdk.Aws.PARTITION}:s3:::{get_state_bucket_name(watched)}"


def _allow_state_reads(watched: WatchedStack) -> Iterator[iam.PolicyStatement]:
    bucket = get_state_bucket_arn(watched)
    yield _allow(
        "ListStateBucket", ["s3:GetBucketLocation", "s3:ListBucket", "s3:ListBucketVersions"], [bucket]
    )
    yield _allow("ReadState", ["s3:GetObject"], get_state_arns(watched))
    if watched.source == SourceKind.CDKD:
        yield allow_rule_version_reads([f"{bucket}/{StateKeys(watched.state_prefix).ignore_rules}"])
    key = watched.state_kms_key_arn
    if key:
        yield allow_key_use(key, "s3", write=False, sid="DecryptState")


def _allow(sid: str, actions: list[str], resources: list[str]) -> iam.PolicyStatement:
    return iam.PolicyStatement(sid=sid, actions=actions, resources=resources)
