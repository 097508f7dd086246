"""What a function knows about its deployment, and advice on changing the deployment's settings.

Advice is a lower-case clause without a period.
"""

import json
import os
from collections.abc import Iterable, Mapping
from typing import Final

DEPLOYED_ENV_VAR: Final = "DRIFTWARDEN_DEPLOYED"
HAS_SECRETS_ENV_VAR: Final = "DRIFTWARDEN_HAS_SECRETS"
"""Set if any `secrets` setting of the deployment lists a Secrets Manager secret."""
NARROWED_ENV_VAR: Final = "DRIFTWARDEN_HAS_RESOURCE_TYPES"
"""Set if `resource_types` narrows a scanner's role. The list itself could exceed Lambda's 4 KB."""
READER_ROLE_NAME: Final = "driftwarden-reader"
_HUB_READER_ENV_VARS: Final = ("OWN_READER_ARN", "FLEET_READER_ARN")


def is_deployed() -> bool:
    """Return whether a deployment runs this code. A command uses the caller's permissions instead."""
    return DEPLOYED_ENV_VAR in os.environ


def is_role_narrowed() -> bool:
    """Return whether this code runs in a scanner whose role can read only its `resource_types`."""
    return NARROWED_ENV_VAR in os.environ


def may_read_secrets(role_arn: str | None) -> bool:
    """Return False if the deployment has created a role, and grants it no Secrets Manager secret.

    Args:
        role_arn: An assumed role, or None for the caller's own credentials.
    """
    if not is_deployed() or HAS_SECRETS_ENV_VAR in os.environ:
        return True
    if role_arn is None or is_template_reader(role_arn):
        return False
    return role_arn not in map(os.environ.get, _HUB_READER_ENV_VARS)


def is_template_reader(role_arn: str) -> bool:
    """Return whether the role is the reader of the member account template."""
    return role_arn.endswith(f":role/{READER_ROLE_NAME}")


def advise_change(change: str) -> str:
    """Say where to make a change, such as "raise max_concurrency", and how to deploy it."""
    return f"{change} in watched-stacks.toml, then run `driftwarden deploy`"


def advise_additions(settings: Mapping[str, Iterable[str]]) -> str:
    """Advise adding values to list settings, such as `{"secrets": [arn]}`."""
    lines = " and ".join(f"`{name} = {json.dumps(list(values))}`" for name, values in settings.items())
    return advise_change(f"add {lines}")


def advise_adding_type(resource_type: str) -> str:
    """Advise adding a type to `resource_types`. A line to paste would replace the types that it has."""
    return advise_change(f'add "{resource_type}" to the stack\'s `resource_types`')


def join_advice(*clauses: str) -> str:
    """Join the clauses that are not empty with semicolons."""
    return "; ".join(filter(None, clauses))
