"""Runs `driftwarden deploy` against moto, and records the CDK's commands instead of running them."""

import json
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import boto3
import pytest
from botocore.client import BaseClient
from click.testing import CliRunner, Result
from moto import mock_aws

from driftwarden.cli.program import program
from driftwarden_cdk.manage.cdk_cli import CdkCli
from tests.support.cli.runner import use_fake_credentials

ACCOUNT = "210987654321"
REGION = "eu-west-1"
SHOP = f'[[stacks]]\nname = "Shop"\nregion = "{REGION}"\nsource = "cloudformation"\n'


@dataclass
class Deploy:
    """The command, with a fake CDK.

    Attributes:
        templates: What `cdk synth` writes, by stack name. At first, that is the deployed template.
        progress: The lines that `cdk deploy` prints to stderr.
        after_deploy: Makes the changes of `cdk deploy` that a test needs.
    """

    folder: Path
    templates: dict[str, Any] = field(default_factory=dict)
    commands: dict[str, Sequence[str]] = field(default_factory=dict)
    progress: Sequence[str] = ()
    after_deploy: Callable[[], object] = lambda: None
    lambda_concurrency: int = 1_000

    def run(self, *arguments: str, answers: str = "", config: str = SHOP) -> Result:
        path = self.folder / "watched-stacks.toml"
        path.write_text(config)
        options = ["deploy", f"--config={path}", f"--output={self.folder}", *arguments]
        return CliRunner().invoke(program, options, answers, catch_exceptions=False)

    def record(self, cdk: CdkCli, arguments: Sequence[str]) -> None:
        self.commands[arguments[0]] = arguments
        if arguments[0] == "synth":
            self._write_assembly()
        if arguments[0] == "deploy":
            for line in self.progress:
                (cdk.log or print)(line)
            self.after_deploy()

    def _write_assembly(self) -> None:
        artifacts: dict[str, Any] = {"Tree": {"type": "cdk:tree"}}
        for name, template in self.templates.items():
            file = f"{name}.template.json"
            (self.folder / file).write_text(json.dumps(template))
            artifacts[name] = {"type": "aws:cloudformation:stack", "properties": {"templateFile": file}}
        (self.folder / "manifest.json").write_text(json.dumps({"artifacts": artifacts}))


@pytest.fixture
def deploy(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[Deploy]:
    """An account that has a main stack without resources, and is not bootstrapped."""
    use_fake_credentials(monkeypatch, REGION)
    monkeypatch.setenv("MOTO_ACCOUNT_ID", ACCOUNT)
    monkeypatch.setenv("HOME", str(tmp_path))
    deploy = Deploy(tmp_path)
    monkeypatch.setattr(CdkCli, "run", lambda cdk, arguments, **_: deploy.record(cdk, arguments))
    send = BaseClient._make_api_call

    def call(client: BaseClient, operation: str, parameters: Any) -> Any:
        # moto lacks these operations.
        if operation == "GetAccountSettings":
            return {"AccountLimit": {"ConcurrentExecutions": deploy.lambda_concurrency}}
        if operation == "ListRegions":
            return {"Regions": [{"RegionName": name} for name in (REGION, "us-east-1", "us-west-2")]}
        return send(client, operation, parameters)

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    with mock_aws():
        deploy.templates["Driftwarden"] = create_stack("Driftwarden", Description="Driftwarden: main")
        yield deploy


def create_stack(name: str, *, region: str = REGION, **sections: Any) -> dict[str, Any]:
    """Create a stack without resources, and return its template."""
    template = {"Resources": {}, **sections}
    boto3.client("cloudformation", region).create_stack(StackName=name, TemplateBody=json.dumps(template))
    return template


def put_version(version: str, qualifier: str = "hnb659fds") -> None:
    """Store the parameter through which the CDK finds its bootstrap stack."""
    boto3.client("ssm").put_parameter(
        Name=f"/cdk-bootstrap/{qualifier}/version", Value=version, Type="String"
    )
