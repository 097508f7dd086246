"""What the page of an edit shows and offers."""

import shlex
from datetime import timedelta
from typing import Any
from unittest.mock import ANY

import pytest

from driftwarden.core.model import LiveResource
from tests.support import clock
from tests.support.gate.cloud import find_command
from tests.support.memory.memory_aws import CALLER, MANAGED
from tests.support.memory.shops import PUBLIC
from tests.support.memory.tool_estate import build_queue, build_role, build_security_group
from tests.support.scan.cloudtrail_records import build_record
from tests.support.ui.browser import Browser, Page
from tests.support.ui.deployment import MemoryDeployment

DENIAL = PUBLIC.replace("Allow", "Deny")
ALL_BUTTONS = ["Request revert", "Preview acceptance", "Preview rule", "Scan the stack"]


def read_choice(page: Page, name: str) -> str:
    return page.read(f"form[aria-label={name}]")


def get_ids(alert: dict[str, Any]) -> dict[str, str]:
    return {item["path"]: item["id"] for item in alert["findings"]}


def test_edit_has_its_values_author_timeline_and_links(finding: str) -> None:
    browser = Browser(finding)
    page = browser.open(browser.start_path)
    assert page.list_texts(".values td") == ["VisibilityTimeout", "30", "60"]
    assert "By job (role ops)" in page.text
    assert "found by a scan" in page.text
    console, event = page.list_values("aside a[target]", "href")
    assert "console.aws.amazon.com/" in console
    assert "console.aws.amazon.com/cloudtrail" in event
    assert page.buttons == ALL_BUTTONS
    assert f"driftwarden keep Shop --template FILE --only {finding}" in page.commands[0]


@pytest.mark.parametrize(
    ("role", "attributes", "offered", "optional"),
    [
        pytest.param("ops", {"VisibilityTimeout": 60, "DelaySeconds": 5}, 2, 0, id="one request"),
        pytest.param("", {"VisibilityTimeout": 60, "DelaySeconds": 5}, 1, 1, id="unknown request"),
    ],
)
def test_revert_requests_the_ids_of_the_alert(
    shop: MemoryDeployment, role: str, attributes: dict[str, Any], offered: int, optional: int
) -> None:
    shop.edit_queue(role=role, **attributes)
    (alert,) = shop.scan()
    ids = find_command(alert["text"], "revert request")[2:-2]
    assert len(ids) == offered

    browser = Browser()
    for finding in (ids[0], *browser.open("/").edit_ids):
        page = browser.open_edit(finding)
        assert len(page.list_texts("[aria-label=Revert] .check .caution")) == optional
        assert "contain an incident" not in page.text
        plan = page.press("Request revert", reason="undo")
        assert shop.list_inputs()[-1] == {
            "findings": ids,
            "seenValues": dict.fromkeys(ids, ANY),
            "reason": "undo",
            "requestedBy": CALLER,
        }
    assert plan.headline == "The same plan is already awaiting approval"


def test_page_of_a_denial_warns_of_containment_and_that_of_its_request_leaves_it_out(
    shop: MemoryDeployment,
) -> None:
    shop.edit_queue(role="ops", VisibilityTimeout=60, Policy=DENIAL)
    (alert,) = shop.scan()
    ids = get_ids(alert)
    browser = Browser()
    assert "contain an incident" in browser.open_edit(ids["QueuePolicy"]).read("[aria-label=Revert] .notice")
    browser.open_edit(ids["VisibilityTimeout"]).press("Request revert", reason="undo")
    assert shop.list_inputs()[0]["findings"] == [ids["VisibilityTimeout"]]
    assert set(alert["revertRequest"]["findings"]) == set(ids.values())
    assert alert["revertRequestIsLabelled"]


def test_containment_needs_its_checkbox_and_a_forged_id_is_ignored(empty: MemoryDeployment) -> None:
    empty.watch(Queue=build_queue("Shop"), Other=build_queue("other"))
    empty.edit_queue("other", VisibilityTimeout=90)
    (other,) = get_ids(empty.scan()[0]).values()
    empty.edit_queue(role="ops", DelaySeconds=5, Policy=DENIAL)
    ids = get_ids(empty.scan()[0])
    page = Browser().open_edit(ids["DelaySeconds"])
    assert "QueuePolicy This value may have been changed to contain" in read_choice(page, "Revert")

    page.press("Request revert", reason="undo")
    page.press("Request revert", reason="undo", forged={"also": [other]})
    plan = page.press("Request revert", reason="undo", also=[ids["QueuePolicy"]])
    sent = [given["findings"] for given in empty.list_inputs()]
    assert sent == [[ids["DelaySeconds"]], [ids["DelaySeconds"]], [ids["DelaySeconds"], ids["QueuePolicy"]]]
    assert "REOPENS ACCESS" in plan.text


def test_closed_port_is_not_reverted_with_an_opened_one(empty: MemoryDeployment) -> None:
    empty.watch(Group=build_security_group("sg-1"))
    empty.scan()
    empty.account.get("Shop", "Group")["SecurityGroupIngress"][0].update(
        FromPort=22, ToPort=22, CidrIp="0.0.0.0/0"
    )
    (alert,) = empty.scan()
    page = Browser().open("/").follow("port 22")
    page.press("Request revert", reason="undo")
    opened = get_ids(alert)['SecurityGroupIngress."tcp:22:0.0.0.0/0"']
    assert (
        empty.list_inputs()[0]["findings"] == find_command(alert["text"], "revert request")[2:-2] == [opened]
    )


def test_weakening_of_a_later_scan_is_not_added_to_the_alerts_revert(empty: MemoryDeployment) -> None:
    empty.watch(Group=build_security_group("sg-1"))
    empty.scan()
    rules = empty.account.get("Shop", "Group")["SecurityGroupIngress"]
    alerts = []
    for port in (22, 3389):
        rules.append({"IpProtocol": "tcp", "FromPort": port, "ToPort": port, "CidrIp": "0.0.0.0/0"})
        alerts += empty.scan()
    browser = Browser()
    for alert in alerts:
        (offered,) = find_command(alert["text"], "revert request")[2:-2]
        browser.open_edit(offered).press("Request revert", reason="undo")
        assert empty.list_inputs()[-1]["findings"] == [offered]


def test_edit_that_is_newer_than_the_overview_opens_with_all_its_values(shop: MemoryDeployment) -> None:
    browser = Browser()
    browser.open("/")
    finding = shop.drift(role="ops", VisibilityTimeout=60, DelaySeconds=5)
    assert "Covers all 2 values" in read_choice(browser.open_edit(finding), "Revert")
    shop.watch("Blog")
    assert browser.open_edit(shop.drift("Blog", VisibilityTimeout=60)).status == 200


def test_cut_id_opens_a_new_or_ended_edit(shop: MemoryDeployment) -> None:
    browser = Browser()
    browser.open("/")
    finding = shop.drift(VisibilityTimeout=60)
    page = browser.open_edit(finding[:20])
    page.press("Request revert", reason="undo")
    assert shop.list_inputs()[0]["findings"] == [finding]
    shop.edit_queue(VisibilityTimeout=30)
    shop.scan()
    assert "has ended" in page.reload().read("h1")


def test_ambiguous_id_lists_the_complete_ones(shop: MemoryDeployment, finding: str) -> None:
    other = shop.drift(DelaySeconds=5)
    text = Browser().open_edit(finding[:13]).text
    assert finding in text
    assert other in text


def test_deleted_resource_says_how_to_recover_it(shop: MemoryDeployment) -> None:
    shop.account.resources.clear()
    shop.scan()
    page = Browser().open("/").follow("the queue was deleted")
    assert page.buttons == ["Scan the stack"]
    assert "then add it back and deploy" in read_choice(page, "Revert")
    assert "deleted on purpose" in read_choice(page, "Keep")


def test_ended_edit_offers_no_response(shop: MemoryDeployment, finding: str) -> None:
    page = Browser().open_edit(finding)
    shop.edit_queue(VisibilityTimeout=30)
    refused = page.press("Request revert", reason="undo")
    assert (refused.status, shop.gate.last_plan) == (409, {})
    assert refused.headline == "Review it again"
    shop.scan()
    ended = page.press("Request revert", reason="undo")
    assert ended.headline == "Review it again"
    assert "Last seen" in ended.text
    assert ended.buttons == ["Scan the stack"]


def test_edit_warns_of_a_failed_scan(shop: MemoryDeployment, finding: str) -> None:
    shop.account.api.errors["GetTemplate"] = "AccessDenied"
    shop.scan()
    text = Browser().open_edit(finding).text
    assert "These values may be outdated" in text
    assert "The last scan could not check whether this drift still exists" in text


def test_edit_without_a_report_asks_for_a_scan(shop: MemoryDeployment, finding: str) -> None:
    for key in list(shop.account.objects):
        if key.startswith(("reports/", "latest/")):
            del shop.account.objects[key]
    page = Browser().open_edit(finding)
    assert "No stored report has this edit's values" in page.text
    assert page.buttons == ["Scan the stack"]


def test_critical_edit_is_ignored_only_by_a_command(shop: MemoryDeployment) -> None:
    finding = shop.drift(Policy=PUBLIC)
    page = Browser().open_edit(finding)
    assert "Preview rule" not in page.buttons
    assert f"driftwarden ignore {finding}" in read_choice(page, "Ignore")
    assert page.press("Request revert", reason="hide", forged={"response": ["ignore"]}).status == 409


def test_edit_by_another_role_than_a_rule_expects_cannot_be_ignored(
    shop: MemoryDeployment, finding: str
) -> None:
    page = Browser().open_edit(finding).press("Preview rule", reason="tuned").press("Add rule")
    clock.advance(timedelta(minutes=30))
    shop.edit_queue(role="guest", VisibilityTimeout=90)
    clock.advance(timedelta(minutes=30))
    shop.scan()
    page = page.reload()
    assert "Request revert" in page.buttons
    assert "Preview rule" not in page.buttons
    assert "may be an intruder" in read_choice(page, "Ignore")


def test_failed_deploy_explains_why_an_edit_cannot_be_accepted(shop: MemoryDeployment) -> None:
    shop.account.api.stacks["Shop"].set_status("UPDATE_ROLLBACK_FAILED")
    page = Browser().open_edit(shop.drift(VisibilityTimeout=60))
    assert page.buttons == ["Preview rule", "Scan the stack"]
    assert "UPDATE_ROLLBACK_FAILED" in read_choice(page, "Revert")
    assert "UPDATE_ROLLBACK_FAILED" in read_choice(page, "Accept")


def test_without_a_gate_the_page_has_the_alerts_command(shop: MemoryDeployment) -> None:
    shop.remove_gate()
    shop.edit_queue(role="ops", VisibilityTimeout=60, DelaySeconds=5)
    (alert,) = shop.scan()
    page = Browser().open("/").follow("changed")
    assert "Request revert" not in page.buttons
    assert shlex.split(page.commands[0])[1:] == find_command(alert["text"], "drift")
    approvals = page.follow("Approvals")
    assert approvals.status == 200
    assert "does not allow reverts" in approvals.text


@pytest.mark.parametrize(("source", "commands"), [("cdkd", 2), ("cloudformation", 0)])
def test_only_a_cdkd_stack_needs_a_role_in_its_own_account(
    empty: MemoryDeployment, source: str, commands: int
) -> None:
    empty.watch(source=source)
    finding = empty.drift(VisibilityTimeout=60)
    empty.caller = "arn:aws:iam::444455556666:user/ann"
    page = Browser().open_edit(finding)
    assert sum(command.endswith("--role-arn ROLE_ARN") for command in page.commands) == commands
    assert len(page.buttons) == len(ALL_BUTTONS) - commands


def test_excluded_stack_offers_no_scan_and_no_revert(empty: MemoryDeployment) -> None:
    empty.account.deploy("Shop", Queue=build_queue("Shop"))
    empty.edit_queue(VisibilityTimeout=60)
    empty.run_fleet()
    overview = Browser().open("/")
    assert overview.follow("from 30 to 60").buttons == ALL_BUTTONS

    empty.account.objects["ignore.toml"] = b'[[exclude]]\nstack = "Shop"\nreason = "migration"\n'
    empty.run_fleet()
    stack = overview.follow("Shop")
    assert "Excluded from scans" in stack.text
    assert stack.buttons == []
    edit = stack.follow("from 30 to 60")
    assert not {"Scan the stack", "Request revert"} & set(edit.buttons)
    assert "exclusion" in read_choice(edit, "Revert")


def test_resource_in_no_stack_can_be_accepted_but_not_reverted(empty: MemoryDeployment) -> None:
    empty.account.deploy("Shop", Queue=build_queue("Shop"))
    empty.run_fleet()
    empty.account.add(build_role("backdoor"))
    empty.account.resources["backdoor"]["ManagedPolicyArns"] = [MANAGED["Admin"]]
    name = {"roleName": "backdoor"}
    empty.log_write(build_record("iam", "CreateRole", name, {"role": name}), "ops")
    empty.log_write(build_record("iam", "AttachRolePolicy", name | {"policyArn": MANAGED["Admin"]}), "ops")
    empty.run_fleet()
    empty.run_fleet()
    overview = Browser().open("/")
    assert "backdoor" in overview.read(".row .place")
    page = overview.follow("administrator")
    assert "Request revert" not in page.buttons
    assert read_choice(page, "Revert")
    assert not read_choice(page, "Keep")
    assert page.press("Scan the stack").headline == "The scan has finished"
    accepted = page.press("Preview acceptance", reason="ours").press("Accept")
    assert (
        accepted.read(".message")
        == "Accepted You will still be alerted if this resource gets a new critical value."
    )


def test_masked_value_has_a_warning_of_its_own_and_no_keep(shop: MemoryDeployment) -> None:
    page = Browser().open_edit(shop.drift(KmsMasterKeyId="postgres://app:Xk29vLq8Zp4w@db/shop"))
    assert "The live value is masked" in read_choice(page, "Revert")
    assert "driftwarden keep" not in page.text


@pytest.mark.parametrize(
    ("edit", "choice", "warning"),
    [
        ({"Engine": "mysql"}, "Keep", "can replace the resource"),
        ({"DBSubnetGroupName": "private"}, "Revert", "would replace the resource"),
    ],
)
def test_value_that_can_replace_the_resource_has_a_warning(
    empty: MemoryDeployment, monkeypatch: pytest.MonkeyPatch, edit: Any, choice: str, warning: str
) -> None:
    declared = {"Engine": "postgres", "DBSubnetGroupName": "public"}
    empty.watch(Db=("AWS::RDS::DBInstance", "db", declared))
    monkeypatch.setattr("driftwarden.scan.resource.scanner.run_read", lambda _: LiveResource(declared | edit))
    page = Browser().open_edit(empty.scan()[-1]["findings"][0]["id"])
    assert warning in read_choice(page, choice)
    assert ("driftwarden keep" in page.text) == (choice == "Keep")
