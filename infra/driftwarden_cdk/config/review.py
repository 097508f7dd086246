"""Checks for configurations that are valid but unlikely to be intended."""

import re
from collections.abc import Iterator
from typing import Any, Final

from driftwarden.core.errors import ConfigurationError
from driftwarden.core.formatting.validation import describe_field

from .models import DeploymentConfig

_PLACEHOLDER: Final = re.compile(
    # Account ids of the AWS documentation and the emulator, and the domains that RFC 2606 reserves.
    r"\b(?:111122223333|444455556666|777788889999|123456789012|000000000000)\b"
    r"|(?<=[@/.])example\.(?:com|net|org)(?![\w.-])",
    re.IGNORECASE,
)


def reject_placeholders(config: DeploymentConfig) -> None:
    """Check that no example account or domain remains in the configuration.

    Raises:
        ConfigurationError: Placeholders remain. It has one line per setting.
    """
    errors = []
    for key, text in _iter_strings(config.model_dump(exclude_defaults=True)):
        if match := _PLACEHOLDER.search(text):
            errors.append(f"{key}: {match[0]} is a placeholder; replace it before deploying to AWS")
    if errors:
        raise ConfigurationError(*errors)


def iter_warnings(config: DeploymentConfig) -> Iterator[str]:
    """Yield a warning for each way in which a problem could go unnoticed."""
    defaults = config.defaults
    if not defaults.alert_subscriptions:
        yield (
            "The SNS topic for alerts has no subscriber in the configuration, so alerts may reach nobody. "
            "Set alert_subscriptions in [defaults]."
        )
    for owner, subscribers in defaults.alert_owners.items():
        if not subscribers:
            yield f"The alerts of owner {owner} have no subscriber. Add one to alert_owners in [defaults]."


def _iter_strings(value: Any, path: tuple[int | str, ...] = ()) -> Iterator[tuple[str, str]]:
    if isinstance(value, str):
        yield describe_field(path), value
    elif isinstance(value, dict):
        for key, item in value.items():
            yield from _iter_strings(item, (*path, str(key)))
    elif isinstance(value, list):
        for index, item in enumerate(value):
            yield from _iter_strings(item, (*path, index))
