"""The method settings that were added to a REST API stage outside its stack.

If the template has `MethodSettings`, that property compares only the declared fields, and this module reports
other changes as additions. If it has none, the property holds all live settings.
"""

from collections.abc import Iterator
from typing import Any, Final

from driftwarden.core.model import Properties
from driftwarden.core.severity import SeverityLevel
from driftwarden.resources.services.apigateway.method_settings import (
    ALL_METHODS,
    METHOD_SETTINGS,
    identify_method_setting,
    normalize_method_key,
)
from driftwarden.resources.services.apigateway.shared import REST_API
from driftwarden.resources.spec.children import Child, ChildCollection, ChildRead, Removal
from driftwarden.resources.spec.converters import to_camel_case
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.writes import Write

_GET_STAGE = Call(
    "GetStage",
    {"restApiId": REST_API, "stageName": "{id}"},
    cached_path="main",
    # Otherwise the MethodSettings property has all settings.
    when=lambda read: bool(read.properties.get("MethodSettings")) and read.record.provisioned_by != "cc-api",
)
_SWITCHED_OFF: Final = {
    "CachingEnabled": False,
    "DataTraceEnabled": False,
    "LoggingLevel": "OFF",
    "MetricsEnabled": False,
}


def _list_overrides(read: ChildRead) -> Iterator[Child]:
    """Yield the settings of undeclared methods, and undeclared features that are on for declared ones.

    Each child carries `undo`, the patch operation that removes it.
    """
    live = (read.fetch(_GET_STAGE) or {}).get("methodSettings", {})
    declared: dict[str, Any] = {ALL_METHODS: {}}
    for setting in read.properties.get("MethodSettings") or ():
        declared[identify_method_setting(setting)] = setting

    for key, settings in live.items():
        entry = declared.get(normalize_method_key(key))
        if entry is None:
            yield {"path": key, **settings, "undo": {"op": "remove", "path": f"/{key}"}}
        else:
            yield from _list_enabled_features(key, entry, live)


def _list_enabled_features(key: str, declared: Properties, live_by_key: Properties) -> Iterator[Child]:
    """Yield the undeclared features that are on for one method, unless it inherits them from all methods."""
    for name, off in _SWITCHED_OFF.items():
        field = to_camel_case(name)
        value = live_by_key[key].get(field, off)
        is_inherited = key != ALL_METHODS and value == live_by_key.get(ALL_METHODS, {}).get(field)
        if name in declared or value == off or is_inherited:
            continue

        path = "/".join((key, *METHOD_SETTINGS[name]))
        # A patch value is text: "OFF" for the logging level, and "false" for the flags.
        undo = {"op": "replace", "path": f"/{path}", "value": off or "false"}
        yield {"path": path, field: value, "undo": undo}


METHOD_OVERRIDES = ChildCollection(
    name="MethodOverrides",
    calls=(_GET_STAGE,),
    list_children=_list_overrides,
    identity="path",
    omit=("undo",),
    created_by="UpdateStage",
    level=SeverityLevel.MEDIUM,
    effect="An added method setting changes logging, caching or throttling",
    removal=Removal(
        Write(
            "UpdateStage", {"restApiId": REST_API, "stageName": "{id}", "patchOperations": ["{child.undo}"]}
        ),
        resources=("arn:{partition}:apigateway:{region}::/restapis/{props.RestApiId}/stages/{id}",),
        warning="the method returns to its default logging, caching or throttling",
        allows_bulk_revert=True,
    ),
)
