"""A property that the installed botocore does not know is not compared."""

import json
from collections.abc import Callable
from pathlib import Path

import pytest
from botocore.loaders import Loader

from driftwarden.aws.clients import Clients
from driftwarden.core.model import Outcome
from tests.support.reverts.sandbox import Sandbox, list_drift
from tests.support.scan.states import scan_states

ModelEditor = Callable[[str, str, str], None]


@pytest.fixture
def remove_from_model(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> ModelEditor:
    """Return a function that removes an entry from a service model, for sessions created afterwards."""

    def remove(service: str, section: str, missing: str) -> None:
        node = model = Loader().load_service_model(service, "service-2")
        for key in section.split("."):
            node = node[key]
        del node[missing]
        folder = tmp_path / service / model["metadata"]["apiVersion"]
        folder.mkdir(parents=True)
        (folder / "service-2.json").write_text(json.dumps(model))
        monkeypatch.setenv("AWS_DATA_PATH", str(tmp_path))

    return remove


@pytest.mark.parametrize(
    ("section", "missing", "reported"),
    [
        ("shapes.LogGroup.members", "retentionInDays", "RetentionInDays"),
        ("operations", "ListTagsForResource", "logs:ListTagsForResource"),
    ],
)
def test_field_or_operation_missing_from_the_model_is_not_drift(
    sandbox: Sandbox,
    remove_from_model: ModelEditor,
    section: str,
    missing: str,
    reported: str,
) -> None:
    logs = sandbox.client("logs")
    logs.create_log_group(logGroupName="audit")
    logs.put_retention_policy(logGroupName="audit", retentionInDays=30)
    sandbox.record("Audit", "AWS::Logs::LogGroup", "audit", {"RetentionInDays": 30})
    remove_from_model("logs", section, missing)

    (report,) = scan_states([sandbox.state], Clients())

    (resource,) = report.resources
    assert (resource.outcome, report.findings) == (Outcome.NOT_COMPARED, ())
    assert reported in resource.reason
    assert "installed botocore" in resource.reason


@pytest.mark.parametrize("field", ["readonlyRootFilesystem", "healthCheck"])
def test_field_in_a_converted_list_is_not_drift(
    sandbox: Sandbox, remove_from_model: ModelEditor, field: str
) -> None:
    web = {"name": "web", "image": "web", "memory": 64}
    proxy = {
        **web,
        "name": "proxy",
        "readonlyRootFilesystem": True,
        "healthCheck": {"command": ["CMD", "ok"]},
    }
    task = sandbox.client("ecs").register_task_definition(family="shop", containerDefinitions=[web, proxy])
    sandbox.record("Task", "AWS::ECS::TaskDefinition", task["taskDefinition"]["taskDefinitionArn"])
    remove_from_model("ecs", "shapes.ContainerDefinition.members", field)
    sandbox.clients = Clients()

    report = sandbox.scan()
    (resource,) = report.resources

    assert (resource.outcome, report.findings) == (Outcome.NOT_COMPARED, ())
    assert field.lower() in resource.reason.lower()


def test_drift_beside_an_unreadable_field_is_reported(
    sandbox: Sandbox, remove_from_model: ModelEditor
) -> None:
    events = sandbox.client("events")
    arn = events.put_rule(Name="nightly", ScheduleExpression="rate(1 day)")["RuleArn"]
    target = {
        "Id": "a",
        "Arn": "arn:aws:sqs:us-east-1:123456789012:a",
        "DeadLetterConfig": {"Arn": "{{resolve:ssm-secure:/a}}"},
    }
    sandbox.record(
        "Rule", "AWS::Events::Rule", arn, observedProperties={"Targets": [{**target, "Input": "1"}]}
    )
    events.put_targets(Rule="nightly", Targets=[target])
    remove_from_model("events", "shapes.Target.members", "DeadLetterConfig")
    sandbox.clients = Clients()

    report = sandbox.scan()
    (resource,) = report.resources

    (change,) = list_drift(report)
    assert change.live == [{**target, "DeadLetterConfig": {"Arn": "***"}}]
    assert "DeadLetterConfig" in resource.reason
    assert "ssm-secure" in resource.reason, "other reasons are kept"
