"""Run the smoke test on the emulator, and list what it could leave behind."""

import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import chdir
from dataclasses import dataclass
from typing import Any

import pytest
from click.testing import CliRunner

from scripts.emulator.server import Emulator
from scripts.smoke.command import smoke
from scripts.smoke.report import REPORT
from tests.support.e2e.smoke_tester import END_OF_OUTPUT, ScriptedTester


@dataclass(frozen=True, slots=True)
class SmokeResult:
    """What a run printed and wrote. `report` is empty if it wrote no file."""

    status: int
    output: str
    report: str

    @property
    def rows(self) -> dict[int, str]:
        """The verdict and the evidence of each assumption, by number."""
        table = json.loads(self.report)["table"]
        return {row["number"]: " ".join([f"{row['verdict']}:", *row["evidence"]]) for row in table}


def run_smoke(emulator: Emulator, *arguments: str, answer: str = "y", **variables: str) -> SmokeResult:
    """Run the command with additional environment variables, and answer its question."""
    with emulator.as_environment(), chdir(emulator.folder):
        REPORT.unlink(missing_ok=True)
        options = ["--target=local", *arguments]
        variables["CDK_DISABLE_CLI_TELEMETRY"] = "true"
        result = CliRunner().invoke(smoke, options, answer, variables, catch_exceptions=False)
        return SmokeResult(result.exit_code, result.output, REPORT.read_text() if REPORT.exists() else "")


def run_smoke_on_terminal(tester: ScriptedTester) -> SmokeResult:
    """Run the command with `--email` on a pseudo-terminal, at which the tester sits."""
    screen, device = os.openpty()
    with (
        tester.emulator.as_environment(),
        chdir(tester.emulator.folder),
        os.fdopen(screen, "rb"),
        os.fdopen(device, encoding="utf-8") as reader,
        os.fdopen(os.dup(device), "w", encoding="utf-8", buffering=1) as writer,
        pytest.MonkeyPatch.context() as patch,
        ThreadPoolExecutor(1) as pool,
    ):
        os.environ.update(tester.credentials, CDK_DISABLE_CLI_TELEMETRY="true")
        for name, stream in (("stdin", reader), ("stdout", writer), ("stderr", writer)):
            patch.setattr(sys, name, stream)
        shown = pool.submit(tester.answer_questions, screen)
        try:
            with pytest.raises(SystemExit) as ending:
                smoke(["--target=local", "--email", tester.email])
        finally:
            os.write(device, END_OF_OUTPUT)
        return SmokeResult(int(ending.value.code or 0), shown.result(), REPORT.read_text())


def list_resources(emulator: Emulator) -> dict[str, list[str]]:
    """Return resource names by service, without deleted stacks and keys that are pending deletion."""

    def search(service: str, operation: str, expression: str) -> list[Any]:
        return sorted(
            filter(None, emulator.client(service).get_paginator(operation).paginate().search(expression))
        )

    kms = emulator.client("kms")
    keys = search("kms", "list_keys", "Keys[].KeyId")
    return {
        "stacks": search(
            "cloudformation", "list_stacks", "StackSummaries[?StackStatus!='DELETE_COMPLETE'].StackName"
        ),
        "buckets": search("s3", "list_buckets", "Buckets[].Name"),
        "queues": search("sqs", "list_queues", "QueueUrls"),
        "topics": search("sns", "list_topics", "Topics[].TopicArn"),
        "roles": search("iam", "list_roles", "Roles[].RoleName"),
        "networks": search("ec2", "describe_vpcs", "Vpcs[].VpcId"),
        "tables": search("dynamodb", "list_tables", "TableNames"),
        "users": search("iam", "list_users", "Users[].UserName"),
        "log groups": search("logs", "describe_log_groups", "logGroups[].logGroupName"),
        "schedules": search("scheduler", "list_schedules", "Schedules[].Name"),
        "secrets": search("secretsmanager", "list_secrets", "SecretList[].Name"),
        "state machines": search("stepfunctions", "list_state_machines", "stateMachines[].name"),
        "keys": [key for key in keys if kms.describe_key(KeyId=key)["KeyMetadata"]["KeyState"] == "Enabled"],
    }
