"""How Driftwarden was installed, and the advice that depends on it."""

from __future__ import annotations

import json
import os
from collections.abc import Iterable, Mapping
from enum import StrEnum
from typing import Final

from driftwarden.core.deployment_outputs import TEMPLATE_PARAMETERS

INSTALLATION_ENV_VAR: Final = "DRIFTWARDEN_INSTALLATION"
TEMPLATE_REFUSAL: Final = (
    "{stack} in {region} was deployed from the template of `make install`, which a configuration file "
    "cannot update. Nothing was changed. To keep its accepted values, rules and findings, follow "
    "docs/guides/install.md#move-to-a-configuration-file."
)


class Installation(StrEnum):
    """Where a deployment's settings are. Advice is a lower-case clause without a period."""

    TEMPLATE = "template"
    CONFIG_FILE = "config-file"
    CDK_APP = "cdk-app"
    NONE = "none"

    @property
    def deploy_advice(self) -> str:
        """How to update the deployment."""
        if self is Installation.CONFIG_FILE:
            return "run `make deploy`"
        if self is Installation.CDK_APP:
            return "deploy the CDK app that contains Driftwarden"
        return "update Driftwarden's stack in CloudFormation"

    def advise(self, change: str, for_template: str = "") -> str:
        """Say where to make a change, such as "raise max_concurrency", and how to deploy it.

        Args:
            change: The change, in terms of the settings.
            for_template: The whole advice for the single template, if it has an equivalent.

        Returns:
            The advice, or "" if this installation does not have the setting.
        """
        if self is Installation.NONE:
            return ""
        if self is Installation.TEMPLATE:
            return for_template
        place = "watched-stacks.toml" if self is Installation.CONFIG_FILE else "Driftwarden's constructs"
        return f"{change} in {place}, then {self.deploy_advice}"

    def advise_value(self, setting: str, value: str, template_value: str = "") -> str:
        """Advise setting a value, such as `advise_value("revert", "true", "yes")`. Returns like `advise`."""
        parameter = f"set {_describe_parameter(setting)} to {template_value or value}"
        return self.advise(f"set `{setting}` to {value}", parameter)

    def advise_additions(self, settings: Mapping[str, Iterable[str]]) -> str:
        """Advise adding values to list settings. Returns like `advise`."""
        lists = {name: list(values) for name, values in settings.items()}
        lines = " and ".join(f"`{name} = {json.dumps(values)}`" for name, values in lists.items())
        # The template has parameters for reads only.
        for_template = "the template cannot grant that, so use `driftwarden drift --revert`"
        if lists.keys() <= TEMPLATE_PARAMETERS.keys():
            parts = (f"`{','.join(values)}` to {_describe_parameter(name)}" for name, values in lists.items())
            for_template = f"add {' and '.join(parts)}"
        return self.advise(f"add {lines}", for_template)


def get_installation(default: Installation = Installation.NONE) -> Installation:
    """Return the installation that runs this code. The CLI has none: it uses the caller's permissions."""
    value = os.environ.get(INSTALLATION_ENV_VAR)
    return next((item for item in Installation if item == value), default)


def join_advice(*clauses: str) -> str:
    """Join the clauses that are not empty with semicolons."""
    return "; ".join(filter(None, clauses))


def _describe_parameter(setting: str) -> str:
    return f"the parameter {TEMPLATE_PARAMETERS[setting]} of Driftwarden's stack"
