"""Redaction of JSON secret fields, interpolated secrets and encoded secrets."""

import base64
import gzip
import html
import json
import unicodedata
from collections.abc import Callable
from html.entities import codepoint2name
from typing import Any

import pytest

from driftwarden.secrets.by_value.parts import extract_interpolated_secrets, split_secret
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.secrets.output.collect import collect_recorded_credentials, register_live_secrets
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from tests.support.scanners import make_record
from tests.support.tables import table

Resolve = Callable[..., ResolvedBaseline]

SECRET = 'kanari é<"9f2>&ü/x'
REF = "{{resolve:secretsmanager:prod/db:SecretString:password}}"
USER_REF = "{{resolve:secretsmanager:prod/db:SecretString:username}}"


def build_redactor(*secrets: str) -> Redactor:
    redactor = Redactor()
    for secret in secrets:
        redactor.add(secret)
    return redactor


@pytest.mark.parametrize("name", ["password", "x", "slot7", "host", "note"])
def test_json_secret_fields_are_redacted(name: str) -> None:
    redactor = build_redactor(
        json.dumps({name: "kanari-member-1", "deep": [{"y": "kanari-member-2"}], "n": 9082734615})
    )
    assert redactor.redact_text("kanari-member-1 kanari-member-2 9082734615") == "*** *** ***"


def test_nested_json_string_fields_are_redacted() -> None:
    redactor = build_redactor(json.dumps({"config": json.dumps({"inner": "kanari-member-3"})}))
    assert redactor.redact_text("kanari-member-3") == "***"


@pytest.mark.parametrize(
    "serialize",
    [
        json.dumps,
        lambda document: json.dumps(document, separators=(",", ":")),
        lambda document: json.dumps(document, sort_keys=True),
        lambda document: json.dumps(json.dumps(document)),
    ],
)
def test_reserialized_json_secret_is_redacted(serialize: Callable[[Any], str]) -> None:
    document = {"user": "bob", "code": "admin"}
    text = serialize(document)
    redacted = build_redactor(json.dumps(document, indent=1)).redact_text(f"it is {text}")
    assert "admin" not in redacted


def test_deeply_nested_json_secret_does_not_raise() -> None:
    build_redactor("[" * 5000 + "]" * 5000, '{"a":' * 3000 + "1" + "}" * 3000)


def escape_upper_hex(text: str) -> str:
    return "".join(c if c.isascii() else f"\\u{ord(c):04X}" for c in text)


def escape_named_entities(text: str) -> str:
    return "".join(f"&{codepoint2name[ord(c)]};" if ord(c) in codepoint2name else c for c in text)


ENCODERS: dict[str, Callable[[str], str]] = {
    "upper case escapes": escape_upper_hex,
    "lower case escapes": lambda text: escape_upper_hex(text).replace("00E9", "00e9").replace("00FC", "00fc"),
    "escapes in JSON in JSON": lambda text: json.dumps(escape_upper_hex(text))[1:-1],
    "named entities": escape_named_entities,
    "decimal entities": lambda text: "".join(f"&#{ord(c)};" for c in text),
    "hexadecimal entities": lambda text: "".join(f"&#x{ord(c):X};" for c in text),
    "a mixture": lambda text: escape_named_entities(text[:8]) + escape_upper_hex(text[8:]),
    "percent signs everywhere": lambda text: "".join(f"%{byte:02x}" for byte in text.encode()),
    "entities of escapes": lambda text: html.escape(json.dumps(text)[1:-1]),
    "composed": lambda text: unicodedata.normalize("NFC", text),
    "decomposed": lambda text: unicodedata.normalize("NFD", text),
    "decomposed in JSON": lambda text: json.dumps(unicodedata.normalize("NFD", text)),
    "decomposed in Base64": lambda text: base64.b64encode(
        unicodedata.normalize("NFD", text).encode()
    ).decode(),
    "lines of Base64": lambda text: base64.encodebytes(b"#!/bin/sh\n" * 9 + text.encode()).decode(),
    "compressed": lambda text: base64.b64encode(gzip.compress(text.encode(), mtime=0)).decode(),
}


@pytest.mark.parametrize("encoding", ENCODERS)
def test_encoded_secret_is_redacted(encoding: str) -> None:
    encoded = ENCODERS[encoding](SECRET)
    redacted = build_redactor(SECRET).redact_text(f"before {encoded} after")
    assert redacted.replace('"', "").split() == ["before", "***", "after"]


def test_surrounding_escapes_are_preserved() -> None:
    assert build_redactor("kanari-9f2-x").redact_text('a &lt;b&gt; \\"kanari-9f2-x\\" &amp; c%20d') == (
        'a &lt;b&gt; \\"***\\" &amp; c%20d'
    )


@pytest.mark.parametrize(
    ("recorded", "other", "parts"),
    [
        (f"postgres://u:{REF}@h", "postgres://u:old-p@ss/w@h", ["old-p@ss/w"]),
        (f"{REF}-suffix", "old-suffix", ["old"]),
        (f"{{{{resolve:ssm:/a}}}}:{REF}", "one:two", ["one", "two"]),
        (f"x{REF}{REF}y", "xonetwoy", ["onetwo"]),
        (f"postgres://{USER_REF}:{REF}@h", "postgres://bob:old@h", ["old"]),
        (f"a={REF};b={REF};", "a=one;b=two;", ["one", "two"]),
        (f'{{"p": "v-{REF}"}}', '{"p":"v-old","q":1}', ["old"]),
        ({"a": [f"p={REF}", "x"]}, {"a": ["x", "p=old"]}, ["old"]),
        ({"E": [{"Name": "n", "Value": f"p={REF}"}]}, {"E": [{"Name": "n", "Value": "p=old"}]}, ["old"]),
        (f"postgres://u:{REF}@h", "mysql://u:old@h", []),
        (f"aXa{REF}a", "aXa", []),
        (f"p={REF}", "p=***", []),
        (REF, "whole", []),
        ("plain", "plain", []),
    ],
)
def test_interpolated_secrets_are_extracted(recorded: Any, other: Any, parts: list[str]) -> None:
    assert list(extract_interpolated_secrets(recorded, other)) == parts


def test_old_interpolated_secret_is_redacted_elsewhere(resolve_with: Resolve) -> None:
    record = make_record("Test::Thing", {"URL": f"postgres://u:{REF}@h", "Note": "x"})
    baseline = resolve_with(record, **{"prod/db": "unused"})
    register_live_secrets({"URL": "postgres://u:kanari-old-7c1@h", "Note": "x"}, record, baseline)
    assert baseline.redactor.redact_text("it was kanari-old-7c1") == "it was ***"


@pytest.mark.parametrize(
    ("template", "captured"),
    [
        ({"Description": REF}, {"Description": "kanari-captured-1"}),
        ({"Description": "***"}, {"Description": "kanari-captured-1"}),
        ({"URL": f"db://u:{REF}@h"}, {"URL": "db://u:kanari-captured-1@h"}),
        ({"Tags": [{"Key": "k", "Value": REF}]}, {"Tags": [{"Key": "k", "Value": "kanari-captured-1"}]}),
    ],
)
@pytest.mark.parametrize("state_field", ["observed", "attributes"])
def test_captured_value_at_reference_path_is_collected(
    state_field: str, template: Any, captured: Any
) -> None:
    assert "kanari-captured-1" in collect_recorded_credentials(
        make_record("Test::Thing", template, **{state_field: captured})
    )


def test_captured_username_is_not_collected() -> None:
    record = make_record(
        "Test::Thing", {"MasterUsername": USER_REF}, {"MasterUsername": "svc-orders-reader-81"}
    )
    assert collect_recorded_credentials(record) == []


def test_unreferenced_json_secret_fields_are_redacted() -> None:
    redactor = Redactor()
    redactor.add(json.dumps({"password": "kanari-pw-9f2", "apiToken": "kanari-other-9f3"}), "")
    assert redactor.redact_text("kanari-other-9f3") == "***"


def test_secret_map_key_is_redacted() -> None:
    redactor = build_redactor("kanari-key-9f2")
    assert redactor.redact({"kanari-key-9f2": 1}) == {"***": 1}
    assert redactor.redact_path(("Tags", "kanari-key-9f2", "Value")) == ("Tags", "***", "Value")


URL = f"db://{REF}@host"


@table(
    "recorded, live, parts",
    {
        "number became a text": (5, "db://a@host", []),
        "list became a number": ([URL], 5, []),
        "number became a list": (5, ["db://a@host"], []),
        "element with another name": ([{"Name": "a", "Url": URL}], [{"Name": "b", "Url": "db://a@host"}], []),
        "malformed name": ([{"Name": "a", "Url": URL}], [{"Name": []}], []),
        "long live list": ([URL], ["db://a@host", *["db://b@host"] * 40], ["a"]),
        "long recorded list": ([URL] * 40, ["db://a@host"], ["a"]),
        "user name joined with a password": (f"db://{USER_REF}{REF}", "db://annblue", ["annblue"]),
        "unresolved": (URL, URL, []),
        "empty": (URL, "db://@host", []),
        "another start": (URL, "pg://a@host", []),
        "another end": (URL, "db://a@other", []),
        "shorter than the end": (f"{REF}@host", "abcd", []),
        "missing separator": (f"{REF}:{REF}", "abc", []),
    },
)
def test_interpolated_parts(recorded: Any, live: Any, parts: list[str]) -> None:
    assert list(extract_interpolated_secrets(recorded, live)) == parts


@table(
    "document, count",
    {
        "null and booleans are no parts": ([None, True], 2),
        "long document is not serialized again": (["a" * 9000, "b"], 3),
        "too many fields": (list(range(3000)), 2000),
    },
)
def test_number_of_parts(document: list[Any], count: int) -> None:
    assert len(split_secret(json.dumps(document), "")) == count
