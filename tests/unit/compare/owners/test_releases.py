"""A release through CodeDeploy is drift, unless the stack itself registered what it runs."""

from typing import Any

import pytest

from driftwarden.compare.comparison import compare
from driftwarden.compare.owners.controllers import apply_controllers
from driftwarden.core.model import ResourceState
from driftwarden.properties.rules.context import ComparisonContext
from tests.support.compare.deployed import ACCOUNT, REGION, Deployed
from tests.support.scanners import make_record
from tests.support.tables import table

GROUP = {"CodeDeploy::DeploymentGroup": {"DeploymentConfigName": "CodeDeployDefault.LambdaAllAtOnce"}}
REVISION = "arn:aws:ecs:eu-west-1:111122223333:task-definition/{}".format
CANARY = {"AdditionalVersionWeights": [{"FunctionVersion": "10", "FunctionWeight": 0.1}]}


@table(
    "edit, changed",
    {
        "newer version": ({"FunctionVersion": "10"}, {"FunctionVersion"}),
        "older version": ({"FunctionVersion": "8"}, {"FunctionVersion"}),
        "canary": ({"RoutingConfig": CANARY}, {"RoutingConfig"}),
        "finished canary": ({"RoutingConfig": {"AdditionalVersionWeights": []}}, set()),
    },
)
def test_alias_with_a_deployment_group_is_compared(edit: dict[str, Any], changed: set[str]) -> None:
    declared = {"FunctionVersion": "9"}
    found, reverted = Deployed("Lambda::Alias", declared, GROUP).scan(None, declared | edit)
    assert (found, reverted["FunctionVersion"]) == (changed, "9")


def scan_service(controller: str, declared: str, own: list[str], live: str, captured: str = "") -> list[str]:
    """Return the expected revisions of the findings of a service whose stack has the revisions `own`."""
    settings = {"DeploymentController": {"Type": controller}}
    properties = settings | ({"TaskDefinition": declared} if declared else {})
    capture = settings | {"TaskDefinition": REVISION(captured)} if captured else None
    service = make_record("ECS::Service", properties, capture)
    tasks = {
        f"Task{index}": ResourceState(
            logical_id=f"Task{index}",
            resource_type="AWS::ECS::TaskDefinition",
            physical_id=REVISION(name),
            properties={},
        )
        for index, name in enumerate(own)
    }
    context = ComparisonContext(region=REGION, account_id=ACCOUNT, stack="Shop", siblings=tasks)
    actual = settings | {"TaskDefinition": REVISION(live)}
    record, baseline = apply_controllers(service, service.baseline, actual, context)
    return [str(change.expected) for change in compare(record, baseline, actual, context).changes]


@pytest.mark.parametrize("controller", ["CODE_DEPLOY", "EXTERNAL"])
@table(
    "declared, own, live, captured, expected",
    {
        "later than the declared one": (REVISION("web:3"), ["web:3"], "web:4", "", "web:3"),
        "older than the declared one": (REVISION("web:3"), ["web:3"], "web:2", "", "web:3"),
        "no task definition in the stack": (REVISION("web:3"), [], "web:4", "", "web:3"),
        "family, later than the stack's": ("web", ["web:9"], "web:10", "", "web:9"),
        "family, later than the captured one": ("web", ["web:2"], "web:5", "web:4", "web:4"),
        "undeclared, later than the stack's": ("", ["web:3"], "web:4", "", "web:3"),
        "the stack's other family": (REVISION("web:3"), ["web:3", "job:3"], "job:3", "", "web:3"),
        "number of the stack's other family": ("web", ["web:3", "job:9"], "web:4", "", "web:3"),
    },
)
def test_another_revision_is_drift(
    controller: str, declared: str, own: list[str], live: str, captured: str, expected: str
) -> None:
    assert scan_service(controller, declared, own, live, captured) == [REVISION(expected)]


@pytest.mark.parametrize("controller", ["CODE_DEPLOY", "EXTERNAL"])
@table(
    "declared, own, live, captured",
    {
        "family": ("web", ["web:3"], "web:3", ""),
        "family, release pending": ("web", ["web:3"], "web:2", ""),
        "family, captured before the release": ("web", ["web:3"], "web:3", "web:1"),
        "two task definitions": ("web", ["web:3", "web:2"], "web:3", ""),
        "first revision stays declared": (REVISION("web:1"), ["web:3"], "web:3", ""),
        "first revision stays declared, release pending": ("web:1", ["web:3"], "web:2", ""),
        "undeclared": ("", ["web:3"], "web:3", ""),
        "undeclared, captured before the release": ("", ["web:3"], "web:3", "web:1"),
    },
)
def test_revision_of_the_stack_is_no_drift(
    controller: str, declared: str, own: list[str], live: str, captured: str
) -> None:
    assert scan_service(controller, declared, own, live, captured) == []


def test_family_means_the_stacks_revision_with_the_ecs_controller() -> None:
    assert scan_service("ECS", "web", ["web:3"], "web:3") == []
    assert scan_service("ECS", "web", ["web:3"], "web:4") == [REVISION("web:3")]


def test_declared_revision_is_exact_with_the_ecs_controller() -> None:
    assert scan_service("ECS", REVISION("web:1"), ["web:3"], "web:3") == [REVISION("web:1")]
