"""Lambda revert requests for features that emulators lack, validated against the service model."""

from typing import Any

import pytest

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT
from driftwarden.remediation.write.writes import apply_update
from driftwarden.resources.registry import find_service_reader
from driftwarden.resources.writability import find_unwritable_reason
from tests.support.reverts.requests import Requests, capture_writes, get_request_field, stub_update
from tests.support.scanners import make_record

NAME = {"FunctionName": "worker"}
ARN = "arn:aws:lambda:us-east-1:123456789012:function:worker"
SIGNING = "arn:aws:lambda:us-east-1:123456789012:code-signing-config:csc-0123456789abcdef0"
QUEUE = "arn:aws:sqs:us-east-1:123456789012:failed"
CONFIGURATION = {
    "FunctionName": "worker",
    "FunctionArn": ARN,
    "Runtime": "python3.12",
    "Handler": "index.handler",
    "LastUpdateStatus": "Successful",
}
RESPONSES = {
    "GetFunction": {"Configuration": CONFIGURATION},
    "GetFunctionConcurrency": {},
    "GetRuntimeManagementConfig": {"UpdateRuntimeOn": "Auto"},
}


def revert_function(desired: dict[str, Any], **live: Any) -> Requests:
    responses = {**RESPONSES, "GetFunction": {"Configuration": {**CONFIGURATION, **live}}}
    return capture_writes(make_record("Lambda::Function", physical_id="worker"), responses, desired)


@pytest.mark.parametrize("empty_value", [ABSENT, {}, ""], ids=repr)
@pytest.mark.parametrize(
    ("name", "request_field", "default"),
    [
        ("Timeout", "Timeout", 3),
        ("MemorySize", "MemorySize", 128),
        ("Description", "Description", ""),
        ("KmsKeyArn", "KMSKeyArn", ""),
        ("Layers", "Layers", []),
        ("FileSystemConfigs", "FileSystemConfigs", []),
        ("Environment", "Environment", {"Variables": {}}),
        ("TracingConfig", "TracingConfig", {"Mode": "PassThrough"}),
        ("EphemeralStorage", "EphemeralStorage", {"Size": 512}),
        ("VpcConfig", "VpcConfig", {"SubnetIds": [], "SecurityGroupIds": []}),
        ("DeadLetterConfig", "DeadLetterConfig", {"TargetArn": ""}),
        ("ImageConfig", "ImageConfig", {}),
        ("SnapStart", "SnapStart", {"ApplyOn": "None"}),
        ("LoggingConfig", "LoggingConfig", {"LogFormat": "Text"}),
    ],
)
def test_unset_property_is_reset_to_default(
    name: str, request_field: str, default: Any, empty_value: Any
) -> None:
    assert revert_function({name: empty_value}) == [
        ("UpdateFunctionConfiguration", {**NAME, request_field: default})
    ]


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("Layers", ["arn:aws:lambda:us-east-1:123456789012:layer:tools:3"]),
        ("TracingConfig", {"Mode": "Active"}),
        ("EphemeralStorage", {"Size": 1024}),
        (
            "VpcConfig",
            {"SubnetIds": ["subnet-1"], "SecurityGroupIds": ["sg-1"], "Ipv6AllowedForDualStack": False},
        ),
        ("DeadLetterConfig", {"TargetArn": QUEUE}),
        (
            "FileSystemConfigs",
            [
                {
                    "Arn": "arn:aws:elasticfilesystem:us-east-1:123456789012:access-point/fsap-01234567",
                    "LocalMountPath": "/mnt/a",
                }
            ],
        ),
        ("ImageConfig", {"Command": ["run"]}),
        ("SnapStart", {"ApplyOn": "PublishedVersions"}),
        ("LoggingConfig", {"LogFormat": "JSON", "ApplicationLogLevel": "INFO", "LogGroup": "/shop"}),
    ],
)
def test_structure_is_sent_unchanged(name: str, value: Any) -> None:
    assert revert_function({name: value}) == [("UpdateFunctionConfiguration", {**NAME, name: value})]


def test_next_request_waits_until_update_has_ended() -> None:
    busy = {"Configuration": {**CONFIGURATION, "LastUpdateStatus": "InProgress"}}
    done = {"Configuration": CONFIGURATION}
    record = make_record("Lambda::Function", physical_id="worker")
    desired = {"Timeout": 5, "ReservedConcurrentExecutions": 2}
    responses = {**RESPONSES, "GetFunction": [done, busy, done]}
    with stub_update(record, responses, desired) as (update, requests):
        apply_update(update)
        assert update.get("main.LastUpdateStatus") == "Successful"
    assert [name for name, _ in requests] == ["UpdateFunctionConfiguration", "PutFunctionConcurrency"]


def test_nothing_more_is_sent_to_function_that_stays_busy() -> None:
    busy = {"Configuration": {**CONFIGURATION, "LastUpdateStatus": "InProgress"}}
    record = make_record("Lambda::Function", physical_id="worker")
    responses = {**RESPONSES, "GetFunction": busy}
    desired = {"Timeout": 5, "ReservedConcurrentExecutions": 2}
    with (
        stub_update(record, responses, desired) as (update, requests),
        pytest.raises(UpdateFailed, match="still being updated"),
    ):
        apply_update(update)
    assert [name for name, _ in requests] == ["UpdateFunctionConfiguration"]


def test_update_that_lambda_could_not_apply_is_failure() -> None:
    failed = {
        **CONFIGURATION,
        "LastUpdateStatus": "Failed",
        "LastUpdateStatusReasonCode": "SubnetOutOfIPAddresses",
    }
    record = make_record("Lambda::Function", physical_id="worker")
    responses = {**RESPONSES, "GetFunction": [{"Configuration": CONFIGURATION}, {"Configuration": failed}]}
    with (
        stub_update(record, responses, {"Timeout": 5}) as (update, _),
        pytest.raises(UpdateFailed, match="SubnetOutOfIPAddresses"),
    ):
        apply_update(update)


def test_function_request_order() -> None:
    requests = revert_function(
        {
            "Timeout": 5,
            "RecursiveLoop": "Allow",
            "ReservedConcurrentExecutions": 0,
            "CodeSigningConfigArn": SIGNING,
            "RuntimeManagementConfig": {"UpdateRuntimeOn": "FunctionUpdate"},
            "Tags": [{"Key": "team", "Value": "shop"}],
        }
    )
    assert [name for name, _ in requests] == [
        "PutFunctionCodeSigningConfig",
        "UpdateFunctionConfiguration",
        "PutFunctionRecursionConfig",
        "PutFunctionConcurrency",
        "PutRuntimeManagementConfig",
        "TagResource",
    ]
    assert get_request_field(requests, "PutFunctionConcurrency", "ReservedConcurrentExecutions") == 0
    assert get_request_field(requests, "TagResource", "Tags") == {"team": "shop"}


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("RecursiveLoop", ("PutFunctionRecursionConfig", {**NAME, "RecursiveLoop": "Terminate"})),
        ("ReservedConcurrentExecutions", ("DeleteFunctionConcurrency", NAME)),
        ("CodeSigningConfigArn", ("DeleteFunctionCodeSigningConfig", NAME)),
    ],
)
@pytest.mark.parametrize("empty_value", ["", None, ABSENT], ids=repr)
def test_setting_is_unset_by_dedicated_operation(
    name: str, expected: tuple[str, Any], empty_value: Any
) -> None:
    assert revert_function({name: empty_value}) == [expected]


def test_runtime_version_is_sent_only_when_pinned() -> None:
    version = "arn:aws:lambda:us-east-1::runtime:" + "0" * 64
    pinned = {"UpdateRuntimeOn": "Manual", "RuntimeVersionArn": version}
    record = make_record("Lambda::Function", physical_id="worker")
    assert revert_function({"RuntimeManagementConfig": pinned}) == [
        ("PutRuntimeManagementConfig", {**NAME, **pinned})
    ]
    responses = {**RESPONSES, "GetRuntimeManagementConfig": pinned}
    for automatic in ({"UpdateRuntimeOn": "Auto"}, ABSENT):
        requests = capture_writes(record, responses, {"RuntimeManagementConfig": automatic})
        assert requests == [("PutRuntimeManagementConfig", {**NAME, "UpdateRuntimeOn": "Auto"})]


UUID = "01234567-89ab-cdef-0123-456789abcdef"
MAPPING_ARN = f"arn:aws:lambda:us-east-1:123456789012:event-source-mapping:{UUID}"
MAPPING = {"UUID": UUID, "EventSourceMappingArn": MAPPING_ARN, "State": "Enabled", "BatchSize": 10}


def revert_mapping(desired: dict[str, Any], **live: Any) -> Requests:
    responses = {"GetEventSourceMapping": {**MAPPING, **live}}
    return capture_writes(make_record("Lambda::EventSourceMapping", physical_id=UUID), responses, desired)


@pytest.mark.parametrize("empty_value", [ABSENT, {}, ""], ids=repr)
@pytest.mark.parametrize(
    ("name", "request_field", "default"),
    [
        ("FilterCriteria", "FilterCriteria", {}),
        ("DestinationConfig", "DestinationConfig", {"OnFailure": {"Destination": ""}}),
        ("ScalingConfig", "ScalingConfig", {}),
        ("SourceAccessConfigurations", "SourceAccessConfigurations", []),
        ("FunctionResponseTypes", "FunctionResponseTypes", []),
        ("MetricsConfig", "MetricsConfig", {"Metrics": []}),
        ("KmsKeyArn", "KMSKeyArn", ""),
        ("MaximumRetryAttempts", "MaximumRetryAttempts", -1),
        ("MaximumRecordAgeInSeconds", "MaximumRecordAgeInSeconds", -1),
        ("MaximumBatchingWindowInSeconds", "MaximumBatchingWindowInSeconds", 0),
        ("TumblingWindowInSeconds", "TumblingWindowInSeconds", 0),
        ("ParallelizationFactor", "ParallelizationFactor", 1),
        ("BisectBatchOnFunctionError", "BisectBatchOnFunctionError", False),
    ],
)
def test_mapping_without_recorded_setting_gets_default(
    name: str, request_field: str, default: Any, empty_value: Any
) -> None:
    assert revert_mapping({name: empty_value}) == [
        ("UpdateEventSourceMapping", {"UUID": UUID, request_field: default})
    ]


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("FilterCriteria", {"Filters": [{"Pattern": "{}"}]}),
        ("DestinationConfig", {"OnFailure": {"Destination": QUEUE}}),
        ("ScalingConfig", {"MaximumConcurrency": 5}),
        ("FunctionResponseTypes", ["ReportBatchItemFailures"]),
        ("FunctionName", "other"),
        ("Enabled", False),
    ],
)
def test_only_drifted_setting_of_mapping_is_sent(name: str, value: Any) -> None:
    assert revert_mapping({name: value}) == [("UpdateEventSourceMapping", {"UUID": UUID, name: value})]


def test_mapping_is_tagged_after_update_completes() -> None:
    record = make_record("Lambda::EventSourceMapping", physical_id=UUID)
    responses = {
        "GetEventSourceMapping": [MAPPING, {**MAPPING, "State": "Updating"}, MAPPING],
        "ListTags": {"Tags": {"old": "1"}},
    }
    requests = capture_writes(record, responses, {"BatchSize": 5, "Tags": [{"Key": "team", "Value": "shop"}]})
    assert requests == [
        ("UpdateEventSourceMapping", {"UUID": UUID, "BatchSize": 5}),
        ("UntagResource", {"Resource": MAPPING_ARN, "TagKeys": ["old"]}),
        ("TagResource", {"Resource": MAPPING_ARN, "Tags": {"team": "shop"}}),
    ]


@pytest.mark.parametrize("name", ["BatchSize", "FunctionName", "Queues", "Topics"])
def test_mapping_setting_without_default_is_not_unset(name: str) -> None:
    spec = find_service_reader("AWS::Lambda::EventSourceMapping")
    assert spec is not None
    assert find_unwritable_reason(spec, name, {}) != ""


def test_invoke_config_is_sent_whole() -> None:
    live = {
        "MaximumRetryAttempts": 0,
        "MaximumEventAgeInSeconds": 60,
        "DestinationConfig": {"OnFailure": {"Destination": QUEUE}},
    }
    requests = capture_writes(
        make_record("Lambda::EventInvokeConfig", physical_id="worker|live"),
        {"GetFunctionEventInvokeConfig": live},
        {"MaximumRetryAttempts": 2},
    )
    assert requests == [
        ("PutFunctionEventInvokeConfig", {**NAME, "Qualifier": "live", **live, "MaximumRetryAttempts": 2})
    ]


def test_unset_invoke_setting_is_omitted() -> None:
    live = {"MaximumRetryAttempts": 0, "DestinationConfig": {"OnFailure": {"Destination": QUEUE}}}
    requests = capture_writes(
        make_record("Lambda::EventInvokeConfig", physical_id="worker|$LATEST"),
        {"GetFunctionEventInvokeConfig": live},
        {"DestinationConfig": ABSENT},
    )
    assert requests == [("PutFunctionEventInvokeConfig", {**NAME, "MaximumRetryAttempts": 0})]


URL = {
    "FunctionArn": ARN,
    "AuthType": "AWS_IAM",
    "InvokeMode": "RESPONSE_STREAM",
    "Cors": {"AllowOrigins": ["*"]},
}
NO_CORS: dict[str, list[str]] = {
    name: [] for name in ("AllowHeaders", "AllowMethods", "AllowOrigins", "ExposeHeaders")
}


@pytest.mark.parametrize(
    ("desired", "expected"),
    [
        ({"InvokeMode": ""}, {"InvokeMode": "BUFFERED"}),
        ({"InvokeMode": ABSENT}, {"InvokeMode": "BUFFERED"}),
        ({"Cors": NO_CORS}, {"Cors": {}}),
        ({"Cors": ABSENT}, {"Cors": {}}),
        ({"AuthType": "NONE"}, {"AuthType": "NONE"}),
    ],
)
def test_url_sends_only_drifted_fields(desired: dict[str, Any], expected: dict[str, Any]) -> None:
    record = make_record("Lambda::Url", {"Qualifier": "live"}, physical_id="worker")
    requests = capture_writes(record, {"GetFunctionUrlConfig": URL}, desired)
    assert requests == [("UpdateFunctionUrlConfig", {**NAME, "Qualifier": "live", **expected})]


@pytest.mark.parametrize("empty_value", ["", None, ABSENT], ids=repr)
def test_authentication_is_never_defaulted(empty_value: Any) -> None:
    spec = find_service_reader("AWS::Lambda::Url")
    assert spec is not None
    assert find_unwritable_reason(spec, "AuthType", {"AuthType": empty_value}) != ""


def test_microvm_image_tags_are_reverted() -> None:
    requests = capture_writes(
        make_record(
            "Lambda::MicrovmImage", physical_id="arn:aws:lambda:us-east-1:123456789012:microvm-image:tools"
        ),
        {"GetMicrovmImage": {"name": "tools"}, "ListTags": {"Tags": {"old": "1"}}},
        {"Tags": [{"Key": "team", "Value": "shop"}]},
    )
    assert [name for name, _ in requests] == ["UntagResource", "TagResource"]


def test_layer_version_is_never_updated() -> None:
    spec = find_service_reader("AWS::Lambda::LayerVersion")
    assert spec is not None
    assert spec.writes == ()
