"""Built-in severity rules by category. Among matching rules of equal level, the first is reported."""

from functools import cache, lru_cache
from typing import Final

from driftwarden.core.model import PropertyPath
from driftwarden.severity.rule import BuiltinRule
from driftwarden.severity.rules import (
    access,
    behaviour,
    cosmetic,
    data,
    encryption,
    monitoring,
    network,
    public,
    watched,
)

RULES: Final = (
    *public.RULES,
    *network.RULES,
    *access.RULES,
    *encryption.RULES,
    *monitoring.RULES,
    *data.RULES,
    *behaviour.RULES,
    *watched.RULES,
    *cosmetic.RULES,
)


@cache
def get_severity_rules(resource_type: str) -> tuple[BuiltinRule, ...]:
    """Return the rules that apply to a resource type."""
    return tuple(rule for rule in RULES if rule.matches_type(resource_type))


@lru_cache(maxsize=4096)
def get_rules_for_path(resource_type: str, path: PropertyPath) -> tuple[BuiltinRule, ...]:
    """Return the built-in rules for a leaf path, in which list indexes are `*`."""
    return tuple(rule for rule in get_severity_rules(resource_type) if rule.matches_path(path))
