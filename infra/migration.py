"""Copies what a deleted deployment has retained into a new one, before that scans for the first time."""

from __future__ import annotations

import json
from base64 import b64encode
from collections import Counter
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from enum import Enum, auto
from functools import partial
from pathlib import Path

from driftwarden.aws.client_config import MAX_CONNECTIONS
from driftwarden.aws.clients import Clients
from driftwarden.core.deployment_outputs import CONTROL_OUTPUT, REPORTS_OUTPUT
from driftwarden.core.errors import ConfigurationError, DeploymentNotFound
from driftwarden.core.model import SourceKind, StackId
from driftwarden.core.text_files import read_text
from driftwarden.fleet.deployment.lookup import Deployment, describe_deployment, translate_aws_errors
from driftwarden.reports.storage.conditional import put_if_unchanged
from driftwarden.reports.storage.keys import (
    DIGEST_QUEUE,
    DIGEST_STATE_KEY,
    EVENTS,
    FLEETS,
    HISTORIES,
    SNAPSHOTS,
    build_history_key,
    build_snapshot_backup_key,
    build_snapshot_key,
    parse_stack_key,
)
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.scan.snapshots.storage.document import parse_snapshot
from driftwarden.scan.snapshots.storage.secret_hashes import build_encryption_context, decrypt_key


class _CopyResult(Enum):
    COPIED = auto()
    ALREADY_EXISTS = auto()


@dataclass(frozen=True, slots=True, kw_only=True)
class RetainedData:
    """The buckets of a deleted deployment. `stack` is its main stack."""

    stack: StackId
    reports: ReportBucket
    control: ReportBucket


def load_retained_data(clients: Clients, path: Path) -> RetainedData:
    """Read the saved JSON output of `aws cloudformation describe-stacks`.

    Raises:
        ConfigurationError: The file does not describe a deployment in this account and region, or that
            deployment still exists.
    """
    try:
        (stack,) = json.loads(read_text(path))["Stacks"]
        outputs = {output["OutputKey"]: output["OutputValue"] for output in stack["Outputs"]}
        reports = outputs[REPORTS_OUTPUT]
        control = outputs[CONTROL_OUTPUT]
        name = stack["StackName"]
        region, account = stack["StackId"].split(":")[3:5]
    except (ValueError, LookupError, TypeError) as error:
        raise ConfigurationError(
            f"{path} is not the JSON output of `aws cloudformation describe-stacks` for one deployment "
            f"({type(error).__name__}: {error})."
        ) from error
    if (account, region) != (clients.account_id, clients.region):
        raise ConfigurationError(
            f"{path} describes a deployment in {region} of account {account}. Deploy there."
        )
    if _uses_bucket(clients, name, reports):
        raise ConfigurationError(f"Delete the stack {name} first. Otherwise both deployments send alerts.")
    return RetainedData(
        stack=StackId(account, region, name, SourceKind.CLOUDFORMATION),
        reports=ReportBucket(clients, reports, owner=account),
        control=ReportBucket(clients, control, owner=account),
    )


def _uses_bucket(clients: Clients, stack: str, bucket: str) -> bool:
    try:
        return describe_deployment(clients, stack).main.outputs.get(REPORTS_OUTPUT) == bucket
    except DeploymentNotFound:
        return False


def copy_retained_data(old: RetainedData, new: Deployment) -> str:
    """Copy acceptances, rules, histories, snapshots, the event log and queued changes, and return a summary.

    Nothing is overwritten, so it can be repeated after a failure.

    Raises:
        DriftwardenError: An S3 or KMS request failed.
    """
    clients = new.clients
    control = ReportBucket(clients, new.get_output(CONTROL_OUTPUT), owner=clients.account_id)
    (kms_key,) = new.list_resources()["AWS::KMS::Key"]
    # A new stack can have the old one's name, but has other resources.
    own = {build(old.stack) for build in (build_history_key, build_snapshot_key, build_snapshot_backup_key)}

    def list_keys(bucket: ReportBucket, prefix: str) -> list[str]:
        return [entry["Key"] for entry in bucket.list_objects(prefix) if entry["Key"] not in own]

    # A fleet's other objects name its old roles. Its first run replaces them.
    alert_states = [key for key in list_keys(old.reports, FLEETS) if key.endswith("/alerts.json")]
    histories = [*list_keys(old.reports, HISTORIES), *list_keys(old.reports, EVENTS), *alert_states]
    digest = [*list_keys(old.reports, DIGEST_QUEUE), *list_keys(old.reports, DIGEST_STATE_KEY)]
    decisions = [key for key in list_keys(old.control, "") if not key.startswith("locks/")]
    reencrypt = partial(_reencrypt_snapshot, clients, kms_key)
    results = (
        _copy_objects(old.control, control, decisions)
        + _copy_objects(old.reports, new.reports, list_keys(old.reports, SNAPSHOTS), reencrypt)
        + _copy_objects(old.reports, new.reports, [*histories, *digest])
    )

    copied = results[_CopyResult.COPIED]
    summary = f"Copied {copied} objects from s3://{old.control.name} and s3://{old.reports.name}."
    if existing := results[_CopyResult.ALREADY_EXISTS]:
        summary += f" Another {existing} already existed and were not replaced."
    return summary


def _copy_objects(
    source: ReportBucket,
    target: ReportBucket,
    keys: Iterable[str],
    convert: Callable[[str, bytes], bytes] = lambda _, body: body,
) -> Counter[_CopyResult]:
    """Copy the objects that `target` lacks. `convert` takes a key and a body, and returns the new body."""

    def copy(key: str) -> _CopyResult:
        # `ReportBucket.get` would take a denied object for a missing one.
        with translate_aws_errors(f"copy s3://{source.name}/{key}"):
            body = convert(key, source.client.get_object(**source.bucket_params, Key=key)["Body"].read())
        if put_if_unchanged(target, key, body, None) is None:
            return _CopyResult.ALREADY_EXISTS
        return _CopyResult.COPIED

    with ThreadPoolExecutor(MAX_CONNECTIONS) as pool:
        return Counter(pool.map(copy, keys))


def _reencrypt_snapshot(clients: Clients, kms_key: str, key: str, body: bytes) -> bytes:
    """Encrypt a snapshot's data key with `kms_key`, so that its hashes and those of the findings stay valid.

    A corrupt snapshot is returned unchanged, so that the scanner reports it.
    """
    snapshot = parse_snapshot(body)
    stack = parse_stack_key(key.removesuffix(".backup"), SNAPSHOTS)
    if not (snapshot and snapshot.encrypted_key and stack):
        return body
    response = clients.retrying_client("kms").encrypt(
        KeyId=kms_key,
        Plaintext=decrypt_key(clients, stack, snapshot.encrypted_key),
        EncryptionContext=build_encryption_context(stack),
    )
    encrypted_key = b64encode(response["CiphertextBlob"]).decode()
    return snapshot.model_copy(update={"encrypted_key": encrypted_key}).to_json_bytes()
