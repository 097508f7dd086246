"""Opens a source of stacks for a command, and finds the control bucket of CloudFormation stacks."""

from dataclasses import replace
from typing import NamedTuple

from driftwarden.aws.clients import Clients
from driftwarden.cli.options import DriftAction
from driftwarden.cli.session import CommandSession
from driftwarden.core.deployment_outputs import CONTROL_OUTPUT
from driftwarden.core.errors import ConfigurationError
from driftwarden.core.stacks import SourceKind
from driftwarden.scan.sources import open_source


class ControlBucket(NamedTuple):
    """The bucket's name, if there is one, the clients of the account that owns it, and its key, if known."""

    name: str | None
    clients: Clients
    key_arn: str | None = None


def switch_source(session: CommandSession, kind: SourceKind) -> CommandSession:
    """Return the session with the stacks, acceptances and ignore rules of one source.

    Raises:
        ConfigurationError: The command writes, and the deployment's acceptances could not be located.
    """
    control = ControlBucket(None, session.clients)
    if kind is SourceKind.CLOUDFORMATION:
        control = locate_control_bucket(session)
    store = open_source(
        kind,
        session.clients,
        state_bucket=session.options.state_bucket,
        state_prefix=session.options.state_prefix,
        control_bucket=control.name,
        control_clients=control.clients,
        control_key_arn=control.key_arn,
        ownership=session.ownership,
    )
    return replace(session, store=store)


def locate_control_bucket(session: CommandSession) -> ControlBucket:
    """Return the bucket that `--control-bucket` names, or else the deployment's."""
    options = session.options
    if options.control_bucket or not session.uses_deployment:
        return ControlBucket(options.control_bucket, session.clients)
    try:
        if deployment := session.deployment.find_optional():
            return ControlBucket(
                deployment.get_output(CONTROL_OUTPUT), deployment.clients, deployment.key_arn
            )
    except ConfigurationError as error:
        problem = "The Driftwarden deployment's accepted values and ignore rules could not be located."
        if session.action is not DriftAction.REPORT:
            raise ConfigurationError(f"{problem} {error} You can also pass --control-bucket.") from error
        session.out.warn(problem, *error.lines)
    return ControlBucket(None, session.clients)
