"""Canaries that are detectable only by pattern or as an encoded part of a known secret."""

import base64
import gzip
import html
import json
import re
import unicodedata
from typing import Any, Final

from tests.support.leaks.harness import LeakHarness

CANARY_MARKER: Final = "kanari"
FUNCTION: Final = "AWS::Lambda::Function"


def format_canary(name: str) -> str:
    """Wrap a name in the canary marker on both ends, so that partial leaks are detected."""
    return f"{CANARY_MARKER}-{re.sub('[^A-Za-z0-9]+', '-', name)}-{CANARY_MARKER}"


ACCENTS: Final = f"{CANARY_MARKER} é ü <accents> {CANARY_MARKER}"
SLOT: Final = format_canary("slot")
PARTS: Final = {
    "username": "svc-reader",
    "slot7": SLOT,
    "note": ACCENTS,
    "deep": {"list": [format_canary("deep-member")]},
}
"""A JSON secret whose keys are not credential names."""

REF_PARTS: Final = "{{resolve:secretsmanager:prod/parts}}"


def encode_base64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def build_yaml(name: str) -> str:
    return f"db:\n  user: ann\n  password: {format_canary(name)}\nmode: live\n"


PATTERN_CASES: Final[dict[str, Any]] = {
    "quoted assignment": f'export DB_PASSWORD="{format_canary("quoted assignment")}" MODE=live',
    "URL with @ and /": f"postgres://ann:p@ss/{format_canary('URL with @ and /')}@db:5432/x",
    "header in a text": f"curl -H 'Authorization: Bearer {format_canary('header in a text')}' https://h",
    "header map": {"Authorization": format_canary("header map"), "Accept": "*/*"},
    "header list": [{"Name": "Cookie", "Value": format_canary("header list")}],
    "argument list": ["app", "--password", format_canary("argument list"), "--mode", "fast"],
    "argument in a text": f"app --token {format_canary('argument in a text')} --mode fast",
    "YAML": build_yaml("YAML"),
    "YAML in JSON": json.dumps({"config": build_yaml("YAML in JSON")}),
    "JSON in JSON": json.dumps({"a": json.dumps({"b": {"Password": format_canary("JSON in JSON")}})}),
    "account key": f"AccountName=a;AccountKey={format_canary('account key')}==;EndpointSuffix=b",
    "option list": [{"OptionName": "STRIPE_KEY", "OptionValue": format_canary("option list")}],
    "typed value": {"DB_PASSWORD": {"Type": "String", "Value": format_canary("typed value")}},
    "user data": encode_base64(f"#!/bin/sh\nexport DB_PASSWORD={format_canary('user data')}\n"),
    "compressed user data": base64.b64encode(
        gzip.compress(f"password={format_canary('compressed user data')}".encode(), mtime=0)
    ).decode(),
    "cloud-config": f"write_files:\n- content: {encode_base64(build_yaml('cloud-config'))}\n",
}
"""Values that the state does not mark as secret. Each contains the canary named after its key."""


def encode_entities(text: str) -> str:
    return "".join(f"&#x{ord(char):X};" for char in text)


ENCODED_PARTS: Final[dict[str, str]] = {
    "a member": f"it is {SLOT}",
    "a deep member": f"it is {format_canary('deep-member')}",
    "written again": json.dumps(PARTS, sort_keys=True),
    "upper escapes": ACCENTS.replace("é", "\\u00E9").replace("ü", "\\u00FC"),
    "named entities": html.escape(ACCENTS).replace("é", "&eacute;").replace("ü", "&uuml;"),
    "numeric entities": encode_entities(SLOT),
    "accents apart": unicodedata.normalize("NFD", ACCENTS),
    "compressed": base64.b64encode(gzip.compress(SLOT.encode(), mtime=0)).decode(),
}
"""Encoded parts of `PARTS`, detectable only after that secret is resolved."""


def plant_pattern_canaries(harness: LeakHarness) -> None:
    harness.secrets["prod/parts"] = json.dumps(PARTS)
    harness.add(
        "UsesParts", "AWS::SNS::Topic", {"DisplayName": REF_PARTS}, {"DisplayName": json.dumps(PARTS)}
    )
    for number, (placement, value) in enumerate(PATTERN_CASES.items()):
        plain: Any = [] if isinstance(value, list) else "plain"
        harness.add(
            f"Look{number}",
            "AWS::SNS::Topic",
            {"DisplayName": placement, "Thing": plain},
            {"DisplayName": f"not {placement}", "Thing": value},
        )
    for number, (placement, text) in enumerate(ENCODED_PARTS.items()):
        harness.add(
            f"Spelled{number}",
            "AWS::SNS::Topic",
            {"DisplayName": "a", "Tags": [{"Key": "a", "Value": "b"}]},
            {"DisplayName": f"{placement}: {text}", "Tags": [{"Key": text, "Value": "b"}]},
        )
    _plant_interpolated(harness)


def _plant_interpolated(harness: LeakHarness) -> None:
    """Plant an old interpolated secret and an observed secret, and repeat both in other resources."""
    harness.add(
        "Joined",
        FUNCTION,
        {"Environment": {"Variables": {"URL": f"db://u:{REF_PARTS}@h", "N": "1"}}},
        {"Environment": {"Variables": {"URL": f"db://u:{format_canary('joined')}@h", "N": "2"}}},
    )
    harness.add(
        "Captured",
        FUNCTION,
        {"Description": REF_PARTS, "Timeout": 3},
        {"Description": format_canary("captured"), "Timeout": 4},
        observedProperties={"Description": format_canary("captured"), "Timeout": 3},
    )
    for name in ("joined", "captured"):
        harness.add(
            f"Again{name}",
            "AWS::SNS::Topic",
            {"DisplayName": "a"},
            {"DisplayName": f"is {format_canary(name)} known"},
        )
