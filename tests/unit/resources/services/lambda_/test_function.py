"""Lambda functions and layer versions."""

from typing import Any

import pytest

from tests.support.resources.responses import ResourceReader, StubResponses, assert_live, assert_unreadable

SUB_CALLS = (
    "GetFunctionRecursionConfig",
    "GetFunctionConcurrency",
    "GetRuntimeManagementConfig",
    "GetFunctionCodeSigningConfig",
)


def build_configuration(**fields: Any) -> dict[str, Any]:
    return {"Configuration": {"FunctionName": "app", "PackageType": "Zip", **fields}}


@pytest.fixture
def function(responses: StubResponses) -> StubResponses:
    """A function with no optional settings."""
    responses["lambda:GetFunction"] = build_configuration()
    for operation in SUB_CALLS:
        responses[f"lambda:{operation}"] = {}
    return responses


def test_plain_function_has_every_placeholder(function: StubResponses, read: ResourceReader) -> None:
    assert assert_live(read("AWS::Lambda::Function", "app")) == {
        "FunctionName": "app",
        "PackageType": "Zip",
        "Description": "",
        "Environment": {"Variables": {}},
        "Layers": [],
        "Architectures": [],
        "TracingConfig": {"Mode": "PassThrough"},
        "VpcConfig": {"SubnetIds": [], "SecurityGroupIds": [], "Ipv6AllowedForDualStack": False},
        "Tags": [],
    }


def test_full_function_reads_back_in_cloudformation_shape(
    function: StubResponses, read: ResourceReader
) -> None:
    function["lambda:GetFunction"] = {
        **build_configuration(
            Runtime="python3.13",
            Handler="app.main",
            Role="arn:aws:iam::111122223333:role/app",
            Timeout=5,
            MemorySize=256,
            Description="d",
            Environment={"Variables": {"A": "1"}},
            Layers=[{"Arn": "arn:layer:1", "CodeSize": 3}],
            Architectures=["arm64"],
            TracingConfig={"Mode": "Active"},
            EphemeralStorage={"Size": 1024},
            VpcConfig={"SubnetIds": ["subnet-1"], "SecurityGroupIds": ["sg-1"], "VpcId": "vpc-1"},
            DeadLetterConfig={"TargetArn": "arn:dlq"},
            KMSKeyArn="arn:key",
            FileSystemConfigs=[{"Arn": "arn:fs", "LocalMountPath": "/mnt/a"}],
            SnapStart={"ApplyOn": "PublishedVersions", "OptimizationStatus": "On"},
            LoggingConfig={"LogFormat": "JSON", "LogGroup": "/g"},
            DurableConfig={"ExecutionTimeout": 9},
            TenancyConfig={"TenantIsolationMode": "PER_TENANT"},
        ),
        "Tags": {"team": "red", "aws:cloudformation:stack-name": "s", "Env": "p"},
    }
    function["lambda:GetFunctionRecursionConfig"] = {"RecursiveLoop": "Terminate"}
    function["lambda:GetFunctionConcurrency"] = {"ReservedConcurrentExecutions": 0}
    function["lambda:GetRuntimeManagementConfig"] = {
        "UpdateRuntimeOn": "Manual",
        "RuntimeVersionArn": "arn:v",
    }
    function["lambda:GetFunctionCodeSigningConfig"] = {
        "CodeSigningConfigArn": "arn:csc",
        "FunctionName": "app",
    }
    assert assert_live(read("AWS::Lambda::Function", "app")) == {
        "FunctionName": "app",
        "PackageType": "Zip",
        "Runtime": "python3.13",
        "Handler": "app.main",
        "Role": "arn:aws:iam::111122223333:role/app",
        "Timeout": 5,
        "MemorySize": 256,
        "Description": "d",
        "Environment": {"Variables": {"A": "1"}},
        "Layers": ["arn:layer:1"],
        "Architectures": ["arm64"],
        "TracingConfig": {"Mode": "Active"},
        "EphemeralStorage": {"Size": 1024},
        "VpcConfig": {
            "SubnetIds": ["subnet-1"],
            "SecurityGroupIds": ["sg-1"],
            "Ipv6AllowedForDualStack": False,
        },
        "DeadLetterConfig": {"TargetArn": "arn:dlq"},
        "KmsKeyArn": "arn:key",
        "FileSystemConfigs": [{"Arn": "arn:fs", "LocalMountPath": "/mnt/a"}],
        "SnapStart": {"ApplyOn": "PublishedVersions"},
        "LoggingConfig": {"LogFormat": "JSON", "LogGroup": "/g"},
        "DurableConfig": {"ExecutionTimeout": 9},
        "TenancyConfig": {"TenantIsolationMode": "PER_TENANT"},
        "Tags": [{"Key": "Env", "Value": "p"}, {"Key": "team", "Value": "red"}],
        "RecursiveLoop": "Terminate",
        "ReservedConcurrentExecutions": 0,
        "RuntimeManagementConfig": {"UpdateRuntimeOn": "Manual", "RuntimeVersionArn": "arn:v"},
        "CodeSigningConfigArn": "arn:csc",
    }


def test_image_function_skips_runtime_and_signing_calls(
    function: StubResponses, read: ResourceReader
) -> None:
    function["lambda:GetFunction"] = {
        **build_configuration(
            PackageType="Image",
            ImageConfigResponse={"ImageConfig": {"Command": ["run"], "EntryPoint": ["/x"]}},
        ),
        "Code": {"ImageUri": "repo:1", "ResolvedImageUri": "repo@sha256:0", "RepositoryType": "ECR"},
    }
    properties = assert_live(read("AWS::Lambda::Function", "app"))
    assert properties["Code"] == {"ImageUri": "repo:1"}
    assert properties["ImageConfig"] == {"EntryPoint": ["/x"], "Command": ["run"]}
    assert not function.get_requests("lambda:GetRuntimeManagementConfig")
    assert not function.get_requests("lambda:GetFunctionCodeSigningConfig")


@pytest.mark.parametrize(
    ("field", "value", "lost"),
    [
        ("LoggingConfig", {}, "LoggingConfig"),
        ("SnapStart", {"OptimizationStatus": "Off"}, "SnapStart"),
        ("FileSystemConfigs", [], "FileSystemConfigs"),
        ("DeadLetterConfig", {}, "DeadLetterConfig"),
    ],
)
def test_block_without_key_field_is_omitted(
    function: StubResponses, read: ResourceReader, field: str, value: object, lost: str
) -> None:
    function["lambda:GetFunction"] = build_configuration(**{field: value})
    assert lost not in assert_live(read("AWS::Lambda::Function", "app"))


def test_log_group_is_read_without_a_log_format(function: StubResponses, read: ResourceReader) -> None:
    function["lambda:GetFunction"] = build_configuration(LoggingConfig={"LogGroup": "/g"})
    assert assert_live(read("AWS::Lambda::Function", "app"))["LoggingConfig"] == {"LogGroup": "/g"}


def test_response_without_configuration_is_unreadable(responses: StubResponses, read: ResourceReader) -> None:
    responses["lambda:GetFunction"] = {"Tags": {"a": "b"}}
    assert assert_unreadable(read("AWS::Lambda::Function", "app")).empty_response


@pytest.mark.parametrize("operation", SUB_CALLS)
def test_not_found_in_sub_call_is_tolerated(
    function: StubResponses, read: ResourceReader, operation: str
) -> None:
    function.add_error(f"lambda:{operation}", "ResourceNotFoundException", status=404)
    assert assert_live(read("AWS::Lambda::Function", "app"))["FunctionName"] == "app"


def test_persistent_throttling_is_unreadable(function: StubResponses, read: ResourceReader) -> None:
    function.add_error("lambda:GetFunctionConcurrency", "TooManyRequestsException", status=429)
    assert assert_unreadable(read("AWS::Lambda::Function", "app")).code == "TooManyRequestsException"


def test_layer_version_omits_empty_fields(responses: StubResponses, read: ResourceReader) -> None:
    responses["lambda:GetLayerVersionByArn"] = {
        "Description": "",
        "CompatibleRuntimes": ["python3.13"],
        "CompatibleArchitectures": [],
        "Version": 3,
    }
    assert assert_live(
        read("AWS::Lambda::LayerVersion", "arn:aws:lambda:eu-central-1:111122223333:layer:app:3")
    ) == {
        "LayerName": "app",
        "CompatibleRuntimes": ["python3.13"],
    }


def test_denied_layer_version_names_iam_action(responses: StubResponses, read: ResourceReader) -> None:
    responses.add_error("lambda:GetLayerVersionByArn", "AccessDeniedException", status=403)
    result = assert_unreadable(
        read("AWS::Lambda::LayerVersion", "arn:aws:lambda:eu-central-1:111122223333:layer:app:3")
    )
    assert result.action == "lambda:GetLayerVersion"


def test_microvm_image_takes_its_tags_from_tag_call(responses: StubResponses, read: ResourceReader) -> None:
    responses["lambda-microvms:GetMicrovmImage"] = {"name": "app", "state": "CREATED", "tags": {"old": "1"}}
    responses["lambda-microvms:ListTags"] = {}
    image = "arn:aws:lambda:eu-central-1:111122223333:microvm-image:app"
    assert assert_live(read("AWS::Lambda::MicrovmImage", image)) == {"Name": "app", "Tags": []}
