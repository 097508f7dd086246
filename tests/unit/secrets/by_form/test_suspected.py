"""Values that are masked although nothing marks them as secret."""

import json
from typing import Any

import pytest

from driftwarden.secrets.by_form.credentials import mask_credentials
from driftwarden.secrets.by_form.suspected import mask_suspected_secrets
from driftwarden.secrets.output.declaration_hashes import mask_declaration
from tests.support.scanners import make_record

HEX = "7c1e9b40d2a85f36e0b4c7d91a3f5e28"
UUID = "5d0c7e1a-93b4-4f62-a8d7-1e6b2c9f0a34"
MIXED = "Zq8Tn3VxK7bRw2LmP9cY"


def mask(value: Any) -> Any:
    return mask_suspected_secrets(value, (), lambda _: "***")


@pytest.mark.parametrize(
    "key",
    [HEX, HEX.upper(), UUID, MIXED, f"key-{HEX}", f"{HEX}-us21", f"acme_live_{MIXED}",
     "k3x9q2m7v5b8n1c4z6w0r8t2", "JBSW7Y3DPEHPK3PXP5QR2MZT", "t9Qx/Lw2+Rk7VbN4mZp1Yc8HsD3fGj6A0uEi5oXq=",
     "Xk2_pQ9vLm7Tz-R4bWn8Yc", "vT7#qLx9!Rk2$mWz", 'q<7"Xv]9Lk`2R>mW',
     "h7#k2!x9q$m4v(b8z^n1c5w&t3r6"],
)  # fmt: skip
def test_random_key_is_masked_as_a_whole(key: str) -> None:
    assert mask({"HASH_SALT": key}) == {"HASH_SALT": "***"}


@pytest.mark.parametrize(
    "label",
    ["GIT_COMMIT", "GIT_SHA", "CodeSha256", "CachePolicyId", "ClientIDs", "app-version", "ThumbprintList",
     "CanonicalUser", "IMAGE_TAG", "KMS_KEY", "accounts.example.com:aud", "ResourceRecords"],
)  # fmt: skip
def test_value_with_the_label_of_an_id_stays_visible(label: str) -> None:
    for value in ({label: HEX}, {label: [UUID, HEX]}, {label: f"{UUID},{HEX}"}):
        assert mask(value) == value


@pytest.mark.parametrize("label", ["HASH_SALT", "ID_PEPPER", "PUBLIC_API_SALT", "S3_SIGNER", "GRID", "Value"])
def test_only_the_last_word_of_a_label_exempts_a_key(label: str) -> None:
    assert mask({label: HEX}) == {label: "***"}


@pytest.mark.parametrize(
    "text",
    [f"arn:aws:kms:eu-west-1:111122223333:key/{UUID}", f"{HEX}.zip", f"assets/{HEX}/index",
     f"https://{HEX}.example.com/docs", f"registry.example.com/shop:{HEX}", f"shop@sha256:{HEX}{HEX}",
     "Shop-WorkerRole4D7B8476-Jch6NsBZxbOc", "/aws/lambda/Shop-Fn0598BE1E-j93ctthsA8NT",
     "AROA3XK7Q2M5V4B6N2C7Z", "https://cognito-idp.eu-west-1.amazonaws.com/eu-west-1_Qx7KvRb2T",
     "subnet-0a1b2c3d4e5f60718", "Policy-Min-TLS-1-2-2019-07", "ELBSecurityPolicy-TLS13-1-2-2021-06",
     f"https://example.com/shop/commit/{HEX}", f"https://login.example.com/{UUID}/v2.0",
     "12345678901234567890123", f"ssh-ed25519 {MIXED}{MIXED} ann", "AmazonEC2ContainerRegistryReadOnly",
     f"-----BEGIN CERTIFICATE-----\n{MIXED}\n-----END CERTIFICATE-----", "^[A-Za-z0-9_]{3,16}$"],
)  # fmt: skip
def test_ordinary_text_stays_visible(text: str) -> None:
    assert mask({"Setting": text}) == {"Setting": text}


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        (f"Token {MIXED}", "Token ***"),
        (f"X-Auth:{HEX}", "X-Auth:***"),
        (f"https://example.com/in?id={UUID}&k={HEX}", f"https://example.com/in?id={UUID}&k=***"),
        (f"https://rpc.example.com/v3/{HEX}", "https://rpc.example.com/v3/***"),
        (f"Server=tcp://db;Sig={MIXED}", "Server=tcp://db;Sig=***"),
        ({"SALT": {"Fn::Sub": f"{HEX} ${{Stage}}"}}, {"SALT": {"Fn::Sub": "*** ${Stage}"}}),
        ({"CommitId": f"salt={HEX}"}, {"CommitId": "salt=***"}),
        (["--client-id", UUID, "--licence", HEX], ["--client-id", UUID, "--licence", "***"]),
        ([{"Name": "SALT", "Value": HEX}], [{"Name": "SALT", "Value": "***"}]),
        ([{"Key": "commit", "Value": HEX}], [{"Key": "commit", "Value": HEX}]),
        ({"Commit": {"Default": HEX}}, {"Commit": {"Default": HEX}}),
        (json.dumps({"id": UUID, "salt": HEX}), f'{{"id":"{UUID}","salt":"***"}}'),
        ({"Data": {"UserData": "ZWNobyBoaQ=="}}, {"Data": {"UserData": "***"}}),
        ({"HeaderName": "Referer", "HeaderValue": "maple"}, {"HeaderName": "Referer", "HeaderValue": "***"}),
    ],
)
def test_only_the_secret_part_of_a_value_is_masked(value: Any, expected: Any) -> None:
    assert mask(value) == expected


def test_flag_is_not_masked_for_its_name() -> None:
    variables = {"SKIP_AUTH": "true", "USE_TOKEN": "False", "API_TOKEN": "maple"}
    masked = mask_credentials(variables, ("Variables",), "", lambda _: "***")
    assert masked == variables | {"API_TOKEN": "***"}


def test_hashed_declaration_is_masked_as_in_stored_acceptances() -> None:
    record = make_record(
        "Lambda::Function", {"Environment": {"Variables": {"SKIP_AUTH": "true", "SALT": HEX}}}
    )
    assert mask_declaration(record, "Environment") == {"Variables": {"SKIP_AUTH": "***", "SALT": HEX}}
