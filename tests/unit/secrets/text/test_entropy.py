"""Only distinctive secrets are redacted by value."""

import json

import pytest

from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.secrets.text.entropy import (
    estimate_entropy,
    is_distinctive,
    is_maskable,
    is_opaque,
    is_username_or_host,
)
from tests.support.tables import table


@pytest.mark.parametrize(
    "text",
    ["", "abc", "1234", "admin", "Enabled", "postgres", "production", "administrator", "Password1!",
     "app-user", "us-east-1", "eu-central-1a", "10.120.230.140", "123456789012", "20240131", "true",
     "aaaaaaaaaaaaaaaaaaaa", "arn:aws:iam::123456789012:role/a-role-of-many-words-9f2"],
)  # fmt: skip
def test_common_value_is_not_redacted(text: str) -> None:
    assert not is_distinctive(text)
    redactor = Redactor()
    redactor.add(text)
    message = f"arn:aws:s3:::{text}-assets/{text} {text}"
    assert redactor.redact_text(message) == message
    assert redactor.redact({text: text}) == {text: text}


@pytest.mark.parametrize(
    "text",
    ["aB3$xY9z", "5ffdda40e01c", "TempPass1234!", "correct horse battery", "canary-property-1",
     "supersecretvalue", "Tr0ub4dor&3", "6fa459ea-ee8a-3ca4-894e-db77e160355e", "9082734615"],
)  # fmt: skip
def test_distinctive_value_is_redacted(text: str) -> None:
    assert is_distinctive(text)
    redactor = Redactor()
    redactor.add(text)
    assert redactor.redact_text(f"x/{text}/y {text}") == "x/***/y ***"


def test_numeric_secret_does_not_match_within_longer_number() -> None:
    redactor = Redactor()
    redactor.add("9082734615")
    assert redactor.redact_text("19082734615 90827346150 a9082734615b") == "19082734615 90827346150 a***b"


@pytest.mark.parametrize(
    ("name", "value"),
    [("username", "svc-orders-reader-81"), ("DB_USER", "svc-orders-reader-81"), ("MasterUsername", "x"),
     ("login", "x"), ("email", "ann@example.com"), ("host", "db.cluster-c9a.eu-west-1.rds.amazonaws.com"),
     ("endpoint", "db.internal:5432")],
)  # fmt: skip
def test_usernames_and_hosts_are_exempt(name: str, value: str) -> None:
    assert is_username_or_host(name, value)


@pytest.mark.parametrize(
    ("name", "value"),
    [("password", "x"), ("host", "kanari-in-a-host"), ("MasterUserPassword", "x"), ("x", "y"), ("", "y")],
)
def test_other_names_are_not_exempt(name: str, value: str) -> None:
    assert not is_username_or_host(name, value)


def test_username_in_json_secret_stays_readable() -> None:
    redactor = Redactor()
    redactor.add(json.dumps({"username": "svc-orders-reader-81", "password": "kanari-pw-9f2", "port": 5432}))
    assert redactor.redact_text("svc-orders-reader-81 kanari-pw-9f2 5432") == "svc-orders-reader-81 *** 5432"
    redactor.add("svc-orders-reader-82", "username")
    assert redactor.redact_text("svc-orders-reader-82") == "svc-orders-reader-82"


@table(
    "text, is_no_echo, expected",
    {
        "random but short": ("x#9K!2q", False, False),
        "two words": ("blue-harbor", False, False),
        "two words as a NoEcho value": ("blue-harbor", True, True),
    },
)
def test_limits_of_distinctive_values(text: str, is_no_echo: bool, expected: bool) -> None:
    assert is_distinctive(text, is_no_echo=is_no_echo) is expected


@pytest.mark.parametrize(
    ("text", "expected"), [("blue", True), ("red", False), ("False", False), ("eu-west-1", False)]
)
def test_no_echo_values_that_are_masked_as_a_whole(text: str, expected: bool) -> None:
    assert is_maskable(text) is expected


@pytest.mark.parametrize(("text", "bits"), [("ab", 9.4), ("abc", 11), ("é", 5)])
def test_entropy_of_letters(text: str, bits: float) -> None:
    assert estimate_entropy(text) == bits


@pytest.mark.parametrize(("name", "expected"), [("DbUserName", True), ("host", True), ("password", False)])
def test_name_decides_whether_a_dotted_value_is_public(name: str, expected: bool) -> None:
    assert is_username_or_host(name, "blue.harbor") is expected


def test_password_split_by_a_symbol_is_opaque() -> None:
    assert is_opaque("xK9.mP2")
