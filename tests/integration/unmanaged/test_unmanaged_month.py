"""A month of ordinary deploys creates no resource that counts as being in no stack."""

import pytest

from tests.support.memory.fixtures import memory_environment  # noqa: F401
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.one_thread import one_thread  # noqa: F401
from tests.support.memory.unmanaged import CLOUDFORMATION, CreationFleet
from tests.support.scan.cloudtrail_records import build_role_session


@pytest.mark.release
def test_month_of_deploys_sends_no_alert(monkeypatch: pytest.MonkeyPatch) -> None:
    fleet = CreationFleet(monkeypatch)
    account = fleet.account
    handler = build_role_session("CustomResourceHandler", ACCOUNT)
    scaling = build_role_session("Scaling", ACCOUNT) | {"invokedBy": "autoscaling.amazonaws.com"}
    del fleet.table["source"]
    alerts = []
    for day in range(30):
        provider = f"arn:aws:iam::{ACCOUNT}:oidc-provider/oidc.example.com/id/{day}"
        fleet.log(handler, "iam:CreateOpenIDConnectProvider", {}, {"openIDConnectProviderArn": provider})
        account.deploy(
            "Shop",
            Role=fleet.create_admin_role(f"shop-{day}", CLOUDFORMATION),
            Provider=("Custom::AWSCDKOpenIdConnectProvider", provider, {}),
        )
        fleet.create_queue("made-by-handler", handler)
        fleet.deploy_with_cdkd(
            "Jobs", Role=fleet.create_admin_role(f"jobs-{day}", build_role_session("CI", ACCOUNT))
        )
        fleet.log(scaling, "ec2:RunInstances", {}, {"instancesSet": {"items": [{"instanceId": f"i-{day}"}]}})
        account.deploy(f"Preview-{day}", Role=fleet.create_admin_role(f"preview-{day}", CLOUDFORMATION))
        alerts += fleet.run_hours(day % 3)
        del account.api.stacks[f"Preview-{day}"], account.resources[f"preview-{day}"]
        alerts += fleet.run_hours()
        fleet.wait(22 - day % 3)
    assert [alert["subject"] for alert in alerts] == []
    assert fleet.levels == {"Queue-made-by-handler": "low"}
