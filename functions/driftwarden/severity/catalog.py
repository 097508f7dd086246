"""List the built-in severities."""

from __future__ import annotations

from dataclasses import replace
from functools import cache, lru_cache
from importlib import import_module
from pkgutil import iter_modules

from driftwarden import severity as package
from driftwarden.core.formatting.names import lower_first
from driftwarden.core.severity import Severity, Wording
from driftwarden.severity.leaf_ratings import DEFAULT_SEVERITY
from driftwarden.severity.rules import RULES


@cache
def list_severities() -> list[Severity]:
    """Return the severities of all built-in rules."""
    return [*list_coded_severities(), *(rule.severity for rule in RULES)]


def list_coded_severities() -> list[Severity]:
    """Return the severities of the rules that are written as code: the constants of this package."""
    modules = iter_modules(package.__path__, f"{package.__name__}.")
    values = [value for module in modules for value in vars(import_module(module.name)).values()]
    tables = [value for value in values if isinstance(value, dict)]
    for table in tables:
        values.extend(table.values())
    return list(dict.fromkeys(value for value in values if isinstance(value, Severity)))


def get_wording(severity: Severity) -> Wording:
    """Return the wording of a severity, also if version 0.11.0 stored it."""
    return severity.wording or _convert_old_reason(severity)


@lru_cache(maxsize=1024)
def _convert_old_reason(severity: Severity) -> Wording:
    """Version 0.11.0 stored one text: a reason of the rule or the default one, and then the notes."""
    reason, _, notes = severity.reason.partition("; ")
    for known in (*list_severities(), replace(DEFAULT_SEVERITY, rule=severity.rule)):
        if known.rule == severity.rule and known.wording and severity.reason.startswith(known.reason):
            return replace(known.wording, notes=severity.reason.removeprefix(known.reason).lstrip(",; "))
    if severity.is_stricter or severity.rule in ("", DEFAULT_SEVERITY.rule):
        return Wording(consequence=reason, notes=notes)
    return Wording(title=lower_first(reason), notes=notes)
