"""Run the smoke test on the emulator, and list what it could leave behind."""

from __future__ import annotations

from contextlib import chdir
from typing import Any

from click.testing import CliRunner

from scripts.emulator.server import Emulator
from scripts.smoke.command import SUMMARY, smoke


def run_smoke(emulator: Emulator, *arguments: str, answer: str) -> tuple[int, str, str]:
    """Return the exit status, the output and the summary, which is empty if none was written."""
    with emulator.as_environment(), chdir(emulator.folder):
        SUMMARY.unlink(missing_ok=True)
        result = CliRunner().invoke(smoke, ["--target=local", *arguments], answer, catch_exceptions=False)
        return result.exit_code, result.output, SUMMARY.read_text() if SUMMARY.exists() else ""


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
        "log groups": search("logs", "describe_log_groups", "logGroups[].logGroupName"),
        "keys": [key for key in keys if kms.describe_key(KeyId=key)["KeyMetadata"]["KeyState"] == "Enabled"],
    }
