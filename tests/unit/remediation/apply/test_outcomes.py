"""Slow updates, and the steps that a revert needs to take effect."""

from collections.abc import Iterator
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from driftwarden.core.errors import UpdateFailed, UpdateInProgress
from driftwarden.core.model import ForeignResource, OtherStacks, ResourceState
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.remediation.apply.verification import WriteVerifier
from driftwarden.remediation.plan.items import _MaskedLookup
from driftwarden.remediation.write import update as update_module
from driftwarden.remediation.write.writes import apply_update
from driftwarden.resources.registry import get_declaration, list_types
from driftwarden.resources.services.rds.reboots import REBOOT as REBOOT_STEP
from tests.support.reverts.unsafe_updates import Stubs, UnsafeUpdate
from tests.support.scanners import make_record


def make_resource(kind: str, physical_id: str, **properties: Any) -> ResourceState:
    return make_record(kind, properties, logical_id=physical_id, physical_id=physical_id)


def make_context(*records: ResourceState) -> ComparisonContext:
    return ComparisonContext(region="r", account_id=None, siblings={r.logical_id: r for r in records})


@pytest.mark.parametrize(
    ("more", "error"), [({}, UpdateInProgress), ({"CopyTagsToSnapshot": True}, UpdateFailed)]
)
def test_timeout_is_a_failure_only_if_a_request_is_left(
    requests: Stubs, monkeypatch: pytest.MonkeyPatch, more: dict[str, Any], error: type[UpdateFailed]
) -> None:
    monkeypatch.setattr(update_module, "refresh_main_response", lambda _: None)
    case = UnsafeUpdate(
        "RDS::DBInstance", "", {"DBInstanceClass": "s", **more}, {"DBInstanceStatus": "modifying"}
    )
    with pytest.raises(UpdateFailed) as raised:
        apply_update(case.build("sdk"))
    assert (raised.type, len(requests[0])) == (error, 1)


def test_running_cloud_control_request_is_in_progress(requests: Stubs) -> None:
    running = {"ProgressEvent": {"OperationStatus": "IN_PROGRESS", "RequestToken": "t"}}
    model = {"ResourceDescription": {"Properties": '{"DelaySeconds": 2}'}}
    requests[1].update(UpdateResource=running, GetResourceRequestStatus=running, GetResource=model)
    with pytest.raises(UpdateInProgress):
        apply_update(
            UnsafeUpdate("SQS::Queue", "", {"DelaySeconds": 1}, live={"DelaySeconds": 2}).build("cc-api")
        )


@pytest.mark.parametrize(
    ("after", "is_contradicted"),
    [(["old", "kept"], False), (["kept", "old", "new"], False), (["new"], True), (["kept", "other"], True)],
)
def test_list_between_its_old_and_new_value_is_no_contradiction(
    monkeypatch: pytest.MonkeyPatch, after: list[str], is_contradicted: bool
) -> None:
    before, desired = ({"VPCSecurityGroups": ["kept", group]} for group in ("old", "new"))
    record = make_resource("RDS::DBInstance", "db", **desired)
    monkeypatch.setattr("driftwarden.remediation.apply.verification.build_finding", lambda item, *_: item)
    baseline: Any = SimpleNamespace(values=desired)
    verifier = WriteVerifier(
        record=replace(record, cdkd_capture=desired),
        baseline=baseline,
        context=make_context(record),
        before=before,
        desired=desired,
        drifted=frozenset({("VPCSecurityGroups",)}),
        sent=frozenset(desired),
        removed=frozenset(),
    )
    check = verifier.verify({"VPCSecurityGroups": after})
    assert (bool(check.remaining), check.is_contradicted) == (True, is_contradicted)


@pytest.mark.parametrize(("declared_role", "remaining"), [("app", []), ("other", [("Policies", "logs")])])
def test_value_that_another_stack_declares_does_not_remain_after_a_removal(
    monkeypatch: pytest.MonkeyPatch, declared_role: str, remaining: list[tuple[str, ...]]
) -> None:
    statement = {"Effect": "Allow", "Action": "logs:PutLogEvents", "Resource": "*"}
    policy = {"PolicyName": "logs", "PolicyDocument": {"Statement": [statement]}}
    declaration = ForeignResource(
        stack=StackRef("Team", "r", SourceKind.CLOUDFORMATION),
        logical_id="Logs",
        resource_type="AWS::IAM::Policy",
        physical_id="logs",
        properties={**policy, "Roles": [declared_role]},
    )

    class Team(OtherStacks):
        def find_by_type(self, *type_names: str) -> Iterator[ForeignResource]:
            if declaration.resource_type in type_names:
                yield declaration

    record = make_resource("IAM::Role", "app", RoleName="app")
    live = {"RoleName": "app", "Policies": [policy]}
    monkeypatch.setattr("driftwarden.remediation.apply.verification.build_finding", lambda item, *_: item)
    baseline: Any = SimpleNamespace(values=record.properties)
    paths = frozenset({("Policies", "logs")})
    verifier = WriteVerifier(
        record=record,
        baseline=baseline,
        context=replace(make_context(record), other_stacks=Team()),
        before=live,
        desired=record.properties,
        drifted=paths,
        sent=frozenset(),
        removed=paths,
    )
    assert [item.path for item in verifier.verify(live).remaining] == remaining


STACK = make_context(
    make_resource("ApiGateway::Stage", "prod", RestApiId="api"),
    make_resource("ApiGateway::Stage", "other", RestApiId="other"),
    make_resource("ApiGatewayV2::Stage", "$default", ApiId="auto", AutoDeploy=True),
    make_resource("ApiGatewayV2::Stage", "$live", ApiId="manual"),
    make_resource("RDS::DBCluster", "main", DBClusterParameterGroupName="Tuned"),
    make_resource("RDS::DBInstance", "writer", DBClusterIdentifier="main"),
)
DEPLOY = "apigateway create-deployment --rest-api-id api --stage-name prod"
NEW_TASKS = "ecs update-service --cluster shop --service web --force-new-deployment"
SERVICE = "arn:aws:ecs:r:123456789012:service/shop/web"
REBOOT = "rds reboot-db-instance --db-instance-identifier"


@pytest.mark.parametrize(
    ("record", "name", "command"),
    [
        (make_resource("ApiGateway::Method", "api|path|GET"), "AuthorizationType", DEPLOY),
        (make_resource("ApiGateway::RestApi", "api"), "Methods", DEPLOY),
        (make_resource("ApiGateway::RestApi", "api"), "Tags", ""),
        (make_resource("ApiGatewayV2::Route", "route", ApiId="auto"), "AuthorizationType", ""),
        (
            make_resource("ApiGatewayV2::Route", "route", ApiId="manual"),
            "AuthorizationType",
            "apigatewayv2 create-deployment --api-id manual --stage-name '$live'",
        ),
        *(
            (make_resource("ECS::Service", physical_id), "EnableExecuteCommand", NEW_TASKS)
            for physical_id in (SERVICE, f"{SERVICE}|shop", "shop|web")
        ),
        (make_resource("ECS::Service", SERVICE), "DesiredCount", ""),
        (make_resource("RDS::DBClusterParameterGroup", "tuned"), "Parameters", f"{REBOOT} writer"),
        (make_resource("RDS::DBParameterGroup", "unused"), "Parameters", f"{REBOOT} DB_INSTANCE"),
        (
            make_resource("AutoScaling::AutoScalingGroup", "web"),
            "LaunchTemplate",
            "autoscaling start-instance-refresh --auto-scaling-group-name web",
        ),
    ],
)
def test_follow_up_names_the_command(record: ResourceState, name: str, command: str) -> None:
    declaration = get_declaration(record.resource_type)
    assert declaration
    assert declaration.follow_up
    steps = declaration.follow_up.list_steps(name, record, STACK, "r")
    assert [step.partition(": aws ")[2] for step in steps] == ([f"{command} --region r"] if command else [])


def test_every_follow_up_gives_a_command_without_related_resources() -> None:
    for spec in list_types():
        if spec.follow_up:
            record = make_resource(spec.name.removeprefix("AWS::"), "id")
            name = next(iter(spec.follow_up.needed_for), "Any")
            assert spec.follow_up.list_steps(name, record, STACK, "r"), spec.name


def test_follow_up_hides_a_name_that_was_built_from_a_secret() -> None:
    reference = "{{resolve:secretsmanager:name}}"
    group = make_resource("RDS::DBParameterGroup", "tuned")
    user = make_resource(
        "RDS::DBInstance", "planted", DBInstanceIdentifier=reference, DBParameterGroupName="tuned"
    )
    (step,) = REBOOT_STEP.list_steps("Parameters", group, _MaskedLookup(make_context(group, user)), "r")
    assert "--db-instance-identifier '***'" in step
