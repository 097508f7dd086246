"""Fetch values from Secrets Manager and Parameter Store, in batches where possible."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import partial
from itertools import groupby
from typing import Any, Final, TypeAlias

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.aws.clients import Clients
from driftwarden.aws.denials import (
    describe_other_policy,
    find_denied_resource,
    format_config_advice,
    format_key_advice,
)
from driftwarden.aws.error_codes import ACCESS_DENIED_CODES, get_error_code, get_error_message
from driftwarden.aws.errors import find_fault
from driftwarden.aws.failures import log_failure
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.deployment_settings import join_advice, may_read_secrets
from driftwarden.core.faults import Fault
from driftwarden.core.model import NotComparedCause
from driftwarden.resources.spec.partition import get_partition
from driftwarden.secrets.text.references import PARAMETER_STORE, SECRETS_MANAGER

GET_SECRET: Final = "secretsmanager:GetSecretValue"  # noqa: S105 - an IAM action
BATCH_GET_SECRET: Final = "secretsmanager:BatchGetSecretValue"  # noqa: S105 - likewise
LIST_VERSIONS: Final = "secretsmanager:ListSecretVersionIds"
GET_PARAMETER: Final = "ssm:GetParameter"
GET_PARAMETERS: Final = "ssm:GetParameters"
DECRYPT: Final = "kms:Decrypt"

_ACTIONS: Final = {
    SECRETS_MANAGER: (GET_SECRET, BATCH_GET_SECRET, LIST_VERSIONS, DECRYPT),
    PARAMETER_STORE: (GET_PARAMETER, GET_PARAMETERS, DECRYPT),
}
_BATCH_SIZES: Final = {SECRETS_MANAGER: 20, PARAMETER_STORE: 10}
_MAX_WORKERS: Final = 8
_MAX_VERSIONS: Final = 100
"""Secrets Manager keeps this many versions of a secret."""
_ARN_COLONS: Final = 5
_CALLER_ARN: Final = re.compile(r"arn:([\w-]+):(?:sts|iam)::(\d{12}):")
"""The caller in an error message: `arn:aws:sts::111122223333:`. The groups are its partition and account."""

_NOT_FOUND_CODES: Final = frozenset(
    {"ResourceNotFoundException", "ParameterNotFound", "ParameterVersionNotFound"}
)


@dataclass(frozen=True, slots=True, order=True)
class SecretLocation:
    """A secret version or parameter to fetch, by name or ARN. Several references can share one location."""

    service: str
    region: str
    name: str
    stage: str = ""
    version: str = ""

    @property
    def actions(self) -> tuple[str, ...]:
        """The IAM actions needed to read it."""
        return _ACTIONS[self.service]

    @property
    def batchable(self) -> bool:
        """Whether the location selects no version. Batch responses do not reliably distinguish versions."""
        is_arn = self.name.startswith("arn:")
        if self.service == PARAMETER_STORE:
            colons_without_version = _ARN_COLONS if is_arn else 0
            return self.name.count(":") == colons_without_version
        return not self.version and not self.stage

    def select_version(self, version: str) -> SecretLocation:
        """Return the location of one version: a secret's version id, or a parameter's version number."""
        if self.service == PARAMETER_STORE:
            return replace(self, name=f"{self.name}:{version}")
        return replace(self, version=version)


@dataclass(frozen=True, slots=True, kw_only=True)
class ResolvedReference:
    """The value of a reference. `secret` is false for String and StringList parameters.

    Only parameters have `modified_at`. A copy of a rotated secret is a finding of its own.
    """

    text: str = field(repr=False)
    secret: bool = True
    modified_at: datetime | None = field(default=None, compare=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class UnresolvedReference:
    """A reference that could not be resolved. `reason` is user-facing and contains no secret.

    `is_unavailable` means that its value is denied or deleted, so another scan cannot read it either.
    For `fault`, see `Gap`.
    """

    cause: NotComparedCause = NotComparedCause.REFUSED
    reason: str
    is_unavailable: bool = False
    fault: Fault | None = None


Resolution: TypeAlias = ResolvedReference | UnresolvedReference


def group_into_batches(locations: Iterable[SecretLocation]) -> Iterator[tuple[SecretLocation, ...]]:
    """Group locations into batches by service, region and identifier form (name or ARN).

    Names and ARNs are batched separately, because a secret in another account can have the same name.
    """
    ordered = sorted(locations, key=_get_batch_key)
    for (service, _, _, batchable), members in groupby(ordered, key=_get_batch_key):
        group = list(members)
        size = 1
        if batchable:
            size = _BATCH_SIZES[service]
        for start in range(0, len(group), size):
            yield tuple(group[start : start + size])


def fetch_secrets(clients: Clients, group: tuple[SecretLocation, ...]) -> dict[SecretLocation, Resolution]:
    """Fetch one batch from `group_into_batches` and return a result for every location.

    Calls BatchGetSecretValue or GetParameters, then GetSecretValue or GetParameter for anything not returned.
    A denied batch call or one bad location therefore does not fail the others. The reason of a failure
    completes a sentence that starts with the reference.
    """
    if group[0].service == SECRETS_MANAGER and not may_read_secrets(clients.role_arn):
        # Each denial would count in the account's alarm for unauthorized calls.
        return {item: _describe_failure(item, _predict_denial(clients, item)) for item in group}

    results: dict[SecretLocation, Resolution] = {}
    if len(group) > 1:
        results = _fetch_batch(clients, group)

    remaining = [location for location in group if location not in results]
    fetched = map_concurrently(partial(_fetch_one, clients), remaining, _MAX_WORKERS)
    return results | dict(zip(remaining, fetched, strict=True))


def list_earlier_versions(clients: Clients, location: SecretLocation) -> list[SecretLocation]:
    """Return a secret's earlier versions, newest first, or only AWSPREVIOUS if listing fails."""
    try:
        client = clients.retrying_client(location.service, location.region)
        response = client.list_secret_version_ids(
            SecretId=location.name, IncludeDeprecated=True, MaxResults=_MAX_VERSIONS
        )
        versions = response.get("Versions", [])
    except BotoCoreError, ClientError:
        return [replace(location, stage="AWSPREVIOUS")]
    return [
        replace(location, version=version["VersionId"])
        for version in sorted(versions, key=lambda version: str(version.get("CreatedDate")), reverse=True)
        if {"AWSCURRENT", "AWSPENDING"}.isdisjoint(version.get("VersionStages", ()))
    ]


def _get_batch_key(location: SecretLocation) -> tuple[str, str, bool, bool]:
    return location.service, location.region, location.name.startswith("arn:"), location.batchable


def _fetch_batch(clients: Clients, group: tuple[SecretLocation, ...]) -> dict[SecretLocation, Resolution]:
    first = group[0]
    names = [location.name for location in group]
    try:
        client = clients.retrying_client(first.service, first.region)
        if first.service == SECRETS_MANAGER:
            results = _batch_get_secrets(client, names)
        else:
            results = _batch_get_parameters(client, names)
    except BotoCoreError, ClientError:
        return {}
    return {location: results[location.name] for location in group if location.name in results}


def _batch_get_secrets(client: Any, names: list[str]) -> dict[str, Resolution]:
    """Return values by exact ARN or name.

    https://docs.aws.amazon.com/secretsmanager/latest/apireference/API_BatchGetSecretValue.html
    """
    results: dict[str, Resolution] = {}
    key = _get_name_field(names)
    request: dict[str, Any] = {"SecretIdList": names}
    while True:
        page = client.batch_get_secret_value(**request)
        for entry in page.get("SecretValues", ()):
            if "SecretString" in entry:
                results[entry.get(key, "")] = ResolvedReference(text=entry["SecretString"])
        if not page.get("NextToken"):
            return results
        request["NextToken"] = page["NextToken"]


def _batch_get_parameters(client: Any, names: list[str]) -> dict[str, Resolution]:
    page = client.get_parameters(Names=names, WithDecryption=True)
    key = _get_name_field(names)
    return {parameter.get(key, ""): _parse_parameter(parameter) for parameter in page.get("Parameters", ())}


def _get_name_field(names: list[str]) -> str:
    """Return the response field that has the same form as the requested names."""
    if names[0].startswith("arn:"):
        return "ARN"
    return "Name"


def _fetch_one(clients: Clients, location: SecretLocation) -> Resolution:
    try:
        client = clients.retrying_client(location.service, location.region)
        if location.service == SECRETS_MANAGER:
            return _get_secret(client, location)
        return _get_parameter(client, location)
    except ClientError as error:
        log_failure(f"{location.service}:{error.operation_name}", error)
        return _describe_failure(location, error)
    except BotoCoreError as error:
        return UnresolvedReference(
            reason=(
                f"could not be read in {location.region} ({type(error).__name__}). Check the network and "
                "credentials, then scan again"
            ),
            fault=find_fault(error, location.service),
        )


def _predict_denial(clients: Clients, location: SecretLocation) -> ClientError:
    """Return the error for a missing grant (IAM User Guide, "Troubleshoot access denied error messages")."""
    account = f"arn:{get_partition(location.region)}:iam::{clients.account_id}:root"
    message = f"A role of {account} is denied because no identity-based policy allows {GET_SECRET}"
    return ClientError({"Error": {"Code": "AccessDeniedException", "Message": message}}, "GetSecretValue")


def _describe_failure(location: SecretLocation, error: ClientError) -> UnresolvedReference:
    code = get_error_code(error)
    return UnresolvedReference(
        reason=_describe_error(location, code, get_error_message(error)),
        is_unavailable=code in ACCESS_DENIED_CODES or code in _NOT_FOUND_CODES,
        fault=find_fault(error, location.service),
    )


def _get_secret(client: Any, location: SecretLocation) -> Resolution:
    request = {"SecretId": location.name}
    if location.stage:
        request["VersionStage"] = location.stage
    if location.version:
        request["VersionId"] = location.version

    response = client.get_secret_value(**request)
    if "SecretString" not in response:
        return UnresolvedReference(reason="refers to a binary secret. Store the secret as a SecretString")
    return ResolvedReference(text=response["SecretString"])


def _get_parameter(client: Any, location: SecretLocation) -> Resolution:
    return _parse_parameter(
        client.get_parameter(Name=location.name, WithDecryption=True).get("Parameter", {})
    )


def _parse_parameter(parameter: dict[str, Any]) -> Resolution:
    if "Value" not in parameter:
        return UnresolvedReference(reason="returned no value. Scan again")
    return ResolvedReference(
        text=parameter["Value"],
        secret=parameter.get("Type") == "SecureString",
        modified_at=parameter.get("LastModifiedDate"),
    )


def _describe_error(location: SecretLocation, code: str, message: str) -> str:
    if location.service == SECRETS_MANAGER:
        kind = "secret"
        action = GET_SECRET
    else:
        kind = "parameter"
        action = GET_PARAMETER

    detail = f"in {location.region} ({code or 'no error code'})"
    if code in ACCESS_DENIED_CODES:
        grant = f"grant {action} on the {kind}, and {DECRYPT} on its KMS key"
        advice = describe_other_policy(message) or join_advice(grant, _advise(location, message))
        return f"was denied {detail}: {advice}"
    if code in _NOT_FOUND_CODES:
        return f"refers to a {kind} or version that does not exist {detail}. Restore it or fix the reference"
    return f"could not be read {detail}. Scan again, or check that {action} is allowed on the {kind}"


def _advise(location: SecretLocation, message: str) -> str:
    """Name the missing setting. An explicit deny means that a SecureString is not listed in `secrets`."""
    if re.search(r"kms:Decrypt|Access to KMS", message) and "explicit deny" not in message:
        return format_key_advice(find_denied_resource(message))

    partition = "aws"
    account = "<account id>"
    if caller := _CALLER_ARN.search(message):
        partition, account = caller.groups()
    prefix = f"arn:{partition}:{location.service}:{location.region}:{account}"
    if location.name.startswith("arn:"):
        arn = location.name
    elif location.service == SECRETS_MANAGER:
        arn = f"{prefix}:secret:{location.name}"
    else:
        arn = f"{prefix}:parameter/{location.name.lstrip('/').partition(':')[0]}"
    return format_config_advice("secrets", [arn])
