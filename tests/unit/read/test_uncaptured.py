"""Without observed properties, responses are converted to template format and compared with it."""

from collections.abc import Mapping
from typing import Any

from driftwarden.compare.comparison import compare
from driftwarden.core.difference import Difference
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.resources.services.autoscaling.group import AUTO_SCALING_GROUP
from driftwarden.resources.services.s3.bucket import BUCKET
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live
from tests.support.scanners import make_record

BACKUP = {"RoleARN": "r", "BucketARN": "arn:aws:s3:::backup", "CompressionFormat": "GZIP"}

BUCKET_OPERATIONS = [call.operation for call in BUCKET.calls]


def find_changes(read: ResourceReader, kind: str, template: Mapping[str, Any]) -> tuple[Difference, ...]:
    record = make_record(kind, template, logical_id="Subject", physical_id="subject")
    context = ComparisonContext(region="eu-west-1", account_id="111122223333", siblings={"Subject": record})
    return compare(
        record, template, assert_live(read(kind, "subject", template, captured=False)), context
    ).changes


def test_lifecycle_conditions_use_template_format(responses: StubResponses, read: ResourceReader) -> None:
    def bucket(**conditions: Any) -> dict[str, Any]:
        rule = {"Id": "old", "Status": "Enabled", "ExpirationInDays": 30, **conditions}
        return {"LifecycleConfiguration": {"Rules": [rule]}}

    responses.update({f"s3:{operation}": {} for operation in BUCKET_OPERATIONS})

    def stub_filter(**conditions: Any) -> None:
        rule = {"ID": "old", "Status": "Enabled", "Expiration": {"Days": 30}, "Filter": conditions}
        responses["s3:GetBucketLifecycleConfiguration"] = {"Rules": [rule]}

    tag = {"Key": "keep", "Value": "no"}
    stub_filter(Prefix="tmp/")
    assert find_changes(read, "AWS::S3::Bucket", bucket(Prefix="tmp/")) == ()
    assert find_changes(read, "AWS::S3::Bucket", bucket(Prefix="logs/"))
    stub_filter(And={"Tags": [tag], "ObjectSizeGreaterThan": 5})
    assert find_changes(read, "AWS::S3::Bucket", bucket(TagFilters=[tag], ObjectSizeGreaterThan="5")) == ()
    assert find_changes(read, "AWS::S3::Bucket", bucket(TagFilters=[{**tag, "Value": "yes"}]))


def test_firehose_backup_is_compared(responses: StubResponses, read: ResourceReader) -> None:
    kind = "AWS::KinesisFirehose::DeliveryStream"
    responses["firehose:ListTagsForDeliveryStream"] = {"Tags": [], "HasMoreTags": False}
    for destination in ("HttpEndpoint", "Splunk", "Amazonopensearchservice"):
        description = {"S3BackupMode": "AllDocuments", "S3DestinationDescription": BACKUP}
        described = {"DestinationId": "1", f"{destination}DestinationDescription": description}
        responses["firehose:DescribeDeliveryStream"] = {
            "DeliveryStreamDescription": {"DeliveryStreamName": "subject", "Destinations": [described]}
        }

        def stream(name: str, bucket: str) -> dict[str, Any]:
            backup = {**BACKUP, "BucketARN": f"arn:aws:s3:::{bucket}"}
            return {
                f"{name}DestinationConfiguration": {"S3BackupMode": "AllDocuments", "S3Configuration": backup}
            }

        assert find_changes(read, kind, stream(destination, "backup")) == ()
        assert find_changes(read, kind, stream(destination, "elsewhere"))


def test_uncaptured_fields_are_compared_with_template(responses: StubResponses, read: ResourceReader) -> None:
    def build_tags(propagate: bool) -> dict[str, Any]:
        return {"Tags": [{"Key": "team", "Value": "shop", "PropagateAtLaunch": propagate}]}

    group = {"AutoScalingGroupName": "subject", "MinSize": 0, "MaxSize": 1, **build_tags(True)}
    responses.update({f"autoscaling:{call.operation}": {} for call in AUTO_SCALING_GROUP.calls})
    responses["autoscaling:DescribeAutoScalingGroups"] = {"AutoScalingGroups": [group]}
    assert find_changes(read, "AWS::AutoScaling::AutoScalingGroup", build_tags(True)) == ()
    assert find_changes(read, "AWS::AutoScaling::AutoScalingGroup", build_tags(False))
