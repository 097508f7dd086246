"""A rule's value ignores the order of a list exactly where the comparison does."""

from typing import Any

import pytest

from driftwarden.core.findings import Finding, Kind
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.model import PropertyPath
from driftwarden.core.redacted import RedactedPath
from driftwarden.core.rules.ignore_rules import FileRule
from driftwarden.core.severity import Severity, SeverityLevel
from driftwarden.scan.evaluate.rule_conditions import meets_conditions

ONE, TWO, THREE = (f"arn:aws:iam::{digit * 12}:root" for digit in "123")
TRUST = "IAM::Role AssumeRolePolicyDocument.Statement"


def matches(
    place: str, pattern: Any, live: Any, field: PropertyPath = (), kind: Kind = Kind.MODIFIED
) -> bool:
    name, text = place.split()
    path = parse_path(text)
    finding = Finding(
        logical_id="It",
        resource_type=f"AWS::{name}",
        path=RedactedPath(path),
        kind=kind,
        severity=Severity(level=SeverityLevel.HIGH, rule="R", reason="r"),
    )
    selection: dict[str, Any] = {"stack": "*", "logical_id": "*", "resource_type": "*", "path": path}
    rule = FileRule(number=1, line=1, reason="r", conditions=((field, pattern),), **selection)
    return meets_conditions(rule, finding, live)


def trust(principals: Any, action: Any = "sts:AssumeRole") -> dict[str, Any]:
    return {"Effect": "Allow", "Action": action, "Principal": {"AWS": principals}}


@pytest.mark.parametrize(
    ("pattern", "live", "expected"),
    [
        ([trust([ONE, TWO])], [trust([TWO, ONE])], True),
        ([trust(ONE), trust(TWO)], [trust(TWO), trust(ONE)], True),
        ([trust([ONE])], trust(ONE, ["STS:AssumeRole"]), True),
        ([trust("1" * 12)], [trust(ONE)], True),
        ([trust(["arn:aws:iam::*:root", "arn:aws:iam::1*"])], [trust([ONE, TWO])], True),
        ([trust([ONE, TWO])], [trust([ONE, THREE])], False),
        ([trust([ONE, TWO])], [trust([ONE, TWO, THREE])], False),
        ([trust("arn:aws:iam::*:root")], [trust([ONE, TWO])], False),
        ([trust(r"\*")], [trust(ONE)], False),
    ],
)
def test_policy_matches_in_any_order_and_form(pattern: Any, live: Any, *, expected: bool) -> None:
    assert matches(TRUST, pattern, live) is expected


def test_field_of_a_statement_matches_in_any_order() -> None:
    assert matches(TRUST, [ONE, TWO], [trust([TWO, ONE])], field=(0, "Principal", "AWS"))


@pytest.mark.parametrize(
    ("place", "items", "expected"),
    [
        ("Lambda::Function VpcConfig.SubnetIds", ["subnet-0a1b2c3d", "subnet-1a1b2c3d"], True),
        ("CloudWatch::Alarm AlarmActions", [ONE, TWO], True),
        ("Events::Rule EventPattern.source", ["aws.s3", "aws.ec2"], True),
        ("SNS::Subscription FilterPolicy.kind", ["order", "refund"], True),
        ("Lambda::Function Layers", [ONE, TWO], False),
        ("Lambda::Function ImageConfig.Command", ["copy", "source"], False),
    ],
)
def test_reordered_list_matches_unless_order_matters(place: str, items: list[str], *, expected: bool) -> None:
    assert matches(place, items, items)
    assert matches(place, items, items[::-1]) is expected


@pytest.mark.parametrize(("name", "expected"), [("scopes", True), ("functions", False)])
def test_lists_of_an_addition_are_unordered_except_a_pipeline(name: str, *, expected: bool) -> None:
    place = "AppSync::GraphQLApi Resolvers.list"
    assert matches(place, {name: ["a", "b"]}, {name: ["b", "a"]}, kind=Kind.ADDITION) is expected
