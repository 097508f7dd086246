"""Options before the command, and advice for commands that do not exist."""

import re
import shlex
from pathlib import Path

import click
import pytest
from botocore.client import BaseClient

from driftwarden.cli.command_line import move_leading_options
from driftwarden.cli.program import program
from tests.support.cli.runner import invoke_cli, use_fake_credentials

ID = "022bb9bfc733-95bb9161abb3197d21bb9606"
PLAN = "1906bbc49a36"


@pytest.mark.parametrize(
    ("typed", "run"),
    [
        ("--profile prod drift Shop", "drift --profile prod Shop"),
        ("--profile=prod --deployment Dw revert list", "revert list --profile=prod --deployment Dw"),
        ("revert --profile status show -- x", "revert show --profile status -- x"),
        ("--profile prod", ""),
        ("--version", "--version"),
    ],
)
def test_shared_option_may_precede_the_command(typed: str, run: str) -> None:
    assert move_leading_options(program, typed.split()) == run.split()


def test_error_of_predeploy_keeps_its_status_after_an_option(capsys: pytest.CaptureFixture[str]) -> None:
    assert invoke_cli(capsys, "--profile", "prod", "predeploy", "--unknown").status == 2


@pytest.mark.parametrize(
    ("typed", "advised"),
    [
        (f"revert {ID}", [f"revert request {ID} --reason TEXT", f"drift {ID} --revert"]),
        (f"revert Shop --only {ID}", [f"revert request {ID} --reason TEXT", f"drift {ID} --revert"]),
        (
            "--profile prod revert Shop",
            ["revert request Shop --profile prod --reason TEXT", "drift Shop --revert --profile prod"],
        ),
        (f"revert {PLAN}", [f"revert show {PLAN}", f"revert approve {PLAN}"]),
        (f"approve {PLAN}", [f"revert approve {PLAN}"]),
        (f"cancel {PLAN}", [f"revert cancel {PLAN} --reason TEXT"]),
        (f"reject {PLAN} --reason no", [f"revert reject {PLAN} --reason no"]),
        (f"show {PLAN}", [f"revert show {PLAN}"]),
        ("check Shop", ["drift Shop"]),
        ("--profile prod diff", ["drift --profile prod"]),
        ("logs Shop", ["history Shop"]),
        ("fix Shop", ["revert request Shop --reason TEXT", "drift Shop --revert"]),
        (
            "--profile prod undo",
            ["revert request STACK --profile prod --reason TEXT", "drift STACK --revert --profile prod"],
        ),
    ],
)
def test_unknown_command_names_the_right_one(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, typed: str, advised: list[str]
) -> None:
    result = invoke_cli(capsys, *typed.split())
    assert result.status == 1
    assert re.findall(r"`driftwarden (\S+ .*?)`", result.err.partition(". ")[2]) == advised

    monkeypatch.setattr(click.Command, "invoke", lambda *_: None)
    for command in advised:
        program(shlex.split(command), standalone_mode=False)


@pytest.mark.parametrize("name", ["install", "bootstrap"])
def test_other_names_for_deploy_get_advice(capsys: pytest.CaptureFixture[str], name: str) -> None:
    error = invoke_cli(capsys, name).err
    assert "`driftwarden deploy`" in error
    assert "predeploy" not in error


def test_mistyped_command_is_not_taken_for_a_stack(capsys: pytest.CaptureFixture[str]) -> None:
    error = invoke_cli(capsys, "revert", "aprove", PLAN).err

    assert error == "error: `driftwarden revert` has no command 'aprove'. Did you mean `approve`?\n"


@pytest.mark.parametrize(
    ("typed", "advice"),
    [
        ("dirft Shop", "Did you mean `drift`?"),
        ("STATUS", "Did you mean `status`?"),
        ("help drift", "Run `driftwarden drift --help`."),
        ("version", "Run `driftwarden --version`."),
        ("banana", "Its commands are: drift, explain,"),
        ("compar", "Its commands are:"),
        ("rules banana", "Its commands are: show, validate, store."),
        (f"revert approve {PLAN} --yes", "asks for confirmation only in a terminal"),
        (f"revert approve -y {PLAN}", "asks for confirmation only in a terminal"),
        ("doctor --output json", "has no option --output. For JSON, use --json."),
    ],
)
def test_unknown_command_or_option_gets_advice(
    capsys: pytest.CaptureFixture[str], typed: str, advice: str
) -> None:
    result = invoke_cli(capsys, *typed.split())

    assert (result.status, advice in result.err) == (1, True)


@pytest.mark.parametrize(
    ("typed", "advice"),
    [
        ("drift --output json", "Use --format json."),
        ("drift -o sarif", "Use --format sarif."),
        ("status --output table", "Use --format with one of: text, json, csv, html."),
        ("predeploy cdk.out --output=markdown", "Use --format markdown."),
        ("init --output yaml", "write ./yaml."),
    ],
)
def test_format_is_not_taken_for_an_output_file(
    capsys: pytest.CaptureFixture[str], typed: str, advice: str
) -> None:
    assert advice in invoke_cli(capsys, *typed.split()).err


@pytest.mark.parametrize(
    ("typed", "advice"),
    [
        ("drift Shop", "Use --stack-region"),
        ("status", "Use --stack-region"),
        ("scan", "Use --stack-region"),
        ("doctor", "Set AWS_REGION"),
        ("rules show", "Set AWS_REGION"),
        ("revert request Shop --reason undo", "Use --stack-region"),
        ("revert list", "Set AWS_REGION"),
        (f"revert approve {PLAN} --reason fine", "Set AWS_REGION"),
    ],
)
def test_deprecated_region_sets_the_default_region_with_a_warning(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, typed: str, advice: str
) -> None:
    regions = []

    def stop_at_first_request(client: BaseClient, *_: object) -> None:
        regions.append(client.meta.region_name)
        raise KeyboardInterrupt

    use_fake_credentials(monkeypatch, "us-east-1")
    monkeypatch.setattr(BaseClient, "_make_api_call", stop_at_first_request)
    result = invoke_cli(capsys, *typed.split(), "--region", "eu-west-1")

    assert result.err.count(f"warning: --region is deprecated. {advice}") == 1
    assert set(regions) == {"eu-west-1"}


def test_every_command_with_a_profile_has_a_hidden_region() -> None:
    commands: list[click.Command] = [program]
    for command in commands:
        if isinstance(command, click.Group):
            commands += command.commands.values()
        hidden = {item.name: item.hidden for item in command.params if isinstance(item, click.Option)}
        if command.name in ("deploy", "destroy"):  # Their region is that of the deployment.
            assert hidden["region"] is False
        else:
            assert hidden.get("region", False) == ("profile" in hidden), command.name


def test_output_file_can_have_the_name_of_a_format() -> None:
    context = program.commands["drift"].make_context("drift", ["--output", "./json"])

    assert context.params["output_file"] == Path("json")
