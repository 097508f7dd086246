"""Opens a source of stacks for a command, and finds the control bucket of CloudFormation stacks."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

from driftwarden.aws.clients import Clients
from driftwarden.cli.commands.session import CommandSession
from driftwarden.cli.console import ConsoleOutput
from driftwarden.core.advice import DEFAULT_DEPLOYMENT
from driftwarden.core.deployment_outputs import CONTROL_OUTPUT
from driftwarden.core.errors import ConfigurationError, StateError, StateNotFound
from driftwarden.core.model import SourceKind
from driftwarden.scan.sources import open_source
from driftwarden.state.cloudformation.api import StackApi
from driftwarden.state.cloudformation.description import StackDescription


def switch_source(session: CommandSession, kind: SourceKind, options: Mapping[str, Any]) -> CommandSession:
    """Return the session with the stacks, acceptances and ignore rules of one source.

    Raises:
        ConfigurationError: The command writes, and the deployment's acceptances could not be located.
    """
    bucket, owner = None, None
    if kind is SourceKind.CLOUDFORMATION:
        bucket, owner = locate_control_bucket(session.clients, options, session.out)
    store = open_source(
        kind,
        session.clients,
        state_bucket=options["state_bucket"],
        state_prefix=options["state_prefix"],
        control_bucket=bucket,
        control_clients=owner,
    )
    return replace(session, store=store)


def locate_control_bucket(
    clients: Clients, options: Mapping[str, Any], out: ConsoleOutput
) -> tuple[str | None, Clients]:
    """Return the bucket's name, if there is one, and the clients of the account that owns it."""
    if options["control_bucket"] or "deployment" not in options:
        return options["control_bucket"], clients
    accounts = [clients]
    if options["role_arn"]:
        # The role may be in a member account, and the deployment in the caller's own.
        accounts.append(Clients(region=options["region"], profile=options["profile"]))
    try:
        return _find_deployment_bucket(accounts, options["deployment"])
    except StateError as error:
        problem = f"The deployment's accepted values and ignore rules could not be located. {error}"
        if options.get("accept") or options.get("revert"):
            raise ConfigurationError(f"{problem} You can also pass --control-bucket.") from error
        out.warn(problem)
        return None, clients


def _find_deployment_bucket(accounts: list[Clients], deployment: str) -> tuple[str | None, Clients]:
    for clients in accounts:
        with suppress(StateNotFound):
            stack = StackDescription(StackApi(clients, clients.region).describe(deployment))
            return stack.outputs.get(CONTROL_OUTPUT), clients
    if deployment != DEFAULT_DEPLOYMENT:
        raise StateNotFound(f"There is no deployment {deployment} in {accounts[0].region}.")
    return None, accounts[0]
