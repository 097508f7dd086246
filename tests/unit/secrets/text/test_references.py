"""Parsing dynamic references and determining their region."""

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.model import Provenance, StackState
from driftwarden.secrets.text.references import (
    DynamicReference,
    RegionProblem,
    get_name_hint,
    get_reference_region,
    iter_tokens,
    may_contain_secrets,
    parse_reference,
)
from tests.support.scanners import make_record
from tests.support.secrets.builders import build_state

ARN = "arn:aws:secretsmanager:us-east-2:111122223333:secret:prod/db-AbCdEf"


def build_reference(name: str, key: str = "", stage: str = "", version: str = "") -> DynamicReference:
    return DynamicReference(
        text="", service="secretsmanager", name=name, json_key=key, stage=stage, version=version
    )


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        ("secretsmanager:prod/db", build_reference("prod/db")),
        ("secretsmanager:prod/db:SecretString", build_reference("prod/db")),
        ("secretsmanager:prod/db:SecretString:", build_reference("prod/db")),
        ("secretsmanager:prod/db:SecretString:pw", build_reference("prod/db", "pw")),
        ("secretsmanager:prod/db:SecretString:pw:", build_reference("prod/db", "pw")),
        ("secretsmanager:prod/db:SecretString:pw::", build_reference("prod/db", "pw")),
        (
            "secretsmanager:prod/db:SecretString:pw:AWSPREVIOUS",
            build_reference("prod/db", "pw", "AWSPREVIOUS"),
        ),
        ("secretsmanager:prod/db:SecretString:pw::0a1b", build_reference("prod/db", "pw", "", "0a1b")),
        ("secretsmanager:prod/db:SecretString::AWSPREVIOUS", build_reference("prod/db", "", "AWSPREVIOUS")),
        ("secretsmanager:prod/db:SecretBinary:pw", build_reference("prod/db", "pw")),
        (f"secretsmanager:{ARN}", build_reference(ARN)),
        (f"secretsmanager:{ARN}:SecretString", build_reference(ARN)),
        (f"secretsmanager:{ARN}:SecretString:pw:AWSCURRENT", build_reference(ARN, "pw", "AWSCURRENT")),
        ("secretsmanager:SecretString", build_reference("SecretString")),
        ("secretsmanager:x:SecretStringent", build_reference("x:SecretStringent")),
        ("ssm:/app/name", DynamicReference(text="", service="ssm", name="/app/name")),
        ("ssm:/app/name:3", DynamicReference(text="", service="ssm", name="/app/name:3")),
        (
            "ssm:arn:aws:ssm:us-east-1:111122223333:parameter/app/name:3",
            DynamicReference(
                text="", service="ssm", name="arn:aws:ssm:us-east-1:111122223333:parameter/app/name:3"
            ),
        ),
        ("ssm-secure:/pw:1", DynamicReference(text="", service="ssm-secure", name="/pw:1")),
        ("vault:x", DynamicReference(text="", service="vault", name="x")),
        ("nothing", DynamicReference(text="", service="nothing", name="")),
    ],
)
def test_reference_forms_are_parsed(body: str, expected: DynamicReference) -> None:
    token = f"{{{{resolve:{body}}}}}"
    parsed = parse_reference(token)
    assert parsed.text == token
    assert (parsed.service, parsed.name, parsed.json_key, parsed.stage, parsed.version) == (
        expected.service,
        expected.name,
        expected.json_key,
        expected.stage,
        expected.version,
    )


@pytest.mark.parametrize(
    "body",
    [
        "ssm-secure:/pw:1",
        "vault:x",
        "nothing",
        "secretsmanager:",
        "ssm:",
        "secretsmanager:a:SecretString:k:s:v:more",
    ],
)
def test_unsupported_references_are_not_resolvable(body: str) -> None:
    assert not parse_reference(f"{{{{resolve:{body}}}}}").resolvable


def test_tokens_are_found_in_strings_and_map_keys() -> None:
    value = {
        "{{resolve:ssm:/key}}": 1,
        "Url": "db://{{resolve:secretsmanager:user}}:{{resolve:secretsmanager:pw}}@host",
        "List": ["plain", {"Deep": '{"pw":"{{resolve:ssm:/deep}}"}'}],
    }
    assert list(iter_tokens(value)) == [
        "{{resolve:ssm:/key}}",
        "{{resolve:secretsmanager:user}}",
        "{{resolve:secretsmanager:pw}}",
        "{{resolve:ssm:/deep}}",
    ]


@pytest.mark.parametrize(
    "text", ["{{resolve:}}", "{resolve:ssm:/a}", "{{resolve:ssm:/a}", "{{ resolve:ssm:/a }}"]
)
def test_malformed_token_is_ignored(text: str) -> None:
    assert list(iter_tokens([text])) == []


def get_region(state: StackState, body: str) -> str | RegionProblem:
    return get_reference_region(parse_reference(f"{{{{resolve:{body}}}}}"), state)


def test_region_comes_from_arn_or_stack(make_state: Callable[..., StackState]) -> None:
    state = make_state()
    assert get_region(state, f"secretsmanager:{ARN}:SecretString:pw") == "us-east-2"
    assert get_region(state, "ssm:arn:aws:ssm:us-east-1:111122223333:parameter/x") == "us-east-1"
    assert get_region(state, "secretsmanager:prod/db") == "eu-west-1"
    assert get_region(state, "ssm:/app") == "eu-west-1"


def test_a_name_is_ambiguous_in_a_stack_that_reads_from_other_regions(
    make_state: Callable[..., StackState],
) -> None:
    state = make_state(foreign=frozenset({"us-east-1"}))
    assert get_region(state, "secretsmanager:prod/db") is RegionProblem.AMBIGUOUS
    assert get_region(state, "ssm:/app") is RegionProblem.AMBIGUOUS
    assert get_region(state, f"secretsmanager:{ARN}") == "us-east-2"


def test_same_region_import_is_not_ambiguous(make_state: Callable[..., StackState]) -> None:
    assert get_region(make_state(foreign=frozenset({"eu-west-1"})), "ssm:/app") == "eu-west-1"


@pytest.mark.parametrize("region", ["evil.example/", "us-east-1.attacker", "US-EAST-1", "x"])
def test_invalid_region_is_rejected(make_state: Callable[..., StackState], region: str) -> None:
    hostile = f"secretsmanager:arn:aws:secretsmanager:{region}:1:secret:x"
    assert get_region(make_state(), hostile) is RegionProblem.MALFORMED


def test_region_with_a_longer_prefix_is_valid(make_state: Callable[..., StackState]) -> None:
    reference = "secretsmanager:arn:aws-eusc:secretsmanager:eusc-de-east-1:1:secret:x"
    assert get_region(make_state(), reference) == "eusc-de-east-1"


def test_an_arn_without_a_region_counts_as_a_name(make_state: Callable[..., StackState]) -> None:
    assert get_region(make_state(), "secretsmanager:arn:aws:secretsmanager::1:secret:x") == "eu-west-1"
    foreign = make_state(foreign=frozenset({"us-east-1"}))
    assert get_region(foreign, "secretsmanager:arn:aws:secretsmanager::1:secret:x") is RegionProblem.AMBIGUOUS


@pytest.mark.parametrize(
    ("properties", "extra", "expected"),
    [
        ({"A": "plain"}, {}, False),
        ({"A": "{{resolve:ssm:/a}}"}, {}, True),
        ({"A": ["***"]}, {}, True),
        ({"{{resolve:ssm:/a}}": 1}, {}, True),
        ({"A": "x"}, {"observed": {"A": "{{resolve:ssm:/a}}"}}, True),
        ({"A": "x"}, {"no_echo_leaves": (("A",),)}, True),
        ({"A": "\ud800"}, {}, True),
        ({"A": 2**70}, {}, True),
    ],
)
def test_quick_check_detects_possible_secrets(properties: Any, extra: Any, expected: bool) -> None:
    record = make_record("Test::Thing", properties, **extra)
    assert may_contain_secrets(record) is expected


def test_label_of_a_parameter_is_not_a_field_of_a_secret() -> None:
    assert parse_reference("{{resolve:ssm:db:SecretString}}").name == "db:SecretString"


@pytest.mark.parametrize(("name", "hint"), [("/db/username", "username"), ("/db/app-user", "")])
def test_only_a_single_word_says_what_a_secret_holds(name: str, hint: str) -> None:
    assert get_name_hint(DynamicReference(text="", service="ssm", name=name)) == hint


def test_recorded_region_is_used() -> None:
    reference = DynamicReference(text="", service="ssm", name="db", provenance=Provenance(region="us-east-2"))
    assert get_reference_region(reference, build_state()) == "us-east-2"
