"""Detection of plaintext credentials by name and path."""

import base64
import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, PropertyPath
from driftwarden.secrets.by_form.credential_positions import find_secret_value_field, is_in_secret_pair
from driftwarden.secrets.by_form.credentials import mask_credentials
from driftwarden.secrets.by_form.names import is_credential_name, is_secret_variable
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from tests.support.scanners import make_record
from tests.support.tables import table

CANARY = "canary-in-the-clear-81"

MaskChange = Callable[..., Difference]


@pytest.mark.parametrize(
    "name",
    ["MasterUserPassword", "Password", "Passwords", "AuthToken", "OauthToken", "HECToken",
     "ClientSecret", "client_secret", "SecretString", "SecretStringTemplate", "PrivateKey",
     "PreSharedKey", "SecretAccessKey", "AccessKey", "ApiKeyValue", "KeyPassphrase", "AuthKey",
     "SecretToken", "db-password", "x-api-key", "ConnectionString", "ApplicationKey", "AppSKey",
     "FNwkSIntKey", "StreamKey"],
)  # fmt: skip
def test_credential_names_are_recognized(name: str) -> None:
    assert is_credential_name(name)


@pytest.mark.parametrize(
    "name",
    ["SecretArn", "SecretName", "SecretId", "KmsKeyId", "KeyName", "Key", "PublicKey", "HashKey",
     "KeyPolicy", "HttpTokens", "ServiceToken", "TokenEndpoint", "PasswordPolicy",
     "MinimumPasswordLength", "AccessKeyId", "ClientSecretArn", "KeySchema", "CredentialsArn",
     "AuthType", "RotateMasterUserPasswordAt", "RoutingKeys", "PartitionKey", "TokenValidityUnits",
     "ApplicationTagKey", "ApiMappingKey"],
)  # fmt: skip
def test_credential_metadata_names_are_not_secret(name: str) -> None:
    assert not is_credential_name(name)


@pytest.mark.parametrize(
    "name",
    ["DB_PASSWORD", "PGPASS", "pwd", "API_KEY", "apiKey", "STRIPE_KEY", "GITHUB_TOKEN", "secret",
     "SESSION_SECRET_2", "AWS_SECRET_ACCESS_KEY", "BASIC_AUTH", "SENTRY_DSN", "ENCRYPTIONKEY",
     "DbPasswd", "CREDENTIALS"],
)  # fmt: skip
def test_secret_variable_names_are_recognized(name: str) -> None:
    assert is_secret_variable(name)


@pytest.mark.parametrize(
    "name", ["MODE", "LOG_LEVEL", "TABLE_NAME", "KEYBOARD_LAYOUT", "COMPASS", "AUTHOR", "REGION"]
)
def test_ordinary_variable_names_are_not_secret(name: str) -> None:
    assert not is_secret_variable(name)


CREDENTIAL_CASES: list[tuple[PropertyPath, Any]] = [
    (("MasterUserPassword",), CANARY),
    (("Passwords",), [CANARY]),
    (("Passwords", 0), CANARY),
    (("Users",), [{"Username": "ann", "Password": CANARY}]),
    (("Environment", "Variables", "DB_PASSWORD"), CANARY),
    (("Environment", "Variables"), {"STRIPE_KEY": CANARY, "MODE": "live"}),
    (("Environment",), {"Variables": {"STRIPE_KEY": CANARY}}),
    (("ContainerDefinitions",), [{"Environment": [{"Name": "API_KEY", "Value": CANARY}]}]),
    (("ContainerDefinitions", 0, "Environment", "API_KEY", "Value"), CANARY),
    (("EnvironmentVariables",), [{"Name": "TOKEN", "Value": CANARY, "Type": "PLAINTEXT"}]),
    (("DefaultArguments",), {"--db-password": CANARY}),
    (("StageVariables", "apiKey"), CANARY),
    (("ProviderDetails",), {"client_id": "x", "client_secret": CANARY}),
    (("Origins",), [{"CustomHeaders": [{"HeaderName": "X-Origin-Verify", "HeaderValue": CANARY}]}]),
    (("HeaderParameters",), [{"Key": "X", "Value": CANARY, "IsValueSecret": True}]),
    (("OptionSettings",), [{"OptionName": "DBPassword", "Value": CANARY}]),
    (("Parameters",), {"password": CANARY}),
    (("Environment", "Variables", "CONFIG"), json.dumps({"db": {"password": CANARY}, "mode": "live"})),
    (("Environment", "Variables", "DATABASE_URL"), f"postgres://ann:{CANARY}@host/db"),
    (("ConnectionProperties", "URL"), f"jdbc:sqlserver://host;user=ann;Password={CANARY};"),
    (("UserData",), f"-----BEGIN RSA PRIVATE KEY-----\n{CANARY}\n-----END RSA PRIVATE KEY-----"),
]


@pytest.mark.parametrize(
    ("path", "value"), CREDENTIAL_CASES, ids=[".".join(map(str, path)) for path, _ in CREDENTIAL_CASES]
)
def test_plaintext_credential_is_masked_on_both_sides(
    mask_change: MaskChange, dump_text: Callable[[Any], str], path: PropertyPath, value: Any
) -> None:
    properties: Any = {path[0]: value} if len(path) == 1 else {"X": 1}
    change = mask_change(make_record("Test::Thing", properties), path, value, state=value)
    assert CANARY not in dump_text(change)
    assert "***" in dump_text(change.expected)
    assert "***" in dump_text(change.live)


NON_SECRET_CASES: list[tuple[PropertyPath, Any]] = [
    (
        ("Environment", "Variables", "DB_SECRET_ARN"),
        "arn:aws:secretsmanager:eu-west-1:111122223333:secret:db-AbCdEf",
    ),
    (("Environment", "Variables", "MODE"), "test"),
    (("MetadataOptions", "HttpTokens"), "optional"),
    (("TokenValidityUnits", "AccessToken"), "hours"),
    (("KmsKeyId",), "alias/mine"),
    (("Tags",), [{"Key": "owner", "Value": "ann"}]),
    (("ManageMasterUserPassword",), True),
    (("EnvironmentVariables",), [{"Name": "TOKEN", "Value": "/app/token", "Type": "PARAMETER_STORE"}]),
    (("Secrets",), [{"Name": "TOKEN", "ValueFrom": "arn:aws:ssm:eu-west-1:111122223333:parameter/x"}]),
    (("KeySchema",), [{"AttributeName": "pk", "KeyType": "HASH"}]),
    (("PolicyDocument",), '{"Statement":[{"Action":"s3:Get*","Resource":"*"}]}'),
]


@pytest.mark.parametrize(
    ("path", "value"), NON_SECRET_CASES, ids=[".".join(map(str, path)) for path, _ in NON_SECRET_CASES]
)
def test_non_credential_is_shown(mask_change: MaskChange, path: PropertyPath, value: Any) -> None:
    assert mask_change(make_record("Test::Thing", {"X": 1}), path, value, state=value).live == value


def test_pair_value_is_masked_if_any_sibling_is_secret(mask_change: MaskChange) -> None:
    pairs = [{"Name": "MODE", "Value": "live"}, {"Name": "API_KEY", "Value": "x"}]
    record = make_record("Test::Thing", {"Environment": pairs})
    assert CANARY not in str(mask_change(record, ("Environment", 0, "Value"), CANARY).live)
    harmless = make_record("Test::Thing", {"Environment": [{"Name": "MODE", "Value": "live"}]})
    assert mask_change(harmless, ("Environment", 0, "Value"), "test").live == "test"


def test_parameter_with_credential_name_is_masked(mask_change: MaskChange) -> None:
    record = make_record("Test::Thing", {"Name": "/app/db-password", "Value": "old", "Type": "String"})
    change = mask_change(record, ("Value",), CANARY)
    assert str(change.expected).startswith("***")
    assert CANARY not in str(change.live)


def test_two_different_credentials_stay_distinguishable(mask_change: MaskChange) -> None:
    record = make_record("Test::Thing", {"Password": "old"})
    change = mask_change(record, ("Password",), "new")
    assert (change.expected, change.live) == ("*** (#1)", "*** (#2)")


@pytest.mark.parametrize(
    ("live", "shown_expected", "shown_live"),
    [
        (["one", "two", "three"], ["***", "***"], ["***", "***", "***"]),
        (["one"], ["***", "***"], ["***"]),
        (["one", "new"], ["***", "*** (#1)"], ["***", "*** (#2)"]),
        (["two", "one"], ["*** (#1)", "*** (#2)"], ["*** (#2)", "*** (#1)"]),
    ],
    ids=["added", "removed", "changed", "swapped"],
)
def test_only_a_changed_credential_is_numbered(
    mask_change: MaskChange, live: list[str], shown_expected: list[str], shown_live: list[str]
) -> None:
    def to_users(passwords: list[str]) -> list[dict[str, str]]:
        return [{"Password": password} for password in passwords]

    change = mask_change(
        make_record("Test::Thing", {"Users": to_users(["one", "two"])}), ("Users",), to_users(live)
    )
    assert (change.expected, change.live) == (to_users(shown_expected), to_users(shown_live))


def test_references_and_masks_get_no_fingerprint(mask_change: MaskChange) -> None:
    reference = "{{resolve:secretsmanager:pw}}"
    change = mask_change(
        make_record("Test::Thing", {"MasterUserPassword": reference}),
        ("MasterUserPassword",),
        "x",
        pw="canary",
    )
    assert (change.expected, change.live) == (reference, "***")
    change = mask_change(
        make_record("Test::Thing", {"MasterUserPassword": "***"}), ("MasterUserPassword",), "x"
    )
    assert (change.expected, change.live) == ("***", "***")


def test_recorded_credential_is_redacted_everywhere(resolve_with: Callable[..., ResolvedBaseline]) -> None:
    record = make_record(
        "Test::Thing",
        {
            "ClientSecret": "canary-property-1",
            "Passwords": ["canary-deep-2", {"Password": "canary-deeper-4"}],
        },
        attributes={"SecretAccessKey": "canary-attribute-3", "Arn": "arn:aws:iam::1:user/x"},
    )
    redactor = resolve_with(record).redactor
    text = "canary-property-1 canary-deep-2 canary-attribute-3 canary-deeper-4 arn:aws:iam::1:user/x"
    assert redactor.redact_text(text) == "*** *** *** *** arn:aws:iam::1:user/x"


def test_absent_value_stays_absent(mask_change: MaskChange) -> None:
    assert (
        mask_change(make_record("Test::Thing", {"X": 1}), ("Password",), CANARY, state=ABSENT).expected
        is ABSENT
    )


@pytest.mark.parametrize("kind", [[], {}, None, 5])
def test_pair_with_non_string_type_is_checked(kind: Any) -> None:
    pair = {"Name": "DB_PASSWORD", "Value": "x", "Type": kind}
    assert find_secret_value_field(pair, ("EnvironmentVariables", 0)) == "Value"


PAIR = {"Name": "password", "Value": "a"}


@table(
    "path, value, is_masked",
    {
        "value of an API key": (("Value",), "a", True),
        "field below that name": (("Value", "Unit"), "a", False),
        "empty": (("Password",), "", False),
        "null": (("Password",), None, False),
        "number": (("Password",), 1234, True),
        "list in a variable": (("Variables", "stripeKey"), ["a"], True),
        "environment": (("Environment", "stripeKey"), "a", True),
        "job argument": (("DefaultArguments", "stripeKey"), "a", True),
        "element of a list of variable names": (("SecretVariables", 0), "a", False),
        "pair in an environment": (("Environment",), [{"Name": "stripeKey", "Value": "a"}], True),
        "pair elsewhere": (("Options",), [{"Name": "stripeKey", "Value": "a"}], False),
        "pair with a number as its id": (("Options",), {"Id": 1, "Value": "a"}, False),
        "keyword outside the name": (("Options",), {"Label": "password", "Value": "a"}, False),
        "marked, but no pair": (("Options",), {"IsValueSecret": True, "Value": "a"}, False),
        "object in a wrapper": (("Secret",), {"Value": {"Region": "a"}}, False),
        "option at the end": (("Command",), ["run", "--password"], False),
        "word that is no option": (("Command",), ["password", "reset"], False),
        "URL without a path": ((), "https://example.com", False),
        "id in a text that is no URL": (("Endpoint",), "see https://example.com/9f2c41d7b0e35a68c1d4", False),
        "whole Base64 text": (("Data",), base64.b64encode(b"password=Vb27kQe90sLm4431").decode(), True),
    },
)
def test_position_decides_what_is_a_credential(path: PropertyPath, value: Any, is_masked: bool) -> None:
    masked = mask_credentials(value, path, "AWS::ApiGateway::ApiKey", lambda _: "<mask>")
    assert (masked != value) is is_masked
    assert ("<mask>" in str(masked)) is is_masked


@table(
    "path, parent, siblings, is_secret",
    {
        "whole resource": ((), PAIR, [], False),
        "command with a secret option": (("Command", 1), ["--password", "a"], None, True),
        "other command": (("Command", 1), ["--port", "80"], None, False),
        "value below a secret name": (("Options", "password", "Value"), None, None, True),
        "other field below it": (("Options", "password", "Type"), None, None, False),
        "new element beside a secret": (("Options", 1, "Value"), None, [PAIR], True),
    },
)
def test_path_into_a_pair(path: PropertyPath, parent: Any, siblings: Any, is_secret: bool) -> None:
    assert is_in_secret_pair(path, parent, siblings) is is_secret
