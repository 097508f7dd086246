"""Without observed properties, responses are converted to template format and compared with it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from driftwarden.compare import Context, compare
from driftwarden.model import Change
from driftwarden.resources.autoscaling import AUTO_SCALING_GROUP
from driftwarden.resources.s3.bucket import BUCKET
from tests.recordings.conftest import live, record_of

BACKUP = {"RoleARN": "r", "BucketARN": "arn:aws:s3:::backup", "CompressionFormat": "GZIP"}

ASKED = [call.operation for call in BUCKET.calls]


def changes(read: Any, kind: str, template: Mapping[str, Any]) -> tuple[Change, ...]:
    record = record_of("Subject", kind, "subject", template)
    context = Context(region="eu-west-1", account_id="111122223333", siblings={"Subject": record})
    return compare(record, template, live(read(kind, "subject", template, captured=False)), context).changes


def test_lifecycle_conditions_use_template_format(answers: Any, read: Any) -> None:
    def bucket(**conditions: Any) -> dict[str, Any]:
        rule = {"Id": "old", "Status": "Enabled", "ExpirationInDays": 30, **conditions}
        return {"LifecycleConfiguration": {"Rules": [rule]}}

    answers.update({f"s3:{operation}": {} for operation in ASKED})

    def holds(**conditions: Any) -> None:
        rule = {"ID": "old", "Status": "Enabled", "Expiration": {"Days": 30}, "Filter": conditions}
        answers["s3:GetBucketLifecycleConfiguration"] = {"Rules": [rule]}

    tag = {"Key": "keep", "Value": "no"}
    holds(Prefix="tmp/")
    assert changes(read, "AWS::S3::Bucket", bucket(Prefix="tmp/")) == ()
    assert changes(read, "AWS::S3::Bucket", bucket(Prefix="logs/"))
    holds(And={"Tags": [tag], "ObjectSizeGreaterThan": 5})
    assert changes(read, "AWS::S3::Bucket", bucket(TagFilters=[tag], ObjectSizeGreaterThan="5")) == ()
    assert changes(read, "AWS::S3::Bucket", bucket(TagFilters=[{**tag, "Value": "yes"}]))


def test_firehose_backup_is_compared(answers: Any, read: Any) -> None:
    kind = "AWS::KinesisFirehose::DeliveryStream"
    answers["firehose:ListTagsForDeliveryStream"] = {"Tags": [], "HasMoreTags": False}
    for destination in ("HttpEndpoint", "Splunk", "Amazonopensearchservice"):
        description = {"S3BackupMode": "AllDocuments", "S3DestinationDescription": BACKUP}
        described = {"DestinationId": "1", f"{destination}DestinationDescription": description}
        answers["firehose:DescribeDeliveryStream"] = {
            "DeliveryStreamDescription": {"DeliveryStreamName": "subject", "Destinations": [described]}
        }

        def stream(name: str, bucket: str) -> dict[str, Any]:
            backup = {**BACKUP, "BucketARN": f"arn:aws:s3:::{bucket}"}
            return {
                f"{name}DestinationConfiguration": {"S3BackupMode": "AllDocuments", "S3Configuration": backup}
            }

        assert changes(read, kind, stream(destination, "backup")) == ()
        assert changes(read, kind, stream(destination, "elsewhere"))


def test_uncaptured_fields_are_compared_with_template(answers: Any, read: Any) -> None:
    def tagged(spread: bool) -> dict[str, Any]:
        return {"Tags": [{"Key": "team", "Value": "shop", "PropagateAtLaunch": spread}]}

    group = {"AutoScalingGroupName": "subject", "MinSize": 0, "MaxSize": 1, **tagged(True)}
    answers.update({f"autoscaling:{call.operation}": {} for call in AUTO_SCALING_GROUP.calls})
    answers["autoscaling:DescribeAutoScalingGroups"] = {"AutoScalingGroups": [group]}
    assert changes(read, "AWS::AutoScaling::AutoScalingGroup", tagged(True)) == ()
    assert changes(read, "AWS::AutoScaling::AutoScalingGroup", tagged(False))
