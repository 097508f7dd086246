"""The services and regions under which CloudTrail logs a resource type's writes."""

from typing import Any

import pytest

from driftwarden.cloudtrail.event_sources import get_source_region, list_event_sources, list_written_sources


@pytest.mark.parametrize(
    ("resource_type", "services"),
    [
        ("AWS::SQS::Queue", {"sqs"}),
        ("AWS::Lambda::Function", {"lambda"}),
        ("AWS::Glue::Job", {"glue"}),
        ("AWS::CloudWatch::Alarm", {"monitoring"}),
        ("AWS::DynamoDB::GlobalTable", {"dynamodb", "autoscaling"}),
        ("AWS::ECR::PublicRepository", {"ecr", "ecr-public"}),
        ("AWS::WorkSpacesWeb::Portal", {"workspaces-web"}),
        ("AWS::EventsV2::EventBus", {"eventsv2", "events"}),
        ("Custom::LogRetention", {"logs"}),
        ("Custom::VpcRestrictDefaultSG", {"ec2"}),
    ],
)
def test_type_has_the_services_of_its_reader_or_schema(resource_type: str, services: set[str]) -> None:
    assert list_event_sources(resource_type) == {f"{name}.amazonaws.com" for name in services}


@pytest.mark.parametrize(
    ("service", "region", "expected"),
    [
        ("sqs", "eu-west-1", "eu-west-1"),
        ("iam", "eu-west-1", "us-east-1"),
        ("iam", "us-gov-east-1", "us-gov-west-1"),
        ("globalaccelerator", "eu-west-1", "us-west-2"),
    ],
)
def test_global_service_logs_in_one_region(service: str, region: str, expected: str) -> None:
    assert get_source_region(f"{service}.amazonaws.com", region) == expected


@pytest.mark.parametrize(
    ("service", "parameters", "resource_type"),
    [
        ("cloudcontrolapi", {"typeName": "AWS::Logs::LogGroup"}, "AWS::Logs::LogGroup"),
        (
            "tagging",
            {"resourceARNList": ["arn:aws:cloudwatch:eu-west-1:1:alarm:a"]},
            "AWS::CloudWatch::Alarm",
        ),
        ("autoscaling", None, "AWS::AutoScalingPlans::ScalingPlan"),
        ("application-autoscaling", None, "AWS::ApplicationAutoScaling::ScalableTarget"),
    ],
)
def test_write_under_another_source_marks_the_type(service: str, parameters: Any, resource_type: str) -> None:
    written = list_written_sources(
        {"eventSource": f"{service}.amazonaws.com", "requestParameters": parameters}
    )
    assert written & list_event_sources(resource_type)
    assert not written & list_event_sources("AWS::SQS::Queue")
    assert "cloudcontrolapi.amazonaws.com" not in written


def test_multi_region_access_point_is_marked_in_the_region_that_logs_it() -> None:
    record = {"eventSource": "s3.amazonaws.com", "eventName": "PutMultiRegionAccessPointPolicy"}
    marked = list_written_sources(record) & list_event_sources("AWS::S3::MultiRegionAccessPointPolicy")
    assert "us-west-2" in {get_source_region(source, "eu-west-1") for source in marked}
