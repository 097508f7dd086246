"""Each problem is printed once, and having no deployment is not a problem."""

import pytest

from tests.support.cli.stacks import CliRunner, build_queue_state, create_queue, put_state


@pytest.fixture(autouse=True)
def shop(aws: None) -> None:
    put_state("Shop", {"Queue": build_queue_state(create_queue("orders"))})


@pytest.mark.parametrize("command", ["drift Shop --strict", "explain Shop Queue"])
def test_missing_default_deployment_is_no_warning(run: CliRunner, command: str) -> None:
    result = run(*command.split())
    assert (result.status, "warning" in result.err, "were not checked" in result.err) == (0, False, True)


@pytest.mark.parametrize(
    ("command", "problem"),
    [
        ("status", "There is no deployment"),
        ("ui", "driftwarden drift --format html"),
        ("ui Shop", "is not the id of a finding or a plan"),
        ("ui --profile unknown", "could not be found"),
        ("drift Shop --strict --deployment Other", "There is no deployment Other"),
        ("explain Shop Queue --profile unknown", "could not be found"),
        ("explain Shop Queue --role-arn short", "could not be assumed"),
        ("status --role-arn short", "could not be assumed"),
        ("drift Shop --strict --source cdkd --role-arn short", "could not be assumed"),
        ("status --profile unknown", "could not be found"),
    ],
)
def test_problem_is_printed_once(run: CliRunner, command: str, problem: str) -> None:
    output = run(*command.split()).output
    assert (output.count(problem), "\\u000a" in output) == (1, False)
