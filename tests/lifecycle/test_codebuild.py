"""Reverts of CodeBuild projects."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.model import ABSENT
from driftwarden.remedy.writes import unwritable
from driftwarden.resources.caution import Caution
from driftwarden.resources.codebuild import PROJECT
from tests.lifecycle.requests import Requests, a_record, member, sent

ARN = "arn:aws:codebuild:us-east-1:123456789012:project/shop"
CONNECTION = {"type": "CODECONNECTIONS", "resource": "arn:aws:codeconnections:us-east-1:123456789012:c/1"}
TAGS = [{"key": "team", "value": "shop"}]
MACHINE = {"Type": "ARM_CONTAINER", "Image": "ours", "ComputeType": "BUILD_GENERAL1_SMALL"}
WEBHOOK = {"buildType": "BUILD_BATCH", "filterGroups": [[{"type": "EVENT", "pattern": "PUSH"}]]}
HOOKED = {"Webhook": True, "FilterGroups": [[{"Type": "EVENT", "Pattern": "PULL_REQUEST_CREATED"}]]}


def pushed(wanted: dict[str, Any], declared: dict[str, Any] | None = None, **live: Any) -> Requests:
    project = {"name": "shop", "arn": ARN, "tags": [*TAGS, {"key": "aws:x", "value": "y"}], **live}
    record = a_record("AWS::CodeBuild::Project", "shop", **(declared or {}))
    return sent(record, {"BatchGetProjects": {"projects": [project]}}, wanted)


@pytest.mark.parametrize(
    ("wanted", "members"),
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
            {"Environment": {**MACHINE, "EnvironmentVariables": [{"Name": "STAGE", "Value": "prod"}]}},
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
def test_sends_drifted_fields_and_live_tags(wanted: dict[str, Any], members: dict[str, Any]) -> None:
    assert pushed(wanted) == [("UpdateProject", {"name": "shop", "tags": TAGS, **members})]


def test_removes_undeclared_tags() -> None:
    assert pushed({"Tags": []}) == [("UpdateProject", {"name": "shop", "tags": []})]


def test_source_revert_keeps_auth() -> None:
    live = {"type": "GITHUB", "location": "https://github.com/else/where", "auth": CONNECTION}
    wanted = {"Source": {"Type": "GITHUB", "Location": "https://github.com/our/shop"}}
    assert member(pushed(wanted, source=live), "UpdateProject", "source") == {
        "type": "GITHUB",
        "location": "https://github.com/our/shop",
        "auth": CONNECTION,
    }


def test_source_type_change_drops_live_auth() -> None:
    live = {"type": "GITHUB", "location": "https://github.com/else/where", "auth": CONNECTION}
    wanted = {"Source": {"Type": "S3", "Location": "code/shop.zip"}}
    found = member(pushed(wanted, source=live), "UpdateProject", "source")
    assert found == {"type": "S3", "location": "code/shop.zip"}


def test_secondary_source_auth_comes_from_template() -> None:
    auth = {"Type": "SECRETS_MANAGER", "Resource": "arn:aws:secretsmanager:us-east-1:123456789012:secret:s"}
    first = {"Type": "GITHUB", "SourceIdentifier": "first"}
    second = {"Type": "GITHUB", "SourceIdentifier": "second"}
    found = member(
        pushed({"SecondarySources": [first, second]}, {"SecondarySources": [{**second, "Auth": auth}]}),
        "UpdateProject",
        "secondarySources",
    )
    assert found == [
        {"type": "GITHUB", "sourceIdentifier": "first"},
        {
            "type": "GITHUB",
            "sourceIdentifier": "second",
            "auth": {"type": auth["Type"], "resource": auth["Resource"]},
        },
    ]


def test_sends_source_and_artifacts_together() -> None:
    ((_, request),) = pushed({"Source": {"Type": "CODEPIPELINE"}, "Artifacts": {"Type": "CODEPIPELINE"}})
    assert (request["source"], request["artifacts"]) == ({"type": "CODEPIPELINE"}, {"type": "CODEPIPELINE"})


@pytest.mark.parametrize("name", ["Artifacts", "EncryptionKey", "Environment", "ServiceRole", "Source"])
def test_required_properties_cannot_be_unset(name: str) -> None:
    assert "no way to unset it" in unwritable(PROJECT, name, {})


def test_visibility_uses_separate_request() -> None:
    found = pushed({"Visibility": "PRIVATE"}, projectVisibility="PUBLIC_READ", resourceAccessRole="reads")
    request = {"projectArn": ARN, "projectVisibility": "PRIVATE", "resourceAccessRole": "reads"}
    assert found == [("UpdateProjectVisibility", request)]


def test_creates_updates_or_deletes_webhook() -> None:
    named = {"projectName": "shop"}
    groups = [[{"type": "EVENT", "pattern": "PULL_REQUEST_CREATED"}]]
    assert pushed({"Triggers": HOOKED}) == [("CreateWebhook", {**named, "filterGroups": groups})]
    assert pushed({"Triggers": HOOKED}, webhook=WEBHOOK) == [
        ("UpdateWebhook", {**named, "filterGroups": groups, "buildType": "BUILD"})
    ]
    assert pushed({"Triggers": ABSENT}, webhook=WEBHOOK) == [("DeleteWebhook", named)]


def test_refuses_webhook_scope_change_but_allows_removal() -> None:
    refuse = PROJECT.properties["Triggers"].refuse
    ours, theirs = ({"Webhook": True, "ScopeConfiguration": {"Name": name}} for name in ("ours", "theirs"))
    assert isinstance(refuse, Caution)
    assert refuse.when(ours, theirs)
    assert not refuse.when({"Webhook": False}, theirs)
    assert not refuse.when(ours, ABSENT)
