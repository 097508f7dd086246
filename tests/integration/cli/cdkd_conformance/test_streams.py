"""What goes to stdout and stderr, with and without `--json`."""

import pytest

from tests.support.cli.cdkd_account import (
    REFERENCE,
    SSM_SECURE,
    Account,
    deploy,
)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("outcome", "arguments", "texts"),
    [
        ("drifted", "--accept", ["--accept plan", "[y/N]", "✓ State updated"]),
        ("drifted", "--revert", ["--revert plan", "[y/N]", "Revert summary"]),
        ("drifted", "--revert --dry-run", ["Dry run"]),
        ("clean", "--accept", ["No drift detected — nothing to accept."]),
        ("readFailed", "--revert", ["Comparison INCOMPLETE"]),
        ("clean", "--verbose", ["debug:"]),
    ],
)
@pytest.mark.parametrize("as_json", [False, True])
def test_json_moves_text_to_stderr(
    account: Account, outcome: str, arguments: str, texts: list[str], as_json: bool
) -> None:
    deploy(account, outcome)
    result = account.drift(*arguments.split(), *(["--json"] if as_json else []), stdin="y\n")
    for text in texts:
        assert (text in result.err, text in result.out) == (as_json, not as_json)
    if as_json:
        assert [report["stack"] for report in result.reports] == ["Shop"]


@pytest.mark.parametrize("arguments", ["--json", "--json --accept", "--json --revert", "--format sarif"])
def test_each_warning_reaches_stderr_once(account: Account, arguments: str) -> None:
    deploy(account, "refused", "unresolvedToken", "readFailed")
    result = account.drift(*arguments.split())
    assert result.reports
    for text in (REFERENCE, SSM_SECURE, "sns:GetTopicAttributes"):
        assert sum(text in line for line in result.err.splitlines()) == 1
