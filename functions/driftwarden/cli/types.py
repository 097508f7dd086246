"""The `types` command, which works offline."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from driftwarden.cli.console import ConsoleOutput
from driftwarden.cli.options import json_option
from driftwarden.core.formatting.safe_json import stream_json_array

if TYPE_CHECKING:
    from driftwarden.secrets import Redactor


@click.command(hidden=True)
@click.argument("types", nargs=-1)
@json_option
@click.pass_obj
def types(redactor: Redactor, /, *, types: tuple[str, ...], as_json: bool) -> int:
    """Show how resource types are read and reverted, and the IAM actions required."""
    from driftwarden.cli.type_facts import describe_types, format_type_support

    out = ConsoleOutput(json=as_json, redactor=redactor)
    descriptions = describe_types(types)
    if as_json:
        out.write_document(stream_json_array(support.to_json() for support in descriptions), None)
    for support in () if as_json else descriptions:
        for line in format_type_support(support):
            out.print_line(line)
    return 0
