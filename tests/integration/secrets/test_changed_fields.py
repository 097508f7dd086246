"""A changed field shows no secret as its value, its key or its element's name, and is still a change."""

import json
from collections.abc import Callable, Mapping
from typing import Any

import pytest

from tests.support.cloudformation.fake import FakeCloudFormation, use_physical_ids
from tests.support.leaks.canaries import NAME, REF_NAME, REF_SECURE, SECURE, make_canary, plant_secrets
from tests.support.leaks.harness import REGION, REPORTS_BUCKET, STACK, LeakHarness
from tests.support.scan.captures import SOURCES

PROJECT = "AWS::CodeBuild::Project"
ROTATED = make_canary("rotated")
OLD_PASSWORD = make_canary("old-password")
NEW_PASSWORD = make_canary("new-password")


def build_variables(*variables: dict[str, str]) -> dict[str, Any]:
    return {"Environment": {"EnvironmentVariables": [*variables, {"Name": "STAGE", "Value": "prod"}]}}


def build_widgets(key: str, height: int) -> dict[str, Any]:
    return {"DashboardBody": json.dumps({"widgets": [{"type": "text", key: {"height": height}}]})}


def build_rule(declared_id: str, **fields: Any) -> dict[str, Any]:
    return {"LifecycleConfiguration": {"Rules": [{"Id": declared_id, "Status": "Enabled", **fields}]}}


RESOURCES: dict[str, tuple[str, Any, Any, Any]] = {
    # The type, and the declared, the untouched and the edited properties.
    "Value": (
        PROJECT,
        build_variables({"Name": "KEY", "Value": REF_SECURE}),
        build_variables({"Name": "KEY", "Value": SECURE}),
        build_variables({"Name": "KEY", "Value": ROTATED}),
    ),
    "Pair": (
        PROJECT,
        build_variables({"Name": "DB_PASSWORD", "Value": OLD_PASSWORD}),
        build_variables({"Name": "DB_PASSWORD", "Value": OLD_PASSWORD}),
        build_variables({"Name": "DB_PASSWORD", "Value": NEW_PASSWORD}),
    ),
    "Key": (
        "AWS::CloudWatch::Dashboard",
        build_widgets("title", 1),
        build_widgets("title", 1),
        build_widgets(SECURE, 2),
    ),
    "ElementName": (
        "AWS::S3::Bucket",
        build_rule(REF_NAME, ExpirationInDays=365),
        build_rule(NAME, ExpirationInDays=365),
        build_rule(NAME, ExpirationInDays=17),
    ),
    "Undeclared": (
        "AWS::S3::Bucket",
        build_rule("logs", ExpirationInDays=365),
        build_rule("logs", ExpirationInDays=365, Prefix=SECURE),
        build_rule("logs", ExpirationInDays=366, Prefix=f"{NAME}/"),
    ),
}


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize("has_snapshot", [True, False])
def test_changed_fields_have_no_secret(
    harness: LeakHarness,
    assert_no_leaks: Callable[[Mapping[str, str]], None],
    monkeypatch: pytest.MonkeyPatch,
    source: str,
    *,
    has_snapshot: bool,
) -> None:
    plant_secrets(harness)
    for name, (resource_type, declared, untouched, _) in RESOURCES.items():
        harness.add(name, resource_type, declared, untouched)
    if source == "cdkd":
        harness.save()
    else:
        FakeCloudFormation(monkeypatch).deploy_state(STACK, harness.resources)
        use_physical_ids(monkeypatch, "cc-api")
        monkeypatch.setenv("REVERTIBLE_STACKS", f'{{"{REGION}/cfn.{STACK}": {{}}}}')
        monkeypatch.setenv("CONTROL_BUCKET", REPORTS_BUCKET)
    if has_snapshot:
        assert_no_leaks(harness.run_scanner(source=source))
    harness.live |= {f"id-{name}": values[-1] for name, values in RESOURCES.items()}

    outputs = harness.run_scanner(source=source) | harness.run_digest()
    command = ("drift", STACK, "--source", source, "--control-bucket", REPORTS_BUCKET)
    outputs["terminal"] = harness.run_cli(*command)
    outputs["plan"] = harness.run_cli(*command, "--revert", "--dry-run")
    gate = harness.run_gate()
    for _ in range(2):
        outputs |= next(gate)[1]
    assert_no_leaks(outputs)

    text = "\n".join(outputs.values())
    for line in (
        "EnvironmentVariables[KEY].Value: ",
        'EnvironmentVariables[DB_PASSWORD].Value: "*** (#1)" -> "*** (#2)"',
        'DashboardBody.widgets[0].***: added {"height":2}',
        "ExpirationInDays: 365 -> 17",
    ):
        assert line in text


def test_names_of_further_edits_have_no_secret(
    harness: LeakHarness, assert_no_leaks: Callable[[Mapping[str, str]], None]
) -> None:
    plant_secrets(harness)
    for number in range(10):
        declared = build_rule(REF_NAME, ExpirationInDays=365) | {"BucketName": f"{REF_NAME}-{number}"}
        live = build_rule(NAME, ExpirationInDays=1) | {"BucketName": f"{NAME}-{number}"}
        harness.add(f"Bucket{number}", "AWS::S3::Bucket", declared, live, physicalId=live["BucketName"])
    harness.save()

    assert_no_leaks(harness.run_scanner())

    (alert,) = (json.loads(message["sqs"]) for message in harness.sent if "sqs" in message)
    (line,) = alert["moreEdits"]
    assert len(line["resources"]) == 2


@pytest.mark.parametrize("is_secret", [True, False])
def test_end_quotes_the_undone_value_unless_it_has_become_a_secret(
    harness: LeakHarness, *, is_secret: bool
) -> None:
    value = "Xq7-rT2m-Zk94"
    harness.secrets["prod/name"] = "first-version"
    harness.add("User", "AWS::SNS::Topic", {"DisplayName": REF_NAME}, {"DisplayName": "first-version"})
    harness.add("Topic", "AWS::SNS::Topic", {"DisplayName": "news"}, {"DisplayName": value})
    harness.save()
    assert value in str(harness.run_scanner())

    harness.live["id-Topic"] = {"DisplayName": "news"}
    if is_secret:
        harness.secrets["prod/name"] = value
        harness.live["id-User"] = {"DisplayName": value}
    outputs = harness.run_scanner()

    assert "ended" in outputs["scan: Subject"]
    assert (value in str(outputs)) is not is_secret
