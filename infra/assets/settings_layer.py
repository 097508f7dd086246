"""Lambda layer for settings that are too large for environment variables.

A layer needs no read permission and is updated together with the function.
"""

from __future__ import annotations

import tempfile
from pathlib import Path

from aws_cdk import aws_lambda as lambda_
from constructs import Construct

PACKAGE = "driftwarden_settings"
DOCUMENT = "stacks.json"

MAX_ENV_SETTINGS_CHARS = 2000
"""Larger stack settings go into a layer, because Lambda limits the whole environment to 4 KB."""


def create_settings_layer(scope: Construct, name: str, text: str) -> lambda_.LayerVersion:
    """Create a Lambda layer that contains `driftwarden_settings/stacks.json`.

    Args:
        scope: Parent construct.
        name: Construct id.
        text: The JSON document, written at synthesis. CDK tokens in it are not resolved.
    """
    folder = Path(tempfile.mkdtemp(prefix="driftwarden-"))
    package = folder / "python" / PACKAGE
    package.mkdir(parents=True)
    (package / "__init__.py").write_text("")
    (package / DOCUMENT).write_text(text)
    return lambda_.LayerVersion(
        scope,
        name,
        description="Driftwarden: settings of the watched stacks",
        code=lambda_.Code.from_asset(str(folder)),
    )
