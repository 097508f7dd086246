"""Collecting secret values from recorded and live properties."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.model import ResourceState
from driftwarden.secrets import ResolvedBaseline, redact_request_values, register_live_secrets
from driftwarden.secrets.collect import collect_recorded_credentials

MakeRecord = Callable[..., ResourceState]
Resolve = Callable[..., ResolvedBaseline]
CANARY = "canary-value-9d1"
OTHER = "canary-value-2e8"
REF = "{{resolve:secretsmanager:one}}"


@pytest.mark.parametrize(
    "properties",
    [
        {"Password": CANARY},
        {"Deep": [{"DbSecret": CANARY}]},
        {"Tokens": [CANARY]},
        {"Env": [{"Name": "API_TOKEN", "Value": CANARY}]},
        {"Tags": [{"Key": "password", "Value": CANARY}]},
        {"Headers": [{"HeaderName": "Authorization", "HeaderValue": CANARY}]},
        {"Document": json.dumps({"a": [{"Password": CANARY}]})},
    ],
)
def test_plaintext_credential_is_collected(make_record: MakeRecord, properties: Any) -> None:
    assert collect_recorded_credentials(make_record(properties)) == [CANARY]


@pytest.mark.parametrize(
    "properties",
    [
        {"Password": "short"},
        {"Password": REF},
        {"Password": "***"},
        {"Secret": "arn:aws:secretsmanager:eu-west-1:123456789012:secret:prod/db"},
        {"TokenValidityUnits": {"AccessToken": "canaries-in-hours"}},
        {"Env": [{"Name": "API_TOKEN", "Type": "SECRETS_MANAGER", "Value": "prod/token"}]},
        {"Description": CANARY},
    ],
)
def test_references_and_non_secrets_are_not_collected(make_record: MakeRecord, properties: Any) -> None:
    assert collect_recorded_credentials(make_record(properties)) == []


@pytest.mark.parametrize("name", ["***", REF, f"app-{REF}"])
@pytest.mark.parametrize(
    "physical_id",
    [CANARY, f"https://sqs/123456789012/{CANARY}", f"arn:aws:sns:eu-west-1:1:{CANARY}", f"a|{CANARY}"],
)
def test_physical_id_derived_from_secret_is_collected(
    make_record: MakeRecord, name: str, physical_id: str
) -> None:
    record = make_record({"QueueName": name}, physical_id=physical_id)
    assert CANARY in collect_recorded_credentials(record)


@pytest.mark.parametrize(
    ("recorded", "live"),
    [
        ({"Value": "***"}, {"Value": CANARY}),
        ({"A": {"B": [{"Name": "x", "V": REF}]}}, {"A": {"B": [{"Name": "x", "V": CANARY}]}}),
        ({"A": [REF, "***"]}, {"A": ["unrelated-text", CANARY]}),
        ({"A": "b"}, {"A": "b", "Env": [{"Name": "NEW_PASSWORD", "Value": CANARY}]}),
    ],
)
def test_live_value_at_secret_path_is_redacted_everywhere(
    make_record: MakeRecord, resolve_with: Resolve, recorded: Any, live: Any
) -> None:
    record = make_record(recorded)
    baseline = resolve_with(record, one=OTHER)
    register_live_secrets(live, record, baseline)
    assert baseline.redactor.redact_text(f"it said {CANARY}.") == "it said ***."


def test_unpaired_list_element_is_not_collected(make_record: MakeRecord, resolve_with: Resolve) -> None:
    record = make_record({"Command": ["--token", REF]})
    baseline = resolve_with(record, one=OTHER)
    register_live_secrets({"Command": ["--token", "--another-flag"]}, record, baseline)
    assert baseline.redactor.redact_text("--another-flag") == "--another-flag"


@pytest.mark.parametrize(
    ("recorded", "sent"),
    [
        (
            {"Environment": {"Variables": {"STRIPE_KEY": "x"}}},
            {"Environment": {"Variables": {"STRIPE_KEY": CANARY}}},
        ),
        ({"Command": ["--token", REF]}, {"Command": ["--token", CANARY]}),
        ({"Value": "***"}, {"Value": CANARY}),
    ],
)
def test_request_values_are_redacted_from_error(
    make_record: MakeRecord, resolve_with: Resolve, recorded: Any, sent: Any
) -> None:
    record = make_record(recorded, resource_type="AWS::Lambda::Function")
    message = redact_request_values(
        f"Invalid request: {json.dumps(json.dumps(sent))}", sent, record, resolve_with(record, one=OTHER)
    )
    assert CANARY not in message
    assert message.startswith("Invalid request: ")
