"""Run the guide's commands that replace the single template with a configuration file."""

from __future__ import annotations

import json
import shlex
import subprocess
import sys
from typing import Final

from scripts.emulator.deployment import Deployment
from scripts.emulator.server import ACCOUNT, REGION, Emulator
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.docs.guides import read_blocks
from tests.support.paths import ROOT

PREPARE, DELETE, DEPLOY = read_blocks("docs/guides/install.md", "Move to a configuration file")
_INBOX: Final = f"arn:aws:sqs:{REGION}:{ACCOUNT}:on-call-inbox"


def run_block(emulator: Emulator, text: str, stack: str) -> str:
    """Run a block for the template's `stack`, with the files in the emulator's folder. Return its output."""
    for placeholder, value in (
        ("Driftwarden", stack),
        ("YOUR_EMAIL_ADDRESS", _INBOX),
        ("old-stack.json", str(emulator.folder / "old-stack.json")),
    ):
        text = text.replace(placeholder, value)
    return "".join(_run_command(emulator, shlex.split(line.removesuffix("&&"))) for line in text.splitlines())


def _run_command(emulator: Emulator, command: list[str]) -> str:
    """Run what a command does. The AWS CLI is not installed, and `make` would reinstall the tools."""
    config, cloudformation = str(emulator.folder / "watched-stacks.toml"), emulator.client("cloudformation")
    match command:
        case ["make", "setup"]:
            pass
        case ["make", "bootstrap"]:
            Deployment(emulator).bootstrap()
        case ["aws", "cloudformation", "describe-stacks", "--stack-name", name, *_, "json", ">", path]:
            response = cloudformation.describe_stacks(StackName=name)
            (emulator.folder / path).write_text(json.dumps(response, default=str))
        case ["aws", "cloudformation", "delete-stack", "--stack-name", name]:
            cloudformation.delete_stack(StackName=name)
        case ["aws", "cloudformation", "wait", waiter, "--stack-name", name]:
            cloudformation.get_waiter(waiter.replace("-", "_")).wait(
                StackName=name, WaiterConfig={"Delay": 1}
            )
        case ["make", "deploy", arguments]:
            options = ("-c", f"config={config}", "-c", "target=local", "-o", str(emulator.folder / "cdk.out"))
            return _deploy(emulator, *options, *shlex.split(arguments.removeprefix("ARGS=")))
        case ["driftwarden", name, *rest]:
            with emulator.as_environment():
                result = invoke_cli_without_capsys(name, *rest, *(["-o", config] if name == "init" else []))
            # A scan exits with 1 if it finds drift.
            assert result.status == 0 or name == "scan", result.output
            return result.output
        case _:
            raise AssertionError(f"unknown command: {command}")
    return ""


def _deploy(emulator: Emulator, *arguments: str) -> str:
    result = subprocess.run(
        [sys.executable, "-m", "infra.manage", "deploy", *arguments],
        cwd=ROOT,
        env=emulator.environment | {"CDK_DISABLE_CLI_TELEMETRY": "true"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert result.returncode == 0, result.stderr[-4000:]
    return result.stdout
