"""Conversion of method integrations and responses between API and template formats."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.model import ABSENT
from driftwarden.resources.contexts import Reading
from driftwarden.resources.convert import capitalised, renamed

_SPELLING: Final = capitalised(
    "requestParameters", "requestTemplates", "responseModels", "responseParameters", "responseTemplates"
)
_METHOD: Final = renamed({"httpMethod": "integrationHttpMethod"})


def integration(reading: Reading) -> Any:
    """Return the integration in the baseline's format: API names if captured, else template names."""
    answer = reading.get("main.methodIntegration")
    if _captured(reading, "Integration"):
        return {} if answer is ABSENT else answer
    return ABSENT if answer is ABSENT else _as_declared(answer)


def method_responses(reading: Reading) -> Any:
    """Return the method responses in the baseline's format: a map by status code, or a template list."""
    answer = reading.get("main.methodResponses")
    if _captured(reading, "MethodResponses"):
        return {} if answer is ABSENT else answer
    return ABSENT if answer is ABSENT else _listed(answer)


def _captured(reading: Reading, name: str) -> bool:
    """Detect the baseline's format. After an accept, a captured value may be in template format."""
    observed = reading.record.observed
    if observed is None:
        return name not in reading.properties
    held = observed.get(name)
    return not (isinstance(held, list) or (isinstance(held, dict) and _is_declared(held)))


def _is_declared(integration: Mapping[str, Any]) -> bool:
    return any(name[:1].isupper() for name in integration)


def _listed(by_status: Mapping[str, Any]) -> list[Any]:
    return [_SPELLING(by_status[status]) for status in sorted(by_status)]


def _as_declared(answer: Mapping[str, Any]) -> dict[str, Any]:
    made: dict[str, Any] = _SPELLING(_METHOD(answer))
    if "integrationResponses" in answer:
        made["IntegrationResponses"] = _listed(answer["integrationResponses"])
    return made


def as_answered(value: Mapping[str, Any]) -> dict[str, Any]:
    """Convert an integration in either format to API Gateway's format."""
    if not _is_declared(value):
        return dict(value)
    made: dict[str, Any] = _METHOD.write(_SPELLING.write(value))
    if isinstance(made.get("integrationResponses"), list):
        made["integrationResponses"] = {str(r.get("statusCode")): r for r in made["integrationResponses"]}
    return made
