"""Reads what is about to be deployed: a template file, or the folder that `cdk synth` writes."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path

from driftwarden.cli.commands.predeploy import PredeployOptions
from driftwarden.core.errors import UsageError
from driftwarden.core.formatting.names import format_untrusted
from driftwarden.predeploy.assembly import STACK_NAME, read_assembly, read_template_file, select_new_stacks
from driftwarden.predeploy.new_stack import NewStack


def read_new_stacks(options: PredeployOptions) -> list[NewStack]:
    """Read the local input, with the parameters and tags of the command line. It is empty for a change set.

    Raises:
        StateUnreadable: The assembly or the template is unreadable.
        UsageError: The arguments conflict, or name a stack or a parameter that does not exist.
    """
    arguments = options.arguments
    parameters = options.parameters
    tags = options.tags
    path = Path(arguments[0])
    names = arguments[1:]
    if parameters and any("=" in text and not Path(text).exists() for text in arguments):
        # The error for an unknown stack or file would print the value, which can be a secret.
        raise UsageError("Repeat --parameters before each KEY=VALUE.")
    if options.change_set:
        if names or parameters or tags or not STACK_NAME.fullmatch(arguments[0]):
            raise UsageError(
                "--change-set takes only the stack's name, without a file, --parameters or --tags."
            )
        return []

    if path.is_dir():
        stacks = select_new_stacks(read_assembly(path), names)
    else:
        stacks = [_read_template(path, names)]
    if tags:
        stacks = [replace(stack, tags=_parse_pairs(tags, "--tags")) for stack in stacks]
    for key, value in _parse_pairs(parameters, "--parameters").items():
        stacks = _set_parameter(stacks, key, value)
    return stacks


def _read_template(path: Path, names: Sequence[str]) -> NewStack:
    """Read the template of one stack. Without a name, `Shop.template.json` is for the stack Shop."""
    stack = read_template_file(path)
    if names:
        name = names[0]
    else:
        name, _, _ = path.name.partition(".")
    if len(names) > 1 or not STACK_NAME.fullmatch(name):
        raise UsageError("Name the one stack that the template is deployed to.")
    return replace(stack, name=name)


def _parse_pairs(texts: Iterable[str], option: str) -> dict[str, str]:
    pairs = {}
    for text in texts:
        key, separator, value = text.partition("=")
        if not key or not separator:
            raise UsageError(f"Each value of {option} must have the form KEY=VALUE.")
        pairs[key] = value
    return pairs


def _set_parameter(stacks: Sequence[NewStack], key: str, value: str) -> list[NewStack]:
    """Set the parameter `[STACK:]NAME` in each selected stack that declares it."""
    target, _, name = key.rpartition(":")

    def takes_parameter(stack: NewStack) -> bool:
        if target and target not in (stack.name, stack.display_name):
            return False
        return stack.template is not None and name in stack.template.parameters

    if not any(takes_parameter(stack) for stack in stacks):
        raise UsageError(f"--parameters: no selected stack has the parameter {format_untrusted(key)}.")
    updated = []
    for stack in stacks:
        if takes_parameter(stack):
            updated.append(replace(stack, parameters={**stack.parameters, name: value}))
        else:
            updated.append(stack)
    return updated
