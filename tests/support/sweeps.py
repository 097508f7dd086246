"""Limits the slow sweeps to a fixed sample of their cases. Only `make test-release` runs the other cases."""

import zlib
from collections import defaultdict
from collections.abc import Container, Iterable
from typing import Any, Final

import pytest

COMMON_TYPES: Final = frozenset(
    {
        "AWS::ApiGateway::Stage",
        "AWS::CloudWatch::Alarm",
        "AWS::DynamoDB::Table",
        "AWS::EC2::SecurityGroup",
        "AWS::ECS::Service",
        "AWS::Events::Rule",
        "AWS::IAM::ManagedPolicy",
        "AWS::IAM::Role",
        "AWS::KMS::Key",
        "AWS::Lambda::Function",
        "AWS::Logs::LogGroup",
        "AWS::RDS::DBInstance",
        "AWS::S3::Bucket",
        "AWS::S3::BucketPolicy",
        "AWS::SNS::Topic",
        "AWS::SQS::Queue",
        "AWS::SSM::Parameter",
        "AWS::SecretsManager::Secret",
    }
)
FEW_TYPES: Final = frozenset({"AWS::EC2::SecurityGroup", "AWS::IAM::Role", "AWS::SQS::Queue"})
"""The sample for a sweep that takes several seconds for each type."""


def build_sampled_cases(values: Iterable[Any], sample: Container[Any]) -> list[Any]:
    """Return a pytest parameter for each value. Those outside the sample are marked `release`."""
    cases = []
    for value in values:
        if value in sample:
            cases.append(pytest.param(value))
        else:
            cases.append(pytest.param(value, marks=pytest.mark.release))
    return cases


def build_type_cases(type_names: Iterable[str], sample: Container[str] = COMMON_TYPES) -> list[Any]:
    """Return `build_sampled_cases` for resource types, in the same order in each worker."""
    return build_sampled_cases(sorted(type_names), sample)


def mark_unsampled_cases(items: Iterable[pytest.Item]) -> None:
    """Give the `release` marker to all but `size` cases of each test that is marked `sampled(size)`.

    The sample is the cases whose names have the lowest checksums. It is therefore the same in each run and
    each worker, and a new case displaces at most one case. Use `build_sampled_cases` to choose the cases.
    """
    sweeps: dict[tuple[str, int], list[pytest.Item]] = defaultdict(list)
    for item in items:
        marker = item.get_closest_marker("sampled")
        if marker and not item.get_closest_marker("release"):
            sweeps[item.nodeid.partition("[")[0], marker.args[0]].append(item)

    for (_, size), cases in sweeps.items():
        cases.sort(key=lambda case: zlib.crc32(case.name.encode()))
        for case in cases[size:]:
            case.add_marker(pytest.mark.release)
