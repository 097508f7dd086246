"""Advice on changing a deployment's settings. Advice is a lower-case clause without a period."""

from __future__ import annotations

import json
import os
from collections.abc import Iterable, Mapping
from typing import Final

DEPLOYED_ENV_VAR: Final = "DRIFTWARDEN_DEPLOYED"


def is_deployed() -> bool:
    """Return whether a deployment runs this code. A command uses the caller's permissions instead."""
    return DEPLOYED_ENV_VAR in os.environ


def advise_change(change: str) -> str:
    """Say where to make a change, such as "raise max_concurrency", and how to deploy it."""
    return f"{change} in watched-stacks.toml, then run `make deploy`"


def advise_additions(settings: Mapping[str, Iterable[str]]) -> str:
    """Advise adding values to list settings, such as `{"secrets": [arn]}`."""
    lines = " and ".join(f"`{name} = {json.dumps(list(values))}`" for name, values in settings.items())
    return advise_change(f"add {lines}")


def join_advice(*clauses: str) -> str:
    """Join the clauses that are not empty with semicolons."""
    return "; ".join(filter(None, clauses))
