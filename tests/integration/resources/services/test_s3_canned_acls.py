"""`AccessControl` is a gap only where the scan of the ACL's grants would miss an edit."""

import json

import pytest

from driftwarden.scan.settings import ScanSettings
from tests.support.cloudformation.account import CLIENTS, SHOP, Account
from tests.support.scan.states import scan_states


def deploy(account: Account, access_control: str) -> None:
    account.client("s3").create_bucket(Bucket="assets")
    account.cfn.deploy("Shop", {"Assets": ("AWS::S3::Bucket", "assets", {"AccessControl": access_control})})


@pytest.mark.sampled(1)
@pytest.mark.parametrize("access_control", ["Private", "BucketOwnerRead", "BucketOwnerFullControl"])
def test_acl_without_grants_to_others_is_compared(account: Account, access_control: str) -> None:
    deploy(account, access_control)
    (report,) = json.loads(account.run("drift", "Shop", "--json").out)
    assert not report.get("partlyCompared")
    account.client("s3").put_bucket_acl(Bucket="assets", ACL="public-read")
    assert account.find_drift() == ["Assets:AclGrants.AllUsers:READ"]


@pytest.mark.parametrize("access_control", ["PublicRead", "LogDeliveryWrite", "AwsExecRead"])
def test_acl_whose_grants_can_be_removed_is_a_gap(account: Account, access_control: str) -> None:
    deploy(account, access_control)
    (resource,) = account.scan().resources
    reasons = {gap.path: gap.reason for gap in resource.gaps}
    assert "the removal of a grant is not detected" in reasons[("AccessControl",)]


def test_private_acl_is_a_gap_if_grants_are_not_read(account: Account) -> None:
    deploy(account, "Private")
    state = account.open_source().load(SHOP)
    (report,) = scan_states([state], CLIENTS, settings=ScanSettings(strict=True, undeclared="ignore"))
    assert [gap.path for gap in report.resources[0].gaps] == [("AccessControl",)]
