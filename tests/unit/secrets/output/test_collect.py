"""Collecting secret values from recorded and live properties."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.model import ResourceState
from driftwarden.secrets.output.collect import collect_recorded_credentials, register_live_secrets
from driftwarden.secrets.output.request_values import redact_request_values
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.resolve.baseline import resolve_baseline
from tests.support.scanners import make_record
from tests.support.secrets.builders import FakeResolver, build_state
from tests.support.tables import table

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
def test_plaintext_credential_is_collected(properties: Any) -> None:
    assert collect_recorded_credentials(make_record("Test::Thing", properties)) == [CANARY]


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
def test_references_and_non_secrets_are_not_collected(properties: Any) -> None:
    assert collect_recorded_credentials(make_record("Test::Thing", properties)) == []


@pytest.mark.parametrize("name", ["***", REF, f"app-{REF}"])
@pytest.mark.parametrize(
    "physical_id",
    [CANARY, f"https://sqs/123456789012/{CANARY}", f"arn:aws:sns:eu-west-1:1:{CANARY}", f"a|{CANARY}"],
)
def test_physical_id_derived_from_secret_is_collected(name: str, physical_id: str) -> None:
    record = make_record("Test::Thing", {"QueueName": name}, physical_id=physical_id)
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
    resolve_with: Resolve, recorded: Any, live: Any
) -> None:
    record = make_record("Test::Thing", recorded)
    baseline = resolve_with(record, one=OTHER)
    register_live_secrets(live, record, baseline)
    assert baseline.redactor.redact_text(f"it said {CANARY}.") == "it said ***."


def test_unpaired_list_element_is_not_collected(resolve_with: Resolve) -> None:
    record = make_record("Test::Thing", {"Command": ["--token", REF]})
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
def test_request_values_are_redacted_from_error(resolve_with: Resolve, recorded: Any, sent: Any) -> None:
    record = make_record("Lambda::Function", recorded)
    message = redact_request_values(
        f"Invalid request: {json.dumps(json.dumps(sent))}", sent, record, resolve_with(record, one=OTHER)
    )
    assert CANARY not in message
    assert message.startswith("Invalid request: ")


API_KEY = "AWS::ApiGateway::ApiKey"
TOKEN = "9f2c41d7b0e35a68c1d4"


@table(
    "record, collected",
    {
        "in a map key": (make_record("Test::Thing", {f"https://ann:{CANARY}@host": 1}), {CANARY}),
        "shared secret": (make_record("Test::Thing", {"StringEquals": {"aws:Referer": CANARY}}), {CANARY}),
        "argument": (make_record("Test::Thing", {"Command": ["--password", CANARY]}), {CANARY}),
        "reference in a list": (make_record("Test::Thing", {"Tokens": [REF]}), set()),
        "key in a JSON text": (
            make_record("Test::Thing", {"Text": json.dumps({"ApiKeys": {TOKEN: "ann"}})}),
            {TOKEN},
        ),
        "list in a list": (make_record("Test::Thing", {"Steps": [[{"Password": CANARY}]]}), {CANARY}),
        "value of an API key": (make_record(API_KEY, {"Value": CANARY}), {CANARY}),
        "API key without a value": (make_record(API_KEY, {"Name": "a"}), set()),
        "value of another type": (make_record("Test::Thing", {"Value": CANARY}), set()),
        "observed NoEcho value": (
            make_record("Test::Thing", {}, {"A": CANARY}, no_echo_leaves=(("A",), ("B",))),
            {CANARY},
        ),
        "NoEcho value inside a name": (
            make_record("Test::Thing", no_echo_leaves=(("Domain", "Key"),)),
            set(),
        ),
        "plain name beside a secret": (make_record("Test::Thing", {"Name": "a", "Value": REF}), set()),
        "text beside a plain object": (
            make_record("Test::Thing", {"A": [REF, {"B": "b"}]}, {"A": [CANARY]}),
            set(),
        ),
    },
)
def test_recorded_secrets(record: ResourceState, collected: set[str]) -> None:
    assert set(collect_recorded_credentials(record)) == collected


def resolve(record: ResourceState) -> ResolvedBaseline:
    return resolve_baseline(record, build_state(record), FakeResolver({REF: OTHER}))


NAMED = [{"Name": "a", "Text": REF}, {"Name": "b", "Text": "recorded-text"}]
UNNAMED = [{"Text": REF}, {"Text": "recorded-text"}]


@table(
    "recorded, live, is_collected, is_masked_in_errors",
    {
        "object returned as JSON": ({"B": REF}, json.dumps({"B": CANARY}), True, True),
        "key of a secret JSON text": (REF, json.dumps({CANARY: 1}), True, True),
        "object returned as text": ({"B": REF}, CANARY, False, True),
        "object returned as a list": ({"B": REF}, [CANARY], False, True),
        "list returned as text": ([REF], CANARY, False, True),
        "user name": ({"User": REF}, {"User": CANARY}, False, True),
        "object named like a user": ({"User": {"B": REF}}, {"User": {"B": CANARY}}, True, True),
        "secret element": (NAMED, [{"Name": "a", "Text": CANARY}], True, True),
        "plain element": (NAMED, [{"Name": "b", "Text": CANARY}], False, False),
        "new element": (NAMED, [{"Name": "c", "Text": CANARY}], False, True),
        "malformed name": (NAMED, [{"Name": {}, "Text": CANARY}], False, True),
        "text among named elements": (NAMED, [CANARY], False, True),
        "named, equal to a recorded text": (
            [NAMED[0], {"Name": "b", "Text": CANARY}],
            [{"Name": "a", "Text": CANARY}],
            True,
            True,
        ),
        "unnamed element": (UNNAMED, [{"Text": CANARY}], True, True),
        "unnamed, equal to a recorded text": (
            [{"Text": REF}, {"B": CANARY}],
            [{"Text": CANARY}],
            False,
            True,
        ),
        "recorded plain element": ([REF, CANARY], [CANARY], False, False),
    },
)
def test_live_value_at_a_secret_path(
    recorded: Any, live: Any, is_collected: bool, is_masked_in_errors: bool
) -> None:
    record = make_record("Test::Thing", {"A": recorded})
    baseline = resolve(record)
    assert (CANARY in str(register_live_secrets({"A": live}, record, baseline))) is is_collected
    message = redact_request_values(f"{live} is not valid", {"A": live}, record, baseline)
    assert (CANARY not in message) is is_masked_in_errors


@table(
    "recorded, live, is_collected",
    {
        "in JSON": (json.dumps({REF: 1}), json.dumps({CANARY: 1}), True),
        "in a list": ([{REF: 1}], [{CANARY: 1}], True),
        "map is gone": ({REF: 1}, None, False),
        "list is gone": ([{REF: 1}], None, False),
        "map is new": (None, {CANARY: 1}, False),
        "list is new": (None, [{CANARY: 1}], False),
    },
)
def test_former_value_of_a_secret_key(recorded: Any, live: Any, is_collected: bool) -> None:
    record = make_record("Test::Thing", {"A": recorded, "B": REF})
    baseline = resolve(record)
    register_live_secrets({"A": live}, record, baseline)
    assert (baseline.redactor.redact(CANARY) == "***") is is_collected


@table(
    "value, is_masked",
    {
        "one word": ("sunflower", True),
        "short": ("blue", True),
        "short and declared": ("prod", False),
        "reference": ("{{resolve:ssm:a}}", False),
    },
)
def test_no_echo_value_is_masked_elsewhere(value: str, is_masked: bool) -> None:
    record = make_record(
        "Test::Thing", {"A": "***", "Stage": "prod"}, no_echo_leaves=(("A",),), no_echo_patterns=(REF,)
    )
    baseline = resolve(record)
    register_live_secrets({"A": value}, record, baseline)
    assert (baseline.redactor.redact(value) == "***") is is_masked
