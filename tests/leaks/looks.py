"""Canaries that are detectable only by pattern or as an encoded part of a known secret."""

from __future__ import annotations

import base64
import gzip
import html
import json
import re
import unicodedata
from typing import Any, Final

from tests.leaks.world import World

MARK: Final = "kanari"
FUNCTION: Final = "AWS::Lambda::Function"


def named(name: str) -> str:
    """Wrap a name in the canary marker on both ends, so that partial leaks are detected."""
    return f"{MARK}-{re.sub('[^A-Za-z0-9]+', '-', name)}-{MARK}"


ACCENTS: Final = f"{MARK} é ü <accents> {MARK}"
SLOT: Final = named("slot")
PARTS: Final = {
    "username": "svc-reader",
    "slot7": SLOT,
    "note": ACCENTS,
    "deep": {"list": [named("deep-member")]},
}
"""A JSON secret whose keys are not credential names."""

REF_PARTS: Final = "{{resolve:secretsmanager:prod/parts}}"


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def yaml(name: str) -> str:
    return f"db:\n  user: ann\n  password: {named(name)}\nmode: live\n"


BY_LOOK: Final[dict[str, Any]] = {
    "quoted assignment": f'export DB_PASSWORD="{named("quoted assignment")}" MODE=live',
    "URL with @ and /": f"postgres://ann:p@ss/{named('URL with @ and /')}@db:5432/x",
    "header in a text": f"curl -H 'Authorization: Bearer {named('header in a text')}' https://h",
    "header map": {"Authorization": named("header map"), "Accept": "*/*"},
    "header list": [{"Name": "Cookie", "Value": named("header list")}],
    "argument list": ["app", "--password", named("argument list"), "--mode", "fast"],
    "argument in a text": f"app --token {named('argument in a text')} --mode fast",
    "YAML": yaml("YAML"),
    "YAML in JSON": json.dumps({"config": yaml("YAML in JSON")}),
    "JSON in JSON": json.dumps({"a": json.dumps({"b": {"Password": named("JSON in JSON")}})}),
    "account key": f"AccountName=a;AccountKey={named('account key')}==;EndpointSuffix=b",
    "option list": [{"OptionName": "STRIPE_KEY", "OptionValue": named("option list")}],
    "typed value": {"DB_PASSWORD": {"Type": "String", "Value": named("typed value")}},
    "user data": encoded(f"#!/bin/sh\nexport DB_PASSWORD={named('user data')}\n"),
    "compressed user data": base64.b64encode(
        gzip.compress(f"password={named('compressed user data')}".encode(), mtime=0)
    ).decode(),
    "cloud-config": f"write_files:\n- content: {encoded(yaml('cloud-config'))}\n",
}
"""Values that the state does not mark as secret. Each contains the canary named after its key."""


def entities(text: str) -> str:
    return "".join(f"&#x{ord(char):X};" for char in text)


SPELLED: Final[dict[str, str]] = {
    "a member": f"it is {SLOT}",
    "a deep member": f"it is {named('deep-member')}",
    "written again": json.dumps(PARTS, sort_keys=True),
    "upper escapes": ACCENTS.replace("é", "\\u00E9").replace("ü", "\\u00FC"),
    "named entities": html.escape(ACCENTS).replace("é", "&eacute;").replace("ü", "&uuml;"),
    "numeric entities": entities(SLOT),
    "accents apart": unicodedata.normalize("NFD", ACCENTS),
    "compressed": base64.b64encode(gzip.compress(SLOT.encode(), mtime=0)).decode(),
}
"""Encoded parts of `PARTS`, detectable only after that secret is resolved."""


def plant_looks(world: World) -> None:
    world.secrets["prod/parts"] = json.dumps(PARTS)
    world.add("UsesParts", "AWS::SNS::Topic", {"DisplayName": REF_PARTS}, {"DisplayName": json.dumps(PARTS)})
    for number, (placement, value) in enumerate(BY_LOOK.items()):
        plain: Any = [] if isinstance(value, list) else "plain"
        world.add(
            f"Look{number}",
            "AWS::SNS::Topic",
            {"DisplayName": placement, "Thing": plain},
            {"DisplayName": f"not {placement}", "Thing": value},
        )
    for number, (placement, text) in enumerate(SPELLED.items()):
        world.add(
            f"Spelled{number}",
            "AWS::SNS::Topic",
            {"DisplayName": "a", "Tags": [{"Key": "a", "Value": "b"}]},
            {"DisplayName": f"{placement}: {text}", "Tags": [{"Key": text, "Value": "b"}]},
        )
    _joined(world)


def _joined(world: World) -> None:
    """Plant an old interpolated secret and an observed secret, and repeat both in other resources."""
    world.add(
        "Joined",
        FUNCTION,
        {"Environment": {"Variables": {"URL": f"db://u:{REF_PARTS}@h", "N": "1"}}},
        {"Environment": {"Variables": {"URL": f"db://u:{named('joined')}@h", "N": "2"}}},
    )
    world.add(
        "Captured",
        FUNCTION,
        {"Description": REF_PARTS, "Timeout": 3},
        {"Description": named("captured"), "Timeout": 4},
        observedProperties={"Description": named("captured"), "Timeout": 3},
    )
    for name in ("joined", "captured"):
        world.add(
            f"Again{name}",
            "AWS::SNS::Topic",
            {"DisplayName": "a"},
            {"DisplayName": f"is {named(name)} known"},
        )
