"""An added child resource is left out of a bulk revert if something may depend on it."""

import json
from typing import Any

import pytest

from driftwarden.core.severity import SeverityLevel
from driftwarden.scan.settings import ScanSettings
from tests.support.reverts.bulk import ALLOW, DENY, add_records, list_items
from tests.support.reverts.sandbox import BUCKET, REGION, Sandbox


@pytest.fixture(autouse=True)
def report_additions(sandbox: Sandbox) -> None:
    sandbox.settings = ScanSettings(strict=True, undeclared="drift")


def get_safeguard(sandbox: Sandbox) -> str:
    (item,) = list_items(sandbox.plan()).values()
    return item.safeguard


@pytest.mark.parametrize("is_missing", [True, False])
@pytest.mark.parametrize("stack", ["Shop", "Other"])
def test_added_key_is_kept_while_any_stack_lacks_its_key(
    sandbox: Sandbox, stack: str, is_missing: bool
) -> None:
    iam, user = sandbox.client("iam"), {"UserName": "ci"}
    iam.create_user(**user)
    sandbox.record("User", "AWS::IAM::User", "ci", user)
    key = "deleted" if is_missing else iam.create_access_key(**user)["AccessKey"]["AccessKeyId"]
    if stack == "Shop":
        sandbox.record("Key", "AWS::IAM::AccessKey", key, user, observed=False)
    else:
        row = {"resourceType": "AWS::IAM::AccessKey", "physicalId": key, "properties": user}
        body = json.dumps({"version": 8, "resources": {"Key": row}})
        sandbox.client("s3").put_object(Bucket=BUCKET, Key=f"cdkd/{stack}/{REGION}/state.json", Body=body)
    iam.create_access_key(**user)
    assert ("may replace a declared resource" in get_safeguard(sandbox)) is is_missing


@pytest.mark.parametrize(
    ("document", "reason"), [(DENY, "the revert removes a block on access"), (ALLOW, "")]
)
def test_member_added_to_a_denying_group_is_kept(sandbox: Sandbox, document: Any, reason: str) -> None:
    iam, group = sandbox.client("iam"), {"GroupName": "staff"}
    iam.create_group(**group)
    iam.put_group_policy(**group, PolicyName="limits", PolicyDocument=json.dumps(document))
    policies = [{"PolicyName": "limits", "PolicyDocument": document}]
    sandbox.record("Group", "AWS::IAM::Group", "staff", {"Policies": policies})
    iam.create_user(UserName="intruder")
    iam.add_user_to_group(**group, UserName="intruder")
    assert get_safeguard(sandbox) == reason


def test_removal_of_a_record_is_rated_high(sandbox: Sandbox) -> None:
    add_records(sandbox)
    assert get_safeguard(sandbox) == "the live value may carry traffic or cannot be recreated identically"
    (risk,) = sandbox.plan().risks
    assert (risk.severity, "the name stops resolving" in risk.reason) == (SeverityLevel.HIGH, True)
