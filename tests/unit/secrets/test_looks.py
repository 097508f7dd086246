"""Pattern-based credential detection and its false positives."""

from __future__ import annotations

import base64
import gzip
import json
from typing import Any

import pytest

from driftwarden.secrets.credentials import veil_credentials
from driftwarden.secrets.looks import veil_text

X = "kanariA1kanari"


@pytest.mark.parametrize(
    ("text", "veiled"),
    [
        (f'export DB_PASSWORD="{X}"', 'export DB_PASSWORD="***"'),
        (f"DB_PASSWORD='{X} and more'", "DB_PASSWORD='***'"),
        (f"DB_PASSWORD={X},rest)x MODE=live", "DB_PASSWORD=*** MODE=live"),
        (f"mode=live,password={X},port=1", "mode=live,password=***,port=1"),
        (f"db.password = {X}", "db.password = ***"),
        (f'{{ $.token = "{X}" }}', '{ $.token = "***" }'),
        (f"Server=db;Password={X};Port=1", "Server=db;Password=***;Port=1"),
        (f"https://h/?a=1&api_key={X}&b=2", "https://h/?a=1&api_key=***&b=2"),
        (f"STRIPE_KEY={X}", "STRIPE_KEY=***"),
        (f"password := {X}", "password := ***"),
        (f"'password' => '{X}'", "'password' => '***'"),
        (f'x {{"password": "{X}", "n": 1}}', 'x {"password": "***", "n": 1}'),
        (f'x {{"password": "a\\"{X}"}}', 'x {"password": "***"}'),
        (f'x {{\\"password\\":\\"{X}\\",\\"n\\":1}}', 'x {\\"password\\":\\"***\\",\\"n\\":1}'),
        (f'"Body": "token={X}"', '"Body": "token=***"'),
        (f"AccountName=a;AccountKey={X}+/==;Suffix=b", "AccountName=a;AccountKey=***;Suffix=b"),
        (f"SharedAccessKeyName=root;SharedAccessKey={X}=", "SharedAccessKeyName=root;SharedAccessKey=***"),
        (f"https://a.blob.example/c?sv=1&sig={X}%2Fkanari", "https://a.blob.example/c?sv=1&sig=***"),
        (f"postgres://ann:{X}@h/db", "postgres://ann:***@h/db"),
        (f"postgres://ann:p@ss{X}/w@h:5432/db", "postgres://ann:***@h:5432/db"),
        (f"postgres://ann:/{X}@h", "postgres://ann:***@h"),
        (f"redis://:{X}@h:6379/0", "redis://:***@h:6379/0"),
        (f"amqp://u:{X}@h1,amqp://u:{X}@h2", "amqp://u:***@h1,amqp://u:***@h2"),
        (f"mongodb+srv://u:{X}@h1,h2/db?x=a@b", "mongodb+srv://u:***@h1,h2/db?x=a@b"),
        (f"curl -H 'Authorization: Bearer {X}' https://h", "curl -H 'Authorization: Bearer ***' https://h"),
        (f'"Authorization": "Basic {X}=="', '"Authorization": "***"'),
        (f"Cookie: session={X}; a=b", "Cookie: ***"),
        (f"use Bearer {X}{X} there", "use Bearer *** there"),
        (f"mysql --user=root --password {X} db", "mysql --user=root --password *** db"),
        (f"app --token='{X} y' --mode fast", "app --token='***' --mode fast"),
        (f"app --api-key {X}", "app --api-key ***"),
        (f"curl -u ann:{X} https://h", "curl -u ann:*** https://h"),
        (f"-----BEGIN RSA PRIVATE KEY-----\n{X}\n-----END RSA PRIVATE KEY-----", "***"),
        (f"glpat-{X}kanari12", "***"),
        (f"SG.{X}{X}.{X}{X}", "***"),
    ],
)  # fmt: skip
def test_credential_in_text_is_masked(text: str, veiled: str) -> None:
    assert veil_text(text) == veiled
    assert veil_text(veiled) == veiled, "masking must be idempotent"


@pytest.mark.parametrize(
    "text",
    [
        "arn:aws:secretsmanager:eu-west-1:123456789012:secret:prod/db-token-AbCdEf",
        "arn:aws:iam::123456789012:role/password-rotation",
        "123456789012.dkr.ecr.eu-west-1.amazonaws.com/app@sha256:"
        "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
        "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
        "6fa459ea-ee8a-3ca4-894e-db77e160355e", "sg-0123456789abcdef0", "subnet-token", "secret-bucket-name",
        "https://cognito-idp.eu-west-1.amazonaws.com/eu-west-1_AbCdEfGhI", "http://localhost:3000/@scope/package",
        "https://host:8443/a?mail=ann@example.com", "ssh://git@github.com:22/a", "ann@example.com",
        "PASSWORD=${DB_PASSWORD}", "password = event['password']", "password=$(cat /run/secret)",
        "TOKEN=$TOKEN",
        "PASSWORD_FILE=/run/secrets/db", "SECRET_NAME=prod/db", "SORT_KEY=createdAt", "MAX_TOKENS=4096",
        "DB_SECRET_ARN=arn:aws:secretsmanager:eu-west-1:123456789012:secret:db-AbCdEf", "password=***",
        "postgres://u:{{resolve:secretsmanager:prod/db:SecretString:password}}@h", "postgres://u:***@h",
        "password={{resolve:ssm-secure:/a:1}}", "postgres://u:${PASSWORD}@h", "password=*** (#1f3a)",
        "token.actions.githubusercontent.com:aud", "sts:GetFederationToken", "aws:TokenIssueTime",
        '{"token.actions.githubusercontent.com:sub": "repo:a/b:ref:refs/heads/main"}',
        '{"TokenValidityUnits": {"AccessToken": null}, "PasswordPolicy": {"MinimumLength": 8}}',
        '"x-api-key": "method.request.header.x-api-key"', "Bearer authentication is required here",
        "Basic authentication", "--password --verbose", "rate(1 day)", "-u ubuntu", "the password is wrong",
        "AccessToken: hours", "Secret: see the runbook", "xkcd1-AKIAIOSFODNN7", "task-sk-live",
    ],
)  # fmt: skip
def test_identifiers_and_references_are_unchanged(text: str) -> None:
    assert veil_text(text) == text
    assert veil_credentials(text, ("Description",), "AWS::SNS::Topic", lambda value: "***") == text


def shown(value: Any, *path: str) -> Any:
    return veil_credentials(value, path or ("Anything",), "AWS::Test::Thing", lambda value: "***")


YAML = f"db:\n  user: ann\n  password: {X}\nlist:\n  - token: '{X}'\nmode: live\n"


@pytest.mark.parametrize(
    ("value", "path"),
    [
        ({"Authorization": f"Bearer {X}"}, ()),
        ({"Headers": {"X-Api-Key": [X], "Cookie": X}}, ()),
        ([{"Name": "Authorization", "Value": X}], ("Whatever",)),
        ([{"Field": "DB_PASSWORD", "Value": X}], ()),
        ([{"Name": "STRIPE_KEY", "Value": X}], ("Options",)),
        ([{"OptionName": "DB_PASSWORD", "OptionValue": X}], ()),
        ([{"Namespace": "aws:x", "OptionName": "STRIPE_KEY", "Value": X}], ("OptionSettings",)),
        ([{"key": "API_TOKEN", "values": [X]}], ()),
        ([{"variable_name": "db_password", "variable_value": X}], ()),
        ({"DB_PASSWORD": {"Type": "String", "Value": X}}, ()),
        ({"Item": {"password": {"S": X}}}, ()),
        ({"STRIPE_KEY": X}, ("Parameters",)),
        (["mysql", "--password", X, "db"], ("Command",)),
        (["app", f"--password={X}"], ("Command",)),
        (["sh", "-c", f"app --token {X}"], ("EntryPoint",)),
        (["curl", "-u", f"ann:{X}"], ()),
        (["curl", "-H", f"Authorization: Bearer {X}"], ()),
        (["redis-server", "--requirepass", X], ()),
        (YAML, ()),
        (f"password: {X}", ()),
        (json.dumps({"config": YAML}), ()),
        (json.dumps({"a": json.dumps({"b": json.dumps({"Password": X})})}), ()),
        (json.dumps([{"Name": "API_TOKEN", "Value": X}]), ()),
        (f" \n{json.dumps({'headers': {'Authorization': X}})}", ()),
        (base64.b64encode(f"#!/bin/bash\nexport DB_PASSWORD={X}\n".encode()).decode(), ("UserData",)),
        (base64.encodebytes(f"{'echo a line' * 20}\nexport DB_PASSWORD={X}\n".encode()).decode(), ()),
        (base64.b64encode(gzip.compress(f"password={X}".encode(), mtime=0)).decode(), ("UserData",)),
        (base64.b64encode(base64.b64encode(f"password={X}".encode())).decode(), ()),
        (f"write_files:\n- content: {base64.b64encode(f'DB_PASSWORD={X}'.encode()).decode()}\n", ()),
        (base64.b64encode(YAML.encode()).decode(), ()),
    ],
)  # fmt: skip
def test_credential_in_structured_value_is_masked(value: Any, path: tuple[str, ...]) -> None:
    text = json.dumps(shown(value, *path))
    assert X not in text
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
        {"Text": "password: ${DB_PASSWORD}\ntoken: |\n  x\nsecret: !Ref Secret\n"},
    ],
)
def test_similar_non_secret_is_unchanged(value: Any) -> None:
    assert shown(value, "Properties") == value


@pytest.mark.parametrize(
    "text",
    ["a=" * 50_000, '"' * 50_000, 'password="' * 20_000, "://a:" * 20_000, "://a:b@" * 20_000, "@" * 50_000,
     "\\" * 50_000, "password='\\'" * 10_000, "A" * 100_000, "QUJD" * 25_000,
     "-----BEGIN PRIVATE KEY-----" * 3_000,
     "--password " * 10_000, "eyJ" * 30_000, "password: x\n" * 9_000, " " * 50_000 + "=", "{" * 50_000,
     "[" * 50_000,
     '{"a":' * 20_000, "Authorization: " * 9_000, "token" * 20_000, "&amp;" * 20_000, "://" + "?a=" * 30_000],
    ids=lambda text: text[:12],
)  # fmt: skip
def test_pathological_input_completes(text: str) -> None:
    shown(text)
    shown([text], "Command")
