"""`driftwarden types`."""

import pytest

from driftwarden.cli.commands.types.support import list_unread_properties
from driftwarden.resources.registry import list_types
from scripts.generate import type_reference
from tests.support.cli.stacks import CliRunner

CUSTOM_TYPES = [
    "Custom::AmplifyDynamoDBTable",
    "Custom::ImportedAmplifyDynamoDBTable",
    "Custom::LogRetention",
    "Custom::VpcRestrictDefaultSG",
]


def test_shows_operations_and_iam_actions(run: CliRunner) -> None:
    text = run("types", "AWS::SQS::Queue").out
    assert "  read by sqs: GetQueueAttributes, ListQueueTags\n" in text
    assert "read permissions: sqs:GetQueueAttributes, sqs:ListQueueTags\n" in text
    assert "sqs:SetQueueAttributes" in text.partition("revert permissions")[2]
    assert "VisibilityTimeout" in text.partition("a revert writes")[2]


def test_shows_unread_properties_with_reason(run: CliRunner) -> None:
    text = run("types", "AWS::DocDB::DBCluster").out
    assert "not read: MasterUserPassword (passwords are never returned)" in text


def test_unregistered_type_uses_cloud_control(run: CliRunner) -> None:
    text = run("types", "AWS::IVS::Channel").out
    assert "  supported\n  read by Cloud Control: GetResource\n" in text
    assert "reverted by UpdateResource" in text


def test_type_that_nothing_reads_is_not_supported(run: CliRunner) -> None:
    assert "\n  not supported: " in run("types", "AWS::CloudFormation::WaitCondition").out


def test_misspelt_type_is_not_called_supported(run: CliRunner) -> None:
    result = run("types", "AWS::SQS::Queu")
    assert (result.status, result.out, "Did you mean: AWS::SQS::Queue" in result.err) == (1, "", True)


def test_shows_type_cannot_be_reverted(run: CliRunner) -> None:
    assert "cannot be reverted in place" in run("types", "AWS::ApiGateway::Deployment").out


@pytest.mark.parametrize("name", ["Queue", "AWS::SQS", "AWS::SQS::", "Custom::Thing"])
def test_rejects_invalid_type_name(run: CliRunner, name: str) -> None:
    result = run("types", name)
    assert result.status == 1
    assert f"{name} is not a comparable resource type" in result.err


def test_lists_all_types_by_default(run: CliRunner) -> None:
    names = [line for line in run("types").out.splitlines() if not line.startswith(" ")]
    assert names == [spec.name for spec in list_types()] + CUSTOM_TYPES


@pytest.mark.parametrize("name", CUSTOM_TYPES)
def test_custom_resource_that_is_compared_is_supported(run: CliRunner, name: str) -> None:
    result = run("types", name)
    assert (result.status, result.out.startswith(f"{name}\n  supported\n  read by ")) == (0, True)


def test_read_and_unread_properties_are_disjoint() -> None:
    for spec in list_types():
        unread = dict(list_unread_properties(spec))
        unreadable = {name for name, prop in spec.properties.items() if prop.unreadable_reason}
        assert not (set(spec.readable_properties) - unreadable) & unread.keys(), spec.name


def test_reference_lists_readers_additions_and_exceptions() -> None:
    page = type_reference.render_page()
    assert "- **SQS**: Queue, " in page.partition("## Additions")[0]
    assert "- **ACMPCA::CertificateAuthority**: ResourcePolicy\n" in page
    assert "- **SQS::Queue**: FifoQueue, QueueName\n" in page.partition("not reverted")[2]
    assert "MasterUserPassword" in page.partition("not read")[2]
