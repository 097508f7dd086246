"""Each service's pending values are read in the form of the type's properties."""

import json
from typing import Any

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.core.model import LiveResource
from driftwarden.read.access import ReadAccess
from driftwarden.read.api import create_read_context, run_read
from driftwarden.read.context import ReadContext
from driftwarden.read.quotas import RateLimiter
from driftwarden.remediation.permissions.actions import list_called_services, list_read_actions
from driftwarden.resources.registry import get_declaration, list_types
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.spec.iam_actions import get_iam_action
from driftwarden.resources.spec.pending import is_changing_status
from driftwarden.resources.spec.types import ResourceType
from scripts.generate.service_models import get_operation_model
from tests.support.resources.responses import REGION, StubResponses
from tests.support.scanners import make_record

PENDING = "PendingModifiedValues"
SLOW_LOG = {"LogType": "slow-log", "DestinationType": "cloudwatch-logs", "LogFormat": "json"}
ENGINE_LOG = SLOW_LOG | {"LogType": "engine-log"}
LOG_CHANGE = {"PendingCloudwatchLogsExports": {"LogTypesToEnable": ["audit"], "LogTypesToDisable": ["error"]}}


def read(resource_type: str, responses: StubResponses, **model: Any) -> ReadContext:
    responses["cloudcontrol:GetResource"] = {"ResourceDescription": {"Properties": json.dumps(model)}}
    record = make_record(resource_type, logical_id="Subject", physical_id="the-id", provisioned_by="cc-api")
    access = ReadAccess(region=REGION, clients=Clients(region=REGION), rate_limiter=RateLimiter())
    context = create_read_context(record, access, {})
    assert run_read(context) == LiveResource(model)
    return context


@pytest.mark.parametrize("spec", [spec for spec in list_types() if spec.pending], ids=lambda spec: spec.name)
def test_declaration_matches_the_models_and_permissions(spec: ResourceType) -> None:
    reader = spec.pending_reader
    call = reader.calls[0]
    schema = get_schema(spec.name)
    assert spec.pending
    assert schema
    assert {path.partition(".")[0] for path in spec.pending.fields} <= set(schema.root.properties)
    assert reader.service in list_called_services()
    assert get_iam_action(reader.service, call.operation) in list_read_actions([spec.name])

    paths = [field for field in spec.pending.fields.values() if isinstance(field, str)]
    for path in (*paths, call.status_path):
        shape: Any = get_operation_model(reader.service, call.operation).output_shape
        for step in filter(None, f"{call.result_path}.{path}".split(".")):
            shape = shape.member if step.isdigit() else shape.members[step]


@pytest.mark.parametrize(
    ("resource_type", "result", "values"),
    [
        ("RDS::DBInstance", {PENDING: {}}, {}),
        ("RDS::DBInstance", {PENDING: {"MultiAZ": False, "MasterUserPassword": "****"}}, {"MultiAZ": False}),
        (
            "RDS::DBCluster",
            {"EnabledCloudwatchLogsExports": ["error", "general"], PENDING: LOG_CHANGE},
            {"EnableCloudwatchLogsExports": ["general", "audit"]},
        ),
        (
            "RDS::DBInstance",
            {
                "AdditionalStorageVolumes": [{"VolumeName": "data", "IOPS": 1, "StorageType": "io2"}],
                PENDING: {"AdditionalStorageVolumes": [{"VolumeName": "data", "IOPS": 2}]},
            },
            {"AdditionalStorageVolumes": [{"VolumeName": "data", "Iops": 2, "StorageType": "io2"}]},
        ),
        (
            "Neptune::DBCluster",
            {PENDING: {"IAMDatabaseAuthenticationEnabled": True}},
            {"IamAuthEnabled": True},
        ),
        ("Redshift::Cluster", {PENDING: {"EncryptionType": "None"}}, {"Encrypted": False}),
        ("Redshift::Cluster", {PENDING: {"EncryptionType": "KMS"}}, {"Encrypted": True}),
        (
            "ElastiCache::ReplicationGroup",
            {PENDING: {"AutomaticFailoverStatus": "disabled"}},
            {"AutomaticFailoverEnabled": False},
        ),
        (
            "ElastiCache::CacheCluster",
            {
                "LogDeliveryConfigurations": [SLOW_LOG],
                PENDING: {"LogDeliveryConfigurations": [{"LogType": "slow-log"}, ENGINE_LOG]},
            },
            {"LogDeliveryConfigurations": [ENGINE_LOG]},
        ),
        ("AmazonMQ::Broker", {"Logs": {"Pending": {"Audit": True}}}, {"Logs.Audit": True}),
        (
            "OpenSearchService::Domain",
            {
                "ModifyingProperties": [
                    {"Name": "ClusterConfig.InstanceCount", "PendingValue": "4", "ValueType": "PLAIN_TEXT"},
                    {"Name": "EBSOptions", "PendingValue": '{"Iops": 9}', "ValueType": "STRINGIFIED_JSON"},
                    {"Name": "ClusterConfig.WarmType", "PendingValue": "", "ValueType": "STRINGIFIED_JSON"},
                ]
            },
            {"ClusterConfig.InstanceCount": "4", "EBSOptions": {"Iops": 9}},
        ),
    ],
)
def test_response_gives_pending_values(resource_type: str, result: Any, values: Any) -> None:
    spec = get_declaration(f"AWS::{resource_type}")
    assert spec
    assert spec.pending
    assert spec.pending.extract(result) == values


def test_service_is_asked_beside_cloud_control(responses: StubResponses) -> None:
    cluster = {"ClusterStatus": "resizing", PENDING: {"NumberOfNodes": 4}}
    responses["redshift:DescribeClusters"] = {"Clusters": [cluster]}
    context = read("Redshift::Cluster", responses, NumberOfNodes=2)
    assert (context.pending_values, context.is_changing) == ({"NumberOfNodes": 4}, True)
    assert responses.get_requests("redshift:DescribeClusters") == [{"ClusterIdentifier": "the-id"}]


@pytest.mark.parametrize("code", ["AccessDenied", "DBInstanceNotFound"])
def test_failed_request_leaves_no_pending_value(responses: StubResponses, code: str) -> None:
    responses.add_error("rds:DescribeDBInstances", code)
    context = read("RDS::DBInstance", responses, MultiAZ=True)
    assert (context.pending_values, context.is_changing) == ({}, False)


def test_status_comes_from_the_model_of_any_type(responses: StubResponses) -> None:
    assert read("MemoryDB::User", responses, Status="modifying").is_changing


@pytest.mark.parametrize(
    ("status", "is_changing"),
    [("CREATE_IN_PROGRESS", True), ("backing-up", True), ("available", False), ("PendingDeletion", False)],
)
def test_changing_status(status: str, is_changing: bool) -> None:
    assert is_changing_status(status) is is_changing
