"""Placeholders are rejected in writes unless AWS already stores them at the same path."""

import base64
import json
from collections.abc import Callable
from typing import Any
from urllib.parse import quote

import pytest

from driftwarden.core.model import ABSENT, UNKNOWN, SecretText
from driftwarden.secrets.by_path.placeholders import (
    find_new_placeholder,
    find_request_placeholder,
    iter_placeholders,
)
from tests.support.tables import table

REFERENCE = "{{resolve:secretsmanager:db}}"


def encode_base64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


WITH_PLACEHOLDER: dict[str, Any] = {
    "whole": "***",
    "inside": "postgres://shop:***@db",
    "reference": REFERENCE,
    "unfinished reference": "{{resolve:secretsmanager:db",
    "printed secret": str(SecretText("tr0ub4dor")),
    "secret text": SecretText("tr0ub4dor"),
    "unknown": UNKNOWN,
    "list": ["a", ["***"]],
    "map value": {"a": {"b": "***"}},
    "map key": {"a": {REFERENCE: 1}},
    "json": json.dumps({"a": ["***"]}),
    "json escapes": '{"a": "\\u007b\\u007bresolve:ssm:/p}}"}',
    "json key": json.dumps({"***": 1}),
    "json in json": json.dumps({"a": json.dumps({"b": "x***"})}),
    "a member twice": '{"a": "***", "a": "b"}',
    "base64": encode_base64("***"),
    "base64 text": encode_base64(f"#!/bin/sh\nexport P={REFERENCE}\n"),
    "base64 without padding": encode_base64("a ***").rstrip("="),
    "base64 in lines": "\n".join([encode_base64("x" * 57), encode_base64("***")]),
    "base64 of json": encode_base64(json.dumps({"a": json.dumps(["***"])})),
    "base64 in json": json.dumps({"a": encode_base64("***")}),
    "base64 of base64": encode_base64(encode_base64("p=***")),
    "url": quote(f"p={REFERENCE}"),
    "url of json": quote(json.dumps({"a": "***"})),
    "bytes": b"export P=***",
}

WITHOUT_PLACEHOLDER: dict[str, Any] = {
    "stars of a schedule": "cron(0 12 * * ? *)",
    "two stars": "src/**/*.py",
    "brackets": "{{ x }} {{resolved}}",
    "no json": "{not json",
    "base64 alphabet": "team/Kioqx",
    "bytes": b"\xff\xfe*\x00**",
    "numbers": [1, 2.5, None, True],
    "deep": json.loads("[" * 50 + "]" * 50),
    "too deep to parse": "[" * 100_000,
}


@pytest.mark.parametrize("value", WITH_PLACEHOLDER.values(), ids=WITH_PLACEHOLDER.keys())
def test_placeholder_is_found_in_every_encoding(value: Any) -> None:
    assert list(iter_placeholders(value))
    assert find_new_placeholder({"P": value}, {"P": "by hand"})
    assert find_new_placeholder({"P": value}, {})
    assert find_request_placeholder({"Member": value}, [{"Member": "by hand"}])


@pytest.mark.parametrize("value", WITHOUT_PLACEHOLDER.values(), ids=WITHOUT_PLACEHOLDER.keys())
def test_ordinary_values_are_allowed(value: Any) -> None:
    assert list(iter_placeholders(value)) == []
    assert find_new_placeholder({"P": value}, {}) is None
    assert find_request_placeholder({"Member": value}, []) is None


STARS = "*** keep off ***"


@pytest.mark.parametrize(
    ("desired", "live"),
    [
        (STARS, STARS),
        ({"a": STARS, "b": 1}, {"a": STARS, "b": 2}),
        ([STARS, "new"], ["x", STARS]),
        ([{"Key": "note", "Value": STARS}], [{"Key": "z", "Value": "1"}, {"Key": "note", "Value": STARS}]),
        ([{"Name": "a", "V": [STARS], "W": 1}], [{"Name": "a", "V": [STARS], "W": 2}]),
        (json.dumps({"a": STARS, "b": 1}), json.dumps({"b": 2, "a": STARS})),
        (json.dumps({"a": STARS, "b": 1}), {"b": 2, "a": STARS}),
        ({"a": STARS, "b": 1}, json.dumps({"b": 2, "a": STARS})),
    ],
)
def test_live_placeholder_at_same_path_is_allowed(desired: Any, live: Any) -> None:
    assert find_new_placeholder(desired, live) is None


@pytest.mark.parametrize(
    ("desired", "live"),
    [
        ("***", STARS),
        ({"a": STARS}, {"b": STARS}),
        ([{"Key": "note", "Value": STARS}], [{"Key": "z", "Value": STARS}]),
        (json.dumps({"a": STARS}), json.dumps({"b": STARS})),
        ({STARS: 1}, {"x": 1}),
        ("***", ABSENT),
        ("***", None),
    ],
)
def test_live_placeholder_at_other_path_is_rejected(desired: Any, live: Any) -> None:
    assert find_new_placeholder(desired, live) is not None


def test_request_fields_match_response_fields_by_name() -> None:
    responses = [{"Attributes": {"DisplayName": STARS}, "Tags": [{"Key": "note", "Value": STARS}]}]
    for request in (
        {"AttributeName": "DisplayName", "AttributeValue": STARS},
        {"displayName": STARS},
        {"patchOperations": [{"op": "replace", "path": "/x/displayName", "value": STARS}]},
        {"tags": {"note": STARS}},
    ):
        assert find_request_placeholder(request, responses) is None
    for request in (
        {"AttributeName": "Policy", "AttributeValue": STARS},
        {"tags": {"other": STARS}},
        {"DisplayName": "***"},
    ):
        assert find_request_placeholder(request, responses) is not None


def test_placeholder_has_path_and_kind() -> None:
    placeholder = find_new_placeholder({"a": [{"b": json.dumps({"c": REFERENCE})}]}, {})
    assert placeholder is not None
    assert (placeholder.path, placeholder.kind) == (("a", 0, "b", "c"), "a reference that was not resolved")


@table(
    "sent, returned, is_refused",
    {
        "marker": ({"A": UNKNOWN}, {"A": UNKNOWN}, True),
        "key that is no text": ({1: "a"}, {}, False),
        "another value field": ({"MinValue": "***"}, {"MaxValue": "***"}, True),
        "other field of a pair": ({"Key": "a", "Value": "b", "Note": "***"}, {"a": "***"}, True),
        "pair with a numeric id": ({"Id": 1, "Key": "a", "Value": "***"}, {"a": "***"}, False),
        "object sent as JSON": ({"Policy": '{"Sid": "***"}'}, {"Policy": {"Sid": "***"}}, False),
        "wrapped JSON secret": ({"A": SecretText('["***"]')}, {"A": "***"}, True),
        "tag key": ({"TagKeys": ["***"]}, {"Tags": {"***": "a"}}, False),
    },
)
def test_request_may_repeat_only_what_aws_returned(sent: Any, returned: Any, is_refused: bool) -> None:
    assert bool(find_request_placeholder(sent, [returned])) is is_refused


def test_responses_are_not_searched_for_a_clean_request() -> None:
    responses = iter([{"A": "***"}])
    assert find_request_placeholder({"A": "a"}, responses) is None
    assert list(responses)


def encode_repeatedly(encode: Callable[[str], str], text: str, times: int) -> str:
    for _ in range(times):
        text = encode(text)
    return text


@table(
    "desired, live, is_refused",
    {
        "wrapped secret that equals the live value": (SecretText("a"), "a", True),
        "wrapped JSON secret": (SecretText("{}"), None, True),
        "existing key": ({"***": "a"}, {"***": "b"}, False),
        "pair beside a number": ([{"Key": "a", "Value": "***"}], [5], True),
        "renamed object that is no pair": (
            [{"Name": "a", "Note": "***"}],
            [{"Name": "b", "Note": "***"}],
            False,
        ),
        "plain URL encoding": ("a%20b", None, False),
        "plain Base64": (encode_base64("plain text"), None, False),
        "Base64 at the nesting limit": (encode_repeatedly(encode_base64, "***", 8), None, True),
        "Base64 beyond it": (encode_repeatedly(encode_base64, "***", 9), None, False),
        "JSON beyond it": (encode_repeatedly(encode_base64, r'["\u002a**"]', 8), None, False),
    },
)
def test_new_placeholder(desired: Any, live: Any, is_refused: bool) -> None:
    assert bool(find_new_placeholder(desired, live)) is is_refused


def test_mask_that_the_live_element_of_the_same_name_has_is_not_new() -> None:
    desired = [{"Name": "banner", "Value": "***", "Size": 1}]
    live = ["text", {"Name": "other"}, {"Name": "banner", "Value": "***", "Size": 2}]
    assert find_new_placeholder(desired, live) is None
