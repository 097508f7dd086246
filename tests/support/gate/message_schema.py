"""Checks each message that a test of the gate builds against the published JSON Schema."""

import json
from collections.abc import Iterator
from functools import cache
from importlib.resources import files
from typing import Any

import pytest
from jsonschema import Draft202012Validator

from driftwarden.gate.messages import notification

_FORMS = {
    "approvalRequested": "ApprovalMessage",
    "approvalReminder": "ApprovalMessage",
    "waitingForLock": "WaitingMessage",
    "callRefused": "RefusedCallMessage",
}


@cache
def _load_validator(form: str) -> Draft202012Validator:
    """Select the form, so that an error names the field instead of listing every form."""
    schema = json.loads(files("driftwarden.gate.messages").joinpath("message.schema.json").read_text("utf-8"))
    reference = {"$ref": f"#/$defs/{form}"}
    assert reference in schema["anyOf"]
    return Draft202012Validator({"$defs": schema["$defs"], **reference})


@pytest.fixture(autouse=True)
def check_message_schema(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """If this fails, add the field to `gate/messages/model.py`, and run `make schemas ARGS=json_schemas`."""
    build = notification._build_notification
    latest: dict[tuple[str, str], str] = {}

    def record(payload: dict[str, Any], *arguments: Any) -> Any:
        message = build(payload, *arguments)
        latest[payload["kind"], payload["stack"]] = message.json  # A builder tries many sizes.
        return message

    monkeypatch.setattr(notification, "_build_notification", record)
    yield
    for (kind, _), text in latest.items():
        errors = _load_validator(_FORMS.get(kind, "OutcomeMessage")).iter_errors(json.loads(text))
        assert [f"{error.json_path}: {error.message[:200]}" for error in errors] == []
