"""Replays a recording from the report of `make smoke`."""

import json
from typing import Any

import pytest
from botocore.client import BaseClient

from driftwarden.aws.clients import Clients
from scripts.smoke.recording import decode_object, encode, scan_stack
from scripts.smoke.redaction import ACCOUNT_PLACEHOLDER
from tests.support.cli.runner import use_fake_credentials


def replay_scan(recording: dict[str, Any]) -> dict[str, Any]:
    """Scan the resources in the recording's `results` with its responses, and return the new results."""
    responses = {
        _build_key(call["operation"], call["request"]): call["response"] for call in recording["calls"]
    }
    responses[_build_key("sts:GetCallerIdentity", {})] = {"Account": ACCOUNT_PLACEHOLDER}
    missing = []

    def respond(client: Any, operation: str, request: dict[str, Any]) -> Any:
        key = _build_key(f"{client.meta.service_model.service_name}:{operation}", encode(request))
        if key not in responses:
            missing.append(key)
        recorded = responses.get(key, {"Error": {"Code": "NotRecorded"}})
        response = json.loads(json.dumps(recorded), object_hook=decode_object)
        if "Error" in response:
            raise client.exceptions.from_code(response["Error"].get("Code"))(response, operation)
        return response

    with pytest.MonkeyPatch.context() as patch:
        use_fake_credentials(patch)
        patch.setattr(BaseClient, "_make_api_call", respond)
        results = scan_stack(Clients(region=recording["region"]), recording["stack"], recording["results"])
    assert not missing, f"Not recorded: {missing}. Remove the resources that need them from `results`."
    return results


def _build_key(operation: str, request: dict[str, Any]) -> str:
    return f"{operation} {json.dumps(request, sort_keys=True)}"
