"""Read and serialize the `MethodSettings` of a REST API stage.

GetStage returns them under keys of the form `PATH/METHOD`, in which `~1` stands for a slash.
"""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import iter_fields
from driftwarden.resources.spec.converters import (
    to_camel_case,
)
from driftwarden.resources.spec.protocols import ResourceRead

_DEFAULTS: Final = {
    "cacheDataEncrypted": False,
    "cacheTtlInSeconds": 300,
    "cachingEnabled": False,
    "dataTraceEnabled": False,
    "loggingLevel": "OFF",
    "metricsEnabled": False,
    "throttlingBurstLimit": 5000,
    "throttlingRateLimit": 10000,
}
"""As in recorded GetStages responses. Some accounts have other throttling limits."""


def read_method_settings(context: ResourceRead) -> Any:
    """Read only the declared settings, if there are any; AWS returns every setting for each method."""
    responses = context.get("main.methodSettings", {})
    declared = context.properties.get("MethodSettings")
    if not isinstance(declared, list) or not declared:
        return _read_undeclared_settings(responses) or ABSENT
    return [_read_method_setting(entry, responses) for entry in declared]


def _read_undeclared_settings(responses: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Read the entries that have an effect. An entry of defaults remains after an edit is undone."""
    keys = list(responses)
    # Otherwise, an entry of defaults exempts its method from the settings of all methods.
    if _has_only_defaults(responses.get(ALL_METHODS, {})):
        keys = [key for key in keys if not _has_only_defaults(responses[key])]
    return [_read_method_setting(_build_entry_with_all_settings(key), responses) for key in keys]


def _has_only_defaults(response: Mapping[str, Any]) -> bool:
    return all(response.get(name, default) == default for name, default in _DEFAULTS.items())


def _build_entry_with_all_settings(key: str) -> dict[str, Any]:
    path, _, method = key.rpartition("/")
    return {"ResourcePath": f"/{path}", "HttpMethod": method, **dict.fromkeys(METHOD_SETTINGS)}


def _build_method_key(declared: Mapping[str, Any]) -> tuple[str, str]:
    """Return a setting's (path, method) key. `~1` is the root and `*/*` means all methods."""
    path = declared.get("ResourcePath", "/*")
    method = declared.get("HttpMethod", "*")
    if path == "/":
        return "~1", method
    return path.removeprefix("/"), method


def _read_method_setting(declared: Mapping[str, Any], responses: Mapping[str, Any]) -> dict[str, Any]:
    response = responses.get("/".join(_build_method_key(declared)), {})
    setting = {name: declared[name] for name in ("ResourcePath", "HttpMethod") if name in declared}
    for name in sorted(declared.keys() - setting.keys()):
        value = response.get(to_camel_case(name))
        if value is not None:
            setting[name] = value
    return setting


def gains_zero_limit(live: Any, expected: Any) -> bool:
    """Return whether more methods than expected have a throttling limit of zero, which admits no request."""
    return _count_zero_limits(live) > _count_zero_limits(expected)


def _count_zero_limits(settings: Any) -> int:
    return sum(name.startswith("Throttling") and value in (0, "0") for name, value in iter_fields(settings))


METHOD_SETTINGS: Final = {
    "LoggingLevel": ("logging", "loglevel"),
    "DataTraceEnabled": ("logging", "dataTrace"),
    "MetricsEnabled": ("metrics", "enabled"),
    "ThrottlingBurstLimit": ("throttling", "burstLimit"),
    "ThrottlingRateLimit": ("throttling", "rateLimit"),
    "CachingEnabled": ("caching", "enabled"),
    "CacheTtlInSeconds": ("caching", "ttlInSeconds"),
    "CacheDataEncrypted": ("caching", "dataEncrypted"),
}
"""The method settings, with the last two segments of their patch paths."""


def serialize_method_settings(settings: list[Mapping[str, Any]]) -> dict[str, Any]:
    """Nest settings by resource, method and category, as patch paths do."""
    result: dict[str, Any] = {}
    for entry in settings:
        path, method = _build_method_key(entry)
        kinds = result.setdefault(path.replace("~1", "/"), {}).setdefault(method, {})
        for name, (kind, field) in METHOD_SETTINGS.items():
            if entry.get(name) not in (None, ""):
                kinds.setdefault(kind, {})[field] = entry[name]
    return result


ALL_METHODS: Final = "*/*"


def normalize_method_key(key: str) -> str:
    """Return a key of GetStage's `methodSettings` without escapes and leading slashes."""
    return key.replace("~1", "/").lstrip("/")


def identify_method_setting(declared: Mapping[str, Any]) -> str:
    """Return the normalized key of a declared method setting."""
    return normalize_method_key("/".join(_build_method_key(declared)))
