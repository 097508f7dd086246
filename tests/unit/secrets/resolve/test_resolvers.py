"""Resolving references through Secrets Manager and Parameter Store."""

import json
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest.mock import Mock

import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError, EndpointConnectionError
from moto import mock_aws

from driftwarden.aws.clients import Clients
from driftwarden.core.model import NotComparedCause, StackState
from driftwarden.secrets.resolve.baseline import resolve_baseline
from driftwarden.secrets.resolve.fetch import Resolution, ResolvedReference, UnresolvedReference
from driftwarden.secrets.resolve.resolvers import LiveResolver
from tests.support.cli.runner import use_fake_credentials
from tests.support.memory.memory_aws import build_client_error
from tests.support.scanners import make_record

MakeState = Callable[..., StackState]

STACK_REGION, OTHER_REGION = "eu-west-1", "us-east-2"


def build_token(body: str) -> str:
    return f"{{{{resolve:{body}}}}}"


@pytest.fixture
def clients(monkeypatch: pytest.MonkeyPatch) -> Iterator[Clients]:
    use_fake_credentials(monkeypatch)
    with mock_aws():
        yield Clients(region=STACK_REGION)


@pytest.fixture
def resolve_references(clients: Clients, make_state: MakeState) -> Callable[..., list[Resolution]]:
    def resolve(*bodies: str, **state: Any) -> list[Resolution]:
        record = make_record("Test::Thing", {"List": [build_token(body) for body in bodies]})
        results = LiveResolver(clients).resolve_all(record, make_state(record, **state))
        return [results[build_token(body)] for body in bodies]

    return resolve


Resolve = Callable[..., list[Resolution]]


def get_texts(resolutions: list[Resolution]) -> list[str]:
    return [
        resolution.text if isinstance(resolution, ResolvedReference) else resolution.reason
        for resolution in resolutions
    ]


def test_secrets_by_name_arn_and_json_key(clients: Clients, resolve_references: Resolve) -> None:
    client = clients.retrying_client("secretsmanager", STACK_REGION)
    client.create_secret(Name="plain", SecretString="canary-plain")
    document = {"pw": "canary-pw", "port": 5432, "tls": True, "hosts": ["a", "b"]}
    arn = client.create_secret(Name="prod/db", SecretString=json.dumps(document))["ARN"]
    results = resolve_references(
        "secretsmanager:plain",
        "secretsmanager:plain:SecretString",
        "secretsmanager:prod/db:SecretString:pw",
        f"secretsmanager:{arn}:SecretString:pw::",
        "secretsmanager:prod/db:SecretString:port",
        "secretsmanager:prod/db:SecretString:tls",
        "secretsmanager:prod/db:SecretString:hosts",
    )
    assert get_texts(results) == [
        "canary-plain",
        "canary-plain",
        "canary-pw",
        "canary-pw",
        "5432",
        "true",
        '["a","b"]',
    ]
    assert all(isinstance(resolution, ResolvedReference) and resolution.secret for resolution in results)


def test_a_stage_and_a_version_choose_the_value(clients: Clients, resolve_references: Resolve) -> None:
    client = clients.retrying_client("secretsmanager", STACK_REGION)
    first = client.create_secret(Name="turning", SecretString="canary-old")["VersionId"]
    client.put_secret_value(SecretId="turning", SecretString="canary-new")
    assert get_texts(
        resolve_references(
            "secretsmanager:turning:SecretString::AWSCURRENT",
            "secretsmanager:turning:SecretString::AWSPREVIOUS",
            f"secretsmanager:turning:SecretString:::{first}",
        )
    ) == ["canary-new", "canary-old", "canary-old"]


def test_parameters_are_secret_exactly_when_they_are_secure_strings(
    clients: Clients, resolve_references: Resolve
) -> None:
    client = clients.retrying_client("ssm", STACK_REGION)
    client.put_parameter(Name="/image", Value="ami-1", Type="String")
    client.put_parameter(Name="/image", Value="ami-2", Type="String", Overwrite=True)
    client.put_parameter(Name="/pw", Value="canary-pw", Type="SecureString")
    client.put_parameter(Name="/list", Value="a,b", Type="StringList")
    assert resolve_references("ssm:/image", "ssm:/image:1", "ssm:/pw", "ssm:/list") == [
        ResolvedReference(text="ami-2", secret=False),
        ResolvedReference(text="ami-1", secret=False),
        ResolvedReference(text="canary-pw"),
        ResolvedReference(text="a,b", secret=False),
    ]


def test_an_arn_is_read_in_its_own_region(clients: Clients, resolve_references: Resolve) -> None:
    clients.retrying_client("secretsmanager", STACK_REGION).create_secret(
        Name="twin", SecretString="canary-home"
    )
    arn = clients.retrying_client("secretsmanager", OTHER_REGION).create_secret(
        Name="twin", SecretString="canary-abroad"
    )["ARN"]
    clients.retrying_client("ssm", OTHER_REGION).put_parameter(Name="/p", Value="abroad", Type="String")
    parameter = f"ssm:arn:aws:ssm:{OTHER_REGION}:123456789012:parameter/p"
    assert get_texts(resolve_references("secretsmanager:twin", f"secretsmanager:{arn}", parameter)) == [
        "canary-home",
        "canary-abroad",
        "abroad",
    ]


def test_ambiguous_and_malformed_references_are_refused_without_a_call(
    resolve_references: Resolve, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(BaseClient, "_make_api_call", send := Mock())
    results = resolve_references(
        "secretsmanager:twin",
        "ssm:/p",
        "secretsmanager:arn:aws:secretsmanager:not a region:1:secret:x",
        foreign=frozenset({OTHER_REGION}),
    )
    assert [resolution.cause for resolution in results if isinstance(resolution, UnresolvedReference)] == [
        NotComparedCause.REFUSED
    ] * 3
    assert "full ARN" in get_texts(results)[0]
    assert send.call_args_list == []


def test_unsupported_references_are_unresolved(resolve_references: Resolve) -> None:
    results = resolve_references(
        "ssm-secure:/pw:1", "vault:x", "secretsmanager:", foreign=frozenset({OTHER_REGION})
    )
    assert [resolution.cause for resolution in results if isinstance(resolution, UnresolvedReference)] == [
        NotComparedCause.UNRESOLVED_TOKEN
    ] * 3


def test_missing_secret_fails_only_its_reference(clients: Clients, resolve_references: Resolve) -> None:
    client = clients.retrying_client("secretsmanager", STACK_REGION)
    client.create_secret(Name="there", SecretString='{"pw": "canary-pw"}')
    client.create_secret(Name="bytes", SecretBinary=b"canary-bytes")
    client.create_secret(Name="text", SecretString="canary-no-json")
    client.create_secret(Name="list", SecretString='["canary-in-list"]')
    existing, missing, key, binary, text, listed, parameter = resolve_references(
        "secretsmanager:there:SecretString:pw",
        "secretsmanager:gone\x1b[31m",
        "secretsmanager:there:SecretString:absent",
        "secretsmanager:bytes",
        "secretsmanager:text:SecretString:pw",
        "secretsmanager:list:SecretString:pw",
        "ssm:/gone",
    )
    assert existing == ResolvedReference(text="canary-pw")
    failures = [missing, key, binary, text, listed, parameter]
    assert all(
        isinstance(resolution, UnresolvedReference) and resolution.cause is NotComparedCause.REFUSED
        for resolution in failures
    )
    assert "gone\\u001b[31m" in get_texts([missing])[0]
    assert "ResourceNotFoundException" in get_texts([missing])[0]
    assert "ParameterNotFound" in get_texts([parameter])[0]
    assert "JSON" in get_texts([key])[0]
    assert "canary" not in " ".join(get_texts(failures))


class FakeSecretsClient:
    """Fake for both services. Records calls and returns, or raises, the entries of `values`."""

    role_arn = None

    def __init__(self, values: dict[str, Any], batch: Exception | None = None) -> None:
        self.values, self.batch = values, batch
        self.calls: list[tuple[str, Any]] = []
        self._lock = threading.Lock()

    def retrying_client(self, service: str, region: str) -> FakeSecretsClient:
        return self

    def _record_call(self, call: str, arguments: Any) -> None:
        with self._lock:
            self.calls.append((call, arguments))

    def _get_value(self, name: str) -> Any:
        value = self.values[name]
        if isinstance(value, Exception):
            raise value
        return value

    def batch_get_secret_value(self, SecretIdList: list[str], NextToken: str = "") -> Any:
        self._record_call("batch_get_secret_value", (sorted(SecretIdList), NextToken))
        if self.batch:
            raise self.batch
        half = SecretIdList[:1] if not NextToken else SecretIdList[1:]
        good = [name for name in half if not isinstance(self.values[name], Exception)]
        entries = [{"ARN": f"arn:{name}", "Name": name, "SecretString": self.values[name]} for name in good]
        return {"SecretValues": entries, "NextToken": "" if NextToken else "more"}

    def get_secret_value(self, SecretId: str, **selectors: str) -> Any:
        self._record_call("get_secret_value", (SecretId, selectors))
        return {"SecretString": self._get_value(SecretId)}

    def get_parameters(self, Names: list[str], WithDecryption: bool) -> Any:
        self._record_call("get_parameters", sorted(Names))
        if self.batch:
            raise self.batch
        good = [name for name in Names if not isinstance(self.values[name], Exception)]
        return {"Parameters": [{"Name": n, "Type": "SecureString", "Value": self.values[n]} for n in good]}

    def get_parameter(self, Name: str, WithDecryption: bool) -> Any:
        self._record_call("get_parameter", Name)
        return {"Parameter": {"Name": Name, "Type": "SecureString", "Value": self._get_value(Name)}}


def build_error(code: str) -> ClientError:
    return build_client_error(code, "Operation", message="canary-in-message")


def test_each_secret_is_fetched_once_for_all_records_keys_and_threads(make_state: MakeState) -> None:
    fake = FakeSecretsClient(
        {"a": '{"k": "canary-fetched-1", "l": "canary-2"}', "b": "canary-3", "c": "canary-4"}
    )
    bodies = ["a:SecretString:k", "a:SecretString:l", "a", "a:SecretString::AWSCURRENT", "b", "c"]
    records = [
        make_record("Test::Thing", {"P": build_token(f"secretsmanager:{body}")}, {"P": 1})
        for body in bodies * 8
    ]
    state = make_state(*records)
    resolver = LiveResolver(fake)  # type: ignore[arg-type]
    with ThreadPoolExecutor(8) as pool:
        resolved = list(pool.map(lambda record: resolver.resolve_all(record, state), records))
    assert all(
        isinstance(resolution, ResolvedReference)
        for responses in resolved
        for resolution in responses.values()
    )
    assert [call for call, _ in fake.calls] == ["batch_get_secret_value"] * 2


def test_without_the_batch_permission_every_secret_is_read_singly(make_state: MakeState) -> None:
    fake = FakeSecretsClient(
        {"a": "canary-fetched-1", "b": "canary-2", "/p": "canary-3", "/q": "canary-4"},
        build_error("AccessDeniedException"),
    )
    record = make_record(
        "Test::Thing",
        {"L": [build_token(body) for body in ("secretsmanager:a", "secretsmanager:b", "ssm:/p", "ssm:/q")]},
    )
    results = LiveResolver(fake).resolve_all(record, make_state(record))  # type: ignore[arg-type]
    assert sorted(get_texts(list(results.values()))) == [
        "canary-2",
        "canary-3",
        "canary-4",
        "canary-fetched-1",
    ]
    singles = [arguments for call, arguments in fake.calls if call in ("get_secret_value", "get_parameter")]
    assert sorted(map(str, singles)) == ["('a', {})", "('b', {})", "/p", "/q"]


def test_bad_batch_entry_does_not_fail_the_others(make_state: MakeState) -> None:
    values = {
        "a": "canary-fetched-1",
        "b": build_error("ResourceNotFoundException"),
        "/p": "canary-3",
        "/q": build_error("ParameterNotFound"),
    }
    record = make_record(
        "Test::Thing",
        {"L": [build_token(body) for body in ("secretsmanager:a", "secretsmanager:b", "ssm:/p", "ssm:/q")]},
    )
    results = LiveResolver(FakeSecretsClient(values)).resolve_all(record, make_state(record))  # type: ignore[arg-type]
    assert [type(resolution) for resolution in results.values()] == [
        ResolvedReference,
        UnresolvedReference,
        ResolvedReference,
        UnresolvedReference,
    ]


def test_versioned_references_are_not_batched(make_state: MakeState) -> None:
    fake = FakeSecretsClient({"a": "canary-fetched-1", "b": "canary-2"})
    bodies = ("a", "b", "a:SecretString::AWSPREVIOUS", "b:SecretString:::v1")
    record = make_record("Test::Thing", {"L": [build_token(f"secretsmanager:{body}") for body in bodies]})
    LiveResolver(fake).resolve_all(record, make_state(record))  # type: ignore[arg-type]
    singles = sorted(str(arguments) for call, arguments in fake.calls if call == "get_secret_value")
    assert singles == ["('a', {'VersionStage': 'AWSPREVIOUS'})", "('b', {'VersionId': 'v1'})"]


@pytest.mark.parametrize(
    ("failure", "expected_text"),
    [
        (build_error("AccessDeniedException"), "secretsmanager:GetSecretValue"),
        (build_error("AccessDeniedException"), "kms:Decrypt"),
        (build_error("ThrottlingException"), "Scan again"),
        (build_error("InvalidRequestException"), "InvalidRequestException"),
        (EndpointConnectionError(endpoint_url="https://x"), "EndpointConnectionError"),
    ],
)
def test_fetch_failure_gives_actionable_reason(
    make_state: MakeState, failure: Exception, expected_text: str
) -> None:
    record = make_record("Test::Thing", {"Password": build_token("secretsmanager:a"), "Size": 1})
    resolved = resolve_baseline(record, make_state(record), LiveResolver(FakeSecretsClient({"a": failure})))  # type: ignore[arg-type]
    assert resolved.cause is NotComparedCause.REFUSED
    assert expected_text in resolved.reason
    assert build_token("secretsmanager:a") in resolved.reason
    assert "canary" not in resolved.reason
    assert resolved.values["Size"] == 1


def test_unexpected_error_propagates_to_every_caller(make_state: MakeState) -> None:
    record = make_record("Test::Thing", {"Password": build_token("secretsmanager:a")})
    resolver = LiveResolver(FakeSecretsClient({"a": KeyError("broken answer")}))  # type: ignore[arg-type]
    for _ in range(2):
        with pytest.raises(KeyError):
            resolver.resolve_all(record, make_state(record))


def test_fetched_secrets_are_registered(make_state: MakeState) -> None:
    fake = FakeSecretsClient({"a": "canary-fetched-1"})
    resolver = LiveResolver(fake)  # type: ignore[arg-type]
    record = make_record("Test::Thing", {"Password": build_token("secretsmanager:a")})
    resolver.resolve_all(record, make_state(record))
    assert resolver.redactor.redact_text("x canary-fetched-1") == "x ***"


def test_a_string_parameter_is_not_masked_elsewhere(clients: Clients, make_state: MakeState) -> None:
    clients.retrying_client("ssm", STACK_REGION).put_parameter(
        Name="/image", Value="ami-12345", Type="String"
    )
    record = make_record("Test::Thing", {"Image": build_token("ssm:/image")})
    resolver = LiveResolver(clients)
    resolver.resolve_all(record, make_state(record))
    assert resolver.redactor.redact_text("ami-12345") == "ami-12345"


def test_repr_contains_no_secret(clients: Clients, resolve_references: Resolve) -> None:
    clients.retrying_client("secretsmanager", STACK_REGION).create_secret(
        Name="a", SecretString="canary-fetched-1"
    )
    assert "canary-fetched-1" not in repr(resolve_references("secretsmanager:a"))


def test_stack_secrets_are_registered_without_comparison(make_state: MakeState) -> None:
    fake = FakeSecretsClient({"a": "canary-fetched-1", "b": build_error("AccessDeniedException")})
    named = make_record(
        "Test::Thing", {"Name": build_token("secretsmanager:a"), "Other": build_token("secretsmanager:b")}
    )
    key = make_record("Test::Thing", attributes={"SecretAccessKey": "canary-recorded-2"})
    resolver = LiveResolver(fake)  # type: ignore[arg-type]
    resolver.register_stack_secrets(make_state(named, key))
    assert resolver.redactor.redact_text("canary-fetched-1 canary-recorded-2") == "*** ***"
