"""Secrets Manager secrets."""

from driftwarden.core.model import LiveResource
from tests.support.resources.responses import ResourceReader, StubResponses

ARN = "arn:aws:secretsmanager:eu-central-1:111122223333:secret:app-AbCdEf"
SECRET = "AWS::SecretsManager::Secret"


def test_minimal_secret_is_read(responses: StubResponses, read: ResourceReader) -> None:
    responses["secretsmanager:DescribeSecret"] = {"Name": "app"}
    assert read(SECRET, ARN) == LiveResource(
        {"Name": "app", "Description": "", "KmsKeyId": "", "ReplicaRegions": [], "Tags": []}
    )


def test_replicas_have_only_region_and_key(responses: StubResponses, read: ResourceReader) -> None:
    responses["secretsmanager:DescribeSecret"] = {
        "Name": "app",
        "ReplicationStatus": [
            {"Region": "eu-west-1", "KmsKeyId": "alias/a", "Status": "InSync"},
            {"Region": "eu-west-2", "KmsKeyId": "", "Status": "InSync"},
        ],
    }
    result = read(SECRET, ARN)
    assert isinstance(result, LiveResource)
    assert result.properties["ReplicaRegions"] == [
        {"Region": "eu-west-1", "KmsKeyId": "alias/a"},
        {"Region": "eu-west-2"},
    ]


def test_value_of_secret_is_never_requested(responses: StubResponses, read: ResourceReader) -> None:
    responses["secretsmanager:DescribeSecret"] = {"Name": "app"}
    read(SECRET, ARN)
    assert [name for name, _ in responses.calls] == ["secretsmanager:DescribeSecret"]
