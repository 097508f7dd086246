"""What `deploy` and `synth` refuse before they read the account."""

import sys

import click
import pytest

from driftwarden.core.errors import ConfigurationError
from driftwarden_cdk.manage.work_folder import reserve_assembly
from tests.support.cli.runner import invoke_cli
from tests.support.infra.deploy_command import SHOP, put_version


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--dry-run"], "nor `cdk deploy` has the option --dry-run"),
        (["--force", "--deployment=Staging"], "has the option --deployment"),
        (["-n"], "has the option -n"),
        (["Shop"], "takes no argument, but got 'Shop'"),
        (["-c", "config=other.toml"], "Name the configuration file with --config"),
    ],
)
def test_argument_that_would_be_ignored_deploys_nothing(deploy, arguments, message):
    result = deploy.run("--yes", *arguments)
    assert (result.exit_code != 0, message in result.output, deploy.commands) == (True, True, {})


def test_options_of_the_cdk_are_passed_on(deploy):
    put_version("30")
    arguments = ["--revert-drift", "--no-rollback", "-t", "team=shop", "--concurrency=2", "-vv"]
    assert deploy.run("--yes", *arguments).exit_code == 0
    assert deploy.commands["deploy"][-len(arguments) :] == arguments


def test_templates_under_review_are_not_replaced(deploy):
    put_version("30")
    with reserve_assembly(deploy.folder), pytest.raises(ConfigurationError, match="name another folder"):
        deploy.run("--yes")
    assert deploy.commands == {}
    assert deploy.run("--yes").exit_code == 0


def test_two_default_files_are_ambiguous(capsys, monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "infra").mkdir()
    for folder in (tmp_path, tmp_path / "infra"):
        (folder / "watched-stacks.toml").write_text(SHOP)
    result = invoke_cli(capsys, "deploy", "--yes")
    assert (result.status, "Name one with --config" in " ".join(result.err.split())) == (1, True)


def test_missing_extra_is_named_with_the_command_that_installs_it(capsys, monkeypatch):
    monkeypatch.setitem(sys.modules, "driftwarden_cdk.manage.commands", None)
    result = invoke_cli(capsys, "deploy", "--config=any.toml")
    assert result.status == 1
    assert "needs the extra `deploy`" in result.err
    assert "pip install --editable" in " ".join(result.err.split())


@pytest.mark.parametrize(("cause", "status"), [(None, 1), (KeyboardInterrupt(), 130)])
def test_answering_no_is_not_an_interruption(capsys, monkeypatch, cause, status):
    def abort(options):
        error = click.Abort()
        error.__context__ = cause
        raise error

    monkeypatch.setattr("driftwarden_cdk.manage.commands.deploy", abort)
    assert invoke_cli(capsys, "deploy", "--config=any.toml").status == status
