"""The `types` command: its arguments and help. `support.py` does the work."""

import click

from driftwarden.cli.exit_codes import SUCCESS
from driftwarden.cli.help import DocumentedCommand


@click.command(
    cls=DocumentedCommand,
    examples={"types AWS::SQS::Queue": "Check whether queues are supported"},
)
@click.argument("names", nargs=-1, metavar="[TYPE]...")
def types(*, names: tuple[str, ...]) -> int:
    """Show whether a resource type is supported.

    The output also lists the API operations and IAM actions that are used to read and revert the type, and
    the properties that are not read. No AWS credentials are needed. Without TYPE, the CLI lists the types
    that have special handling.
    """
    from driftwarden.cli.commands.types.support import print_type_support

    print_type_support(names)
    return SUCCESS
