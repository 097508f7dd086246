"""The templates pass cdk-nag's AwsSolutions pack and cfn-lint."""

import json
import os
import re
from collections.abc import Callable
from pathlib import Path

import pytest

from scripts.synthesis import EXAMPLE, SynthesizedApp, synthesize
from tests.support.docs.guides import read_blocks
from tests.support.infra.templates import build_config, to_list


def test_cdk_nag_finds_nothing(example: SynthesizedApp) -> None:
    assert example.validation["pluginReports"] == []


def test_cdk_nag_detects_unsuppressed_finding(write_config: Callable[[str], Path], tmp_path: Path) -> None:
    from aws_cdk import aws_sqs as sqs

    with pytest.raises(RuntimeError, match="AwsSolutions-SQS4"):
        synthesize(
            write_config(build_config(1)), tmp_path / "out", add=lambda stack: sqs.Queue(stack, "Careless")
        )


def test_cfn_lint_finds_nothing(example: SynthesizedApp) -> None:
    from cfnlint.api import ManualArgs, lint  # Slow to import.

    assert len(example.paths) > 1
    for path in example.paths:
        actual = lint(path.read_text(), config=ManualArgs(regions=["us-east-1", "eu-central-1"]))
        assert [f"{path.name}: {match.rule.id} {match.message}" for match in actual] == []


def test_cfn_lint_accepts_the_chat_template_of_the_guide() -> None:
    from cfnlint.api import ManualArgs, lint  # Slow to import.

    (commands,) = read_blocks("docs/guides/team-setup.md", "Connect Slack or Teams", "sh")
    (template,) = re.findall(r"<<'END' &&\n(.*)^END$", commands, re.DOTALL | re.MULTILINE)
    assert "AWS::Chatbot::SlackChannelConfiguration" in template
    assert lint(template, config=ManualArgs(regions=["us-east-1"])) == []


def test_synthesis_makes_no_aws_calls(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:9")
    assembly = synthesize(EXAMPLE, tmp_path / "out")
    manifest = json.loads((tmp_path / "out" / "manifest.json").read_text())
    assert "missing" not in manifest
    assert assembly.resources


@pytest.mark.parametrize("kind", ["AWS::IAM::Policy", "AWS::IAM::ManagedPolicy"])
def test_every_wildcard_statement_has_justification(example: SynthesizedApp, kind: str) -> None:
    for key, policy in example.find_resources(kind).items():
        justified = re.findall(r"\[([\w:]+)\] ", example.get_suppressions(key))
        for statement in policy["PolicyDocument"]["Statement"]:
            if statement["Effect"] == "Allow" and "*" in to_list(statement["Resource"]):
                names = [statement["Sid"]] if "Sid" in statement else to_list(statement["Action"])
                assert [n for n in names if any(n.startswith(sid_prefix) for sid_prefix in justified)], (
                    key,
                    names,
                )
