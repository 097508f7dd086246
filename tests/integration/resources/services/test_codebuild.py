"""Reverts of CodeBuild projects."""

from typing import Any

import pytest

from driftwarden.core.model import ABSENT
from driftwarden.resources.services.codebuild import PROJECT
from driftwarden.resources.spec.warnings import RevertWarning
from driftwarden.resources.writability import find_unwritable_reason
from tests.support.reverts.requests import Requests, capture_writes, get_request_field
from tests.support.scanners import make_record

ARN = "arn:aws:codebuild:us-east-1:123456789012:project/shop"
CONNECTION = {"type": "CODECONNECTIONS", "resource": "arn:aws:codeconnections:us-east-1:123456789012:c/1"}
TAGS = [{"key": "team", "value": "shop"}]
ENVIRONMENT = {"Type": "ARM_CONTAINER", "Image": "ours", "ComputeType": "BUILD_GENERAL1_SMALL"}
WEBHOOK = {"buildType": "BUILD_BATCH", "filterGroups": [[{"type": "EVENT", "pattern": "PUSH"}]]}
TRIGGERS = {"Webhook": True, "FilterGroups": [[{"Type": "EVENT", "Pattern": "PULL_REQUEST_CREATED"}]]}


def capture_project_requests(
    desired: dict[str, Any], declared: dict[str, Any] | None = None, **live: Any
) -> Requests:
    project = {"name": "shop", "arn": ARN, "tags": [*TAGS, {"key": "aws:x", "value": "y"}], **live}
    record = make_record("CodeBuild::Project", declared, physical_id="shop")
    return capture_writes(record, {"BatchGetProjects": {"projects": [project]}}, desired)


@pytest.mark.parametrize(
    ("desired", "fields"),
    [
        ({"Description": "the shop"}, {"description": "the shop"}),
        ({"Description": ABSENT}, {"description": ""}),
        ({"BadgeEnabled": False}, {"badgeEnabled": False}),
        ({"TimeoutInMinutes": 20}, {"timeoutInMinutes": 20}),
        ({"ConcurrentBuildLimit": ABSENT}, {"concurrentBuildLimit": -1}),
        ({"VpcConfig": {}}, {"vpcConfig": {}}),
        ({"BuildBatchConfig": {}}, {"buildBatchConfig": {}}),
        ({"Cache": {"Type": "NO_CACHE"}}, {"cache": {"type": "NO_CACHE"}}),
        ({"FileSystemLocations": []}, {"fileSystemLocations": []}),
        (
            {"LogsConfig": {"CloudWatchLogs": {"Status": "ENABLED", "GroupName": "shop"}}},
            {"logsConfig": {"cloudWatchLogs": {"status": "ENABLED", "groupName": "shop"}}},
        ),
        (
            {"Environment": {**ENVIRONMENT, "EnvironmentVariables": [{"Name": "STAGE", "Value": "prod"}]}},
            {
                "environment": {
                    "type": "ARM_CONTAINER",
                    "image": "ours",
                    "computeType": "BUILD_GENERAL1_SMALL",
                    "environmentVariables": [{"name": "STAGE", "value": "prod"}],
                }
            },
        ),
    ],
)
def test_sends_drifted_fields_and_live_tags(desired: dict[str, Any], fields: dict[str, Any]) -> None:
    assert capture_project_requests(desired) == [("UpdateProject", {"name": "shop", "tags": TAGS, **fields})]


def test_removes_undeclared_tags() -> None:
    assert capture_project_requests({"Tags": []}) == [("UpdateProject", {"name": "shop", "tags": []})]


def test_source_revert_keeps_auth() -> None:
    live = {"type": "GITHUB", "location": "https://github.com/else/where", "auth": CONNECTION}
    desired = {"Source": {"Type": "GITHUB", "Location": "https://github.com/our/shop"}}
    assert get_request_field(capture_project_requests(desired, source=live), "UpdateProject", "source") == {
        "type": "GITHUB",
        "location": "https://github.com/our/shop",
        "auth": CONNECTION,
    }


def test_source_type_change_drops_live_auth() -> None:
    live = {"type": "GITHUB", "location": "https://github.com/else/where", "auth": CONNECTION}
    desired = {"Source": {"Type": "S3", "Location": "code/shop.zip"}}
    result = get_request_field(capture_project_requests(desired, source=live), "UpdateProject", "source")
    assert result == {"type": "S3", "location": "code/shop.zip"}


def test_secondary_source_auth_comes_from_template() -> None:
    auth = {"Type": "SECRETS_MANAGER", "Resource": "arn:aws:secretsmanager:us-east-1:123456789012:secret:s"}
    first = {"Type": "GITHUB", "SourceIdentifier": "first"}
    second = {"Type": "GITHUB", "SourceIdentifier": "second"}
    result = get_request_field(
        capture_project_requests(
            {"SecondarySources": [first, second]}, {"SecondarySources": [{**second, "Auth": auth}]}
        ),
        "UpdateProject",
        "secondarySources",
    )
    assert result == [
        {"type": "GITHUB", "sourceIdentifier": "first"},
        {
            "type": "GITHUB",
            "sourceIdentifier": "second",
            "auth": {"type": auth["Type"], "resource": auth["Resource"]},
        },
    ]


def test_sends_source_and_artifacts_together() -> None:
    ((_, request),) = capture_project_requests(
        {"Source": {"Type": "CODEPIPELINE"}, "Artifacts": {"Type": "CODEPIPELINE"}}
    )
    assert (request["source"], request["artifacts"]) == ({"type": "CODEPIPELINE"}, {"type": "CODEPIPELINE"})


@pytest.mark.parametrize("name", ["Artifacts", "EncryptionKey", "Environment", "ServiceRole", "Source"])
def test_required_properties_cannot_be_unset(name: str) -> None:
    assert "no way to unset it" in find_unwritable_reason(PROJECT, name, {})


def test_visibility_uses_separate_request() -> None:
    result = capture_project_requests(
        {"Visibility": "PRIVATE"}, projectVisibility="PUBLIC_READ", resourceAccessRole="reads"
    )
    request = {"projectArn": ARN, "projectVisibility": "PRIVATE", "resourceAccessRole": "reads"}
    assert result == [("UpdateProjectVisibility", request)]


def test_creates_updates_or_deletes_webhook() -> None:
    id_params = {"projectName": "shop"}
    groups = [[{"type": "EVENT", "pattern": "PULL_REQUEST_CREATED"}]]
    assert capture_project_requests({"Triggers": TRIGGERS}) == [
        ("CreateWebhook", {**id_params, "filterGroups": groups})
    ]
    assert capture_project_requests({"Triggers": TRIGGERS}, webhook=WEBHOOK) == [
        ("UpdateWebhook", {**id_params, "filterGroups": groups, "buildType": "BUILD"})
    ]
    assert capture_project_requests({"Triggers": ABSENT}, webhook=WEBHOOK) == [("DeleteWebhook", id_params)]


def test_refuses_webhook_scope_change_but_allows_removal() -> None:
    refuse = PROJECT.properties["Triggers"].refuse
    baseline, live = ({"Webhook": True, "ScopeConfiguration": {"Name": name}} for name in ("ours", "theirs"))
    assert isinstance(refuse, RevertWarning)
    assert refuse.when(baseline, live)
    assert not refuse.when({"Webhook": False}, live)
    assert not refuse.when(baseline, ABSENT)


@pytest.mark.parametrize("compute_type", ["ATTRIBUTE_BASED_COMPUTE", "BUILD_GENERAL1_SMALL"])
def test_environment_keeps_its_compute_configuration_with_its_compute_type(compute_type: str) -> None:
    live = {
        "type": "ARM_CONTAINER",
        "image": "theirs",
        "computeType": "ATTRIBUTE_BASED_COMPUTE",
        "computeConfiguration": {"vCpu": 4},
    }
    requests = capture_project_requests(
        {"Environment": ENVIRONMENT | {"ComputeType": compute_type}}, environment=live
    )
    sent = get_request_field(requests, "UpdateProject", "environment")
    assert (sent.get("computeConfiguration") == {"vCpu": 4}) is (compute_type == "ATTRIBUTE_BASED_COMPUTE")


def test_batch_settings_keep_their_allowed_fleets() -> None:
    restrictions = {"fleetsAllowed": ["shop"]}
    live = {"timeoutInMins": 5, "restrictions": restrictions}
    requests = capture_project_requests({"BuildBatchConfig": {"TimeoutInMins": 60}}, buildBatchConfig=live)
    sent = get_request_field(requests, "UpdateProject", "buildBatchConfig")
    assert sent == {"timeoutInMins": 60, "restrictions": restrictions}
