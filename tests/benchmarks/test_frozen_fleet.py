"""Check that a deployed fleet and `drift --all` agree on the edited frozen cloud, and may read it."""

import json
import runpy
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import pytest

from driftwarden.reports.document import ScanReport
from driftwarden.reports.formats import jsonl
from scripts.emulator.deployment import Deployment
from scripts.emulator.server import ACCOUNT, Emulator
from scripts.synthesis import synthesize
from tests.benchmarks.figures import Record, measure
from tests.benchmarks.sizes import IS_FULL, choose
from tests.support.e2e.fleet import run_fleet, synthesize_fleet
from tests.support.infra.permissions_config import CONFIG
from tests.support.infra.simulator import SimulatedRole
from tests.support.recordings.folders import FROZEN_EMULATOR, GOLDEN

pytestmark = pytest.mark.skipif(not GOLDEN.is_dir(), reason="the recorded cases are not beside the checkout")

MIN_STACKS: Final = choose(tiny=1, full=100)
TINY_STACK: Final = "CdkdBasicExample"
CONFIGURATION: Final = """
[defaults]
schedule = "rate(1 day)"
alert_subscriptions = ["arn:aws:sqs:us-east-1:000000000000:on-call-inbox"]

[[fleets]]
name = "everything"
source = "cdkd"
secrets = ["arn:aws:secretsmanager:us-east-1:000000000000:secret:RdsAuroraStack-*"]
"""


@pytest.fixture
def frozen(request: pytest.FixtureRequest) -> Iterator[Emulator]:
    """Start the frozen cloud and apply edit set a. An indirect parameter of True enforces IAM."""
    emulator = Emulator(enforce_iam=getattr(request, "param", False), python=FROZEN_EMULATOR / "python")
    runpy.run_path(str(GOLDEN / "cloud.py"))["thaw"](emulator.folder, emulator.port, None)
    if not IS_FULL:
        for stack in emulator.folder.glob("s3/*/cdkd-state-*/cdkd/*"):
            if stack.name != TINY_STACK:
                shutil.rmtree(stack)
    emulator.settings |= {
        "PERSIST_STATE": "1",
        "STATE_DIR": str(emulator.folder / "emulator"),
        "S3_PERSIST": "1",
        "S3_DATA_DIR": str(emulator.folder / "s3"),
    }
    with emulator:
        edit = [sys.executable, str(GOLDEN / "out_of_band.py"), "--endpoint", emulator.endpoint, "--set", "a"]
        subprocess.run(edit, env=emulator.environment, check=True, capture_output=True)
        yield emulator


def scan_with_cli(emulator: Emulator, *options: str) -> str:
    """Return the output of a scan of all cdkd stacks."""
    command = ["driftwarden", "drift", "--all", "--source", "cdkd", *options]
    return subprocess.run(
        command, env=emulator.environment, capture_output=True, text=True, check=False
    ).stdout


def index_entries(lines: str) -> dict[tuple[str, str, str], dict[str, Any]]:
    """Index JSON Lines output by stack, logical id and path, without the time, the history and the owner."""
    entries = (
        json.loads(line) | dict.fromkeys(("scannedAt", "status", "owner")) for line in lines.splitlines()
    )
    return {(entry["stack"], entry["logicalId"], entry.get("path", "")): entry for entry in entries}


@pytest.fixture
def fleet_assembly(tmp_path_factory: pytest.TempPathFactory, frozen: Emulator) -> Path:
    """The cloud assembly of a deployment with one fleet. A tiny run shares that of the end-to-end tests."""
    if IS_FULL:
        return synthesize_fleet(tmp_path_factory, frozen, CONFIGURATION)
    return synthesize_fleet(tmp_path_factory, frozen)


def test_fleet_reports_match_the_cli(record: Record, frozen: Emulator, fleet_assembly: Path) -> None:
    deployment = Deployment(frozen)
    deployment.install(fleet_assembly)
    measured = measure(lambda: run_fleet(frozen, timeout_seconds=choose(tiny=600, full=3_600)))
    record("a deployed fleet on the frozen cloud", seconds=measured.seconds)
    run = measured.result
    assert run["status"] == "SUCCEEDED", run
    stacks = json.loads(scan_with_cli(frozen, "--json"))
    stored = [deployment.get_latest_report(item["stack"], item["region"]) for item in stacks]
    found = index_entries(jsonl.render([*map(ScanReport.model_validate, stored)]).decode())
    assert len(stacks) >= MIN_STACKS
    assert len({stack for stack, _, path in found if path}) > MIN_STACKS / 2
    assert found == index_entries(scan_with_cli(frozen, "--strict", "--format", "jsonl"))


@pytest.mark.parametrize("frozen", [True], indirect=True)
def test_default_roles_are_denied_only_secret_values(frozen: Emulator, assembly: Path) -> None:
    def scan_as(name: str) -> int:
        role = create_role(frozen, name, SimulatedRole(assembly, name, ACCOUNT).statements)
        return len(json.loads(scan_with_cli(frozen, "--json", "--undeclared", "drift", "--role-arn", role)))

    roles = choose(tiny=["Reader"], full=["ScanDefault", "Reader", "driftwardenreader"])
    assert min(map(scan_as, roles)) >= MIN_STACKS
    assert [denial for denial in frozen.take_denials() if not denial.action.endswith("GetSecretValue")] == []


def create_role(emulator: Emulator, name: str, statements: list[dict[str, Any]]) -> str:
    """Create a role that the CLI can assume, and return its ARN."""
    iam = emulator.client("iam")
    trust = {
        "Effect": "Allow",
        "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:root"},
        "Action": "sts:AssumeRole",
    }
    trust_policy, policy = (
        json.dumps({"Version": "2012-10-17", "Statement": items}) for items in ([trust], statements)
    )
    role = iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust_policy)["Role"]
    iam.put_role_policy(RoleName=name, PolicyName="synthesized", PolicyDocument=policy)
    return str(role["Arn"])


@pytest.fixture
def assembly(request: pytest.FixtureRequest, tmp_path: Path) -> Path:
    """An assembly with the roles that scan. A tiny run saves a synthesis, and has only the fleet's role."""
    if not IS_FULL:
        return Path(request.getfixturevalue("fleet_assembly"))
    (tmp_path / "config.toml").write_text(CONFIG)
    synthesize(tmp_path / "config.toml", tmp_path / "out")
    return tmp_path / "out"
