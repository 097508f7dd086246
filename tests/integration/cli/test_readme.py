"""The run of `driftwarden drift` that the README shows. `tests/e2e/test_demo.py` checks its alert."""

from tests.support.cloudformation.account import QUEUE, Account
from tests.support.docs.guides import read_blocks
from tests.support.docs.transcripts import OutputMatcher


def test_drift_finds_the_edit_of_a_property_that_the_template_omits(account: Account) -> None:
    group = account.client("ec2").create_security_group(GroupName="web", Description="Web servers")
    resources = {
        "WebGroup": ("AWS::EC2::SecurityGroup", group["GroupId"], {"GroupDescription": "Web servers"}),
        "OrderQueue": (QUEUE, account.url, {"VisibilityTimeout": 30}),
    }
    account.cfn.deploy("Webshop", resources)
    account.sqs.set_queue_attributes(QueueUrl=account.url, Attributes={"MessageRetentionPeriod": "60"})
    (sample,) = read_blocks("README.md", "What you get", "console")
    command, *lines = sample.splitlines()

    result = account.run(*command.removeprefix("$ driftwarden ").split())

    assert result.status == 1
    assert OutputMatcher().match(lines, result.out), OutputMatcher().explain_mismatch(lines, result.out)
