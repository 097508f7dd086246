"""Two stacks that declare an inline policy of the same name on one role."""

import json
from typing import Any

import pytest

from tests.support.cloudformation.account import TRUST
from tests.support.gate.cloud import Cloud
from tests.support.memory.memory_aws import build_client_error
from tests.support.tables import table

SECRET = "planted-secret-7f3a"


def allow(bucket: str) -> dict[str, Any]:
    statement = {"Effect": "Allow", "Action": "s3:PutObject", "Resource": f"arn:aws:s3:::{bucket}/*"}
    return {"Version": "2012-10-17", "Statement": [statement]}


def declare(bucket: str, kind: str = "Policy", **properties: Any) -> Any:
    return f"AWS::IAM::{kind}", bucket, {"PolicyName": "Grant", "PolicyDocument": allow(bucket), **properties}


def declare_role(name: str, bucket: str, **properties: Any) -> Any:
    policies = [declare(bucket, **properties)[2]]
    return "AWS::IAM::Role", name, {"AssumeRolePolicyDocument": TRUST, "Policies": policies}


def overwrite(cloud: Cloud, own: Any, other: Any) -> list[str]:
    """Deploy both stacks, let `worker` write to the bucket `invoices`, and return the ids in Shop's alert."""
    cloud.iam.create_role(RoleName="jobs", AssumeRolePolicyDocument=json.dumps(TRUST))
    for role in ("worker", "jobs"):
        cloud.iam.put_role_policy(
            RoleName=role, PolicyName="Grant", PolicyDocument=json.dumps(allow("orders"))
        )
    cloud.cfn.deploy("Shop", {"Own": own})
    cloud.cfn.deploy("Billing", {"Grant": other})
    cloud.iam.put_role_policy(
        RoleName="worker", PolicyName="Grant", PolicyDocument=json.dumps(allow("invoices"))
    )
    return list(cloud.scan().values())


OWN = declare("orders", Roles=["worker"])
SHARED = declare("orders", Roles=["worker", "jobs"])
ROLE = declare_role("worker", "orders")
OTHER = declare("invoices", Roles=["worker"])


@table(
    "own, other",
    {
        "same role": (OWN, OTHER),
        "one of two roles": (SHARED, OTHER),
        "other type": (OWN, declare("invoices", "RolePolicy", RoleName="worker")),
        "declared in the role": (ROLE, OTHER),
        "declared in the other stack's role": (OWN, declare_role("worker", "invoices")),
        "one of two roles declares it": (SHARED, declare_role("worker", "invoices")),
        "edit of only the other stack's policy": (
            ("AWS::IAM::Role", "worker", {"AssumeRolePolicyDocument": TRUST}),
            declare(SECRET, Roles=["worker"]),
        ),
    },
)
def test_alert_names_the_other_stack_instead_of_offering_a_revert(cloud: Cloud, own: Any, other: Any) -> None:
    ids = overwrite(cloud, own, other)
    assert "tack Billing" in cloud.alerts and "revert request" not in cloud.alerts
    refusal = cloud.gate.plan(findings=ids)
    assert refusal["outcome"] != "planned" and "tack Billing" in refusal["why"]
    assert SECRET not in cloud.alerts + refusal["why"]


@table(
    "own, other",
    {
        "other role": (SHARED, declare("invoices", Roles=["jobs"])),
        "other name": (OWN, declare("invoices", Roles=["worker"], PolicyName="Billing")),
        "another role declares it": (SHARED, declare_role("jobs", "invoices")),
        "the role declares another name": (OWN, declare_role("worker", "invoices", PolicyName="Billing")),
        "document of neither stack": (OWN, declare("reports", Roles=["worker"])),
    },
)
def test_revert_is_offered_if_no_other_stack_wrote_the_policy(cloud: Cloud, own: Any, other: Any) -> None:
    assert overwrite(cloud, own, other) == cloud.get_offered_ids()


REFERENCE = "{{resolve:secretsmanager:bucket}}"


@pytest.mark.parametrize("other", [declare_role("worker", REFERENCE), declare(REFERENCE, Roles=["worker"])])
def test_other_stacks_policy_with_a_secret_is_neither_overwritten_nor_shown(cloud: Cloud, other: Any) -> None:
    ids = overwrite(cloud, OWN, other)
    assert "tack Billing (us-east-1) may declare" in cloud.alerts and "revert request" not in cloud.alerts
    refusal = cloud.gate.plan(findings=ids)
    assert refusal["outcome"] != "planned"
    harness = cloud.gate.harness
    assert "invoices" not in cloud.alerts + refusal["why"] + "".join(map(harness.body, harness.stored()))


def test_plan_warns_if_the_roles_stack_cannot_be_read(cloud: Cloud, monkeypatch: pytest.MonkeyPatch) -> None:
    respond = cloud.cfn._respond

    def deny_billing(operation: str, params: Any, stacks: Any) -> Any:
        if operation == "GetTemplate" and "Billing" in params["StackName"]:
            raise build_client_error("AccessDenied", operation)
        return respond(operation, params, stacks)

    monkeypatch.setattr(cloud.cfn, "_respond", deny_billing)
    cloud.revert(findings=overwrite(cloud, OWN, declare_role("worker", "invoices")))
    assert "Stack Billing (us-east-1) could not be read" in cloud.text
