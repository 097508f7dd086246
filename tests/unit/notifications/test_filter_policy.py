"""Evaluation of SNS subscription filter policies."""

import json
from typing import Any

import pytest

from driftwarden.core.model import UNKNOWN
from driftwarden.notifications.filter_policy import matches_filter_policy

ALERT = {"severity": "critical", "exitStatus": 1, "repeat": "false", "owner": UNKNOWN}


@pytest.mark.parametrize(
    ("policy", "expected"),
    [
        ({}, "yes"),
        ({"severity": ["high", "critical"]}, "yes"),
        ({"severity": ["CRITICAL"]}, "no"),
        ({"severity": [{"equals-ignore-case": "CRITICAL"}]}, "yes"),
        ({"severity": [{"prefix": "crit"}], "repeat": ["true"]}, "no"),
        ({"severity": [{"suffix": "cal"}]}, "yes"),
        ({"severity": [{"wildcard": "c*l"}]}, "yes"),
        ({"severity": [{"wildcard": "c.*"}]}, "no"),
        ({"severity": [{"anything-but": ["low", "medium"]}]}, "yes"),
        ({"severity": [{"anything-but": "critical"}]}, "no"),
        ({"severity": [{"anything-but": {"prefix": "crit"}}]}, "no"),
        ({"severity": [{"cidr": "10.0.0.0/8"}]}, "unknown"),
        ({"exitStatus": [{"numeric": [">", 0, "<=", 1]}]}, "yes"),
        ({"exitStatus": [{"numeric": [">", 1]}]}, "no"),
        ({"exitStatus": ["1"]}, "no"),
        ({"level": [{"anything-but": "low"}]}, "no"),
        ({"level": [{"exists": False}], "severity": [{"exists": True}]}, "yes"),
        ({"level": [{"exists": True}]}, "no"),
        ({"$or": [{"severity": ["low"]}, {"exitStatus": [1]}]}, "yes"),
        ({"owner": ["shop"]}, "unknown"),
        ({"owner": ["shop"], "severity": ["low"]}, "no"),
    ],
    ids=str,
)
def test_attribute_filters(policy: dict[str, Any], expected: str) -> None:
    assert matches_filter_policy({"FilterPolicy": json.dumps(policy)}, ALERT).value == expected


@pytest.mark.parametrize(
    ("protocol", "policy", "expected"),
    [
        ("sqs", {"severity": ["critical"], "repeat": [False]}, "yes"),
        ("sqs", {"severity": ["low"]}, "no"),
        ("sqs", {"summary": {"drifted": [1]}}, "unknown"),
        ("email", {"severity": ["critical"]}, "unknown"),
    ],
    ids=str,
)
def test_body_filters(protocol: str, policy: dict[str, Any], expected: str) -> None:
    subscription = {
        "Protocol": protocol,
        "FilterPolicy": json.dumps(policy),
        "FilterPolicyScope": "MessageBody",
    }
    assert matches_filter_policy(subscription, ALERT).value == expected
