"""The `ui` command: serves the pages on this computer until it is interrupted."""

import threading

from driftwarden.cli.commands.ui import UiOptions
from driftwarden.cli.exit_codes import SUCCESS
from driftwarden.cli.session import create_session
from driftwarden.cli.ui.app import build_start_path, create_app
from driftwarden.cli.ui.guard import Guard
from driftwarden.cli.ui.server import open_listeners, serve
from driftwarden.cli.ui.workspace import Workspace
from driftwarden.core.errors import DeploymentNotFound
from driftwarden.pages.render import build_policy


def run_ui(options: UiOptions) -> int:
    """Serve the UI. The deployment is found first, so that an MFA prompt or an error precedes the link."""
    start_path = build_start_path(options.target)
    with open_listeners(options.port) as listeners:
        workspace = _open_workspace(options)
        threading.Thread(target=workspace.preload, daemon=True).start()

        guard = Guard(listeners[0].getsockname()[1], start_path, is_port_fixed=bool(options.port))
        app = create_app(workspace, guard.prefix)
        guard.install(app, build_policy(form_action="'self'"))
        serve(app, listeners, guard.create_link, opens_browser=not options.no_browser)
    return SUCCESS


def _open_workspace(options: UiOptions) -> Workspace:
    try:
        return Workspace(create_session(options))
    except DeploymentNotFound as error:
        advice = (
            "To get a web page without a Driftwarden deployment, run `driftwarden drift --format html --all "
            "-o drift.html`."
        )
        raise DeploymentNotFound(*error.lines, advice) from error
