"""The commands that install and change the single template, pasted into a shell with a recording AWS CLI."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from pathlib import Path
from typing import Final
from unittest.mock import Mock

import pytest

from driftwarden.core.deployment_outputs import CHAT_OUTPUT
from infra.assets.bundling import LOCAL_TARGET
from infra.template import build
from infra.template.names import CODE_BUCKET_PREFIX
from tests.support.docs.guides import read_blocks
from tests.support.paths import ROOT

(INSTALL,) = read_blocks("docs/guides/install.md", "Install with the AWS CLI")
(UPGRADE,) = read_blocks("docs/guides/install.md", "Update with the AWS CLI")
(CONNECT,) = read_blocks("docs/guides/route-alerts.md", "Connect Slack or Teams")
SHELLS: Final = [shell for shell in ("bash --norc", "zsh --no-rcs") if shutil.which(shell.split()[0])]
_RECORDER: Final = """#!/bin/sh
echo "${0##*/} $*" >> calls
echo output
test "$(wc -l < calls)" -ne "$FAILING_CALL"
"""


def paste(block: str, folder: Path, shell: str = SHELLS[0], failing_call: int = 0) -> list[str]:
    """Return the calls of `make` and `aws` in an interactive shell, which must stay open."""
    for name in ("make", "aws"):
        (folder / name).write_text(_RECORDER)
        (folder / name).chmod(0o755)
    (folder / "calls").write_text("")
    variables = {"PATH": f"{folder}:{os.environ['PATH']}", "FAILING_CALL": str(failing_call)}
    result = subprocess.run(
        [*shell.split(), "-i"],
        input=f"{block}echo still open\n",
        cwd=folder,
        env=os.environ | variables | {"HISTFILE": os.devnull},
        capture_output=True,
        text=True,
        check=False,
        start_new_session=True,
    )
    assert result.stdout.endswith("still open\n"), result.stderr
    return (folder / "calls").read_text().splitlines()


@pytest.mark.parametrize("shell", SHELLS)
@pytest.mark.parametrize("block", [INSTALL, UPGRADE, CONNECT], ids=["install", "upgrade", "chat"])
def test_commands_stop_at_the_first_error(tmp_path: Path, shell: str, block: str) -> None:
    calls = paste(block, tmp_path, shell)
    assert calls[-1].startswith("aws cloudformation deploy ")
    for number in range(1, len(calls)):
        assert len(paste(block, tmp_path, shell, failing_call=number)) == number


def test_make_template_builds_for_the_chosen_target(monkeypatch: pytest.MonkeyPatch) -> None:
    makefile = (ROOT / "Makefile").read_text()
    (arguments,) = re.findall(r"-m infra\.template\.build (.*)", makefile)
    monkeypatch.setattr(build, "write_template", write := Mock())
    build.main(*arguments.replace("$(DRIFTWARDEN_TARGET)", "local").split())
    write.assert_called_once_with(Path("dist/cloudformation"), LOCAL_TARGET)


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [([], []), (["EMAIL=a@b.c", "PARAMETERS=A=* B=x&y"], ["--email=a@b.c", "--parameters=A=* B=x&y"])],
)
def test_make_install_takes_the_address_only_from_its_command_line(
    arguments: list[str], expected: list[str]
) -> None:
    output = subprocess.check_output(
        ["make", "--old-file=.venv/.deploy-stamp", "install", "PY=printf '%s\\n'", *arguments],
        cwd=ROOT,
        env={"PATH": os.environ["PATH"], "EMAIL": "git@example.com"},
        text=True,
    )
    assert output.splitlines()[3:] == expected


def test_code_bucket_has_a_random_name_that_the_scanner_may_read(tmp_path: Path) -> None:
    first, second = (
        set(re.findall(r"(?:s3://|bucket )(\S+)", " ".join(paste(INSTALL, tmp_path)))) for _ in "12"
    )
    (bucket,) = first
    assert re.fullmatch(f"{CODE_BUCKET_PREFIX}eu-central-1-[0-9a-f]{{24}}", bucket)
    assert first != second


@pytest.mark.parametrize("client", ["Slack", "MicrosoftTeams"])
def test_channel_template_matches_the_schema(tmp_path: Path, client: str) -> None:
    from cfnlint.api import ManualArgs, lint  # Slow to import.

    lookup, deploy = paste(CONNECT, tmp_path)
    assert (CHAT_OUTPUT in lookup, deploy.endswith(" Topic=output")) == (True, True)
    template = (tmp_path / "chat.yaml").read_text()
    if client == "MicrosoftTeams":
        guid = "11111111-2222-3333-4444-555555555555"
        ids = f"TeamId: {guid}\n      TeamsTenantId: {guid}\n      TeamsChannelId: 19%3aab%40thread.tacv2"
        template = re.sub(r"SlackWorkspaceId.*\n.*", ids, template).replace("Slack", client)
    assert [match.message for match in lint(template, config=ManualArgs(regions=["eu-central-1"]))] == []
