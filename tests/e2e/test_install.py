"""`make install` with a small template. `test_single_template` installs the real one."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

import pytest
from botocore.stub import Stubber

from driftwarden.aws.clients import Clients
from scripts.emulator.server import ACCOUNT, Emulator
from scripts.install import command
from scripts.install.package import Package
from scripts.install.stacks import Stack, StackFailed
from tests.support.cli.runner import use_fake_credentials
from tests.support.e2e.install import run_install

EMAIL = "--email=ops@example.com"


@pytest.fixture(scope="module")
def emulator() -> Iterator[Emulator]:
    with Emulator() as emulator:
        yield emulator.for_account(ACCOUNT, "eu-central-1")


@pytest.fixture(autouse=True)
def template(monkeypatch: pytest.MonkeyPatch) -> dict[str, Any]:
    """The template that the command builds. A test can change it between two runs."""
    defaults = {"Regions": "*", "AllowReverts": "no", "Secrets": ""}
    template = {
        "Description": "Driftwarden: test",
        "Parameters": {"Email": {"Type": "String"}}
        | {name: {"Type": "String", "Default": value} for name, value in defaults.items()},
        "Resources": {"Layer": {"Type": "AWS::Lambda::LayerVersion", "Properties": {"Content": "code.zip"}}},
        "Outputs": {"ReportsBucket": {"Value": "reports"}},
    }
    monkeypatch.setattr(command, "build_package", lambda _: Package(template, {"code.zip": b"code"}))
    return template


def read_parameters(emulator: Emulator, name: str) -> dict[str, str]:
    (stack,) = emulator.client("cloudformation").describe_stacks(StackName=name)["Stacks"]
    return {item["ParameterKey"]: item["ParameterValue"] for item in stack["Parameters"]}


def test_nothing_is_created_without_consent(emulator: Emulator) -> None:
    before = emulator.client("s3").list_buckets()["Buckets"]
    result = run_install(emulator, EMAIL, name="declined", answer="n", region="eu-west-3")
    assert (result.exit_code, emulator.client("s3").list_buckets()["Buckets"]) == (1, before)
    assert f"Continue in account {ACCOUNT}, region eu-west-3?" in result.output


@pytest.mark.parametrize(
    ("arguments", "message"),
    [([], "make install EMAIL="), ([EMAIL, "--parameters=Regions=a, b"], "b is not NAME=VALUE")],
)
def test_bad_input_is_explained_before_the_question(
    emulator: Emulator, arguments: list[str], message: str
) -> None:
    result = run_install(emulator, *arguments, name="bad")
    assert (result.exit_code, message in result.output, "Continue" in result.output) == (1, True, False)


def test_upgrade_keeps_the_other_parameters_and_the_bucket(
    emulator: Emulator, template: dict[str, Any]
) -> None:
    assert run_install(emulator, EMAIL, "--parameters=Regions=eu-*", name="kept").exit_code == 0
    assert run_install(emulator, name="kept").output.endswith("kept is already up to date.\n")
    del template["Parameters"]["Secrets"]
    template["Parameters"]["Added"] = {"Type": "String", "Default": "new"}
    result = run_install(emulator, "--parameters=AllowReverts=yes", name="kept")
    assert (result.exit_code, "AllowReverts: no -> yes" in result.output) == (0, True), result.output
    expected = {"Email": "ops@example.com", "Regions": "eu-*", "AllowReverts": "yes", "Added": "new"}
    assert read_parameters(emulator, "kept") == expected
    assert len(emulator.client("s3").list_buckets()["Buckets"]) == 1

    elsewhere = run_install(emulator, EMAIL, name="kept", region="eu-west-3")
    assert (elsewhere.exit_code, "set AWS_REGION=eu-central-1" in elsewhere.output) == (1, True)


def test_failed_creation_names_the_resource_and_can_be_repeated(
    emulator: Emulator, template: dict[str, Any]
) -> None:
    properties = {"ServiceToken": f"arn:aws:lambda:eu-central-1:{ACCOUNT}:function:missing"}
    template["Resources"]["Broken"] = {"Type": "Custom::Broken", "Properties": properties}
    result = run_install(emulator, EMAIL, name="failed")
    assert result.exit_code == 1
    assert "missing" in result.output.partition("The first resource that failed: Broken (Custom::Broken)")[2]
    del template["Resources"]["Broken"]
    result = run_install(emulator, name="failed")
    assert (result.exit_code, "This deletes the stack failed" in result.output) == (0, True), result.output
    assert read_parameters(emulator, "failed")["Email"] == "ops@example.com"


def test_another_stack_of_that_name_is_left_alone(emulator: Emulator) -> None:
    body = json.dumps({"Resources": {"Queue": {"Type": "AWS::SQS::Queue"}}})
    emulator.client("cloudformation").create_stack(StackName="Shop", TemplateBody=body)
    result = run_install(emulator, EMAIL, name="Shop")
    assert (result.exit_code, "was not created from the single template" in result.output) == (1, True)


def build_event(logical_id: str, status: str, reason: str) -> dict[str, Any]:
    names = {"StackId": "id", "StackName": "Stack", "EventId": logical_id + status, "Timestamp": "2026-01-01"}
    resource = {"LogicalResourceId": logical_id, "PhysicalResourceId": "id" if logical_id == "Stack" else "x"}
    return names | resource | {"ResourceStatus": status, "ResourceStatusReason": reason}


@pytest.mark.parametrize(
    "failures",
    [
        [
            build_event("Other", "CREATE_FAILED", "Resource creation cancelled"),
            build_event("Function", "CREATE_FAILED", "the cause"),
            build_event("Later", "DELETE_FAILED", "a consequence"),
        ],
        [],
    ],
    ids=["cancelled resources", "validation"],
)
def test_failure_shows_its_cause(monkeypatch: pytest.MonkeyPatch, failures: list[dict[str, Any]]) -> None:
    """The emulator neither cancels resources nor validates a stack before it creates them."""
    use_fake_credentials(monkeypatch)
    clients = Clients()
    events = [build_event("Stack", "ROLLBACK_COMPLETE", "Validation failed."), *failures[::-1]]
    stack = {"StackName": "Stack", "CreationTime": "2026-01-01", "StackStatus": "ROLLBACK_COMPLETE"}
    finding = {
        "LogicalResourceId": "Function",
        "ValidationStatusReason": "the cause",
        "Timestamp": "2026-01-02",
    }
    with Stubber(clients.retrying_client("cloudformation")) as stubber:
        stubber.add_response("create_stack", {"StackId": "id"})
        for _ in range(2):
            stubber.add_response("describe_stacks", {"Stacks": [stack]})
            stubber.add_response("describe_stack_events", {"StackEvents": events})
        stubber.add_response("describe_events", {"OperationEvents": [finding]})
        with pytest.raises(StackFailed, match=r"Function \(.*\): the cause$"):
            Stack(clients, "Stack", print).create({}, TemplateBody="{}")
