"""After a common mistake, a command names the cause and what to do."""

from pathlib import Path

import pytest

from tests.support.cli.printed_commands import find_command
from tests.support.cloudformation.account import Account, account

__all__ = ["account"]

CONFIRMED = ("--reason", "tuned", "--yes")


@pytest.fixture
def edited(account: Account) -> Account:
    account.deploy_queue()
    account.set_timeout(90)
    return account


def find_id(account: Account) -> str:
    return find_command(account.run("explain", "Shop", "Jobs").out, "accept")[1]


@pytest.mark.parametrize(
    ("command", "answer"),
    [
        ("scan Shop", "use `driftwarden drift`"),
        ("accept Shop Jobs:VisibilityTimeout --reason tuned", "give the id of its finding"),
        ("accept Shop --reason tuned --expires soon", "a date such as 2030-01-31"),
        ("drift 9d88ac5f", "copy the complete id"),
        ("explain 9d88ac5f", "copy the complete id"),
    ],
)
def test_wrong_argument(edited: Account, command: str, answer: str) -> None:
    result = edited.run(*command.split())
    assert (result.status, answer in result.err, "--stack-region" in result.err) == (1, True, False), (
        result.err
    )


def test_second_acceptance_offers_to_withdraw_the_first(edited: Account) -> None:
    edited.install_driftwarden()
    finding = find_id(edited)
    edited.run("accept", finding, *CONFIRMED)
    again = ("accept", finding, *CONFIRMED, "--expires", "2099-01-31")
    assert f"`driftwarden accept {finding} --withdraw`" in edited.run(*again).err
    assert edited.run("accept", finding, "--withdraw", "--yes").status == 0
    assert edited.run(*again).status == 0


def test_stack_that_can_only_be_listed_is_not_called_unknown(edited: Account) -> None:
    edited.cfn.errors["DescribeStacks"] = "AccessDenied"
    error = edited.run("drift", "Shop", "--revert").err
    assert error.startswith("error: A revert with your own permissions needs")
    assert "No stack matches" not in error


def test_search_for_a_name_does_not_print_denials(edited: Account) -> None:
    edited.cfn.errors["ListStackResources"] = "AccessDenied"
    error = edited.run("explain", "some-queue").err
    assert ("your credentials cannot read" in error, "AccessDenied" in error) == (True, False)


def test_job_that_writes_a_file_logs_the_summary(edited: Account, tmp_path: Path) -> None:
    result = edited.run("drift", "Shop", "--format", "sarif", "-o", str(tmp_path / "drift.sarif"))
    assert (result.status, result.out, "1 resource drifted" in result.err) == (1, "", True)


def test_id_shows_its_whole_edit_and_no_other(edited: Account) -> None:
    edited.sqs.tag_queue(QueueUrl=edited.url, Tags={"first": "a", "second": "b"})
    report = edited.run("drift", "Shop").out
    assert (report.count("LOW  "), report.count(" id ")) == (1, 3)
    finding = report.rpartition(" id ")[2].split()[0]
    text = edited.run("explain", finding).out
    assert [word in text for word in ("Tags.first", "Tags.second", "VisibilityTimeout")] == [
        True,
        True,
        False,
    ]
    assert find_command(text, "--revert")[:3] == ["drift", finding, "--revert"], "tags open no access"
    assert "--verbose adds 1 other finding of this resource" in text


def test_explain_offers_one_revert_for_an_edit_that_opened_access(account: Account) -> None:
    ec2 = account.client("ec2")
    group = ec2.create_security_group(GroupName="web", Description="web")["GroupId"]
    account.cfn.deploy("Shop", {"Web": ("AWS::EC2::SecurityGroup", group, {"GroupDescription": "web"})})
    sources = {"IpRanges": [{"CidrIp": "0.0.0.0/0"}], "Ipv6Ranges": [{"CidrIpv6": "::/0"}]}
    rule = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, **sources}
    ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=[rule])

    text = account.run("explain", "Shop", "Web").out
    assert text.count("port 22 is open to the internet") == 1
    assert account.run(*find_command(text, "--revert"), "--yes").status == 0
    assert ec2.describe_security_groups(GroupIds=[group])["SecurityGroups"][0]["IpPermissions"] == []


def test_large_change_of_an_omitted_value_names_the_default(edited: Account) -> None:
    edited.sqs.set_queue_attributes(QueueUrl=edited.url, Attributes={"MaximumMessageSize": "1024"})
    text = edited.run("drift", "Shop").out
    assert "the default is 1048576." in text, text
