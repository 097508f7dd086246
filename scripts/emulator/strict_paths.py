"""Make an execution fail if a JSONPath selects nothing, as it does on AWS. MiniStack returns null instead.

This module runs inside the emulator's process. The evidence is in AWS's Emulator Evaluation Suite:
behavioral/stepfunctions/check_deep_sfn_language_states_runtime_escapes_retry_and_catch_rejected.py.
"""

from typing import Any

from ministack.services import stepfunctions

_original_resolve = stepfunctions._resolve_path
_original_evaluate = stepfunctions._evaluate_rule


class MissingPathError(LookupError):
    """MiniStack turns an error that is not its own into States.Runtime, which skips Retry and Catch."""


def install() -> None:
    """Apply the correction."""
    stepfunctions._resolve_path = _resolve_path
    stepfunctions._evaluate_rule = _evaluate_rule


def _resolve_path(path: str | None, data: Any) -> Any:
    value = _original_resolve(path, data)
    if value is None and path and not _exists(path, data):
        raise MissingPathError(f"The JSONPath {path} selects nothing in the state's input.")
    return value


def _exists(path: str, data: Any) -> bool:
    """Tell a null from a missing value. A path with a wildcard never comes here, because it gives a list."""
    for kind, step in stepfunctions._parse_jsonpath_tokens(path):
        if kind == "field":
            is_found = isinstance(data, dict) and step in data
        else:
            is_found = isinstance(data, list) and step < len(data)
        if not is_found:
            return False
        data = data[step]
    return True


def _evaluate_rule(rule: dict[str, Any], data: Any, context: Any = None) -> bool:
    """`IsPresent` is the only test that may name a missing field, and a null is present."""
    if "IsPresent" not in rule:
        return bool(_original_evaluate(rule, data, context))
    try:
        stepfunctions._resolve_path_or_ctx(rule["Variable"], data, context)
    except LookupError:
        return not rule["IsPresent"]
    return bool(rule["IsPresent"])
