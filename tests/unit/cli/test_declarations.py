"""Each command has a module with its name, and its typed options match what click parses."""

import inspect
import pkgutil
from typing import Any, get_type_hints

import click
import pytest
from pydantic import TypeAdapter

from driftwarden.cli import commands
from driftwarden.cli.program import program
from tests.support.cli.commands import COMMANDS

RUNNABLE = [path for path, command in COMMANDS.items() if not isinstance(command, click.Group)]
SAMPLE_VALUES = {
    "--stack-region": "eu-west-1",
    "--since": "2026-01-31",
    "--until": "2026-01-31",
    "--expires": "2999-01-31",
    "--ignore-file": __file__,
}


def get_option_types(command: click.Command) -> dict[str, Any]:
    """Return the fields of the command's dataclass, or else the parameters of its function."""
    assert command.callback is not None
    types = get_type_hints(inspect.unwrap(command.callback))
    del types["return"]
    if "options" in types:
        return get_type_hints(types["options"])
    return types


def build_arguments(parameter: click.Parameter) -> list[str]:
    name = parameter.opts[-1]
    value = SAMPLE_VALUES.get(name, "1")
    if isinstance(parameter.type, click.Choice):
        value = parameter.type.choices[0]
    if not isinstance(parameter, click.Option):
        return [value]
    if parameter.is_flag:
        return [name]
    return [name, value]


def test_commands_folder_has_one_module_for_each_command_and_nothing_else() -> None:
    # `synth` and `destroy` share their options and their code with `deploy`.
    modules = {name: name for name in program.commands} | {"synth": "deploy", "destroy": "deploy"}
    assert {module.name for module in pkgutil.iter_modules(commands.__path__)} == set(modules.values())
    for name, command in program.commands.items():
        assert command.callback.__module__ == f"{commands.__name__}.{modules[name]}"


@pytest.mark.parametrize("gives_all", [False, True], ids=["defaults", "all options"])
@pytest.mark.parametrize("path", RUNNABLE)
def test_parsed_values_have_the_declared_names_and_types(path: str, gives_all: bool) -> None:
    command = COMMANDS[path]
    arguments = []
    for parameter in command.params:
        if gives_all or parameter.required:
            arguments += build_arguments(parameter)

    values = command.make_context(path, arguments).params

    types = get_option_types(command)
    assert values.keys() == types.keys()
    for name, value in values.items():
        TypeAdapter(types[name]).validate_python(value, strict=True)
