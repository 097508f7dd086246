"""Cases that run a command on a CloudFormation stack of one resource, with stubbed responses."""

from typing import Any

import pytest
from pydantic import Field

from tests.support.cases.loading import Case
from tests.support.cli.runner import CliResult, invoke_cli_without_capsys, use_fake_credentials
from tests.support.cloudformation.fake import FakeCloudFormation
from tests.support.resources.responses import StubResponses


class StubbedStackCase(Case):
    """The resource `It` of the stack `S`, which has no snapshot.

    Attributes:
        properties: The template's properties.
        responses: AWS's responses, by `service:Operation`. Any other request fails the test.
        errors: Error codes, by `service:Operation`.
    """

    resource_type: str
    physical_id: str
    properties: dict[str, Any]
    stack_tags: dict[str, str] = Field(default_factory=dict)
    responses: dict[str, Any]
    errors: dict[str, str] = Field(default_factory=dict)

    def deploy(self, responses: StubResponses, monkeypatch: pytest.MonkeyPatch) -> None:
        """Create the stack in an account without cdkd, and stub the case's responses."""
        use_fake_credentials(monkeypatch, "us-east-1")
        responses.update(self.responses)
        responses["sts:GetCallerIdentity"] = {
            "Account": "123456789012",
            "Arn": "arn:aws:iam::123456789012:root",
        }
        responses.add_error("s3:HeadBucket", "NoSuchBucket", status=404)
        for operation, code in self.errors.items():
            responses.add_error(operation, code)

        resource = (self.resource_type, self.physical_id, self.properties)
        FakeCloudFormation(monkeypatch).deploy("S", {"It": resource}, tags=self.stack_tags)


def run_drift(*options: str) -> CliResult:
    """Run `driftwarden drift` on the stack of a case."""
    return invoke_cli_without_capsys("drift", "S", "--source", "cloudformation", *options)
