"""Lambda layer for settings that are too large for environment variables.

A layer needs no read permission and is updated together with the function.
"""

import json
import tempfile
from pathlib import Path
from typing import cast

import aws_cdk as cdk
from aws_cdk import aws_lambda as lambda_
from constructs import Construct

from driftwarden.core.errors import ConfigurationError

PACKAGE = "driftwarden_settings"
DOCUMENT = "stacks.json"

MAX_ENV_SETTINGS_CHARS = 2000
"""Larger stack settings go into a layer, because Lambda limits the whole environment to 4 KB."""


def add_settings(function: lambda_.Function, variable: str, document: object) -> None:
    """Give a function a JSON document in an environment variable, or else in a layer.

    Raises:
        ConfigurationError: The document needs a layer, and has a token that the function cannot resolve.
    """
    text = json.dumps(document, separators=(",", ":"))
    if len(text) <= MAX_ENV_SETTINGS_CHARS:
        function.add_environment(variable, text)
        return
    known = {"Partition": cdk.Aws.PARTITION, "Region": cdk.Aws.REGION, "AccountId": cdk.Aws.ACCOUNT_ID}
    for name, token in known.items():
        text = text.replace(token, f"${{AWS::{name}}}")
    if cdk.Token.is_unresolved(text):
        raise ConfigurationError(
            f"The settings of {function.node.path} are too large for its environment, so they cannot "
            "contain values that are known only at deploy time. Use literal values, or fewer tables."
        )
    folder = Path(tempfile.mkdtemp(prefix="driftwarden-"))
    package = folder / "python" / PACKAGE
    package.mkdir(parents=True)
    (package / "__init__.py").write_text("")
    (package / DOCUMENT).write_text(text)
    layer = lambda_.LayerVersion(
        cast("Construct", function.node.scope),
        "Settings",
        description="Driftwarden: settings of the watched stacks",
        code=lambda_.Code.from_asset(str(folder)),
    )
    function.add_layers(layer)
