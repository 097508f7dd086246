"""Stable assignment of scanners to CloudFormation stacks, and quota checks."""

import json
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from driftwarden.core.errors import ConfigurationError
from driftwarden_cdk.config.layout import MAX_SCANNERS_PER_STACK, assign_scanner_stacks
from driftwarden_cdk.config.models import DeploymentConfig, load_config
from driftwarden_cdk.shared.quotas import MAX_INLINE_POLICY_CHARS, check_quotas, render_with_placeholders
from scripts.synthesis import SynthesizedApp, synthesize
from tests.support.infra.templates import build_config

ConfigWriter = Callable[[str], Path]


def get_assignments(config: DeploymentConfig) -> dict[tuple[str, str, str], int]:
    return {
        watched.identity: number
        for number, group in assign_scanner_stacks(config).items()
        for watched in group
    }


@pytest.fixture(scope="module")
def sixty_stacks(tmp_path_factory: pytest.TempPathFactory) -> SynthesizedApp:
    folder = tmp_path_factory.mktemp("sixty")
    (folder / "watched-stacks.toml").write_text(
        '[defaults]\ndeployment = "Fleet"\nalert_subscriptions = ["oncall@shop.org"]\n' + build_config(60)
    )
    return synthesize(folder / "watched-stacks.toml", folder / "out")


@pytest.mark.parametrize("position", [0, 30, 60])
def test_adding_a_stack_anywhere_moves_no_other_scanner(write_config: ConfigWriter, position: int) -> None:
    before = get_assignments(load_config(write_config(build_config(60))))
    tables = build_config(60).split("[[stacks]]")[1:]
    tables.insert(position, '\nsource = "cdkd"\nname = "New"\nregion = "eu-west-1"\n')
    after = get_assignments(load_config(write_config("".join(f"[[stacks]]{table}" for table in tables))))
    assert {key: after[key] for key in before} == before
    assert len(after) == len(before) + 1


def test_removing_a_stack_moves_no_other_scanner(write_config: ConfigWriter) -> None:
    before, after = (get_assignments(load_config(write_config(build_config(n)))) for n in (300, 299))
    assert after.items() <= before.items()


def test_full_scanner_stack_is_split_and_the_others_keep_their_scanners(write_config: ConfigWriter) -> None:
    before, after = (get_assignments(load_config(write_config(build_config(n)))) for n in (300, 500))
    sizes_after = Counter(after.values())
    assert (max(before.values()), len(after)) == (10, 500)
    assert 10 < len(sizes_after) < 20
    assert max(sizes_after.values()) <= MAX_SCANNERS_PER_STACK
    assert {after[key] - number for key, number in before.items()} == {0, 10}


def test_sixty_stacks_fit_quotas(sixty_stacks: SynthesizedApp) -> None:
    assert len(sixty_stacks.find_resources("AWS::Lambda::Function")) == 60 + 3, "digest, pages and responses"
    assert len(sixty_stacks.find_resources("AWS::Scheduler::Schedule")) == 60 + 2
    assert max(len(template["Resources"]) for template in sixty_stacks.templates.values()) < 150
    assert sixty_stacks.validation["pluginReports"] == []


def test_stack_names_use_deployment_name(sixty_stacks: SynthesizedApp) -> None:
    assert all(name == "Fleet" or name.startswith("Fleet-scanners-") for name in sixty_stacks.templates)


def test_scanners_are_deployed_after_the_exports_that_they_import(sixty_stacks: SynthesizedApp) -> None:
    main, *scanners = sixty_stacks.templates
    assert {tuple(sixty_stacks.get_dependencies(name)) for name in scanners} == {(main,)}


def test_templates_are_not_indented(sixty_stacks: SynthesizedApp) -> None:
    assert [path.name for path in sixty_stacks.paths if "\n " in path.read_text()] == []


def test_scanners_share_read_policies(sixty_stacks: SynthesizedApp) -> None:
    inline = [
        render_with_placeholders(p["PolicyDocument"])
        for p in sixty_stacks.find_resources("AWS::IAM::Policy").values()
    ]
    assert not any("ec2:" in policy for policy in inline)
    assert max(map(len, inline)) < MAX_INLINE_POLICY_CHARS * 3 / 4, "leave room for secrets and integrations"
    managed = sixty_stacks.find_resources("AWS::IAM::ManagedPolicy")
    assert {"ReadAllTypes"} == {
        key[:12] for key in managed if not key.startswith(("Viewer", "Auditor", "Responder"))
    }
    assert max(len(render_with_placeholders(p["PolicyDocument"])) for p in managed.values()) < 6144


def write_template(folder: Path, name: str, resources: dict[str, Any]) -> None:
    (folder / f"{name}.template.json").write_text(json.dumps({"Resources": resources}))


QUEUE = {"Type": "AWS::SQS::Queue", "Properties": {}}
LARGE = {"Statement": [{"Action": [f"sqs:Action{n}" for n in range(1000)]}]}


@pytest.mark.parametrize(
    ("resources", "message"),
    [
        (
            {f"Q{n}": QUEUE for n in range(501)},
            "501 resources per template (CloudFormation) exceeds the quota of 500",
        ),
        (
            {"Q": {**QUEUE, "Properties": {"QueueName": "x" * 1_000_000}}},
            "bytes per template (CloudFormation) exceeds the quota of 1000000; watch some of the listed",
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
            "Role: 11 managed policies per role (IAM) exceeds the quota of 10; list fewer extra_read_actions",
        ),
    ],
)
def test_error_names_exceeded_quota(tmp_path: Path, resources: dict[str, Any], message: str) -> None:
    write_template(tmp_path, "Driftwarden-scanners-1", resources)
    with pytest.raises(ConfigurationError) as raised:
        check_quotas(tmp_path)
    assert message in str(raised.value)
    assert "Driftwarden-scanners-1: " in str(raised.value)


def test_rejects_too_many_roles(tmp_path: Path) -> None:
    for number in range(11):
        write_template(
            tmp_path,
            f"D-scanners-{number}",
            {f"R{n}": {"Type": "AWS::IAM::Role", "Properties": {}} for n in range(480)},
        )
    with pytest.raises(ConfigurationError, match="5280 roles per account"):
        check_quotas(tmp_path)


def test_too_many_resources_raises_configuration_error(write_config: ConfigWriter, tmp_path: Path) -> None:
    import aws_cdk as cdk

    def add_resources(stack: cdk.Stack) -> None:
        for number in range(500):
            cdk.CfnWaitConditionHandle(stack, f"Resource{number}")

    with pytest.raises(ConfigurationError, match=r"resources per template .* exceeds the quota of 500"):
        synthesize(write_config(build_config(1)), tmp_path / "out", add=add_resources, validated=True)


def test_intrinsics_count_as_placeholders() -> None:
    assert (
        render_with_placeholders({"a": {"Fn::Join": ["", ["arn:", {"Ref": "AWS::Partition"}]]}})
        == '{"a":"arn:' + "x" * 6 + '"}'
    )
