"""Conversion of method integrations and responses between API and template formats.

    API format: `{"httpMethod": "POST", "integrationResponses": {"200": {...}}}`
    Template format: `{"IntegrationHttpMethod": "POST", "IntegrationResponses": [{...}]}`

cdkd's capture normally has the API format. The readers return whichever format the baseline has.
"""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import map_leaves
from driftwarden.resources.spec.converters import capitalize_keys, rename_fields
from driftwarden.resources.spec.protocols import ResourceRead

_KEY_CASING: Final = capitalize_keys(
    "requestParameters", "requestTemplates", "responseModels", "responseParameters", "responseTemplates"
)
_METHOD: Final = rename_fields({"httpMethod": "integrationHttpMethod"})


def read_integration(context: ResourceRead) -> Any:
    """Return the integration in the baseline's format: API names if captured, else template names."""
    response = context.get("main.methodIntegration")
    if _baseline_uses_api_format(context, "Integration"):
        if response is ABSENT:
            return {}
        return response
    if response is ABSENT:
        return ABSENT
    return _to_template_format(response)


def read_method_responses(context: ResourceRead) -> Any:
    """Return the method responses in the baseline's format: a map by status code, or a template list."""
    response = context.get("main.methodResponses")
    if _baseline_uses_api_format(context, "MethodResponses"):
        if response is ABSENT:
            return {}
        return response
    if response is ABSENT:
        return ABSENT
    return _to_response_list(response)


def _baseline_uses_api_format(context: ResourceRead, name: str) -> bool:
    """Return whether the baseline has the property `name` in the API format, which is the default.

    Accepting drift can store a value in template format in the capture, so the shape of the value decides.
    """
    capture = context.record.cdkd_capture
    if capture is None:
        return name not in context.properties
    captured = capture.get(name)
    if isinstance(captured, dict):
        return not _is_template_format(captured)
    return not isinstance(captured, list)


def _is_template_format(integration: Mapping[str, Any]) -> bool:
    return any(name[:1].isupper() for name in integration)


def _to_response_list(by_status: Mapping[str, Any]) -> list[Any]:
    return [_KEY_CASING(by_status[status]) for status in sorted(by_status)]


def _restore_empty_text(leaf: Any) -> Any:
    """API Gateway returns an empty mapping template as null (aws-cli issue 1610)."""
    if leaf is None:
        return ""
    return leaf


def _to_template_format(response: Mapping[str, Any]) -> dict[str, Any]:
    response = map_leaves(response, _restore_empty_text)
    result: dict[str, Any] = _KEY_CASING(_METHOD(response))
    if "integrationResponses" in response:
        result["IntegrationResponses"] = _to_response_list(response["integrationResponses"])
    return result


def to_api_format(value: Mapping[str, Any]) -> dict[str, Any]:
    """Convert an integration in either format to API Gateway's format."""
    if not _is_template_format(value):
        return dict(value)
    result: dict[str, Any] = _METHOD.write(_KEY_CASING.write(value))
    if isinstance(result.get("integrationResponses"), list):
        result["integrationResponses"] = {
            str(response.get("statusCode")): response for response in result["integrationResponses"]
        }
    return result


def to_captured_integration(declared: Mapping[str, Any], captured: Any) -> Mapping[str, Any]:
    """Convert a declared integration to the format of the captured one."""
    if _is_template_format(captured or {}):
        return declared
    result = to_api_format(declared)
    if responses := result.get("integrationResponses"):
        result["integrationResponses"] = {
            code: _drop_empty_templates(response) for code, response in responses.items()
        }
    return result


def _drop_empty_templates(response: Mapping[str, Any]) -> Mapping[str, Any]:
    """An empty mapping template means passthrough, and can be read back as null."""
    if templates := response.get("responseTemplates"):
        return {**response, "responseTemplates": {name: text for name, text in templates.items() if text}}
    return response


def to_captured_responses(declared: Any, captured: Any) -> Any:
    """Convert declared method responses to the format of the captured ones."""
    if isinstance(captured, list) or not isinstance(declared, list):
        return declared
    return {str(response.get("StatusCode")): _KEY_CASING.write(response) for response in declared}
