"""Finds out whether an account has the reduced Lambda quotas of a new account.

No API returns the limit on a function's memory. However, new accounts have "reduced concurrency and memory
quotas" (Lambda Developer Guide, "Lambda quotas"), and an API does return the concurrency.
"""

from typing import Final

import click

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import ConfigurationError
from driftwarden.deployment.lookup import translate_aws_errors

from ..config.memory import QUOTAS_CONTEXT, REDUCED_QUOTAS, STANDARD_QUOTAS

_STANDARD_CONCURRENCY: Final = 1_000
_CONSEQUENCE: Final = (
    "As long as `memory_size` is 512, Driftwarden therefore gives no Lambda function more than 512 MB, which "
    "slows reverts and large fleets. "
    f"If the account allows more, run the command again with: -c {QUOTAS_CONTEXT}={STANDARD_QUOTAS}"
)


def find_lambda_quotas(clients: Clients) -> str:
    """Return the value for `QUOTAS_CONTEXT`, and print the reason if the quotas may be reduced."""
    try:
        with translate_aws_errors(f"read the Lambda quotas in {clients.region}"):
            limits = clients.retrying_client("lambda").get_account_settings()["AccountLimit"]
    except ConfigurationError as error:
        click.echo(f"{error} {_CONSEQUENCE}")
        return REDUCED_QUOTAS
    if limits["ConcurrentExecutions"] >= _STANDARD_CONCURRENCY:
        return STANDARD_QUOTAS
    click.echo(f"This account has the reduced Lambda quotas of a new account. {_CONSEQUENCE}")
    return REDUCED_QUOTAS
