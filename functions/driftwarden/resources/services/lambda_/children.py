"""Permissions, URLs, event source mappings, destinations and aliases of functions and layers.

A qualifier is the alias or version that a child belongs to. `$LATEST` stands for the function itself.
"""

from collections.abc import Iterable, Iterator
from typing import Any, Final

from driftwarden.core.model import ResourceState
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.unknown_values import has_unknown
from driftwarden.resources.spec.attached_policies import parse_statements
from driftwarden.resources.spec.children import (
    AccountListing,
    Child,
    ChildCollection,
    ChildRead,
    DeclaredBy,
    Removal,
    list_call,
)
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.value_pairs import pair_fields, pair_grant, pair_sets
from driftwarden.resources.spec.writes import Write

_LATEST: Final = "$LATEST"
_FUNCTION: Final = {"FunctionName": "{name}"}
_ARNS: Final = (
    build_arn_template("lambda", "function:{name}"),
    build_arn_template("lambda", "function:{name}:*"),
)

_GET_POLICY = Call("GetPolicy", _FUNCTION, result_path="Policy")
_LIST_ALIASES = list_call("ListAliases", _FUNCTION, "Aliases")
_LIST_URLS = list_call("ListFunctionUrlConfigs", _FUNCTION, "FunctionUrlConfigs")
_LIST_MAPPINGS = list_call("ListEventSourceMappings", _FUNCTION, "EventSourceMappings")
_LIST_INVOKE_CONFIGS = list_call("ListFunctionEventInvokeConfigs", _FUNCTION, "FunctionEventInvokeConfigs")


def _parse_qualifier(function: Any) -> str:
    """Return the alias or version in a function name or ARN."""
    return str(function).split(":function:", 1)[-1].partition(":")[2] or _LATEST


def _get_qualifier(child: Child) -> str:
    return str(child.get("Qualifier") or _parse_qualifier(child.get("FunctionArn", "")))


def _build_qualified_request(read: ResourceRead) -> dict[str, str]:
    qualifier = _get_qualifier(read.get("child"))
    request = {"FunctionName": read.get("name")}
    if qualifier != _LATEST:
        request["Qualifier"] = qualifier
    return request


def _list_permissions(read: ChildRead) -> Iterator[Child]:
    """List the statements of the function's policy and of each alias's own policy.

    A statement that several of them return is listed once, for the qualifier in its `Resource`.
    """
    policies = {_LATEST: parse_statements(read.fetch(_GET_POLICY))}
    for alias in read.fetch(_LIST_ALIASES):
        policies[alias["Name"]] = parse_statements(read.fetch(_GET_POLICY, Qualifier=alias["Name"]))

    for qualifier, statements in policies.items():
        for statement in statements:
            named = _parse_qualifier(statement.get("Resource", ""))
            if named != qualifier and statement in policies.get(named, ()):
                continue
            if qualifier == _LATEST:
                yield statement
            else:
                yield {**statement, "Qualifier": qualifier}


def _format_permission(qualifier: str, statement_id: str) -> str:
    if qualifier == _LATEST:
        return statement_id
    return f"{qualifier}:{statement_id}"


def _get_declared_permission(record: ResourceState) -> list[str]:
    """Return the key of a declared permission: its statement id, after its alias or version if it has one."""
    function = record.properties.get("FunctionName")
    if has_unknown(function):
        # The unknown value may include an alias, so the key must stay unknown too.
        qualifier = str(function)
    else:
        qualifier = _parse_qualifier(function)
    return [_format_permission(qualifier, record.physical_id.rpartition("|")[2])]


def _get_declared_qualifier(record: ResourceState) -> list[str]:
    if qualifier := record.properties.get("Qualifier"):
        return [str(qualifier)]
    return [_parse_qualifier(record.properties.get("TargetFunctionArn"))]


def _list_mappings(read: ChildRead) -> Iterable[Child]:
    mappings = [*read.fetch(_LIST_MAPPINGS)]
    for alias in read.fetch(_LIST_ALIASES):
        mappings += read.fetch(_LIST_MAPPINGS, FunctionName=f"{read.get('name')}:{alias['Name']}")
    return {mapping["UUID"]: mapping for mapping in mappings if mapping.get("State") != "Deleting"}.values()


def _is_alias_in_use(alias: Child, read: ChildRead) -> bool:
    attached = (
        *_list_permissions(read),
        *_list_mappings(read),
        *read.fetch(_LIST_URLS),
        *read.fetch(_LIST_INVOKE_CONFIGS),
    )
    return alias["Name"] in map(_get_qualifier, attached)


FUNCTION_CHILDREN = (
    ChildCollection(
        name="Permissions",
        calls=(_GET_POLICY, _LIST_ALIASES),
        list_children=_list_permissions,
        identity=lambda statement: _format_permission(
            _get_qualifier(statement), statement.get("Sid", "unnamed")
        ),
        declared_by=(
            DeclaredBy(
                "AWS::Lambda::Permission",
                parent="FunctionName",
                keys=_get_declared_permission,
                values=pair_grant,
            ),
            DeclaredBy(
                "AWS::Lambda::ResourcePolicy",
                parent="ResourceArn",
                keys=lambda record: [_parse_qualifier(record.physical_id)],
                child_key=_get_qualifier,
            ),
        ),
        created_by="AddPermission",
        effect="An added permission lets another principal use the function",
        removal=Removal(
            Write(
                "RemovePermission",
                lambda read: _build_qualified_request(read) | {"StatementId": read.get("child.Sid")},
            ),
            resources=_ARNS,
            warning="the principal can no longer invoke the function",
            allows_bulk_revert=True,
        ),
    ),
    ChildCollection(
        name="FunctionUrls",
        calls=(_LIST_URLS,),
        identity=lambda url: _get_qualifier(url).lstrip("$"),
        omit=("CreationTime", "LastModifiedTime"),
        declared_by=(
            DeclaredBy(
                "AWS::Lambda::Url",
                parent="TargetFunctionArn",
                keys=_get_declared_qualifier,
                child_key=_get_qualifier,
                values=pair_fields("AuthType"),
            ),
        ),
        created_by="CreateFunctionUrlConfig",
        effect="An added URL exposes the function over HTTPS",
        public=("a public function URL was added", lambda url: url.get("AuthType") == "NONE"),
        removal=Removal(
            Write("DeleteFunctionUrlConfig", _build_qualified_request),
            resources=_ARNS,
            warning="the URL stops working, and a recreated function URL gets a different address",
        ),
    ),
    ChildCollection(
        name="EventSourceMappings",
        calls=(_LIST_MAPPINGS, _LIST_ALIASES),
        list_children=_list_mappings,
        account_listing=AccountListing(
            "FunctionName", lambda mapping: mapping["FunctionArn"].split(":function:", 1)[-1]
        ),
        identity="UUID",
        describe=lambda mapping, _: {"Enabled": mapping.get("State") not in ("Disabled", "Disabling")},
        omit=("LastModified", "LastProcessingResult", "State", "StateTransitionReason"),
        declared_by=(DeclaredBy("AWS::Lambda::EventSourceMapping"),),
        created_by="CreateEventSourceMapping",
        level=SeverityLevel.MEDIUM,
        effect="An added event source invokes the function",
        removal=Removal(
            Write("DeleteEventSourceMapping", {"UUID": "{child.UUID}"}),
            resources=(build_arn_template("lambda", "event-source-mapping:{child.UUID}"),),
            warning="the function stops consuming the source and loses its position in a stream",
        ),
    ),
    ChildCollection(
        name="EventInvokeConfigs",
        calls=(_LIST_INVOKE_CONFIGS,),
        identity=lambda config: _get_qualifier(config).lstrip("$"),
        omit=("LastModified",),
        declared_by=(
            DeclaredBy(
                "AWS::Lambda::EventInvokeConfig",
                parent="FunctionName",
                keys=_get_declared_qualifier,
                child_key=_get_qualifier,
                values=pair_sets("DestinationConfig.*.Destination"),
            ),
        ),
        created_by="PutFunctionEventInvokeConfig",
        effect="Asynchronous invocations have added destinations or retry settings",
        removal=Removal(
            Write("DeleteFunctionEventInvokeConfig", _build_qualified_request),
            resources=_ARNS,
            warning="the destinations stop receiving invocation records",
        ),
    ),
    ChildCollection(
        name="Aliases",
        calls=(_LIST_ALIASES, _GET_POLICY, _LIST_MAPPINGS, _LIST_URLS, _LIST_INVOKE_CONFIGS),
        identity="Name",
        omit=("RevisionId",),
        declared_by=(DeclaredBy("AWS::Lambda::Alias", parent="FunctionName", keys="Name"),),
        created_by="CreateAlias",
        level=SeverityLevel.MEDIUM,
        effect="An added alias can route callers to another version",
        removal=Removal(
            Write("DeleteAlias", {**_FUNCTION, "Name": "{child.Name}"}),
            resources=_ARNS,
            warning="callers of the alias fail",
            has_dependents=_is_alias_in_use,
        ),
    ),
)


def _build_layer_request(read: ResourceRead) -> dict[str, Any]:
    return {"LayerName": read.get("name"), "VersionNumber": int(read.id.rpartition(":")[2])}


_GET_LAYER_POLICY = Call("GetLayerVersionPolicy", _build_layer_request, result_path="Policy")

LAYER_CHILDREN = (
    ChildCollection(
        name="Permissions",
        calls=(_GET_LAYER_POLICY,),
        list_children=lambda read: parse_statements(read.fetch(_GET_LAYER_POLICY)),
        identity="Sid",
        declared_by=(
            DeclaredBy(
                "AWS::Lambda::LayerVersionPermission",
                parent="LayerVersionArn",
                keys=lambda record: [record.physical_id.rpartition("#")[2]],
                values=pair_grant,
            ),
        ),
        created_by="AddLayerVersionPermission",
        effect="An added permission lets another principal download the layer",
        removal=Removal(
            Write(
                "RemoveLayerVersionPermission",
                lambda read: _build_layer_request(read) | {"StatementId": read.get("child.Sid")},
            ),
            resources=("{id}",),
            warning="the principal can no longer deploy functions with the layer",
            allows_bulk_revert=True,
        ),
    ),
)
