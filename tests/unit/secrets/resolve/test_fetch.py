"""Requests for secrets, and the advice when one fails."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from driftwarden.secrets.resolve.fetch import (
    ResolvedReference,
    SecretLocation,
    UnresolvedReference,
    fetch_secrets,
    list_earlier_versions,
)
from tests.support.memory.memory_aws import build_client_error
from tests.support.tables import table

SECRET = SecretLocation("secretsmanager", "eu-west-1", "db")
PARAMETER = SecretLocation("ssm", "eu-west-1", "/db")
ARN = "arn:aws:ssm:eu-west-1:999999999999:parameter/db"
CALLER = "User: arn:aws:sts::111122223333:assumed-role/scanner/a"
DENIED = "AccessDeniedException"


def wrap(client: Mock) -> Mock:
    return Mock(retrying_client=lambda *_: client)


@pytest.mark.parametrize(
    ("name", "is_batched"), [("/db", True), ("/db:1", False), (ARN, True), (f"{ARN}:1", False)]
)
def test_parameter_is_batched_unless_it_has_a_version(name: str, is_batched: bool) -> None:
    assert replace(PARAMETER, name=name).batchable is is_batched


@pytest.mark.parametrize("source", [SECRET, PARAMETER])
def test_batch_of_arns_is_matched_by_arn(source: SecretLocation) -> None:
    entries = [
        {"ARN": ARN + name, "Name": name, "SecretString": name, "Value": name, "Type": "SecureString"}
        for name in "ab"
    ]
    client = Mock()
    client.batch_get_secret_value.return_value = {"SecretValues": entries}
    client.get_parameters.return_value = {"Parameters": entries}
    group = tuple(replace(source, name=ARN + name) for name in "ab")
    assert list(fetch_secrets(wrap(client), group).values()) == [
        ResolvedReference(text=name) for name in "ab"
    ]


def test_current_and_pending_versions_are_not_earlier() -> None:
    versions = [
        {"VersionId": stage, "VersionStages": [stage]} for stage in ("AWSCURRENT", "AWSPENDING", "old")
    ]
    client = Mock(list_secret_version_ids=lambda **_: {"Versions": versions})
    assert list_earlier_versions(wrap(client), SECRET) == [replace(SECRET, version="old")]


def test_parameter_without_a_value_is_unresolved() -> None:
    client = Mock(get_parameter=lambda **_: {})
    assert isinstance(fetch_secrets(wrap(client), (PARAMETER,))[PARAMETER], UnresolvedReference)


@table(
    "source, code, message, advice",
    {
        "missing": (SECRET, "ResourceNotFoundException", "", "does not exist"),
        "secret": (SECRET, DENIED, CALLER, ":111122223333:secret:db"),
        "parameter": (PARAMETER, DENIED, "", ":<account id>:parameter/db"),
        "ARN": (replace(PARAMETER, name=ARN), DENIED, CALLER, ARN),
        "key": (PARAMETER, DENIED, "kms:Decrypt", "secret_kms_key_arns"),
        "unlisted SecureString": (PARAMETER, DENIED, "kms:Decrypt with an explicit deny", "`secrets = "),
        "organization": (
            SECRET,
            DENIED,
            "with an explicit deny in a service control policy",
            "change that policy",
        ),
    },
)
def test_failed_read_gives_advice(source: SecretLocation, code: str, message: str, advice: str) -> None:
    fail = Mock(side_effect=build_client_error(code, "Get", message=message))
    result = fetch_secrets(wrap(Mock(get_parameter=fail, get_secret_value=fail)), (source,))[source]
    assert isinstance(result, UnresolvedReference)
    assert advice in result.reason
