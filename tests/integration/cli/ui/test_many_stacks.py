"""A command that names one stack reads no other, and one that names many reads their list once."""

import json
import tomllib

import pytest

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.cloudformation.fake import NESTED
from tests.support.memory.memory_aws import build_client_error
from tests.support.memory.tool_estate import build_queue

NAMES = [f"App{number}" for number in range(10)]


def test_status_of_one_stack_reads_no_other_and_says_so(shop, finding):
    shop.watch("Blog")
    shop.scan("Blog")
    shop.account.deploy("Shop-old", Queue=build_queue("old"))
    shop.account.reads.clear()
    report = json.loads(invoke_cli_without_capsys("status", "Shop*", "--json").out)
    assert [row["findings"][0]["id"] for row in report["stacks"]] == [finding]
    assert [item["name"] for item in report["unwatched"]] == ["Shop-old"]
    assert report["filterNote"] == "The filters left out the other stacks, which may have findings."
    assert [key for key in shop.account.reads if "Blog" in key] == []
    assert "Blog" in invoke_cli_without_capsys("status", "Blgo").err

    note = "The filters left out 1 open finding (1 medium) and the other stacks, which may have findings."
    assert note in invoke_cli_without_capsys("status", "Shop", "--severity", "high").output


@pytest.mark.parametrize("may_list", [True, False])
def test_many_names_select_the_same_stacks_with_or_without_a_listing(empty, monkeypatch, tmp_path, may_list):
    monkeypatch.delenv("CDKD_STATE_BUCKET")
    monkeypatch.delenv("STATE_BUCKET")
    for name in NAMES:
        empty.account.deploy(name, Queue=build_queue(name))
    empty.watch("Blog", "cdkd")
    child = empty.account.deploy("Shop-Jobs-1A2B", Queue=build_queue("jobs"))
    empty.account.api.deploy("Shop", {"Jobs": (NESTED, child.arn, {})})

    def deny_listing(operation, request):
        if operation == "GetBucketEncryption":
            return build_client_error("ServerSideEncryptionConfigurationNotFoundError")
        is_listing = (operation, request) == ("DescribeStacks", {}) or request.get("Prefix") == "cdkd/"
        return build_client_error("AccessDenied") if is_listing and not may_list else None

    empty.fail = deny_listing
    file = tmp_path / "stacks.toml"
    result = invoke_cli_without_capsys("init", *NAMES, "Blog", "Shop", "-o", str(file))
    assert result.status == 0, result.output
    assert [table["name"] for table in tomllib.loads(file.read_text())["stacks"]] == [*NAMES, "Blog", "Shop"]
    assert file.read_text().count('resource_types = ["AWS::SQS::Queue"]') == 12
    assert (("DescribeStacks", {"StackName": "App0"}) in empty.requests) is not may_list
