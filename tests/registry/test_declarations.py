"""Validate type declarations against CloudFormation schemas, botocore models and IAM actions."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import cache
from importlib import import_module
from typing import Any

import pytest
from botocore.model import ListShape, Shape, StructureShape
from policy_sentry.querying.all import get_all_actions

from driftwarden.model import ABSENT, Record
from driftwarden.resources import registry
from driftwarden.resources.actions import action_for
from driftwarden.resources.cloud_control import ANY_TYPE
from driftwarden.resources.spec import Call, Prop, ResourceType, Unset, as_is
from tests.checks import Checks
from tests.registry.service_models import operation_model, paginators, shape_at

DECLARED = registry.all_types()
TYPES = tuple(spec for spec in DECLARED if spec.has_reader)

each_declared = Checks()
each_type = Checks()

READ_BACK_ONLY: Mapping[tuple[str, str], str] = {
    (
        "AWS::DynamoDB::GlobalTable",
        "DeletionProtectionEnabled",
    ): "read back for the table, as baselines hold it",
    ("AWS::DynamoDB::GlobalTable", "TableClass"): "read back for the table, as baselines hold it",
    ("AWS::EC2::NetworkAclEntry", "IcmpTypeCode"): "read back under both names, as baselines hold both",
    ("AWS::EC2::RouteTable", "Routes"): "captured by some, and owned by the stack's routes",
    ("AWS::ECS::Service", "PlacementStrategy"): "read back under both spellings, as baselines hold both",
    ("AWS::ElastiCache::SubnetGroup", "CacheSubnetGroupDescription"): "read back under both names",
    ("AWS::Glue::Crawler", "LineageConfiguration"): "the API returns it, and baselines hold it",
    ("AWS::Glue::Job", "SourceControlDetails"): "the API returns it, and baselines hold it",
    ("AWS::IAM::ManagedPolicy", "Tags"): "AWS tags managed policies, the CloudFormation type does not",
    ("AWS::Neptune::DBInstance", "DeletionProtection"): "the API returns it for instances as well",
    ("AWS::S3Tables::Table", "Format"): "read back under both names",
    ("AWS::S3Tables::Table", "Name"): "read back under both names",
}
"""Properties that readers return although the schema lacks them, with reasons."""

SHARED_PROPERTIES = {
    "AWS::DocDB::DBCluster",
    "AWS::DocDB::DBInstance",
    "AWS::Neptune::DBCluster",
    "AWS::Neptune::DBInstance",
    "AWS::S3::Bucket",
    "AWS::ServiceDiscovery::PrivateDnsNamespace",
    "AWS::ServiceDiscovery::PublicDnsNamespace",
}
"""Types that merge in shared property mappings and so are not sorted."""

NEWER_THAN_THE_LIST: Mapping[str, str] = {
    "s3express:GetInventoryConfiguration": "in the schema's read handler; policy-sentry's list is older",
    "s3express:GetMetricsConfiguration": "in the schema's read handler; policy-sentry's list is older",
    "lambda:GetMicrovmImage": "the service signs as lambda; policy-sentry's list is older than it",
}
"""IAM actions that policy-sentry does not list, with evidence that they exist."""

_PLACEHOLDER = re.compile(r"\{([^{}]+)\}")
_CODE = re.compile(r"[A-Za-z0-9]+([.#][A-Za-z0-9]+)*(: \S.*)?")


def calls_of(spec: ResourceType) -> tuple[Call, ...]:
    return (*spec.calls, *spec.more, *spec.asks)


def service_of(spec: ResourceType, call: Call) -> str:
    return call.service or spec.service


def paths_of(spec: ResourceType) -> Iterator[str]:
    return (spec.source(name) for name, prop in spec.sourced.items() if prop.read is None)


def texts_in(template: Any) -> Iterator[str]:
    if isinstance(template, Mapping):
        for value in template.values():
            yield from texts_in(value)
    elif isinstance(template, list | tuple):
        for value in template:
            yield from texts_in(value)
    elif isinstance(template, str):
        yield template


@cache
def schema_properties(type_name: str) -> frozenset[str]:
    from cfnlint.schema.manager import PROVIDER_SCHEMA_MANAGER  # slow to import

    return frozenset(PROVIDER_SCHEMA_MANAGER.get_resource_schema("us-east-1", type_name).schema["properties"])


@cache
def iam_actions() -> frozenset[str]:
    return frozenset(action.lower() for action in get_all_actions())


def kept_shape(spec: ResourceType, call: Call) -> Shape | None:
    """Return the shape at a call's `result_path`, or None if that is a function or does not exist."""
    if callable(call.at):
        return None
    shape = shape_at(operation_model(service_of(spec, call), call.operation).output_shape, call.at)
    return shape.member if call.one and isinstance(shape, ListShape) else shape


def test_module_table_is_complete() -> None:
    assert set(registry._MODULES.values()) == registry.modules()


@pytest.mark.parametrize("module", sorted(registry.modules()))
def test_every_module_declares_types(module: str) -> None:
    declared = vars(import_module(f"driftwarden.resources.{module}"))
    assert declared["TYPES"]


def test_no_type_is_declared_twice() -> None:
    names = [spec.name for spec in DECLARED]
    assert len(names) == len(set(names))


@each_declared
def test_registry_finds_type_by_name(spec: ResourceType) -> None:
    assert registry.declared(spec.name) is spec
    assert registry.find(spec.name) is (spec if spec.has_reader else None)


@each_declared
def test_registry_finds_source_file(spec: ResourceType) -> None:
    assert registry.file_of(spec).startswith("resources/")


@each_declared
def test_cloud_control_reader_keeps_comparison_rules(spec: ResourceType) -> None:
    """A record that was provisioned through Cloud Control is read by it, whatever its type."""
    record = Record(logical_id="Subject", resource_type=spec.name, physical_id="id", properties={})
    through = registry.reader_of(replace(record, provisioned_by="cc-api"))
    assert (registry.reader_of(record) is spec) is spec.has_reader
    assert (through.service, through.name) == (ANY_TYPE.service, spec.name)
    assert through.properties == ({} if spec.has_reader else spec.properties)


@each_type
def test_every_property_exists_in_cloudformation(spec: ResourceType) -> None:
    tops = {path.partition(".")[0] for path in spec.properties}
    stated = {top for top in tops if (spec.name, top) not in READ_BACK_ONLY}
    assert not stated or stated - schema_properties(spec.name) == set()


@each_declared
def test_properties_are_sorted(spec: ResourceType) -> None:
    if spec.name not in SHARED_PROPERTIES:
        assert list(spec.properties) == sorted(spec.properties)


@each_declared
def test_property_settings_are_consistent(spec: ResourceType) -> None:
    for path, prop in spec.properties.items():
        if prop.read is not None:
            assert (prop.convert, prop.at) == (as_is, ""), f"{path} has two origins"
        if "." in path:
            assert prop.read is None and not prop.at and prop.empty is ABSENT, f"{path} is read as a part"
        assert not (prop.unset is not Unset.AS_DECLARED and prop.unset == replace_unset(prop)), (
            f"{path} has a redundant unset value"
        )
        assert prop.writes or (prop.to, prop.send, prop.remove, prop.unset) == (
            "",
            None,
            None,
            Unset.AS_DECLARED,
        ), f"{path} has write settings but no write"


def replace_unset(prop: Prop) -> Any:
    return replace(prop, unset=Unset.AS_DECLARED).when_unset


def test_no_schema_exemption_is_stale() -> None:
    declared = {(spec.name, path) for spec in DECLARED for path in spec.properties}
    stale = [key for key in READ_BACK_ONLY if key not in declared or key[1] in schema_properties(key[0])]
    assert stale == []


@each_type
def test_type_has_calls_or_custom_reader(spec: ResourceType) -> None:
    if spec.custom is None:
        assert spec.calls
        assert spec.calls[0].into == ""
    else:
        assert spec.custom.__doc__ or not spec.more, "a custom reader must document why it is needed"
        assert not spec.sourced


@each_type
def test_result_keys_are_unique(spec: ResourceType) -> None:
    names = [call.into for call in spec.calls[1:]]
    assert all(names)
    assert len(names) == len(set(names))
    assert not {"id", "props", "region", "account", "partition", "main"} & set(names)


@each_type
def test_operations_and_request_fields_exist(spec: ResourceType) -> None:
    for call in calls_of(spec):
        model = operation_model(service_of(spec, call), call.operation)
        if not callable(call.params):
            assert unknown_members(model.input_shape, call.params) == [], call.operation


@each_type
def test_required_request_fields_are_sent(spec: ResourceType) -> None:
    for call in spec.calls:
        shape = operation_model(service_of(spec, call), call.operation).input_shape
        if shape is not None and not callable(call.params):
            assert set(shape.required_members) <= set(call.params), call.operation


def unknown_members(shape: Shape | None, params: Any) -> list[str]:
    if isinstance(params, Mapping) and isinstance(shape, StructureShape):
        unknown = [name for name in params if name not in shape.members]
        known = [name for name in params if name in shape.members]
        return unknown + [bad for name in known for bad in unknown_members(shape.members[name], params[name])]
    if isinstance(params, list | tuple) and isinstance(shape, ListShape):
        return [bad for value in params for bad in unknown_members(shape.member, value)]
    return [str(params)] if isinstance(params, Mapping | list | tuple) and params else []


@each_type
def test_result_paths_exist(spec: ResourceType) -> None:
    for call in spec.calls:
        if not callable(call.at):
            assert kept_shape(spec, call) is not None, f"{call.operation} has no {call.at}"


@each_type
def test_paginated_calls_have_paginators(spec: ResourceType) -> None:
    for call in calls_of(spec):
        if call.pages is True and isinstance(call.at, str) and call.at:
            paginator = paginators(service_of(spec, call)).get(call.operation)
            assert paginator, f"boto3 has no paginator for {call.operation}"
            keys = paginator["result_key"]
            assert call.at in (keys if isinstance(keys, list) else [keys])
        elif isinstance(call.pages, tuple):
            model = operation_model(service_of(spec, call), call.operation)
            request, answer = call.pages
            assert shape_at(model.input_shape, request) is not None
            assert shape_at(model.output_shape, answer) is not None


@each_type
def test_every_path_resolves_in_the_service_model(spec: ResourceType) -> None:
    assert [path for path in paths_of(spec) if not resolves(spec, path)] == []


@each_type
def test_every_placeholder_in_a_request_resolves(spec: ResourceType) -> None:
    for position, call in enumerate(spec.calls):
        for text in texts_in(call.params):
            for path in _PLACEHOLDER.findall(text):
                assert resolves(spec, path, before=position), f"{call.operation}: {path}"


def resolves(spec: ResourceType, path: str, *, before: int | None = None) -> bool:
    head, _, rest = path.partition(".")
    if head == "id":
        return not rest or rest.isdigit()
    if head == "props":
        return rest.partition(".")[0] in schema_properties(spec.name)
    if head in {"region", "account", "partition"}:
        return not rest
    by_name = {call.into or "main": call for call in spec.calls[:before]}
    call = by_name.get(head)
    if call is None:
        call, rest = by_name.get("main"), path
    if call is None:
        return False
    return callable(call.at) or shape_at(kept_shape(spec, call), rest) is not None


@each_type
def test_error_codes_are_exact(spec: ResourceType) -> None:
    codes = [*spec.gone, *(code for call in spec.calls for code in call.absent)]
    assert [code for code in codes if not _CODE.fullmatch(code)] == []
    for call in spec.calls:
        assert not any("denied" in code.lower() or "throttl" in code.lower() for code in call.absent)


@each_type
def test_every_permission_exists(spec: ResourceType) -> None:
    for call in calls_of(spec):
        action = call.action or action_for(service_of(spec, call), call.operation)
        listed = action.lower() in iam_actions() or action in NEWER_THAN_THE_LIST
        assert listed, f"{call.operation}: there is no IAM action {action}"


test_each_declared_type = each_declared.over({spec.name: (spec,) for spec in DECLARED})
test_each_type_that_is_read = each_type.over({spec.name: (spec,) for spec in TYPES})
