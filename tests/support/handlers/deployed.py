"""Invoke the scanner and the fleet coordinator with their settings in the environment, as in a deployment."""

import json
import os
from typing import Any

import pytest
from pydantic.alias_generators import to_camel

import coordinate_fleet.handler
import scan_stack.handler
from driftwarden.fleet.discovery.definition import FleetDefinition
from driftwarden.fleet.settings import SETTINGS_ENV_VAR, ScannerSettings

_SETTING_KEYS = {to_camel(name) for name in ScannerSettings.model_fields}


class DeployedHandlers:
    """Sets `SCANNER_SETTINGS` before each invocation. `monkeypatch` restores the variable after the test.

    A test gives a setting in the event (`hasGate`), in the event's `connections`, or in the variable of
    its name (`HAS_GATE`), which takes precedence. The handler receives the event without the settings.

    Attributes:
        fleets: The settings of each fleet by name, as of its last step.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.fleets: dict[str, dict[str, Any]] = {}
        self._monkeypatch = monkeypatch

    def scan(self, event: Any, context: Any) -> dict[str, Any]:
        """Invoke the fleets' scanner if the request names a fleet, or else the scanner of its stack."""
        request = event if isinstance(event, dict) else {}
        if "Records" in request:
            request = json.loads(request["Records"][0]["body"])
        if request.get("fleet"):
            self._deploy(self.fleets)
        else:
            stack, region = str(request.get("stack")), str(request.get("region"))
            target = {"scanTarget": stack.partition("~")[0], "targetRegion": region}
            self._deploy({"": target | _get_settings(request)})
        return scan_stack.handler.handler(_omit_settings(event), context)

    def coordinate(self, event: dict[str, Any], context: Any) -> dict[str, Any]:
        """Invoke the coordinator with an SQS batch, or deploy the event's fleet and invoke one step."""
        if "Records" not in event:
            fleet = FleetDefinition.model_validate(event["fleet"])
            self.fleets[fleet.name] = {"revertSources": fleet.revert_kinds} | _get_settings(event)
        self._deploy(self.fleets)
        return coordinate_fleet.handler.handler(_omit_settings(event), context)

    def _deploy(self, tables: dict[str, dict[str, Any]]) -> None:
        variables = _read_variables()
        document = {name: settings | variables for name, settings in tables.items()}
        self._monkeypatch.setenv(SETTINGS_ENV_VAR, json.dumps(document))


def _get_settings(event: dict[str, Any]) -> dict[str, Any]:
    return {
        key: value for key, value in (event | event.get("connections", {})).items() if key in _SETTING_KEYS
    }


def _omit_settings(event: Any) -> Any:
    if not isinstance(event, dict):
        return event
    # A fleet's request identifies its stack by `source`.
    omitted = {"connections", *_SETTING_KEYS} - {"source"}
    return {key: value for key, value in event.items() if key not in omitted}


def _read_variables() -> dict[str, Any]:
    texts = {name: text for name in ScannerSettings.model_fields if (text := os.environ.get(name.upper()))}
    values = {name: json.loads(text) if text.startswith("[") else text for name, text in texts.items()}
    return ScannerSettings.model_validate(values).model_dump(mode="json", by_alias=True, exclude_unset=True)
