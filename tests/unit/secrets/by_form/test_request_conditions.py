"""Shared secrets in conditions are masked, and ordinary routing values stay readable."""

import json
from typing import Any

import pytest

from driftwarden.secrets.by_form.credentials import mask_credentials
from driftwarden.secrets.by_form.request_conditions import is_shared_secret

TOKEN = "9f2c41d7b0e35a68c1d4"


@pytest.mark.parametrize(
    "condition",
    [
        {"HttpHeaderName": "X-From-Cdn", "Values": [TOKEN]},
        {"StringLike": {"aws:referer": [f"https://example.com/{TOKEN}"], "aws:UserAgent": TOKEN}},
        json.dumps({"StringEquals": {"aws:Referer": TOKEN}}),
        {"FieldToMatch": {"SingleHeader": {"Name": "x-origin-verify"}}, "SearchString": TOKEN},
    ],
)
def test_shared_secret_is_masked(condition: Any) -> None:
    assert TOKEN not in str(mask_credentials(condition, ("Rule",), "", lambda _: "***"))


@pytest.mark.parametrize(
    "condition",
    [
        {"HttpHeaderName": "X-Stage", "Values": ["canary"]},
        {"HttpHeaderName": "User-Agent", "Values": ["*Chrome/120.0.6099*"]},
        {"StringLike": {"aws:Referer": ["https://www.example.com/*", "*"]}},
        {"FieldToMatch": {"UriPath": {}}, "SearchString": "/wp-admin/setup-config.php"},
    ],
)
def test_routing_value_is_shown(condition: Any) -> None:
    assert mask_credentials(condition, ("Rule",), "", lambda _: "***") == condition


@pytest.mark.parametrize(("header", "is_secret"), [("X-Origin-Verify", True), ("X-Colour", False)])
def test_weak_value_is_a_secret_only_in_a_secret_header(header: str, is_secret: bool) -> None:
    assert is_shared_secret({"HttpHeaderName": header, "Values": ["blue"]}, "Values") is is_secret
