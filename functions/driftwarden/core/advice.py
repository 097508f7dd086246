"""Advice and command lines that several messages share.

`cdkd deploy` compares the template with the state, not with AWS, and skips unchanged resources. Deploying
again therefore repairs nothing, and no message may suggest it.
"""

from __future__ import annotations

import shlex
from typing import Final

DEFAULT_DEPLOYMENT: Final = "Driftwarden"

RESTORE_BY_HAND: Final = "restore the value in the AWS console or CLI"
DEPLOY_CHANGE: Final = "change a property of this resource in the template, then deploy"
RESTORE_STATE: Final = "restore an earlier S3 version of state.json"


def format_cli_command(deployment: str, *arguments: str) -> str:
    """Return a shell-quoted `driftwarden` command line that addresses a deployment."""
    option = () if deployment == DEFAULT_DEPLOYMENT else ("--deployment", deployment)
    return shlex.join(("driftwarden", *arguments, *option))
