"""Creates the resources of a smoke test and runs its checks."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import ConfigurationError
from driftwarden.fleet.deployment import translate_aws_errors
from scripts.sample_stack import EDITED_VALUES, SampleStack
from scripts.smoke.names import RunNames
from scripts.walkthrough import CheckFailed, Inbox, ProgressPrinter, Walkthrough

ROOT: Final = Path(__file__).resolve().parents[2]
_BOOTSTRAP_PARAMETER: Final = "/cdk-bootstrap/hnb659fds/version"
_PROPAGATION_SECONDS: Final = 60
"""A queue attribute can take this long to propagate (SQS API reference, SetQueueAttributes)."""
_CONFIGURATION: Final = """
[defaults]
deployment = "{names.deployment}"
alert_subscriptions = ["{inbox}"]
approval_timeout = "30m"
# One person runs this test, and both requests and approves.
four_eyes = false

[[stacks]]
name = "{names.sample}"
region = "{region}"
source = "cloudformation"
resource_types = ["AWS::SQS::Queue"]
revert = true
"""


def require_bootstrap(clients: Clients) -> None:
    """Check that the CDK can deploy. The test never bootstraps, because that creates administrator roles.

    Raises:
        ConfigurationError: The account and region are not bootstrapped, or the lookup failed.
    """
    ssm = clients.retrying_client("ssm")
    with translate_aws_errors("check the CDK bootstrap"):
        try:
            ssm.get_parameter(Name=_BOOTSTRAP_PARAMETER)
        except ssm.exceptions.ParameterNotFound:
            raise ConfigurationError(
                f"Account {clients.account_id} is not prepared for the CDK in {clients.region}. "
                "Run `make bootstrap` first. Nothing was created."
            ) from None


def run_checks(clients: Clients, names: RunNames, target: str, progress: ProgressPrinter) -> None:
    """Deploy, edit, and check alert, approval, revert, resolution and `keep`. The caller cleans up.

    Raises:
        CheckFailed: A step did not have the expected result.
    """
    propagation_seconds = 0 if target == "local" else _PROPAGATION_SECONDS
    environment = {**os.environ, "AWS_REGION": clients.region}
    progress.print_step(f"Create the stack {names.sample} and a queue that receives the alerts")
    sample = SampleStack(names.sample, clients.retrying_client)
    sample.create()
    deployed_values = sample.read_values()
    inbox_url, inbox_arn = create_inbox(clients, names)

    progress.print_step(f"Deploy {names.deployment} with the CDK (the slowest step)")
    deploy(_CONFIGURATION.format(names=names, inbox=inbox_arn, region=clients.region), target)
    walkthrough = Walkthrough(
        progress=progress,
        inbox=Inbox(clients.retrying_client("sqs"), inbox_url),
        environment=environment,
        deployment=names.deployment,
        # New IAM policies also take time to apply, and the first scheduled scan can get in the way.
        settle_seconds=3 * propagation_seconds,
    )

    progress.print_step("Scan the unchanged stack")
    walkthrough.scan([sample.name], has_drift=False)

    progress.print_step("Edit the queue, wait for the edits to propagate, and scan")
    sample.edit()
    time.sleep(propagation_seconds)
    walkthrough.scan([sample.name], has_drift=True)
    findings = walkthrough.read_alert(sample.name, EDITED_VALUES)

    plan_id = walkthrough.request_revert(*findings)
    _check_values(sample, EDITED_VALUES, "Before the approval", progress)
    walkthrough.approve(plan_id)
    walkthrough.retry(partial(_check_values, sample, deployed_values, "After the revert", progress))
    walkthrough.confirm_resolution(sample.name, EDITED_VALUES)

    progress.print_step("Edit the queue again, and wait for the edits to propagate")
    sample.edit()
    time.sleep(propagation_seconds)
    walkthrough.keep_edits(sample)
    _check_values(sample, EDITED_VALUES, "After the deployment", progress)


def create_inbox(clients: Clients, names: RunNames) -> tuple[str, str]:
    """Create a queue that only the deployment's topics may send to. Return its URL and ARN."""
    sqs = clients.retrying_client("sqs")
    prefix, location = f"arn:{sqs.meta.partition}", f"{clients.region}:{clients.account_id}"
    arn = f"{prefix}:sqs:{location}:{names.inbox}"
    statement = {
        "Effect": "Allow",
        "Principal": {"Service": "sns.amazonaws.com"},
        "Action": "sqs:SendMessage",
        "Resource": arn,
        "Condition": {"ArnLike": {"aws:SourceArn": f"{prefix}:sns:{location}:{names.deployment}-*"}},
    }
    policy = json.dumps({"Version": "2012-10-17", "Statement": [statement]})
    return sqs.create_queue(QueueName=names.inbox, Attributes={"Policy": policy})["QueueUrl"], arn


def deploy(configuration: str, target: str) -> None:
    """Run `make deploy` for the text of a configuration, without touching the user's own files.

    Raises:
        CheckFailed: The deployment failed. The message has the end of its output.
    """
    with tempfile.TemporaryDirectory(prefix="driftwarden-smoke-") as folder:
        path = Path(folder, "watched-stacks.toml")
        path.write_text(configuration, encoding="utf-8")
        options = [f"--context=config={path}", f"--context=target={target}", f"--output={folder}/cdk.out"]
        with subprocess.Popen(  # noqa: S603
            [sys.executable, "-m", "infra.manage", "deploy", "--yes", *options],
            cwd=ROOT,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="utf-8",
            start_new_session=True,
        ) as process:
            try:
                output = process.communicate()[0]
            except BaseException:
                # A CDK that kept running would create stacks after the cleanup.
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                process.wait()
                raise
    if process.returncode:
        raise CheckFailed(f"The deployment failed:\n{output[-6000:]}")


def _check_values(
    sample: SampleStack, expected: dict[str, str], when: str, progress: ProgressPrinter
) -> None:
    values = sample.read_values()
    if values != expected:
        raise CheckFailed(f"{when}, the live values are {values} instead of {expected}.")
    progress.print_detail(f"\n{when}, the live values are {json.dumps(values)}.")
