"""Fetch values from Secrets Manager and Parameter Store, in batches where possible."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import field
from itertools import groupby
from typing import Any, Final, TypeAlias

from driftwarden.clients import Clients
from driftwarden.frozen import dataclass
from driftwarden.refusals import DENIED, code_of
from driftwarden.secrets.references import PARAMETER_STORE, SECRETS_MANAGER

GET_SECRET: Final = "secretsmanager:GetSecretValue"  # noqa: S105 - an IAM action
BATCH_GET_SECRET: Final = "secretsmanager:BatchGetSecretValue"  # noqa: S105 - likewise
GET_PARAMETER: Final = "ssm:GetParameter"
GET_PARAMETERS: Final = "ssm:GetParameters"
DECRYPT: Final = "kms:Decrypt"

_BATCH: Final = {SECRETS_MANAGER: 20, PARAMETER_STORE: 10}
_WORKERS: Final = 8
_ARN_COLONS: Final = 5

_ABSENT: Final = frozenset({"ResourceNotFoundException", "ParameterNotFound", "ParameterVersionNotFound"})


@dataclass(frozen=True, slots=True, order=True)
class Referent:
    """A secret version or parameter to fetch. Several references can share one source."""

    service: str
    region: str
    name: str
    stage: str = ""
    version: str = ""

    @property
    def batchable(self) -> bool:
        """Whether the source selects no version. Batch responses do not reliably distinguish versions."""
        arn = self.name.startswith("arn:")
        if self.service == PARAMETER_STORE:
            return self.name.count(":") == (_ARN_COLONS if arn else 0)
        return not self.version and not self.stage


@dataclass(frozen=True, slots=True)
class Fetched:
    """A fetched value. `secret` is false for String and StringList parameters."""

    text: str = field(repr=False)
    secret: bool


@dataclass(frozen=True, slots=True)
class Missing:
    """A failed fetch. `reason` completes a sentence that starts with the reference."""

    reason: str


Answer: TypeAlias = Fetched | Missing


def batches(sources: Iterable[Referent]) -> Iterator[tuple[Referent, ...]]:
    """Group sources into batches by service, region and identifier form (name or ARN).

    Names and ARNs are batched separately, because a secret in another account can have the same name.
    """
    together = sorted(sources, key=_batch_key)
    for (service, _, _, batchable), members in groupby(together, key=_batch_key):
        group = list(members)
        size = _BATCH[service] if batchable else 1
        for start in range(0, len(group), size):
            yield tuple(group[start : start + size])


def fetch(clients: Clients, group: tuple[Referent, ...]) -> dict[Referent, Answer]:
    """Fetch one batch from `group_into_batches` and return a result for every source.

    Calls BatchGetSecretValue or GetParameters, then GetSecretValue or GetParameter for anything not returned.
    A denied batch call or one bad source therefore does not fail the others.
    """
    answers = _fetch_batch(clients, group) if len(group) > 1 else {}
    rest = [source for source in group if source not in answers]
    if rest:
        with ThreadPoolExecutor(max_workers=min(_WORKERS, len(rest))) as pool:
            answers.update(zip(rest, pool.map(lambda source: _fetch_one(clients, source), rest), strict=True))
    return answers


def _batch_key(source: Referent) -> tuple[str, str, bool, bool]:
    return source.service, source.region, source.name.startswith("arn:"), source.batchable


def _fetch_batch(clients: Clients, group: tuple[Referent, ...]) -> dict[Referent, Answer]:
    from botocore.exceptions import BotoCoreError, ClientError

    ask = _batch_secrets if group[0].service == SECRETS_MANAGER else _batch_parameters
    try:
        found = ask(clients.reader(group[0].service, group[0].region), [source.name for source in group])
    except (BotoCoreError, ClientError):
        return {}
    return {source: found[source.name] for source in group if source.name in found}


def _batch_secrets(client: Any, names: list[str]) -> dict[str, Answer]:
    """Return values by exact ARN or name.

    https://docs.aws.amazon.com/secretsmanager/latest/apireference/API_BatchGetSecretValue.html
    """
    found: dict[str, Answer] = {}
    key = "ARN" if names[0].startswith("arn:") else "Name"
    request: dict[str, Any] = {"SecretIdList": names}
    while True:
        page = client.batch_get_secret_value(**request)
        for entry in page.get("SecretValues", ()):
            if "SecretString" in entry:
                found[entry.get(key, "")] = Fetched(entry["SecretString"], secret=True)
        if not page.get("NextToken"):
            return found
        request["NextToken"] = page["NextToken"]


def _batch_parameters(client: Any, names: list[str]) -> dict[str, Answer]:
    page = client.get_parameters(Names=names, WithDecryption=True)
    key = "ARN" if names[0].startswith("arn:") else "Name"
    return {parameter.get(key, ""): _parameter(parameter) for parameter in page.get("Parameters", ())}


def _fetch_one(clients: Clients, source: Referent) -> Answer:
    from botocore.exceptions import BotoCoreError, ClientError

    ask: Callable[[Any, Referent], Answer] = (
        _secret if source.service == SECRETS_MANAGER else _named_parameter
    )
    try:
        return ask(clients.reader(source.service, source.region), source)
    except ClientError as error:
        return Missing(_because(source, code_of(error)))
    except BotoCoreError as error:
        return Missing(
            f"could not be read in {source.region} ({type(error).__name__}): check network and credentials, "
            "then scan again"
        )


def _secret(client: Any, source: Referent) -> Answer:
    selectors = {"VersionStage": source.stage, "VersionId": source.version}
    answer = client.get_secret_value(SecretId=source.name, **{k: v for k, v in selectors.items() if v})
    if "SecretString" not in answer:
        return Missing("refers to a binary secret: store it as a SecretString")
    return Fetched(answer["SecretString"], secret=True)


def _named_parameter(client: Any, source: Referent) -> Answer:
    return _parameter(client.get_parameter(Name=source.name, WithDecryption=True).get("Parameter", {}))


def _parameter(parameter: dict[str, Any]) -> Answer:
    if "Value" not in parameter:
        return Missing("returned no value: scan again")
    return Fetched(parameter["Value"], secret=parameter.get("Type") == "SecureString")


def _because(source: Referent, code: str) -> str:
    what, action = (
        ("secret", GET_SECRET) if source.service == SECRETS_MANAGER else ("parameter", GET_PARAMETER)
    )
    where = f"in {source.region} ({code or 'no error code'})"
    if code in DENIED:
        return f"was denied {where}: grant {action} on the {what}, and {DECRYPT} on its KMS key"
    if code in _ABSENT:
        return f"refers to a {what} or version that does not exist {where}: restore it or fix the reference"
    return f"could not be read {where}: scan again, or check {action} on the {what}"
