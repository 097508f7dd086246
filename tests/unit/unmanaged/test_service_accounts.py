"""A role in no stack is not critical for trusting one service account of the account's own EKS cluster."""

from typing import Any

import pytest

from tests.support.memory.fixtures import memory_environment
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.tool_estate import build_role
from tests.support.memory.unmanaged import TERRAFORM, CreationFleet

__all__ = ["memory_environment"]

CLUSTER_ID = "id/5F1C0E7A9B3D42868AC4E0B7D2916F35"
ISSUER = f"oidc.eks.eu-west-1.amazonaws.com/{CLUSTER_ID}"
OTHER_ISSUER = ISSUER.replace("5F1C", "AAAA")
GITHUB = "token.actions.githubusercontent.com"
SUBJECT = "system:serviceaccount:shop:worker"
STRANGER = "999988887777"


def build_provider(issuer: str = ISSUER, account: str = ACCOUNT) -> str:
    return f"arn:aws:iam::{account}:oidc-provider/{issuer}"


def trust(
    issuer: str = ISSUER, operator: str = "StringEquals", subject: Any = SUBJECT, **fields: Any
) -> dict[str, Any]:
    return {
        "Effect": "Allow",
        "Principal": {"Federated": build_provider(issuer)},
        "Action": "sts:AssumeRoleWithWebIdentity",
        "Condition": {operator: {f"{issuer}:sub": subject}},
    } | fields


def allow(principal: dict[str, str]) -> dict[str, Any]:
    return {"Effect": "Allow", "Principal": principal, "Action": "sts:AssumeRole"}


def to_policy(*statements: dict[str, Any]) -> dict[str, Any]:
    return {"Version": "2012-10-17", "Statement": list(statements)}


AUDIENCE = {f"{ISSUER}:aud": "sts.amazonaws.com"}
HARMLESS = {
    "exact": [trust()],
    "with-audience": [trust(Condition={"StringEquals": AUDIENCE | {f"{ISSUER}:sub": [SUBJECT]}})],
    "like-without-wildcard": [trust(operator="StringLike")],
    "dual-stack": [trust(f"oidc-eks.eu-west-1.api.aws/{CLUSTER_ID}")],
    "two-clusters": [trust(), trust(OTHER_ISSUER)],
    "beside-a-service": [trust(), allow({"Service": "pods.eks.amazonaws.com"})],
}
CRITICAL = {
    "no-condition": [trust(Condition={})],
    "only-audience": [trust(Condition={"StringEquals": AUDIENCE})],
    "any-name": [trust(operator="StringLike", subject="system:serviceaccount:shop:*")],
    "any-character": [trust(operator="StringLike", subject=f"{SUBJECT}?")],
    "wildcard-in-list": [trust(operator="StringLike", subject=[SUBJECT, "*"])],
    "variable": [trust(subject=f"${{{ISSUER}:sub}}")],
    "negated": [trust(operator="StringNotEquals")],
    "if-exists": [trust(operator="StringEqualsIfExists")],
    "for-all-values": [trust(operator="ForAllValues:StringEquals")],
    "subject-of-another-issuer": [trust(Condition=trust(OTHER_ISSUER)["Condition"])],
    "foreign-provider": [trust(Principal={"Federated": build_provider(account=STRANGER)})],
    "second-provider": [trust(Principal={"Federated": [build_provider(), build_provider(GITHUB)]})],
    "second-principal": [trust(Principal={"Federated": build_provider(), "AWS": "*"})],
    "github": [trust(GITHUB)],
    "longer-host": [trust(f"oidc.eks.eu-west-1.amazonaws.com.example.net/{CLUSTER_ID}")],
    "host-in-path": [trust(f"example.net/{ISSUER}")],
    "bucket": [trust(f"oidc.eks.s3.amazonaws.com/{CLUSTER_ID}")],
    "regional-bucket": [trust(f"oidc.eks.s3-us-west-2.amazonaws.com/{CLUSTER_ID}")],
    "longer-path": [trust(f"{ISSUER}/more")],
    "beside-anyone": [trust(), allow({"AWS": "*"})],
    "beside-a-stranger": [trust(), allow({"AWS": f"arn:aws:iam::{STRANGER}:root"})],
    "beside-github": [trust(), trust(GITHUB)],
}


@pytest.fixture
def fleet(monkeypatch: pytest.MonkeyPatch) -> CreationFleet:
    return CreationFleet(monkeypatch)


@pytest.mark.parametrize(("policies", "level"), [(HARMLESS, "low"), (CRITICAL, "critical")])
def test_only_an_exact_service_account_is_harmless(
    fleet: CreationFleet, policies: dict[str, list[dict[str, Any]]], level: str
) -> None:
    for name, statements in policies.items():
        fleet.create_role(name, TERRAFORM, to_policy(*statements))

    alerts = fleet.run_hours()

    assert fleet.levels == {f"Role-{name}": level for name in policies}
    assert bool(alerts) is (level == "critical")


def test_permissions_are_still_rated(fleet: CreationFleet) -> None:
    fleet.create_role("worker", TERRAFORM, to_policy(trust()))
    fleet.attach_admin("Role", "worker")

    (alert,) = fleet.run_hours()

    assert [finding["severity"]["rule"] for finding in alert["findings"]] == ["A-ADMIN"]


def test_later_wildcard_alerts(fleet: CreationFleet) -> None:
    fleet.create_role("worker", TERRAFORM, to_policy(trust()))
    assert fleet.run_hours() == []
    widened = to_policy(trust(operator="StringLike", subject="*"))
    fleet.account.resources["worker"]["AssumeRolePolicyDocument"] = widened

    assert [alert["severity"] for alert in fleet.run()] == ["critical"]


def test_same_statement_on_the_role_of_a_stack_is_critical(fleet: CreationFleet) -> None:
    fleet.account.deploy("Jobs", Role=build_role("worker"))
    fleet.run()
    fleet.account.resources["worker"]["AssumeRolePolicyDocument"] = to_policy(trust())

    alerts = [alert for alert in fleet.run() if alert["topic"] == "alerts"]

    assert [alert["severity"] for alert in alerts] == ["critical"]
