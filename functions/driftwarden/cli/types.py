"""The `types` command, which works offline."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from driftwarden.cli.console import Output
from driftwarden.cli.options import json_option
from driftwarden.wording.plain_json import array

if TYPE_CHECKING:
    from driftwarden.secrets import Redactor


@click.command()
@click.argument("types", nargs=-1)
@json_option
@click.pass_obj
def types(redactor: Redactor, /, *, types: tuple[str, ...], as_json: bool) -> int:
    """Show how resource types are read and reverted, and the IAM actions required."""
    from driftwarden.cli.type_facts import facts_of, lines

    out = Output(json=as_json, redactor=redactor)
    found = facts_of(types)
    if as_json:
        out.document(array(facts.as_json() for facts in found), None)
    for facts in () if as_json else found:
        for line in lines(facts):
            out.say(line)
    return 0
