"""cdkd's state bucket can be named in the `cdk.json` of the current folder."""

import json
from pathlib import Path

import pytest

from tests.support.cli.stacks import BUCKET, CliRunner, build_queue_state, create_queue, put_state

pytestmark = pytest.mark.slow


@pytest.fixture
def file(run: CliRunner, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A `cdk.json` that names a missing bucket. The default bucket has the clean stack `Shop`."""
    put_state("Shop", {"Queue": build_queue_state(create_queue("orders"))})
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("CDKD_STATE_BUCKET", raising=False)
    file = tmp_path / "cdk.json"
    file.write_text(json.dumps({"context": {"cdkd": {"stateBucket": "team-state"}}}))
    return file


def test_file_replaces_the_default_bucket(run: CliRunner, file: Path) -> None:
    result = run("drift", "Shop")
    assert result.status == 1
    assert "cdk.json names cdkd's state bucket: team-state." in result.err
    assert "tried: team-state" in result.err


def test_file_does_not_exclude_cloudformation(run: CliRunner, file: Path) -> None:
    file.write_text(file.read_text().replace("team-state", BUCKET))
    result = run("drift", "--all")
    assert (result.status, "CloudFormation: 0 stacks" in result.err) == (0, True)


def test_option_and_variable_take_precedence(
    run: CliRunner, file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert run("drift", "Shop", "--state-bucket", BUCKET).status == 0
    monkeypatch.setenv("CDKD_STATE_BUCKET", BUCKET)
    result = run("drift", "Shop")
    assert (result.status, "cdk.json" in result.err) == (0, False)


@pytest.mark.parametrize(
    ("text", "warns"), [("{", True), ("[]", False), ('{"context": {"cdkd": {"stateBucket": 1}}}', False)]
)
def test_file_without_a_bucket_leaves_the_default(run: CliRunner, file: Path, text: str, warns: bool) -> None:
    file.write_text(text)
    result = run("drift", "Shop")
    assert (result.status, "cdk.json could not be read" in result.err) == (0, warns)
