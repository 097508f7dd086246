"""Built-in severity rules by category. Among matching rules of equal level, the first is reported."""

from __future__ import annotations

from functools import cache
from typing import Final

from driftwarden.severity.rule import Rule
from driftwarden.severity.rules import (
    access,
    behaviour,
    cosmetic,
    data,
    encryption,
    evidence,
    network,
    public,
)

RULES: Final = (
    *public.RULES,
    *network.RULES,
    *access.RULES,
    *encryption.RULES,
    *evidence.RULES,
    *data.RULES,
    *behaviour.RULES,
    *cosmetic.RULES,
)


@cache
def rules_for(resource_type: str) -> tuple[Rule, ...]:
    """Return the rules that apply to a resource type."""
    return tuple(rule for rule in RULES if rule.concerns(resource_type))
