"""No stored rule suppresses anyone's edit of a masked high or critical value, and no output offers one."""

import tomllib
from pathlib import Path

import pytest

from tests.support.cli.printed_commands import find_command
from tests.support.cli.runner import CliResult, invoke_cli_without_capsys
from tests.support.memory.tool_estate import build_queue
from tests.support.ui.browser import Browser
from tests.support.ui.deployment import MemoryDeployment

FILE = "ignore.toml"
PASSWORD = "Xk29vLq8Zp4w"
VALUE = f"postgres://app:{PASSWORD}@db/shop"
CONFIRMED = ("--reason", "rotated", "--yes")


def run(*arguments: str) -> CliResult:
    result = invoke_cli_without_capsys(*arguments)
    assert PASSWORD not in result.output
    return result


def edit_secret(shop: MemoryDeployment, level: str = "high", role: str = "") -> str:
    """Return the id of a masked finding with this severity."""
    override = f"[[severity]]\npath = 'KmsMasterKeyId'\nlevel = '{level}'\nreason = 'orders'\n"
    shop.account.objects[FILE] = override.encode()
    shop.scan()
    return shop.drift(role=role, KmsMasterKeyId=VALUE)


def list_roles(shop: MemoryDeployment) -> list[str]:
    """Return the `by` of each stored ignore rule."""
    rules = tomllib.loads(shop.account.objects[FILE].decode()).get("ignore", [])
    return [rule.get("by", "") for rule in rules]


@pytest.mark.parametrize(
    ("level", "options", "advice"),
    [
        ("high", (), "add `--by ROLE`"),
        ("high", ("--all-stacks",), "add `--by ROLE`"),
        ("critical", (), "never suppresses a critical value"),
    ],
)
def test_rule_is_refused_and_the_offered_acceptance_works(
    shop: MemoryDeployment, level: str, options: tuple[str, ...], advice: str
) -> None:
    refused = run("ignore", edit_secret(shop, level), *options, *CONFIRMED)
    assert (refused.status, list_roles(shop)) == (1, [])
    assert advice in " ".join(refused.err.split())
    assert "✓ Accepted" in run(*find_command(refused.err, "accept"), "--yes").out


def test_refusal_offers_no_acceptance_that_would_be_refused(shop: MemoryDeployment) -> None:
    finding = edit_secret(shop)
    run("accept", finding, *CONFIRMED)
    error = " ".join(run("ignore", finding, *CONFIRMED).err.split())
    assert "`accept` cannot suppress it now either: it is already suppressed" in error


def test_rule_for_a_less_severe_value_is_stored_with_a_warning(shop: MemoryDeployment) -> None:
    shop.account.resources[build_queue("Shop")[1]]["tags"] = {"note": "***"}  # A credential would be high.
    (finding,) = shop.scan()[0]["findings"]
    result = run("ignore", finding["id"], *CONFIRMED)
    assert "also suppress later changes" in result.out, result.err
    assert list_roles(shop) == [""]


def test_explain_and_the_ui_offer_no_rule(shop: MemoryDeployment) -> None:
    finding = edit_secret(shop)
    text = run("explain", finding, "--verbose").out
    assert "driftwarden accept" in text
    assert "driftwarden ignore" not in text
    assert "[[ignore]]" not in text
    page = Browser().open_edit(finding)
    assert "Preview rule" not in page.buttons
    assert "The value is masked" in page.read("form[aria-label=Ignore]")


def test_local_file_still_gets_the_rule(shop: MemoryDeployment, tmp_path: Path) -> None:
    finding = edit_secret(shop)
    file = tmp_path / "local.toml"
    file.write_bytes(shop.account.objects[FILE])
    text = run("explain", finding, "--verbose", "--ignore-file", str(file)).out
    assert "also suppress later changes" in run(*find_command(text, "ignore"), "--yes").out
    assert "account =" not in text + file.read_text()


def test_rule_for_an_automated_role_is_offered_and_always_names_it(shop: MemoryDeployment) -> None:
    page = Browser().open_edit(edit_secret(shop, role="Rotation"))
    assert page.list_values("[name=by]", "type") == ["hidden"]
    preview = page.press("Preview rule", reason="rotated")
    assert "applies only to stacks named Shop in us-east-1 of account 123456789012." in preview.text
    preview.press("Add rule")
    assert list_roles(shop) == ["Rotation"]


def test_rule_that_explain_prints_names_the_account_and_region(finding: str) -> None:
    text = " ".join(run("explain", finding, "--verbose").out.split())
    assert "[[ignore]] stack = 'Shop' account = '123456789012' region = 'us-east-1' logical_id" in text
