"""Missing and expired credentials give one message that says what to do."""

import logging
from pathlib import Path
from typing import Any

import pytest
from botocore import exceptions
from botocore.client import BaseClient

from tests.support.cli.runner import invoke_cli, use_fake_credentials
from tests.support.cli.stacks import CliRunner, build_queue_state, create_queue, put_state

CONFIG = """
[profile sso]
sso_start_url = https://example.com/start
sso_region = us-east-1
sso_account_id = 111122223333
sso_role_name = Admin
[profile login]
login_session = arn:aws:iam::111122223333:user/ann
"""


@pytest.mark.parametrize(
    "command", ["status", "doctor", "drift Shop --role-arn arn:aws:iam::111122223333:role/a"]
)
@pytest.mark.parametrize(("profile", "advice"), [("sso", "`aws sso login`"), ("login", "Run `aws login`")])
def test_unusable_profile_gives_its_remedy_once(
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    tmp_path: Path,
    *,
    command: str,
    profile: str,
    advice: str,
) -> None:
    use_fake_credentials(monkeypatch, "us-east-1")
    (tmp_path / "config").write_text(CONFIG)
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    monkeypatch.setenv("AWS_LOGIN_CACHE_DIRECTORY", str(tmp_path))
    result = invoke_cli(capsys, *command.split(), "--profile", profile)
    assert (result.status, result.output.count(advice), "Traceback" in result.output) == (1, 1, False)


@pytest.mark.parametrize("operation", ["GetObject", "GetQueueAttributes", "ListStacks"])
@pytest.mark.parametrize(
    ("error", "advice"),
    [
        (exceptions.UnauthorizedSSOTokenError(), "Run `aws sso login`"),
        (exceptions.LoginRefreshRequired(), "Run `aws login`"),
    ],
)
def test_login_that_expires_during_a_scan_is_named(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch, operation: str, error: Exception, advice: str
) -> None:
    put_state("Shop", {"Jobs": build_queue_state(create_queue("jobs"))})
    original = BaseClient._make_api_call

    def call(client: Any, name: str, params: Any) -> Any:
        if name == operation:
            logging.getLogger("botocore.credentials").warning("Refreshing failed.", exc_info=error)
            raise error
        return original(client, name, params)

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    result = run("drift", "--all")
    assert (result.status != 0, advice in result.output, "Traceback" in result.output) == (True, True, False)
