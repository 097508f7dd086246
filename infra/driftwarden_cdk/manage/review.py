"""Shows what `driftwarden deploy` will change, and asks once for all stacks."""

import shutil
import textwrap
from collections.abc import Sequence
from pathlib import Path
from typing import Final

import click

from driftwarden.aws.clients import Clients

from ..config.models import DeploymentConfig
from .notable_changes import list_notable_changes
from .permission_summary import summarize_permissions
from .template_changes import StackChange
from .url_tokens import TokenMask

_LINE_WIDTH: Final = 100


def format_location(clients: Clients) -> str:
    """Return a text such as `eu-west-1 of account 111122223333`."""
    return f"{clients.region} of account {clients.account_id}"


def review_changes(
    changes: Sequence[StackChange],
    mask: TokenMask,
    path: Path,
    clients: Clients,
    config: DeploymentConfig,
    *,
    ask: bool,
    cdk_options: Sequence[str] = (),
) -> None:
    """Save the diff at `path`, summarize it, and ask, unless no stack changes.

    `cdk_options` are the names of the CDK's options that can change a stack, although no diff shows it.

    Raises:
        click.Abort: The user declined, or there is no input.
    """
    changed = [change for change in changes if not change.is_unchanged]
    diff = mask.apply("".join(f"{line}\n" for change in changed for line in change.iter_diff()))
    path.write_text(diff, encoding="utf-8")
    subject = f"{config.defaults.deployment} in {format_location(clients)}"
    if not (changed or cdk_options):
        click.echo(f"The deployment {subject} already has these templates.")
        return

    if any(change.deployed or change.error for change in changes):
        click.echo(f"This updates the deployment {subject}:")
    else:
        click.echo(f"This creates the deployment {subject}:")
    for change in changed:
        _print_wrapped(f"{change.name}: {change.describe()}", first="  ", rest="    ")
    for option in cdk_options:
        click.echo(f"  The option {option} can change the stacks too, which the diff does not show.")
    for paragraph in summarize_permissions(config):
        click.echo()
        _print_wrapped(paragraph)
    # These come last, so that they are still on the screen beside the question.
    if notable := list_notable_changes(changes):
        click.echo("\nCheck these changes. There can be others that matter to you:")
    for sentence in notable:
        _print_wrapped(mask.apply(sentence), first="  - ", rest="    ")
    click.echo(f"\nThe diff of the templates is in {path}")
    if ask:
        _ask(diff)


def _ask(diff: str) -> None:
    choices = click.Choice(["yes", "no", "show"], case_sensitive=False)
    while (answer := click.prompt("Deploy, or show the diff", type=choices)) == "show":
        click.echo_via_pager(diff or "No template that could be read has changed.")
    if answer == "no":
        raise click.Abort


def _print_wrapped(text: str, *, first: str = "", rest: str = "") -> None:
    width = min(shutil.get_terminal_size().columns, _LINE_WIDTH)
    wrapper = textwrap.TextWrapper(width, first, rest, break_long_words=False, break_on_hyphens=False)
    click.echo(wrapper.fill(text))
