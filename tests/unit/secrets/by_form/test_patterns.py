"""Pattern-based credential detection and its false positives."""

import base64
import gzip
import json
from typing import Any

import pytest

from driftwarden.secrets.by_form.credentials import mask_credentials
from driftwarden.secrets.by_form.patterns import (
    find_credential_spans,
    find_yaml_credential_spans,
    mask_text_credentials,
)
from tests.support.tables import table

CANARY = "kanariA1kanari"


@pytest.mark.parametrize(
    ("text", "masked"),
    [
        (f'export DB_PASSWORD="{CANARY}"', 'export DB_PASSWORD="***"'),
        (f"DB_PASSWORD='{CANARY} and more'", "DB_PASSWORD='***'"),
        (f"DB_PASSWORD={CANARY},rest)x MODE=live", "DB_PASSWORD=*** MODE=live"),
        (f"mode=live,password={CANARY},port=1", "mode=live,password=***,port=1"),
        (f"db.password = {CANARY}", "db.password = ***"),
        (f'{{ $.token = "{CANARY}" }}', '{ $.token = "***" }'),
        (f"Server=db;Password={CANARY};Port=1", "Server=db;Password=***;Port=1"),
        (f"https://h/?a=1&api_key={CANARY}&b=2", "https://h/?a=1&api_key=***&b=2"),
        (f"STRIPE_KEY={CANARY}", "STRIPE_KEY=***"),
        (f"password := {CANARY}", "password := ***"),
        (f"'password' => '{CANARY}'", "'password' => '***'"),
        (f'x {{"password": "{CANARY}", "n": 1}}', 'x {"password": "***", "n": 1}'),
        (f'x {{"password": "a\\"{CANARY}"}}', 'x {"password": "***"}'),
        (f'x {{\\"password\\":\\"{CANARY}\\",\\"n\\":1}}', 'x {\\"password\\":\\"***\\",\\"n\\":1}'),
        (f'"Body": "token={CANARY}"', '"Body": "token=***"'),
        (f"AccountName=a;AccountKey={CANARY}+/==;Suffix=b", "AccountName=a;AccountKey=***;Suffix=b"),
        (
            f"SharedAccessKeyName=root;SharedAccessKey={CANARY}=",
            "SharedAccessKeyName=root;SharedAccessKey=***",
        ),
        (f"https://a.blob.example/c?sv=1&sig={CANARY}%2Fkanari", "https://a.blob.example/c?sv=1&sig=***"),
        (f"postgres://ann:{CANARY}@h/db", "postgres://ann:***@h/db"),
        (f"postgres://ann:p@ss{CANARY}/w@h:5432/db", "postgres://ann:***@h:5432/db"),
        (f"postgres://ann:/{CANARY}@h", "postgres://ann:***@h"),
        (f"redis://:{CANARY}@h:6379/0", "redis://:***@h:6379/0"),
        (f"amqp://u:{CANARY}@h1,amqp://u:{CANARY}@h2", "amqp://u:***@h1,amqp://u:***@h2"),
        (f"mongodb+srv://u:{CANARY}@h1,h2/db?x=a@b", "mongodb+srv://u:***@h1,h2/db?x=a@b"),
        (
            f"curl -H 'Authorization: Bearer {CANARY}' https://h",
            "curl -H 'Authorization: Bearer ***' https://h",
        ),
        (f'"Authorization": "Basic {CANARY}=="', '"Authorization": "***"'),
        (f"Cookie: session={CANARY}; a=b", "Cookie: ***"),
        (f"use Bearer {CANARY}{CANARY} there", "use Bearer *** there"),
        (f"mysql --user=root --password {CANARY} db", "mysql --user=root --password *** db"),
        (f"app --token='{CANARY} y' --mode fast", "app --token='***' --mode fast"),
        (f"app --api-key {CANARY}", "app --api-key ***"),
        (f"curl -u ann:{CANARY} https://h", "curl -u ann:*** https://h"),
        (f"-----BEGIN RSA PRIVATE KEY-----\n{CANARY}\n-----END RSA PRIVATE KEY-----", "***"),
        (f"glpat-{CANARY}kanari12", "***"),
        (f"SG.{CANARY}{CANARY}.{CANARY}{CANARY}", "***"),
    ],
)
def test_credential_in_text_is_masked(text: str, masked: str) -> None:
    assert mask_text_credentials(text) == masked
    assert mask_text_credentials(masked) == masked, "masking must be idempotent"


@pytest.mark.parametrize(
    "text",
    [
        "arn:aws:secretsmanager:eu-west-1:123456789012:secret:prod/db-token-AbCdEf",
        "arn:aws:iam::123456789012:role/password-rotation",
        "123456789012.dkr.ecr.eu-west-1.amazonaws.com/app@sha256:"
        "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
        "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
        "6fa459ea-ee8a-3ca4-894e-db77e160355e",
        "sg-0123456789abcdef0",
        "subnet-token",
        "secret-bucket-name",
        "https://cognito-idp.eu-west-1.amazonaws.com/eu-west-1_AbCdEfGhI",
        "http://localhost:3000/@scope/package",
        "https://host:8443/a?mail=ann@example.com",
        "ssh://git@github.com:22/a",
        "ann@example.com",
        "PASSWORD=${DB_PASSWORD}",
        "password = event['password']",
        "password=$(cat /run/secret)",
        "TOKEN=$TOKEN",
        "PASSWORD_FILE=/run/secrets/db",
        "SECRET_NAME=prod/db",
        "SORT_KEY=createdAt",
        "MAX_TOKENS=4096",
        "DB_SECRET_ARN=arn:aws:secretsmanager:eu-west-1:123456789012:secret:db-AbCdEf",
        "password=***",
        "postgres://u:{{resolve:secretsmanager:prod/db:SecretString:password}}@h",
        "postgres://u:***@h",
        "password={{resolve:ssm-secure:/a:1}}",
        "postgres://u:${PASSWORD}@h",
        "password=*** (#1f3a)",
        "token.actions.githubusercontent.com:aud",
        "sts:GetFederationToken",
        "aws:TokenIssueTime",
        '{"token.actions.githubusercontent.com:sub": "repo:a/b:ref:refs/heads/main"}',
        '{"TokenValidityUnits": {"AccessToken": null}, "PasswordPolicy": {"MinimumLength": 8}}',
        '"x-api-key": "method.request.header.x-api-key"',
        "Bearer authentication is required here",
        "Basic authentication",
        "--password --verbose",
        "rate(1 day)",
        "-u ubuntu",
        "the password is wrong",
        "AccessToken: hours",
        "Secret: see the runbook",
        "xkcd1-AKIAIOSFODNN7",
        "task-sk-live",
    ],
)
def test_identifiers_and_references_are_unchanged(text: str) -> None:
    assert mask_text_credentials(text) == text
    assert mask_credentials(text, ("Description",), "AWS::SNS::Topic", lambda value: "***") == text


def mask_value(value: Any, *path: str) -> Any:
    return mask_credentials(value, path or ("Anything",), "AWS::Test::Thing", lambda value: "***")


YAML = f"db:\n  user: ann\n  password: {CANARY}\nlist:\n  - token: '{CANARY}'\nmode: live\n"


@pytest.mark.parametrize(
    ("value", "path"),
    [
        ({"Authorization": f"Bearer {CANARY}"}, ()),
        ({"Headers": {"X-Api-Key": [CANARY], "Cookie": CANARY}}, ()),
        ([{"Name": "Authorization", "Value": CANARY}], ("Whatever",)),
        ([{"Field": "DB_PASSWORD", "Value": CANARY}], ()),
        ([{"Name": "STRIPE_KEY", "Value": CANARY}], ("Options",)),
        ([{"OptionName": "DB_PASSWORD", "OptionValue": CANARY}], ()),
        ([{"Namespace": "aws:x", "OptionName": "STRIPE_KEY", "Value": CANARY}], ("OptionSettings",)),
        ([{"key": "API_TOKEN", "values": [CANARY]}], ()),
        ([{"variable_name": "db_password", "variable_value": CANARY}], ()),
        ({"DB_PASSWORD": {"Type": "String", "Value": CANARY}}, ()),
        ({"Item": {"password": {"S": CANARY}}}, ()),
        ({"STRIPE_KEY": CANARY}, ("Parameters",)),
        (["mysql", "--password", CANARY, "db"], ("Command",)),
        (["app", f"--password={CANARY}"], ("Command",)),
        (["sh", "-c", f"app --token {CANARY}"], ("EntryPoint",)),
        (["curl", "-u", f"ann:{CANARY}"], ()),
        (["curl", "-H", f"Authorization: Bearer {CANARY}"], ()),
        (["redis-server", "--requirepass", CANARY], ()),
        (YAML, ()),
        (f"password: {CANARY}", ()),
        (json.dumps({"config": YAML}), ()),
        (json.dumps({"a": json.dumps({"b": json.dumps({"Password": CANARY})})}), ()),
        (json.dumps([{"Name": "API_TOKEN", "Value": CANARY}]), ()),
        (f" \n{json.dumps({'headers': {'Authorization': CANARY}})}", ()),
        (base64.b64encode(f"#!/bin/bash\nexport DB_PASSWORD={CANARY}\n".encode()).decode(), ("UserData",)),
        (base64.encodebytes(f"{'echo a line' * 20}\nexport DB_PASSWORD={CANARY}\n".encode()).decode(), ()),
        (base64.b64encode(gzip.compress(f"password={CANARY}".encode(), mtime=0)).decode(), ("UserData",)),
        (base64.b64encode(base64.b64encode(f"password={CANARY}".encode())).decode(), ()),
        (f"write_files:\n- content: {base64.b64encode(f'DB_PASSWORD={CANARY}'.encode()).decode()}\n", ()),
        (base64.b64encode(YAML.encode()).decode(), ()),
    ],
)
def test_credential_in_structured_value_is_masked(value: Any, path: tuple[str, ...]) -> None:
    text = json.dumps(mask_value(value, *path))
    assert CANARY not in text
    assert "***" in text


@pytest.mark.parametrize(
    "value",
    [
        {"integration.request.header.Authorization": "method.request.header.Authorization"},
        {"Environment": {"ImagePullCredentialsType": "CODEBUILD"}},
        {"Environment": {"Variables": {"SECRET_NAME": "prod/db", "TOKEN_TTL": "60", "PARTITION_KEY": "pk"}}},
        {"InferenceConfig": {"MaxTokens": 95}},
        {"ClientToken": "FsApCFF9572D"},
        {"KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}]},
        {"Command": ["app", "--token-file", "/run/token", "--user", "1000", "-p", "80:80"]},
        {"Command": ["app", "--password", "--verbose"]},
        {"Tags": [{"Key": "Name", "Value": "token-service"}]},
        {"Description": base64.b64encode(b"just a text without anything in it").decode()},
        {"ImageUri": "a/b@sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"},
        {"Text": "mode: live\nname: token-service\nkey: value\n"},
        {"Text": "password: ${DB_PASSWORD}\ntoken: |\n  ${TOKEN}\nsecret: !Ref Secret\n"},
    ],
)
def test_similar_non_secret_is_unchanged(value: Any) -> None:
    assert mask_value(value, "Properties") == value


@pytest.mark.slow
@pytest.mark.parametrize(
    "text",
    [
        "a=" * 50_000,
        '"' * 50_000,
        'password="' * 20_000,
        "://a:" * 20_000,
        "://a:b@" * 20_000,
        "@" * 50_000,
        "\\" * 50_000,
        "password='\\'" * 10_000,
        "A" * 100_000,
        "QUJD" * 25_000,
        "-----BEGIN PRIVATE KEY-----" * 3_000,
        "--password " * 10_000,
        "eyJ" * 30_000,
        "password: x\n" * 9_000,
        " " * 50_000 + "=",
        "{" * 50_000,
        "[" * 50_000,
        '{"a":' * 20_000,
        "Authorization: " * 9_000,
        "token" * 20_000,
        "&amp;" * 20_000,
        "://" + "?a=" * 30_000,
    ],
    ids=lambda text: text[:12],
)
def test_pathological_input_completes(text: str) -> None:
    mask_value(text)
    mask_value([text], "Command")


@pytest.mark.parametrize(
    ("text", "masked"),
    [
        ('add `secrets = ["arn:aws:secretsmanager:eu-west-1:111122223333:secret:Db-a1b2c3"]`', None),
        ('add `secrets = ["<secret ARN>"]` or `secret_kms_key_arns = ["<key ARN>"]`', None),
        ('passwords = ["quince9lantern", "other7lantern"]', 'passwords = ["***", "***"]'),
    ],
)
def test_list_keeps_its_syntax_and_loses_only_credentials(text: str, masked: str | None) -> None:
    assert mask_text_credentials(text) == (masked or text)


VENDOR_TOKEN = "ghp_" + "a1" * 12


@table(
    "text, is_found",
    {
        "token after a space": (f"use {VENDOR_TOKEN}", True),
        "token prefix inside a word": (f"x{VENDOR_TOKEN}", False),
        "token prefix after an underscore": (f"x_{VENDOR_TOKEN}", False),
        "JSON Web Token": ("eyJaaaaaaaa.eyJbbbbbbbb.cccc", True),
        "variable as a user's password": ("curl -u ann:$VALUE", False),
        "basic authentication": ("Basic YW5uOmJsdWUtaGFyYm9y", True),
        "long word after Basic": ("Basic internationalization", False),
        "variable in a header": ("Authorization: ${VALUE}", False),
        "call": ("password = load(1)", False),
        "quoted text like a call": ('password = "load(1)"', True),
        "shell value like a call": ("password=load(1)", True),
        "reference with a suffix": ("password={{resolve:ssm:a}}-b", False),
        "masked URL": ("db://ann:***@host", False),
    },
)
def test_context_decides_what_is_a_credential(text: str, is_found: bool) -> None:
    assert bool(find_credential_spans(text)) is is_found


@table(
    "text, is_found",
    {
        "only a word": ("secret: hours", False),
        "only a value": ("secret: a1", True),
        "word in a document": ("a: b\nsecret: hours", True),
    },
)
def test_yaml_line(text: str, is_found: bool) -> None:
    assert bool(find_yaml_credential_spans(text)) is is_found
