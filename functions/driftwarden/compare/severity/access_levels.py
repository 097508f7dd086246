"""The access levels of IAM actions, from the Service Authorization Reference.

`scripts/generate_iam_access_levels.py` builds the table, and decides which actions return only metadata.
"""

from __future__ import annotations

import json
import zipfile
from enum import IntEnum
from fnmatch import fnmatchcase
from functools import cache, lru_cache
from pathlib import Path
from typing import Final

import driftwarden.resources
from driftwarden.compare.severity.policies import Statement, get_actions

TABLE: Final = Path(driftwarden.resources.__file__).with_name("iam_access_levels.zip")
TABLE_MEMBER: Final = "actions.json"


class AccessLevel(IntEnum):
    """What an action allows, from least to most. An action that is not in the table may allow anything."""

    METADATA = 0
    READ = 1
    WRITE = 2
    PERMISSIONS = 3
    UNKNOWN = 4


def find_access_levels(statement: Statement) -> set[AccessLevel]:
    """Return the levels of all actions that a statement may match. The result is never empty."""
    return {level for action in get_actions(statement) or ["*"] for level in _match_levels(action)}


@lru_cache(maxsize=4096)
def _match_levels(pattern: str) -> frozenset[AccessLevel]:
    service, _, action = pattern.partition(":")
    if "*" in service or "?" in service:
        return frozenset(AccessLevel) - {AccessLevel.UNKNOWN}
    return frozenset(
        AccessLevel(level)
        for level, names in enumerate(_load_table().get(service, ()))
        if any(fnmatchcase(name, action) for name in names.split())
    ) or frozenset({AccessLevel.UNKNOWN})


@cache
def _load_table() -> dict[str, list[str]]:
    """Return the space-separated lowercase action names of each level, by service prefix."""
    with zipfile.ZipFile(TABLE) as archive:
        table: dict[str, list[str]] = json.loads(archive.read(TABLE_MEMBER))
    return table
