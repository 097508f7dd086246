"""Merge two variants of a CloudFormation template under a condition.

The constructs decide at synthesis what to create. Merging their results turns that into a decision at
deployment, so that no construct has to handle a parameter.
"""

from __future__ import annotations

from typing import Any, Final

_NO_VALUE: Final = {"Ref": "AWS::NoValue"}
_CONDITIONAL_KEYS: Final = {"Resources": "Properties", "Outputs": "Value"}
"""The part of each entry in which CloudFormation allows `Fn::If`."""


def merge_templates(enabled: dict[str, Any], disabled: dict[str, Any], condition: str) -> dict[str, Any]:
    """Return a template that deploys `enabled` if the condition is true, and `disabled` otherwise.

    The caller must add the condition.

    Raises:
        ValueError: The templates differ in a way that a condition cannot express, such as in `DependsOn`.
    """
    merged = dict(enabled)
    for section, key in _CONDITIONAL_KEYS.items():
        if unmatched := disabled[section].keys() - enabled[section].keys():
            raise ValueError(f"{', '.join(sorted(unmatched))} exist only if {condition} is false")
        merged[section] = {
            name: _merge_entry(name, entry, disabled[section].get(name), key, condition)
            for name, entry in enabled[section].items()
        }
    return merged


def _merge_entry(
    name: str, enabled: dict[str, Any], disabled: dict[str, Any] | None, key: str, condition: str
) -> dict[str, Any]:
    if disabled is None and "Condition" not in enabled:
        return enabled | {"Condition": condition}

    # Everything except the conditional part and the metadata must be equal.
    ignored = {key: None, "Metadata": None}
    if disabled is None or enabled | ignored != disabled | ignored:
        raise ValueError(f"{name} depends on {condition} outside its {key}")
    return enabled | {key: _merge_value(enabled.get(key, {}), disabled.get(key, {}), condition)}


def _merge_value(enabled: Any, disabled: Any, condition: str) -> Any:
    if enabled == disabled:
        return enabled
    if _is_object(enabled) and _is_object(disabled):
        return {
            key: _merge_value(enabled.get(key, _NO_VALUE), disabled.get(key, _NO_VALUE), condition)
            for key in enabled | disabled
        }
    if _only_adds_references(enabled, disabled):
        # The value stays a list, such as the roles of a policy, so that tools can still inspect it.
        merged = []
        for item in enabled:
            if item in disabled:
                merged.append(item)
            else:
                merged.append(_merge_value(item, _NO_VALUE, condition))
        return merged
    return {"Fn::If": [condition, enabled, disabled]}


def _only_adds_references(enabled: Any, disabled: Any) -> bool:
    """Return whether both are lists of references, and `enabled` has those of `disabled` in their order."""
    if not _is_reference_list(enabled) or not _is_reference_list(disabled):
        return False
    common = [item for item in enabled if item in disabled]
    return bool(common == disabled)


def _is_reference_list(value: Any) -> bool:
    return isinstance(value, list) and all(isinstance(item, dict) and "Ref" in item for item in value)


def _is_object(value: Any) -> bool:
    """Return whether the value is a JSON object other than an intrinsic function."""
    return isinstance(value, dict) and not any(key == "Ref" or key.startswith("Fn::") for key in value)
