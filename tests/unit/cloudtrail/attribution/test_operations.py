"""Which CloudTrail records count as configuration changes."""

import re
from typing import Any

import pytest

from driftwarden.cloudtrail.attribution.operations import is_configuration_change
from driftwarden.remediation.permissions.actions import list_write_actions
from driftwarden.resources.registry import find_parent_type, list_types
from tests.support.scan.traffic import TRAFFIC

CHANGES = [
    "backup:DeleteBackupVault",
    "cloudtrail:StopLogging",
    "cognito-idp:UpdateUserPool",
    "cognito-idp:SetUserPoolMfaConfig",
    "config:StopConfigurationRecorder",
    "dynamodb:UpdateContinuousBackups",
    "ec2:ModifySnapshotAttribute",
    "ec2:TerminateInstances",
    "ecr:PutImageTagMutability",
    "es:UpdateDomainConfig",
    "iam:UpdateAssumeRolePolicy",
    "kms:CreateGrant",
    "lambda:UpdateFunctionCode20150331v2",
    "logs:DeleteRetentionPolicy",
    "pipes:StopPipe",
    "rds:DeleteDBSnapshot",
    "unknown:DoSomething",
]


def is_change(action: str, **identity: Any) -> bool:
    service, operation = action.split(":")
    record = {"eventSource": f"{service}.amazonaws.com", "eventName": operation, "readOnly": False}
    return is_configuration_change(record | {"userIdentity": identity})


def test_ordinary_traffic_is_no_change() -> None:
    assert [action for action in TRAFFIC if is_change(action)] == []


def test_edits_and_unknown_operations_are_changes() -> None:
    assert [action for action in CHANGES if not is_change(action)] == []


def test_every_operation_that_reverts_or_adds_a_child_is_a_change() -> None:
    actions = {*list_write_actions(spec.name for spec in list_types())}
    for spec in list_types():
        parent = find_parent_type(spec.name)
        actions |= {f"{spec.service}:{child.created_by}" for child in (parent.children if parent else ())}
    writes = [action for action in actions if not re.search(":(Describe|Get|List)", action)]
    assert [action for action in writes if not is_change(action)] == []


@pytest.mark.parametrize(
    ("action", "caller", "expected"),
    [
        ("kms:CreateGrant", "ec2-frontend-api.amazonaws.com", False),
        ("kms:CreateGrant", "cloudformation.amazonaws.com", True),
        ("kms:CreateGrant", "AWS Internal", True),
        ("elasticloadbalancing:RegisterTargets", "ecs.amazonaws.com", False),
        ("elasticloadbalancing:RegisterTargets", "ssm.amazonaws.com", True),
    ],
)
def test_routine_calls_of_services_are_no_change(action: str, caller: str, expected: bool) -> None:
    assert is_change(action, invokedBy=caller) is expected
