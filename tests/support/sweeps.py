"""Limits the slow sweeps to common resource types. Only `make test-all` runs them for the others."""

from __future__ import annotations

from collections.abc import Iterable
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


def build_type_cases(type_names: Iterable[str]) -> list[Any]:
    """Return a pytest parameter for each type name. Those of uncommon types are marked `exhaustive`."""
    cases = []
    for name in sorted(type_names):
        if name in COMMON_TYPES:
            cases.append(pytest.param(name))
        else:
            cases.append(pytest.param(name, marks=pytest.mark.exhaustive))
    return cases
