"""`drift --interactive` and `status --interactive`, on a pseudo-terminal."""

import re
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.cli.options import INTERACTIVE_HINT
from driftwarden.cloudtrail.attribution.author_finder import AuthorFinder
from driftwarden.core.errors import DriftwardenError
from driftwarden.core.findings import Finding
from driftwarden.findings.model.author import Author, AuthorState, Writer
from driftwarden.gate.client import ApprovalClient
from tests.support.cli.runner import CliResult
from tests.support.cli.terminal import COLUMNS, CTRL_C, CTRL_D, invoke_on_terminal
from tests.support.cloudformation.account import Account, account, run_scanner

__all__ = ["account", "run_scanner"]

Scanner = Callable[..., list[Any]]
ALL_DONE = "Done: 1 accepted, 1 ignored.\nYou have responded to each finding.\n"
EXIT_NOTE = "The exit status reflects the scan before your responses.\n"
DRIFT = ("drift", "Shop")
STATUS = ("status",)
TEMPLATE = "Resources:\n  Jobs:\n    Type: AWS::SQS::Queue\n    Properties:\n      VisibilityTimeout: 30\n"
TIMEOUT = "Jobs:VisibilityTimeout"
TAG = "Jobs:Tags.team"
SECRET = "correct-horse-battery-staple-77"


@pytest.fixture
def edited(account: Account) -> Account:
    """A stack with a medium finding, and a low one whose path sorts before it."""
    account.deploy_queue()
    account.set_timeout(90)
    account.sqs.tag_queue(QueueUrl=account.url, Tags={"team": "a"})
    return account


@pytest.fixture
def watched(edited: Account, run_scanner: Scanner, monkeypatch: pytest.MonkeyPatch) -> Account:
    monkeypatch.setattr("driftwarden.responses.proposal.rescan_stacks", lambda *_: [])
    run_scanner()
    return edited


def walk(command: tuple[str, ...], *answers: str) -> CliResult:
    result = invoke_on_terminal([*command, "--interactive"], answers)
    print(result.out)
    return result


def list_menus(result: CliResult) -> list[str]:
    """Return the keys of each menu, such as `rkdsq`."""
    menus = [line for line in result.out.splitlines() if "[q]uit" in line]
    return ["".join(re.findall(r"\[([a-z])\]", line)) for line in menus]


def get_summary(result: CliResult) -> str:
    return result.out.rpartition("\n\n")[2]


@pytest.mark.parametrize("command", [DRIFT, STATUS])
def test_revert_changes_only_the_shown_finding(watched: Account, command: tuple[str, ...]) -> None:
    result = walk(command, "r", "y", "s")
    assert re.findall(r"\(\d/2\) (.*)", result.out) == [f"MEDIUM  {TIMEOUT}", f"LOW  {TAG}"]
    assert "VisibilityTimeout: 90 -> 30" in result.out.partition("[y/N]")[0]
    assert watched.find_drift() == [TAG]
    assert get_summary(result) == f"Done: 1 reverted.\nLeft: 1 finding (1 low).\n  low  Shop  {TAG}\n"


@pytest.mark.parametrize("command", [DRIFT, STATUS])
def test_accept_and_ignore_store_the_reasons(watched: Account, command: tuple[str, ...]) -> None:
    result = walk(command, "a", "Ana's import; $(slow)", "y", "ignore", "set by billing", "y")
    assert get_summary(result) == ALL_DONE + (EXIT_NOTE if command == DRIFT else "")
    stored = watched.read_bucket("control")
    assert "Ana's import; $(slow)" in stored
    assert "set by billing" in stored
    assert "[q]uit" not in walk(DRIFT).out


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "answers", [("r", "n"), ("a", "why", "n"), ("i", "why", ""), ("a", ""), ("x",), ("",)]
)
def test_declined_response_changes_nothing(watched: Account, answers: tuple[str, ...]) -> None:
    result = walk(STATUS, *answers, "q")
    assert get_summary(result).startswith("Left: 2 findings (1 medium, 1 low).")
    assert "did not finish" not in result.out
    assert "(2/2)" not in result.out
    assert (watched.get_timeout(), watched.read_bucket("control")) == (90, "")


@pytest.mark.parametrize(
    ("answers", "status"), [(["q"], 0), ([CTRL_D], 0), ([CTRL_C], 130), (["r", CTRL_C], 130)]
)
def test_leaving_keeps_what_was_confirmed(watched: Account, answers: list[str], status: int) -> None:
    result = walk(STATUS, "r", "y", *answers)
    assert result.status == status
    assert f"Done: 1 reverted.\nLeft: 1 finding (1 low).\n  low  Shop  {TAG}\n" in result.out
    assert watched.find_drift() == [TAG]


@pytest.mark.parametrize(("error", "answers"), [(KeyboardInterrupt(), []), (OSError(), ["q"])])
def test_confirmed_command_that_does_not_finish_is_named(
    watched: Account, monkeypatch: pytest.MonkeyPatch, error: BaseException, answers: list[str]
) -> None:
    monkeypatch.setattr("driftwarden.remediation.apply.revert.Reverter.revert", Mock(side_effect=error))
    result = walk(STATUS, "r", "y", *answers)
    assert f"{TIMEOUT}\n    Your response to this finding did not finish." in result.out
    assert "Done:" not in result.out


@pytest.mark.parametrize("command", [DRIFT, STATUS])
def test_with_a_gate_a_revert_is_a_request(
    edited: Account, run_scanner: Scanner, monkeypatch: pytest.MonkeyPatch, command: tuple[str, ...]
) -> None:
    monkeypatch.setenv("HAS_GATE", "true")
    run_scanner()
    client = Mock()
    client.request.return_value = {
        "planId": "a" * 64,
        "outcome": "alreadyOpen",
        "skipped": ["One is skipped."],
    }
    monkeypatch.setattr(ApprovalClient, "from_deployment", lambda *_: client)

    result = walk(command, "r", "not this one", "n", "revert", "too long", "y", "q")
    ((selection, reason),) = (call.args for call in client.request.call_args_list)
    assert (len(selection["findings"]), reason, edited.get_timeout()) == (1, "too long", 90)
    assert "One is skipped." in result.out
    assert get_summary(result).startswith("Done: 1 sent for approval.")
    menus = re.findall(r"\[r\]equest revert.*\[\?\]: ", result.out)
    assert 0 < max(map(len, menus)) < COLUMNS, "the longest menu leaves room for its answer"


@pytest.fixture
def one_request(account: Account, run_scanner: Scanner, monkeypatch: pytest.MonkeyPatch) -> Account:
    """Ann has changed a queue's timeout and retention with one request, and Bob its delay."""
    monkeypatch.setattr("driftwarden.responses.proposal.rescan_stacks", lambda *_: [])
    account.deploy_queue({"MessageRetentionPeriod": 345600, "DelaySeconds": 0})
    values = {"VisibilityTimeout": "90", "MessageRetentionPeriod": "60", "DelaySeconds": "5"}
    account.sqs.set_queue_attributes(QueueUrl=account.url, Attributes=values)

    def find(_finder: AuthorFinder, finding: Finding) -> Author:
        name = "bob" if finding.path == ("DelaySeconds",) else "ann"
        writer = Writer(person=name, time="2026-01-01T00:00:00Z", url=f"/{name}1", certainty="exact")
        return Author(state=AuthorState.UNCONFIRMED, identities=(writer,))

    monkeypatch.setattr(AuthorFinder, "find", find)
    run_scanner()
    return account


@pytest.mark.parametrize("command", [DRIFT, STATUS])
@pytest.mark.parametrize(("answers", "result"), [(["r"], "reverted"), (["a", "import"], "accepted")])
def test_one_answer_covers_a_request(
    one_request: Account, command: tuple[str, ...], answers: list[str], result: str
) -> None:
    output = walk(command, *answers, "y", "q")
    prompt = output.out.partition("[q]uit")[0].partition("(1/3)")[2]
    assert re.findall(r"\+/- (\w+)", prompt) == ["MessageRetentionPeriod", "VisibilityTimeout"]
    assert list_menus(output) == ["rkaiodsq", "rkaidsq"]
    assert get_summary(output).startswith(f"Done: 2 {result}.")
    assert one_request.find_drift() == ["Jobs:DelaySeconds"]


def test_skip_covers_the_edit(one_request: Account) -> None:
    result = walk(STATUS, "s", "s")
    assert len(list_menus(result)) == 2
    assert get_summary(result).startswith("Left: 3 findings")


def test_values_of_an_edit_can_be_answered_one_by_one(one_request: Account) -> None:
    result = walk(STATUS, "o", "r", "y", "s", "s")
    assert list_menus(result) == ["rkaiodsq", "rkaidsq", "rkaidsq", "rkaidsq"]
    assert sorted(one_request.find_drift()) == ["Jobs:DelaySeconds", TIMEOUT]


def test_without_an_author_a_revert_covers_all_open_ports_and_accept_one(account: Account) -> None:
    account.install_driftwarden()
    ec2 = account.client("ec2")
    group = ec2.create_security_group(GroupName="web", Description="web")["GroupId"]
    properties = {"GroupDescription": "web", "SecurityGroupIngress": []}
    account.cfn.deploy("Shop", {"Web": ("AWS::EC2::SecurityGroup", group, properties)})
    for port in (22, 3389):
        ec2.authorize_security_group_ingress(
            GroupId=group, IpProtocol="tcp", FromPort=port, ToPort=port, CidrIp="0.0.0.0/0"
        )
    result = walk(DRIFT, "a", "vendor", "n", "r", "y")
    assert "If you choose accept, further values that are critical or masked are left out." in " ".join(
        result.out.split()
    )
    assert "Accept this value?" in result.out
    assert account.find_drift() == []


def test_keep_shows_the_diff_before_it_writes(edited: Account, tmp_path: Path) -> None:
    file = tmp_path / "my template.yaml"
    file.write_text(TEMPLATE)
    assert "missing.yaml does not exist" in walk(DRIFT, "k", "missing.yaml", "k", str(file), "n", "q").out
    assert file.read_text() == TEMPLATE

    result = walk(DRIFT, "k", str(file), "y", "q")
    assert "+      VisibilityTimeout: 90" in result.out.partition("[y/N]")[0]
    assert file.read_text() == TEMPLATE.replace("30", "90")
    assert get_summary(result).startswith("Done: 1 kept")


def test_keep_asks_for_the_template_of_a_stack_once(edited: Account, tmp_path: Path) -> None:
    file = tmp_path / "template.yaml"
    file.write_text(TEMPLATE)
    result = walk(DRIFT, "k", str(file), "y", "k", "y")
    assert (result.out.count("Template file"), "team" in file.read_text()) == (1, True)
    assert get_summary(result).startswith("Done: 2 kept")


def test_details_return_to_the_same_finding(watched: Account) -> None:
    result = walk(STATUS, "d", "q")
    assert "console: https://" in result.out
    assert result.out.count("(1/2)") == 2


@pytest.mark.parametrize("name", ["", "our rules.toml"], ids=["proposed", "given"])
def test_without_a_deployment_accept_and_ignore_write_a_local_file(
    edited: Account, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    monkeypatch.chdir(tmp_path)
    file = Path(name or "ignore.toml")
    command: tuple[str, ...] = DRIFT
    if name:
        file.touch()
        command = (*DRIFT, "--ignore-file", name)
    result = walk(command, "a", "for the import", "y", "i", "set by billing", "y")
    assert result.out.count(f"adds a rule to the local file {file}") == 1
    assert get_summary(result) == ALL_DONE + EXIT_NOTE
    assert edited.run(*DRIFT, "--ignore-file", str(file)).status == 0


def test_reverts_do_not_repeat_the_notices(edited: Account) -> None:
    text = walk(DRIFT, "r", "y", "r", "n", "q").out
    notices = ("No Driftwarden deployment was found", "this revert can undo accepted")
    assert [text.partition("(2/2)")[2].count(notice) for notice in notices] == [0, 0]
    assert [text.count(notice) for notice in notices] == [1, 1]


class TestOffers:
    def test_watched_stack_has_all(self, watched: Account) -> None:
        assert list_menus(walk(DRIFT, "q")) == ["rkaidsq"]

    def test_unreported_finding_can_be_ignored(self, edited: Account) -> None:
        edited.install_driftwarden()
        assert "Done: 1 ignored." in walk(DRIFT, "i", "tuned", "y", "q").out
        assert "path = 'VisibilityTimeout'" in edited.read_bucket("control")

    def test_deleted_resource_has_only_details(self, edited: Account) -> None:
        edited.sqs.delete_queue(QueueUrl=edited.url)
        result = walk(DRIFT, "r", "q")
        assert list_menus(result) == ["dsq", "dsq"]
        assert "A revert cannot restore this" in result.out

    def test_failed_scan_is_named(self, account: Account, run_scanner: Scanner) -> None:
        account.deploy_queue()
        with pytest.raises(DriftwardenError):
            run_scanner(stack="Missing")
        assert "Not scanned: 1 stack" in walk(STATUS).out

    def test_other_account_is_not_written_to(self, watched: Account, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(Clients, "account_id", "999999999999")
        assert list_menus(walk(STATUS, "q")) == ["aidsq"]


def test_secret_is_never_shown(account: Account, run_scanner: Scanner) -> None:
    account.deploy_function({"MODE": "a"}, {"MODE": "a", "DB_PASSWORD": SECRET})
    run_scanner()
    for command in (DRIFT, STATUS):
        result = walk(command, "d", "r", "n", "i", "why", "n", "q")
        assert "DB_PASSWORD" in result.out
        assert SECRET not in result.out


def test_commands_share_the_credentials(watched: Account, monkeypatch: pytest.MonkeyPatch) -> None:
    create = Mock(wraps=Clients)
    monkeypatch.setattr("driftwarden.aws.clients.Clients", create)
    walk(STATUS, "d", "r", "n", "q")
    assert create.call_count == 1


@pytest.mark.parametrize("command", [DRIFT, STATUS])
def test_plain_command_mentions_the_flag_only_in_a_terminal(
    watched: Account, command: tuple[str, ...]
) -> None:
    shown = invoke_on_terminal(command).out
    assert INTERACTIVE_HINT in shown
    assert ("driftwarden ui" in shown) == (command == STATUS)
    assert "[q]uit" not in shown
    assert "--interactive" not in invoke_on_terminal([*command, "--json"]).out
    assert "--interactive" not in watched.run(*command).output


@pytest.mark.parametrize("command", [DRIFT, STATUS])
def test_flag_needs_a_terminal(account: Account, command: tuple[str, ...]) -> None:
    result = account.run(*command, "--interactive")
    assert (result.status, result.out) == (1, "")
    assert "--interactive needs a terminal" in result.err


@pytest.mark.parametrize(
    "command",
    [
        "drift --json",
        "drift --format=sarif",
        "drift --revert",
        "drift --accept",
        "drift --dry-run",
        "drift --yes",
        "status --json",
        "status --output=status.txt",
    ],
)
def test_flag_refuses_options_that_it_would_ignore(account: Account, command: str) -> None:
    result = walk(tuple(command.split()))
    assert result.status == 1
    assert "--interactive cannot be combined with" in result.out
