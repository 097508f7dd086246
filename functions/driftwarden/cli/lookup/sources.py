"""Opens a source of stacks for a command, and finds the control bucket of CloudFormation stacks."""

from __future__ import annotations

from dataclasses import replace

from driftwarden.aws.clients import Clients
from driftwarden.cli.options import DriftAction
from driftwarden.cli.session import CommandSession
from driftwarden.core.deployment_outputs import CONTROL_OUTPUT
from driftwarden.core.errors import ConfigurationError
from driftwarden.core.stacks import SourceKind
from driftwarden.scan.sources import open_source


def switch_source(session: CommandSession, kind: SourceKind) -> CommandSession:
    """Return the session with the stacks, acceptances and ignore rules of one source.

    Raises:
        ConfigurationError: The command writes, and the deployment's acceptances could not be located.
    """
    bucket = None
    owner = None
    if kind is SourceKind.CLOUDFORMATION:
        bucket, owner = locate_control_bucket(session)
    store = open_source(
        kind,
        session.clients,
        state_bucket=session.options.state_bucket,
        state_prefix=session.options.state_prefix,
        control_bucket=bucket,
        control_clients=owner,
        ownership=session.ownership,
    )
    return replace(session, store=store)


def locate_control_bucket(session: CommandSession) -> tuple[str | None, Clients]:
    """Return the bucket's name, if there is one, and the clients of the account that owns it."""
    options = session.options
    if options.control_bucket or not session.uses_deployment:
        return options.control_bucket, session.clients
    try:
        if deployment := session.deployment.find_optional():
            return deployment.get_output(CONTROL_OUTPUT), deployment.clients
    except ConfigurationError as error:
        problem = "The Driftwarden deployment's accepted values and ignore rules could not be located."
        if session.action is not DriftAction.REPORT:
            raise ConfigurationError(f"{problem} {error} You can also pass --control-bucket.") from error
        session.out.warn(problem, *error.lines)
    return None, session.clients
