"""A change of a Lambda permission is rated by what its whole statement grants."""

from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT
from driftwarden.severity.classify import classify_change
from driftwarden.severity.policies.elements import extract_statements, is_public

TOPIC = "arn:aws:sns:eu-west-1:111122223333:orders"
FROM_TOPIC = {"Principal": "sns.amazonaws.com", "SourceArn": TOPIC}
INVOKE = "lambda:InvokeFunction"


@pytest.mark.parametrize(
    ("declared", "edits", "level", "rule"),
    [
        (FROM_TOPIC, {"SourceArn": ABSENT}, "high", "P-RES-SVC"),
        (FROM_TOPIC, {"SourceArn": [TOPIC, f"{TOPIC}-2"]}, "high", "P-RES-X"),
        (FROM_TOPIC, {"Principal": "*"}, "high", "P-RES-X"),
        (FROM_TOPIC, {"Principal": "*", "SourceArn": ABSENT}, "critical", "P-RES-PUB"),
        (FROM_TOPIC, {"Action": [INVOKE, "lambda:UpdateFunctionCode"]}, "high", "P-RES-X"),
        (FROM_TOPIC, {"Resource": "*"}, "high", "P-RES-X"),
        (FROM_TOPIC, {"Effect": "Deny"}, "low", "A-NARROW"),
        (FROM_TOPIC, {"SourceAccount": "111122223333"}, "low", "A-NARROW"),
        (
            {"Principal": "s3.amazonaws.com"},
            {"Principal": ["*", "s3.amazonaws.com"]},
            "critical",
            "P-RES-PUB",
        ),
        ({"Principal": "111122223333"}, {"NotPrincipal": {"AWS": "111122223333"}}, "critical", "P-RES-PUB"),
        ({"Principal": "*", "PrincipalOrgID": "o-1"}, {"PrincipalOrgID": ABSENT}, "critical", "P-RES-PUB"),
        (
            {"Principal": "*", "InvokedViaFunctionUrl": True},
            {"InvokedViaFunctionUrl": ABSENT},
            "critical",
            "P-RES-PUB",
        ),
    ],
)
def test_edit_is_rated_by_what_it_grants(declared: Any, edits: Any, level: str, rule: str) -> None:
    declared = {"FunctionName": "app", "Action": INVOKE, **declared}
    changes = [
        Difference(path=(name,), expected=declared.get(name, ABSENT), live=live)
        for name, live in edits.items()
    ]
    for change in changes:
        severity = classify_change(change, "AWS::Lambda::Permission", declared=declared, others=changes)
        assert (severity.level, severity.rule) == (level, rule)


def test_layer_without_its_organization_is_public() -> None:
    declared = {"Action": "lambda:GetLayerVersion", "Principal": "*", "OrganizationId": "o-1"}
    change = Difference(path=("OrganizationId",), expected="o-1")
    severity = classify_change(change, "AWS::Lambda::LayerVersionPermission", declared=declared)
    assert severity.level == "critical"


@pytest.mark.parametrize(
    ("action", "operator", "value", "expected"),
    [
        (INVOKE, "Bool", "true", False),
        (INVOKE, "Bool", "false", True),
        (INVOKE, "BoolIfExists", "true", True),
        ("lambda:*", "Bool", "true", True),
    ],
)
def test_second_permission_of_a_function_url_is_not_public(
    action: str, operator: str, value: str, expected: bool
) -> None:
    condition = {operator: {"lambda:InvokedViaFunctionUrl": value}}
    statement = {"Effect": "Allow", "Principal": "*", "Action": action, "Condition": condition}
    assert is_public(extract_statements(statement)[0]) is expected
