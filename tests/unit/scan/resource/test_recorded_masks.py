"""cdkd stores `***` for some secrets: in the capture alone, or in the template's values too."""

from typing import Any

import pytest

from driftwarden.compare.captured_masks import fill_masks
from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.properties.rules.context import ComparisonContext
from tests.support.scan.captures import WatchedResource
from tests.support.scanners import make_record

TYPE = "AWS::ECS::TaskDefinition"
FIRST = "{{resolve:secretsmanager:first}}"
SECOND = "{{resolve:secretsmanager:second}}"


def build_task(*containers: dict[str, Any]) -> dict[str, Any]:
    return {"ContainerDefinitions": list(containers)}


def build_container(name: str, *command: str, **fields: Any) -> dict[str, Any]:
    return {"Name": name, "Command": list(command), **fields}


@pytest.mark.parametrize(
    ("declared", "captured", "expected"),
    [
        pytest.param(
            [build_container("app", "-p", FIRST, "-p", SECOND)],
            [build_container("app", "-p", "***", "-p", "***", Cpu=0)],
            [build_container("app", "-p", FIRST, "-p", SECOND, Cpu=0)],
            id="keeps the undeclared fields",
        ),
        pytest.param(
            [build_container("app", FIRST), build_container("web", SECOND)],
            [build_container("web", "***"), build_container("app", "***")],
            [build_container("web", SECOND), build_container("app", FIRST)],
            id="reordered elements",
        ),
        pytest.param(
            [build_container("app", FIRST, "-v")],
            [build_container("app", "***", "-v")],
            [build_container("app", FIRST, "-v")],
            id="plain element after a reference",
        ),
        pytest.param(
            [build_container("app", FIRST), build_container("web", SECOND)],
            [build_container("***", "***"), build_container("app", "***")],
            [build_container("web", SECOND), build_container("app", FIRST)],
            id="element that matches several",
        ),
        pytest.param(
            [build_container("app")],
            [build_container("app", User="***")],
            [build_container("app", User="***")],
            id="no declared value",
        ),
    ],
)
def test_captured_mask_gets_the_declared_value(declared: Any, captured: Any, expected: Any) -> None:
    record = make_record(TYPE, logical_id="Task", physical_id="task")
    differ = ResourceDiffer.from_record(
        record, {}, ComparisonContext(region="us-east-1", account_id=None, siblings={})
    )
    filled = fill_masks(differ, differ.root, build_task(*captured), build_task(*declared))
    assert filled == build_task(*expected)


@pytest.mark.parametrize(("option", "count"), [("-p", 0), ("-q", 1)])
def test_list_with_a_recorded_mask_is_drift_only_if_more_differs(option: str, count: int) -> None:
    declared = {"ImageConfig": {"Command": ["-p", "***"]}}
    resource = WatchedResource("cdkd", make_record("Lambda::Function"), {})
    resource.deploy(declared, declared)

    assert len(resource.rate({"ImageConfig": {"Command": [option, "minted"]}})) == count


def test_live_value_stays_masked_where_cdkd_masked_it() -> None:
    declared = build_task(build_container("app", User="app"))
    resource = WatchedResource("cdkd", make_record(TYPE, logical_id="Task", physical_id="task"), {})
    resource.deploy(declared, build_task(build_container("app", User="***")))

    (finding,) = resource.rate(build_task(build_container("app", User="planted")))

    assert "planted" not in str([finding.live, finding.fields])
