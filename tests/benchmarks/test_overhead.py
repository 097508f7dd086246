"""What `driftwarden drift` costs beyond the requests that one stack needs."""

import json
import sys
from collections.abc import Iterator
from dataclasses import asdict
from pathlib import Path
from statistics import median
from typing import Any, Final

import pytest

from scripts.emulator.server import ACCOUNT, REGION, Emulator
from scripts.invoke import LocalContext
from tests.benchmarks.figures import Record
from tests.benchmarks.mixed_stack import RESOURCES, build
from tests.benchmarks.proxied_emulator import DRIFTWARDEN, ProxiedEmulator, Usage, start_proxy
from tests.benchmarks.sizes import choose
from tests.support.paths import SHARED

BARE_BOTO3: Final = SHARED / "tools" / "boto3_floor.py"
ACCOUNT_SIZES: Final = choose(tiny=[3], full=[40, 400])
_STACKS_PER_PAGE: Final = 100
_DEPLOYMENT: Final = {
    "Resources": {
        "Reports": {"Type": "AWS::S3::Bucket", "Properties": {"BucketName": "reports"}},
        "Control": {"Type": "AWS::S3::Bucket", "Properties": {"BucketName": "control"}},
        "Alerts": {"Type": "AWS::SNS::Topic", "Properties": {"TopicName": "alerts"}},
    },
    "Outputs": {
        "DriftwardenDeployment": {"Value": "Driftwarden"},
        "ReportsBucket": {"Value": "reports"},
        "ControlBucket": {"Value": "control"},
    },
}
"""The part of a deployment's main stack that a command looks for. Its scanner runs in the test's process."""


@pytest.fixture
def proxied(emulator: Emulator) -> Iterator[ProxiedEmulator]:
    with start_proxy(emulator) as target:
        yield target
    emulator.reset()


def test_cpu_against_bare_boto3(record: Record, proxied: ProxiedEmulator, tmp_path: Path) -> None:
    if not BARE_BOTO3.exists():
        pytest.skip("there is no tool that replays requests beside the checkout")
    with proxied.emulator.as_environment():
        proxied.save_state([*build(proxied.emulator.client).records.values()])
    tool = [sys.executable, str(BARE_BOTO3)]
    recording = str(tmp_path / "requests.json")
    proxied.measure([*tool, "record", recording, "drift", f"Mixed{RESOURCES}", "--json"])

    scans: list[Usage] = []
    replays: list[Usage] = []
    # Alternate, so that other load on the machine affects both alike.
    for _ in range(choose(tiny=1, full=3)):
        scans.append(proxied.scan(RESOURCES))
        replays.append(proxied.measure([*tool, "send", recording]))

    cpu = median(used.cpu_seconds for used in scans)
    bare = median(used.cpu_seconds for used in replays)
    requests = scans[0].requests
    record(
        "drift against bare boto3, 300 resources",
        cpu_seconds=cpu,
        bare_cpu_seconds=bare,
        requests=requests,
        ratio=round(cpu / bare, 2),
    )
    assert requests == pytest.approx(replays[0].requests, rel=0.02, abs=5)


def test_requests_for_one_stack_do_not_grow_with_the_account(
    record: Record,
    proxied: ProxiedEmulator,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    _create_stacks(proxied, {"Driftwarden": _DEPLOYMENT})
    _create_drifted_stack(proxied)
    runs: dict[int, Usage] = {}
    for size in ACCOUNT_SIZES:
        template = {"Resources": {"Queue": {"Type": "AWS::SQS::Queue"}}}
        numbers = range(max(runs, default=2), size)
        _create_stacks(proxied, {f"Team{number}": template for number in numbers})
        _run_scanner(proxied, monkeypatch)
        runs[size] = proxied.measure([str(DRIFTWARDEN), "drift", "Shop"], exit_status=1)
        record(f"drift, one of {choose(tiny=40, full=size)} stacks", **asdict(runs[size]))

    small, large = min(runs), max(runs)
    # The listing that shows which stacks have changed since the index was stored has pages.
    assert runs[large].requests <= runs[small].requests + large // _STACKS_PER_PAGE


def _create_stacks(proxied: ProxiedEmulator, templates: dict[str, Any]) -> None:
    client = proxied.emulator.client("cloudformation")
    for name, template in templates.items():
        client.create_stack(
            StackName=name, TemplateBody=json.dumps(template), Capabilities=["CAPABILITY_NAMED_IAM"]
        )
    for name in templates:
        client.get_waiter("stack_create_complete").wait(
            StackName=name, WaiterConfig={"Delay": 0.2, "MaxAttempts": 600}
        )


def _create_drifted_stack(proxied: ProxiedEmulator) -> None:
    """Add a policy to a role by hand. A scan must then check whether any other stack declares it."""
    trust = {"Effect": "Allow", "Principal": {"Service": "lambda.amazonaws.com"}, "Action": "sts:AssumeRole"}
    properties = {"RoleName": "shop", "AssumeRolePolicyDocument": {"Statement": [trust]}}
    _create_stacks(
        proxied, {"Shop": {"Resources": {"Role": {"Type": "AWS::IAM::Role", "Properties": properties}}}}
    )
    policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}]}
    proxied.emulator.client("iam").put_role_policy(
        RoleName="shop", PolicyName="added", PolicyDocument=json.dumps(policy)
    )


def _run_scanner(proxied: ProxiedEmulator, monkeypatch: pytest.MonkeyPatch) -> None:
    from scan_stack.handler import handler

    settings = {"": {"scanTarget": "Shop", "targetRegion": REGION, "source": "cloudformation"}}
    arn = f"arn:aws:lambda:{REGION}:{ACCOUNT}:function:scanner"
    context: Any = LocalContext(function_name="scanner", invoked_function_arn=arn)
    with proxied.emulator.as_environment(), monkeypatch.context() as patch:
        patch.setenv("SCANNER_SETTINGS", json.dumps(settings))
        patch.setenv("REPORTS_BUCKET", "reports")
        patch.setenv("ALERTS_TOPIC_ARN", f"arn:aws:sns:{REGION}:{ACCOUNT}:alerts")
        assert handler({"stack": "Shop", "region": REGION}, context)["exitStatus"] == 1
