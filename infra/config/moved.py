"""Errors for the settings that moved to the rule file, with the steps of the upgrade."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from itertools import product
from typing import Any, Final

_STORE_STEP: Final = (
    "Deploy. Do not change the rule file yet: the earlier release would reject it, and apply no rule.\n"
    "  3. At once, run `driftwarden rules show > ignore.toml`, append the lines below, and run "
    "`driftwarden rules store ignore.toml`."
)


def reject_reminders(defaults: Any) -> Any:
    """Return an unvalidated `[defaults]` table. Raises ValueError if it has `reminders`."""
    if not (isinstance(defaults, Mapping) and "reminders" in defaults):
        return defaults
    intervals = defaults["reminders"] if isinstance(defaults["reminders"], Mapping) else {}
    lines = "".join(f"\n{level} = {_format_value(text)}" for level, text in intervals.items())
    raise ValueError(
        f"reminders moved to the rule file. In this order:\n  1. Delete the setting.\n  2. {_STORE_STEP}\n\n"
        f"[reminders]{lines}\n"
    )


def reject_exclude(fleet: Any) -> Any:
    """Return an unvalidated `[[fleets]]` table. Raises ValueError if it has `exclude`."""
    if not (isinstance(fleet, Mapping) and "exclude" in fleet):
        return fleet
    patterns, name = fleet["exclude"], fleet.get("name", "")
    patterns = patterns if isinstance(patterns, list) else [patterns]
    roles = [] if "organization_id" in fleet else fleet.get("role_arns")
    accounts = [f'account = "{number}"\n' for number in re.findall(r"::(\d{12}):", str(roles))]
    tables = "".join(
        f'\n[[exclude]]\nstack = {_format_value(pattern)}\n{account}reason = "excluded from fleet {name}"\n'
        for pattern, account in product(patterns, accounts or [""])
    )
    raise ValueError(
        "exclude moved to the rule file, where it applies to all fleets and responders can change it. "
        "In this order:\n"
        "  1. Delete the setting. Above this fleet, insert a copy of it with another name, "
        f"include = {_format_value(patterns)} and revert = false. The copy keeps these stacks from being "
        "reverted. If it runs before step 3, it sends one inventory instead of an alert for each stack.\n"
        f"  2. {_STORE_STEP}\n"
        "If a later fleet scans these stacks, move that fleet above this one instead, and exclude nothing. "
        f"See docs/guides/everyday-tasks.md#stop-watching-a-stack.\n{tables}"
    )


def _format_value(value: Any) -> str:
    """JSON strings and lists of them are valid TOML."""
    return json.dumps(value, ensure_ascii=False, default=str)
