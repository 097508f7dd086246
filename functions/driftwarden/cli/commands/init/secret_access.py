"""Find the secrets and KMS keys that a scanner must be allowed to read. A failed request is a warning."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error, get_error_code
from driftwarden.cli.session import CommandSession
from driftwarden.core.findings import StackReport
from driftwarden.core.model import StackState
from driftwarden.secrets.resolve.fetch import SecretLocation
from driftwarden.secrets.resolve.required_reads import get_required_reads
from driftwarden.secrets.text.references import SECRETS_MANAGER
from driftwarden.storage.s3 import AWS_ERRORS


def build_secret_settings(
    session: CommandSession, stacks: Iterable[StackState | StackReport], table: str
) -> dict[str, list[str]]:
    """Return the settings that let a scanner resolve the stacks' references. Warnings name the `table`."""
    states = (stack for stack in stacks if isinstance(stack, StackState))
    secrets = set()
    keys = set()
    for read in sorted({read for state in states for read in get_required_reads(state)}):
        with _warn_on_failure(session, read.name, f"`secrets` of {table}"):
            arn, key_id = _describe_secret(session.clients, read)
            secrets.add(arn)
            with _warn_on_failure(session, f"KMS key {key_id}", f"`secret_kms_key_arns` of {table}"):
                keys.add(_find_customer_key(session.clients, key_id, read.region))
    return {"secrets": sorted(secrets), "secret_kms_key_arns": sorted(keys - {""})}


def _describe_secret(clients: Clients, read: SecretLocation) -> tuple[str, str]:
    """Return the ARN and the KMS key id, if any, of a secret or parameter."""
    if read.service == SECRETS_MANAGER:
        secret = clients.retrying_client("secretsmanager", read.region).describe_secret(SecretId=read.name)
        return secret["ARN"], secret.get("KmsKeyId", "")
    if read.name.startswith("arn:"):
        return read.name, ""
    name, _, _version = read.name.partition(":")
    pages = clients.get_paginator("ssm", "describe_parameters", read.region).paginate(
        ParameterFilters=[{"Key": "Name", "Option": "Equals", "Values": [name]}]
    )
    key_id = ""
    for page in pages:
        if page["Parameters"]:
            key_id = page["Parameters"][0].get("KeyId", "")
            break
    partition = clients.retrying_client("ssm", read.region).meta.partition
    return f"arn:{partition}:ssm:{read.region}:{clients.account_id}:parameter/{name.lstrip('/')}", key_id


def find_state_key(session: CommandSession) -> str:
    """Return the ARN of the customer managed key of cdkd's state bucket, or "" if none is found."""
    bucket = session.store.control.bucket
    with _warn_on_failure(session, "the state bucket's KMS key", "`state_kms_key_arn`, if there is one"):
        response = session.clients.retrying_client("s3", bucket.region).get_bucket_encryption(
            Bucket=bucket.name, ExpectedBucketOwner=session.clients.account_id
        )
        for rule in response["ServerSideEncryptionConfiguration"]["Rules"]:
            if default := rule.get("ApplyServerSideEncryptionByDefault"):
                return _find_customer_key(session.clients, default.get("KMSMasterKeyID", ""), bucket.region)
    return ""


def _find_customer_key(clients: Clients, key_id: str, region: str) -> str:
    """Resolve a key id or alias to an ARN. Return "" for AWS managed keys, which need no grant."""
    if not key_id or "alias/aws/" in key_id:
        return ""
    key = clients.retrying_client("kms", region).describe_key(KeyId=key_id)["KeyMetadata"]
    if key["KeyManager"] != "CUSTOMER":
        return ""
    return key["Arn"]


@contextmanager
def _warn_on_failure(session: CommandSession, subject: str, setting: str) -> Iterator[None]:
    try:
        yield
    except AWS_ERRORS as error:
        if get_error_code(error) != "ServerSideEncryptionConfigurationNotFoundError":
            session.out.warn(
                f"Could not describe {subject} ({format_aws_error(error)}). Add its ARN to {setting}."
            )
