"""Measure the features that mostly compute, at a usual size and at ten times that."""

import json
import os
import subprocess
import sys
import tomllib
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
import yaml

from driftwarden.core.model import Properties
from driftwarden.core.rules.rule_file import parse_rules
from tests.benchmarks.features import deploy, list_sizes, run_command
from tests.benchmarks.figures import Record, RecordFeature, measure
from tests.benchmarks.sizes import choose
from tests.support.memory.fixtures import set_memory_environment
from tests.support.memory.single_resource import SingleResource
from tests.support.memory.tool_estate import REGION, build_queue
from tests.support.scan.long_lists import build_security_group

_PLACE = ("--source", "cloudformation", "--stack-region", REGION)
_PLAIN_APP = """
import sys
import aws_cdk as cdk
from aws_cdk import aws_sqs
from driftwarden_cdk.shared.stack import FEATURE_FLAGS
app = cdk.App(context=FEATURE_FLAGS)
stack = cdk.Stack(app, "Plain")
for number in range(int(sys.argv[1])):
    aws_sqs.Queue(stack, f"Queue{number}")
app.synth()
"""


def build_rules(count: int) -> str:
    return "".join(
        f'[[ignore]]\nlogical_id = "Queue{number}"\npath = "DelaySeconds"\nreason = "tuned"\n\n'
        for number in range(count)
    )


def test_parsing_rules(record_feature: RecordFeature) -> None:
    texts = list(map(build_rules, list_sizes(1_000)))
    usual, large = (measure(lambda text=text: parse_rules(text), rounds=3) for text in texts)
    floor = measure(lambda: tomllib.loads(texts[1]), rounds=3).cpu_seconds / 10
    assert len(large.result) == list_sizes(1_000)[1]
    record_feature(
        "Parsing 1,000 rules",
        {"cpu_seconds": usual.cpu_seconds},
        {"cpu_seconds": large.cpu_seconds},
        floor=f"`tomllib`: {floor:.3f} CPU seconds",
    )


def format_cidr(number: int, is_edited: bool) -> str:
    return f"{10 + is_edited}.{number // 256}.{number % 256}.0/24"


def scan_edited(resource_type: str, declared: Properties, untouched: Properties, edited: Properties) -> float:
    with pytest.MonkeyPatch.context() as patch:
        set_memory_environment(patch)
        resource = SingleResource(patch, resource_type, declared)
        assert resource.scan(untouched) == []
        measured = measure(lambda: resource.scan(edited))
    assert measured.result
    return measured.cpu_seconds


def build_group(length: int, *, has_edits: bool = False) -> Properties:
    cidrs = (format_cidr(number, has_edits and number % 2 == 1) for number in range(length))
    rules = [{"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443, "CidrIp": cidr} for cidr in cidrs]
    return {"GroupDescription": "web", "SecurityGroupIngress": rules}


def scan_security_group(length: int) -> float:
    edited = build_group(length, has_edits=True)
    return scan_edited("AWS::EC2::SecurityGroup", build_group(length), build_group(length), edited)


def test_security_group_with_half_of_its_rules_edited(record_feature: RecordFeature) -> None:
    usual, large = ({"cpu_seconds": scan_security_group(length)} for length in list_sizes(100))
    name = "Scanning a security group of 100 rules, half of them edited"
    record_feature(name, usual, large, floor="A scan of 100 edits")


def plan_security_group(length: int) -> float:
    with pytest.MonkeyPatch.context() as patch:
        set_memory_environment(patch)
        resource = SingleResource(patch, "AWS::EC2::SecurityGroup", build_group(length))
        assert resource.scan(build_group(length)) == []
        assert resource.scan(build_group(length, has_edits=True))
        measured = measure(lambda: resource.run("drift", "--revert", "--dry-run"))
    assert f'- SecurityGroupIngress."tcp:443:{format_cidr(1, True)}"' in measured.result.output
    return measured.cpu_seconds


def test_revert_plan_for_a_security_group(record_feature: RecordFeature) -> None:
    plan_security_group(2)  # Imports the command.
    usual, large = ({"cpu_seconds": plan_security_group(length)} for length in list_sizes(100))
    name = "Planning the revert of 100 security group rules, half of them edited"
    record_feature(name, usual, large, floor="A plan for as many edits")


def scan_reformatted_rules(length: int) -> float:
    """EC2 returns the rules in another order, with a name for the protocol and numbers for the ports."""
    case = build_security_group(length)
    rules = [
        rule | {"CidrIp": format_cidr(number, True)} if number % 5 == 0 else rule
        for number, rule in enumerate(case.untouched["SecurityGroupIngress"])
    ]
    edited = {**case.untouched, "SecurityGroupIngress": rules}
    return scan_edited(case.resource_type, case.declared, case.untouched, edited)


def scan_routing_rules(length: int) -> float:
    def build(edits: int) -> Properties:
        rules = [
            {
                "RoutingRuleCondition": {"KeyPrefixEquals": f"old{number}/"},
                "RedirectRule": {"ReplaceKeyPrefixWith": f"new{number}-{number % 2 * edits}/"},
            }
            for number in range(length)
        ]
        return {"WebsiteConfiguration": {"IndexDocument": "index.html", "RoutingRules": rules}}

    return scan_edited("AWS::S3::Bucket", build(0), build(0), build(1))


def scan_statements(length: int) -> float:
    def build(edits: int) -> Properties:
        actions = ["s3:GetObject", "s3:PutObject"]
        statements = [
            {"Effect": "Allow", "Action": actions[: 1 + n % 2 * edits], "Resource": f"arn:aws:s3:::b{n}/*"}
            for n in range(length)
        ]
        return {"PolicyDocument": {"Version": "2012-10-17", "Statement": statements}}

    return scan_edited("AWS::IAM::ManagedPolicy", build(0), build(0), build(1))


def scan_denials(length: int) -> float:
    def build(edits: int) -> Properties:
        actions = ["s3:GetObject", "s3:PutObject"]
        public = {"Effect": "Allow", "Principal": "*", "Action": actions[0], "Resource": "arn:aws:s3:::b/*"}
        denials = [
            public
            | {"Effect": "Deny", "Action": actions[n % 2 * edits :], "Resource": f"arn:aws:s3:::b/{n}/*"}
            for n in range(length)
        ]
        return {"Bucket": "b", "PolicyDocument": {"Version": "2012-10-17", "Statement": [public, *denials]}}

    return scan_edited("AWS::S3::BucketPolicy", build(0), build(0), build(1))


def scan_trusted_accounts(length: int) -> float:
    def build(edits: int) -> Properties:
        actions = ["sts:AssumeRole", "sts:TagSession"]
        roots = [f"arn:aws:iam::{111122220000 + number}:root" for number in range(length)]
        statements = [
            {"Effect": "Allow", "Principal": {"AWS": root}, "Action": actions[: 1 + n % 2 * edits]}
            for n, root in enumerate(roots)
        ]
        return {"AssumeRolePolicyDocument": {"Version": "2012-10-17", "Statement": statements}}

    return scan_edited("AWS::IAM::Role", build(0), build(0), build(1))


def scan_tags(length: int) -> float:
    def build(edits: int) -> Properties:
        return {"Tags": [{"Key": f"key{n}", "Value": f"value{n + n % 2 * edits}"} for n in range(length)]}

    return scan_edited("AWS::SQS::Queue", build(0), build(0), build(1))


@pytest.mark.parametrize(
    ("size", "name", "scan"),
    [
        (30, "security group rules in EC2's form, a fifth of them edited", scan_reformatted_rules),
        (30, "routing rules, half of them edited", scan_routing_rules),
        (30, "policy statements, half of them edited", scan_statements),
        (30, "tags, half of them edited", scan_tags),
        # Ten times as many are about the most that AWS accepts in a policy.
        (12, "`Deny` statements of a bucket policy, half of them weakened", scan_denials),
        (6, "trusted accounts of a role, half of them edited", scan_trusted_accounts),
    ],
)
def test_list_with_many_edits(
    record_feature: RecordFeature, size: int, name: str, scan: Callable[[int], float]
) -> None:
    scan(2)  # Imports the rules for this type.
    usual, large = ({"cpu_seconds": scan(length)} for length in list_sizes(size))
    record_feature(f"Scanning {size} {name}", usual, large, floor="A scan of as many edits")


def use_edited_stack(size: int, folder: Path) -> Iterator[tuple[str, Callable[[], bool]]]:
    """Yield each command for a stack whose queues were all edited, and a call that checks its output."""
    queues = {f"Queue{number}": build_queue(f"q{number}") for number in range(size)}
    template, changed, rules = (folder / name for name in ("template.yaml", "changed.json", "ignore.toml"))
    for path, dump, more in ((template, yaml.dump, {}), (changed, json.dumps, {"VisibilityTimeout": 45})):
        resources = {
            name: {"Type": kind, "Properties": old | more} for name, (kind, _, old) in queues.items()
        }
        path.write_text(dump({"Resources": resources}))
    rules.write_text(build_rules(5 * size))

    def command(*arguments: object, status: int, expected: str) -> Callable[[], bool]:
        return lambda: expected in run_command(*map(str, arguments), *_PLACE, status=status).output

    with deploy() as deployment:
        deployment.watch("Shop", **queues)
        for number in range(size):
            deployment.edit_queue(f"q{number}", VisibilityTimeout=60 + number)
        edit = "from 30 to 61"
        yield "`drift`", command("drift", "Shop", status=1, expected=edit)
        yield (
            "`drift` with five ignore rules for each edit",
            command("drift", "Shop", "--ignore-file", rules, status=1, expected=edit),
        )
        yield (
            "`drift --revert --dry-run`",
            command("drift", "Shop", "--revert", "--dry-run", status=0, expected="61 -> 30"),
        )
        accepted = folder / "accepted.toml"
        accept = command(
            "accept",
            "Shop",
            "--ignore-file",
            accepted,
            "--reason",
            "tuned",
            "--yes",
            status=0,
            expected="Wrote",
        )

        def accept_into_new_file() -> bool:
            accepted.unlink(missing_ok=True)
            return accept()

        yield "`accept --ignore-file`", accept_into_new_file
        yield "`keep`", command("keep", "Shop", "--template", template, status=0, expected="Timeout: 61")
        yield "`predeploy`", command("predeploy", changed, "Shop", status=1, expected="Queue1")


def test_commands_for_a_stack_with_many_edits(record_feature: RecordFeature, tmp_path: Path) -> None:
    sizes: list[dict[str, float]] = []
    for size in (2, *list_sizes(20)):  # The first round imports the commands.
        sizes.append({})
        for name, is_right in use_edited_stack(size, tmp_path):
            measured = measure(is_right, rounds=3)
            assert measured.result, name
            sizes[-1][name] = measured.cpu_seconds

    _, usual, large = sizes
    for name in usual:
        figures = ({"cpu_seconds": usual[name]}, {"cpu_seconds": large[name]})
        record_feature(f"{name}, 20 edits", *figures, floor=f"`drift`: {usual['`drift`']} CPU seconds")


def measure_process(*arguments: str, **variables: str) -> float:
    """Run Python, and return the CPU seconds of it and of the processes that it waited for."""
    before = os.times()
    subprocess.run([sys.executable, *arguments], env=os.environ | variables, check=True, capture_output=True)
    after = os.times()
    return round(sum(after[2:4]) - sum(before[2:4]), 2)


def test_start_of_commands(record: Record, tmp_path: Path) -> None:
    """An installed package has bytecode, which the first round writes."""
    variables = {"PYTHONDONTWRITEBYTECODE": "", "PYTHONPYCACHEPREFIX": str(tmp_path)}
    start = "from driftwarden.cli.start import *; collect_garbage_less_often(); import driftwarden.cli.main"
    libraries = "import boto3, click, orjson, pydantic.fields, pydantic.main, rich.console"
    programs = {
        "boto3": "import boto3",
        "the libraries": f"import gc; gc.disable(); {libraries}; gc.freeze()",
    }
    for name in choose(tiny=("status",), full=("status", "drift", "explain")):
        programs[f"`{name}`"] = f"{start}, driftwarden.cli.commands.{name}.run; gc.freeze()"
    for name, program in programs.items():
        rounds = [measure_process("-c", program, **variables) for _ in range(choose(tiny=1, full=4))]
        record(f"The start of {name}", cpu_seconds=min(rounds))


def test_synthesis(record_feature: RecordFeature, tmp_path: Path) -> None:
    def synthesize(count: int) -> float:
        config = tmp_path / f"{count}.toml"
        table = '[[stacks]]\nname = "App{}"\nregion = "eu-central-1"\nsource = "cloudformation"\n'
        config.write_text("".join(map(table.format, range(count))))
        context = json.dumps({"config": str(config), "target": "local"})
        folder = str(tmp_path / str(count))
        return measure_process("-m", "driftwarden_cdk", CDK_CONTEXT_JSON=context, CDK_OUTDIR=folder)

    synthesize(1)  # Fills the cache of bundles.
    count, large_count = list_sizes(3)
    usual, large = {"cpu_seconds": synthesize(count)}, {"cpu_seconds": synthesize(large_count)}
    templates = [json.loads(path.read_text()) for path in (tmp_path / str(count)).glob("*.template.json")]
    resources = sum(len(template["Resources"]) for template in templates)
    assert resources > count
    floor = measure_process("-c", _PLAIN_APP, str(resources), CDK_OUTDIR=str(tmp_path / "plain"))
    record_feature(
        "Synthesis, 3 stacks", usual, large, floor=f"{resources} plain queues: {floor} CPU seconds"
    )
