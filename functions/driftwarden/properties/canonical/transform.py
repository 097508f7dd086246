"""Evaluate the registry schema's `propertyTransform` JSONata, which gives a declared value's stored form."""

import sys
from collections.abc import Collection, Mapping
from functools import cache, lru_cache
from threading import Lock
from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import prune

_EVALUATION_ERRORS: Final = (
    ArithmeticError,
    AttributeError,
    LookupError,
    RecursionError,
    TypeError,
    ValueError,
)
_EVALUATION_LOCK: Final = Lock()
"""Evaluation stores its input on the compiled expression, which all threads share."""


def matches_transform(expressions: Collection[str], scope: Any, actual: Any) -> bool:
    """Return whether any expression, evaluated on `scope`, equals the live value.

    Results are not treated as regular expressions, and a missing live value never matches.
    """
    if not expressions or actual is ABSENT or actual is None:
        return False
    json_scope = prune(scope, _is_json)
    return any(_evaluate(expression, json_scope) == actual for expression in expressions)


@cache
def _import_jsonata() -> Any:
    """Import the library on first use, and restore the process's recursion limit, which it raises."""
    limit = sys.getrecursionlimit()
    import jsonata

    sys.setrecursionlimit(limit)
    return jsonata


@lru_cache(maxsize=256)
def _compile(expression: str) -> Any:
    return _import_jsonata().Jsonata(expression)


def _evaluate(expression: str, scope: Any) -> Any:
    """Evaluate an expression, or return None if it fails on this input."""
    with _EVALUATION_LOCK:
        errors = (_import_jsonata().JException, *_EVALUATION_ERRORS)
        try:
            return _compile(expression).evaluate(scope)
        except errors:
            return None


def _is_json(value: Any) -> bool:
    """Reject markers and secrets."""
    return type(value) in (str, int, float, bool, dict, list, type(None)) or isinstance(value, Mapping)
