"""Commands take ids, names, severities and rule files as people type or paste them."""

import json
from pathlib import Path

import pytest

from driftwarden.core.limits import MAX_REASON_CHARACTERS, MAX_RULE_FILE_BYTES
from tests.support.cloudformation.account import Account, account

__all__ = ["account"]

FILE = Path("ignore.toml")
LOCAL = ("--ignore-file", str(FILE))


@pytest.fixture(autouse=True)
def _work_in_a_new_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def finding(account: Account) -> str:
    account.deploy_queue()
    account.set_timeout(90)
    rows = map(json.loads, account.run("drift", "Shop", "--format", "jsonl").out.splitlines())
    return next(row["id"] for row in rows if row.get("id"))


def write_override(**keys: str) -> None:
    keys = {"type": "AWS::SQS::Queue", "level": "critical", "reason": "holds orders", **keys}
    FILE.write_text("[[severity]]\n" + "".join(f'{key} = "{value}"\n' for key, value in keys.items()))


def test_empty_value_is_refused_and_writes_no_rule(account: Account, finding: str) -> None:
    for command in [
        ("accept", ""),
        ("accept", finding, " \r"),
        ("ignore", finding, "--by", ""),
        ("ignore", finding, "--by="),
        ("ignore", finding, "--by", "Release", "--stack", ""),
        ("ignore", finding, "--profile", ""),
        ("ignore", finding, "--role-arn", ""),
    ]:
        result = account.run(*command, "--reason", "tuned", "--yes", *LOCAL)
        assert (result.status, FILE.exists()) == (1, False)
        assert "it is empty" in result.err
    assert "'--output': it is empty" in account.run("drift", "Shop", "-o", "").err


def test_pasted_id_is_found(account: Account, finding: str) -> None:
    for text in (f" {finding}", f"{finding},", f"{finding}\r", f"`{finding}`.", f"\u200b({finding})\xa0"):
        assert "VisibilityTimeout" in account.run("drift", text).out
    assert "VisibilityTimeout" in account.run("drift", "Shop\r", "--only", f"{finding}, {finding}.").out
    assert account.run("accept", f"{finding},", "--reason", "tuned", "--yes", *LOCAL).status == 0


def test_severity_has_any_letter_case(account: Account, finding: str) -> None:
    assert account.run("drift", "Shop", "--fail-on", "MEDIUM").status == 1
    assert account.run("drift", "Shop", "--fail-on", "CRITICAL").status != 1
    write_override(level="CRITICAL")
    assert account.run("drift", "Shop", "--fail-on", "Critical", *LOCAL).status == 1


@pytest.mark.parametrize("command", ["accept", "ignore", "revert request", "revert reject", "revert cancel"])
def test_every_reason_has_the_same_limit(account: Account, command: str) -> None:
    result = account.run(*command.split(), "Shop", "--reason", "a" * 2001)
    assert (result.status, "has 2,001 characters, and the limit is 2,000" in result.err) == (1, True)


def test_longest_reason_is_stored_and_a_longer_stored_one_loads(account: Account, finding: str) -> None:
    reason = "a" * MAX_REASON_CHARACTERS
    assert account.run("accept", finding, "--reason", reason, "--yes", *LOCAL).status == 0
    assert account.run("rules", "validate", str(FILE)).status == 0

    FILE.write_text(FILE.read_text().replace(reason, reason * 2))
    assert account.run("drift", "Shop", *LOCAL).status != 1
    assert "the limit is 2,000" in account.run("rules", "validate", str(FILE)).err


@pytest.mark.parametrize("command", ["accept", "ignore"])
def test_rule_file_does_not_grow_past_its_limit(account: Account, finding: str, command: str) -> None:
    text = "#" * (MAX_RULE_FILE_BYTES - 20) + "\n"
    FILE.write_text(text)
    result = account.run(command, finding, "--reason", "tuned", "--yes", *LOCAL)
    assert (result.status, "would exceed the limit of 4 MB" in " ".join(result.err.split())) == (1, True)
    assert FILE.stat().st_size == len(text)


def test_large_rule_file_is_refused(account: Account, finding: str) -> None:
    FILE.write_text("#" * (MAX_RULE_FILE_BYTES + 1))
    for command in [("rules", "validate"), ("rules", "store"), ("drift", "Shop", "--ignore-file")]:
        assert "larger than the limit of 4 MB" in account.run(*command, str(FILE)).err


@pytest.mark.parametrize(
    ("keys", "cause", "needs_scan"),
    [
        ({"stack": "Shop "}, 'its stack is "Shop "', False),
        ({"stack": "Shop\xa0"}, r'its stack is "Shop\u00a0"', False),
        ({"stack": "Shop."}, "final period", False),
        ({"stack": "Shop, Billing"}, "one name or pattern", False),
        ({"logical_id": "Jobs, Mail"}, "one name or pattern", False),
        ({"stack": "shop"}, "letter case matters", True),
        ({"stack": "Shop", "logical_id": "jobs"}, "most similar logical id is Jobs", True),
        ({"stack": "Shpo"}, "matches none of the scanned stacks", True),
    ],
)
def test_override_that_matches_nothing_gets_a_warning(
    account: Account, finding: str, keys: dict[str, str], cause: str, needs_scan: bool
) -> None:
    write_override(**keys)
    validated = account.run("rules", "validate", str(FILE))
    assert (validated.status, cause in " ".join(validated.err.split())) == (0, not needs_scan)
    assert cause in " ".join(account.run("drift", "--all", *LOCAL).output.split())


@pytest.mark.parametrize(
    "keys",
    [
        {"stack": "Sh*", "logical_id": "Mail"},
        {"stack": "Shop", "type": "AWS::S3::Bucket"},
        {"stack": "shop", "account": "999999999999"},
    ],
)
def test_override_for_other_resources_gets_no_warning(
    account: Account, finding: str, keys: dict[str, str]
) -> None:
    write_override(**keys)
    assert "[[severity]]" not in account.run("drift", "--all", *LOCAL).output
