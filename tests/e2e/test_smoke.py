"""The smoke test's confirmation, cleanup and summary. `test_deployment_lifecycle` has the complete run."""

from __future__ import annotations

import json
import re
import signal
import tomllib
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from driftwarden.core.errors import DriftwardenError
from infra.manage import delete_stacks
from scripts.emulator.server import ACCOUNT, REGION, Emulator
from scripts.smoke import checks, cleanup
from scripts.smoke.summary import redact
from scripts.walkthrough import CheckFailed
from tests.e2e.smoke import list_resources, run_smoke

pytestmark = [pytest.mark.e2e, pytest.mark.slow]

BOOTSTRAP_PARAMETER = "/cdk-bootstrap/hnb659fds/version"
SECRET = "wJalrXUtnFEMI7K7MDENGbPxRfiCYplantedKEY1"
VERSIONED = {"VersioningConfiguration": {"Status": "Enabled"}}
TEMPLATE = {
    "Resources": {
        "Reports": {"Type": "AWS::S3::Bucket", "DeletionPolicy": "Retain", "Properties": VERSIONED},
        "Key": {"Type": "AWS::KMS::Key", "DeletionPolicy": "Retain"},
    },
    "Outputs": {"Bucket": {"Value": {"Ref": "Reports"}}},
}


@pytest.fixture(scope="module")
def emulator() -> Iterator[Emulator]:
    with Emulator() as emulator:
        create_deployment(emulator, "Driftwarden")
        yield emulator


@pytest.fixture(autouse=True)
def bootstrap(emulator: Emulator) -> None:
    emulator.client("ssm").put_parameter(Name=BOOTSTRAP_PARAMETER, Value="30", Type="String", Overwrite=True)


def create_deployment(emulator: Emulator, name: str) -> None:
    """Create a protected stack that retains a key and a bucket with object versions, as a deployment does."""
    client, s3 = emulator.client("cloudformation"), emulator.client("s3")
    client.create_stack(StackName=name, TemplateBody=json.dumps(TEMPLATE), EnableTerminationProtection=True)
    client.get_waiter("stack_create_complete").wait(
        StackName=name, WaiterConfig={"Delay": 0.2, "MaxAttempts": 300}
    )
    bucket = client.describe_stacks(StackName=name)["Stacks"][0]["Outputs"][0]["OutputValue"]
    s3.put_object(Bucket=bucket, Key="report", Body=b"{}")
    s3.delete_object(Bucket=bucket, Key="report")


def end_deployment_with(emulator: Emulator, monkeypatch: pytest.MonkeyPatch, end: Callable[[], None]) -> None:
    def deploy(configuration: str, target: str) -> None:
        create_deployment(emulator, tomllib.loads(configuration)["defaults"]["deployment"])
        end()

    monkeypatch.setattr(checks, "deploy", deploy)


def fail(*_: Any, **__: Any) -> None:
    raise CheckFailed(f"arn:aws:iam::{ACCOUNT}:user/ann is not authorized")


def test_nothing_is_created_without_consent(emulator: Emulator) -> None:
    before = list_resources(emulator)
    status, output, summary = run_smoke(emulator, answer="n")
    assert (status, summary, list_resources(emulator)) == (1, "", before)
    assert output.startswith(f"Account {ACCOUNT}, region {REGION}")


def test_nothing_is_created_without_bootstrap(emulator: Emulator) -> None:
    emulator.client("ssm").delete_parameter(Name=BOOTSTRAP_PARAMETER)
    before = list_resources(emulator)
    status, output, _ = run_smoke(emulator, answer="y")
    assert (status, list_resources(emulator)) == (1, before)
    assert "Run `make bootstrap`" in output


@pytest.mark.parametrize("run_id", ["Driftwarden", ""])
def test_cleanup_refuses_other_names(emulator: Emulator, run_id: str) -> None:
    status, output, _ = run_smoke(emulator, "--cleanup", run_id, answer="y")
    assert status == 1
    assert "is not the id of a smoke test" in output


def test_cleanup_in_the_wrong_place_is_not_a_success(emulator: Emulator) -> None:
    status, output, _ = run_smoke(emulator, "--cleanup", "0123456789", answer="y")
    assert (status, "No stack of test 0123456789 was found" in output) == (1, True)


def test_ctrl_c_cleans_up_even_if_pressed_again(emulator: Emulator, monkeypatch: pytest.MonkeyPatch) -> None:
    interrupt = partial(signal.raise_signal, signal.SIGINT)

    def interrupt_and_delete(*arguments: Any, **options: Any) -> None:
        interrupt()
        delete_stacks(*arguments, **options)

    end_deployment_with(emulator, monkeypatch, interrupt)
    monkeypatch.setattr(cleanup, "delete_stacks", interrupt_and_delete)
    before = list_resources(emulator)
    status, _, summary = run_smoke(emulator, answer="y")
    assert (status, list_resources(emulator)) == (1, before)
    assert "- Result: interrupted in step 2\n" in summary


def test_failed_cleanup_is_listed_and_can_be_repeated(
    emulator: Emulator, monkeypatch: pytest.MonkeyPatch
) -> None:
    def deny(*_: Any) -> None:
        raise DriftwardenError("Access denied.")

    end_deployment_with(emulator, monkeypatch, fail)
    before = list_resources(emulator)
    with monkeypatch.context() as patch:
        patch.setattr(cleanup.Cleanup, "_delete_bucket", deny)
        status, output, summary = run_smoke(emulator, answer="y")
    assert status == 1
    assert "- Result: failed in step 2, and the cleanup is incomplete\n" in summary
    assert "arn:aws:iam::ACCOUNT:user/NAME is not authorized" in summary
    after = list_resources(emulator)
    (bucket,) = set(after["buckets"]) - set(before["buckets"])
    assert after | {"buckets": before["buckets"]} == before
    assert bucket in output.partition("NOT DELETED")[2]

    status, output, _ = run_smoke(
        emulator, "--cleanup", re.findall(r"--cleanup (\w+)", output)[-1], answer="y"
    )
    assert (status, list_resources(emulator)) == (0, before), output


def test_summary_hides_who_ran_the_test(
    monkeypatch: pytest.MonkeyPatch, leaks: Callable[[str, str], bool]
) -> None:
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", SECRET)
    own_role = "assumed-role/dwsmoke-0123456789-Executor/session"
    text = redact(
        f"arn:aws:sts::210987654321:assumed-role/AWSReservedSSO_Acme_1f/ann.lee and ann@acme.io sent "
        f"{SECRET} to cdk-assets-210987654321-eu-west-1 from {Path.home()}/x in o-a1b2c3d4e5 "
        f"as arn:aws:sts::210987654321:{own_role}"
    )
    private = (SECRET, "210987654321", "acme", "ann.lee", "a1b2c3d4e5", f"{Path.home()}/x")
    assert [value for value in private if leaks(text, value)] == []
    assert own_role in text
