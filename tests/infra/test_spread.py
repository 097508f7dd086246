"""Stable assignment of scanners to CloudFormation stacks, and quota checks."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from driftwarden.errors import ConfigurationError
from infra.config import Watch, load
from infra.limits import check, rendered
from infra.scanners import assigned
from tests.infra import sizes
from tests.infra.conftest import Synthesized, synthesize
from tests.infra.sizes import listed

Write = Callable[[str], Path]


def places(watch: Watch) -> dict[tuple[str, str, str], int]:
    return {watched.identity: number for number, some in assigned(watch).items() for watched in some}


@pytest.fixture(scope="module")
def sixty(tmp_path_factory: pytest.TempPathFactory) -> Synthesized:
    folder = tmp_path_factory.mktemp("sixty")
    (folder / "watched-stacks.toml").write_text('[defaults]\ndeployment = "Fleet"\n' + listed(60))
    return synthesize(folder / "watched-stacks.toml", folder / "out")


@pytest.mark.parametrize("at", [0, 30, 60])
def test_adding_a_stack_anywhere_moves_no_other_scanner(write_config: Write, at: int) -> None:
    before = places(load(write_config(listed(60))))
    tables = listed(60).split("[[stacks]]")[1:]
    tables.insert(at, '\nname = "New"\nregion = "eu-west-1"\n')
    after = places(load(write_config("".join(f"[[stacks]]{table}" for table in tables))))
    assert {key: after[key] for key in before} == before
    assert len(after) == len(before) + 1


def test_removing_a_stack_moves_no_other_scanner(write_config: Write) -> None:
    before, after = (places(load(write_config(listed(n)))) for n in (300, 299))
    assert after.items() <= before.items()


def test_sixty_stacks_fit_quotas(sixty: Synthesized) -> None:
    assert len(sixty.of_type("AWS::Lambda::Function")) == 60
    assert len(sixty.of_type("AWS::Scheduler::Schedule")) == 60
    assert max(len(template["Resources"]) for template in sixty.templates.values()) < 150
    assert sixty.validation["pluginReports"] == []


def test_documented_sizes_are_current(sixty: Synthesized) -> None:
    told = sizes.written()
    assert tuple(told) == sizes.STACKS
    assert told[60] == pytest.approx(sizes.figures(sixty), rel=0.1), "run python -m tests.infra.sizes"


def test_stack_names_use_deployment_name(sixty: Synthesized) -> None:
    assert all(name == "Fleet" or name.startswith("Fleet-scanners-") for name in sixty.templates)


def test_templates_are_not_indented(sixty: Synthesized) -> None:
    assert [path.name for path in sixty.paths if "\n " in path.read_text()] == []


def test_scanners_share_regional_read_policies(sixty: Synthesized) -> None:
    own = [len(rendered(p["PolicyDocument"])) for p in sixty.of_type("AWS::IAM::Policy").values()]
    assert max(own) < 3000
    reads = sixty.of_type("AWS::IAM::ManagedPolicy")
    assert {"ReadEverything"} == {key[:14] for key in reads}
    assert max(len(rendered(p["PolicyDocument"])) for p in reads.values()) < 6144


def template(folder: Path, name: str, resources: dict[str, Any]) -> None:
    (folder / f"{name}.template.json").write_text(json.dumps({"Resources": resources}))


QUEUE = {"Type": "AWS::SQS::Queue", "Properties": {}}
LARGE = {"Statement": [{"Action": [f"sqs:Action{n}" for n in range(1000)]}]}


@pytest.mark.parametrize(
    ("resources", "says"),
    [
        (
            {f"Q{n}": QUEUE for n in range(501)},
            "501 resources per template (CloudFormation) exceeds the quota of 500",
        ),
        (
            {"Q": {**QUEUE, "Properties": {"QueueName": "x" * 1_000_000}}},
            "bytes per template (CloudFormation) exceeds the quota of 1000000; raise scanner_stacks",
        ),
        (
            {"P": {"Type": "AWS::IAM::Policy", "Properties": {"PolicyDocument": LARGE}}},
            " characters of inline policy per role (IAM) exceeds the quota of 10240",
        ),
        (
            {"P": {"Type": "AWS::IAM::ManagedPolicy", "Properties": {"PolicyDocument": LARGE}}},
            "characters per managed policy (IAM) exceeds the quota of 6144",
        ),
        (
            {
                "F": {
                    "Type": "AWS::Lambda::Function",
                    "Properties": {"Environment": {"Variables": {"A": "x" * 5000}}},
                }
            },
            "bytes of environment per function (Lambda) exceeds the quota of 4096",
        ),
        (
            {
                f"P{n}": {
                    "Type": "AWS::IAM::ManagedPolicy",
                    "Properties": {"PolicyDocument": {}, "Roles": [{"Ref": "Role"}]},
                }
                for n in range(11)
            },
            "Role: 11 managed policies per role (IAM) exceeds the quota of 10",
        ),
    ],
)
def test_error_names_exceeded_quota(tmp_path: Path, resources: dict[str, Any], says: str) -> None:
    template(tmp_path, "Driftwarden-scanners-1", resources)
    with pytest.raises(ConfigurationError) as refused:
        check(tmp_path)
    assert says in str(refused.value)
    assert "Driftwarden-scanners-1: " in str(refused.value)


def test_rejects_too_many_roles(tmp_path: Path) -> None:
    for number in range(11):
        template(
            tmp_path,
            f"D-scanners-{number}",
            {f"R{n}": {"Type": "AWS::IAM::Role", "Properties": {}} for n in range(480)},
        )
    with pytest.raises(ConfigurationError, match="5280 roles per account"):
        check(tmp_path)


def test_too_many_resources_raises_configuration_error(write_config: Write, tmp_path: Path) -> None:
    import aws_cdk as cdk

    def add_resources(stack: cdk.Stack) -> None:
        for number in range(500):
            cdk.CfnWaitConditionHandle(stack, f"Resource{number}")

    with pytest.raises(ConfigurationError, match=r"resources per template .* exceeds the quota of 500"):
        synthesize(write_config(listed(1)), tmp_path / "out", add=add_resources, validated=True)


def test_intrinsics_count_as_placeholders() -> None:
    assert (
        rendered({"a": {"Fn::Join": ["", ["arn:", {"Ref": "AWS::Partition"}]]}})
        == '{"a":"arn:' + "x" * 6 + '"}'
    )
