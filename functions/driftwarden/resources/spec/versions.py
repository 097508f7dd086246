"""Compare version numbers, to recognize the upgrades that AWS makes by itself."""

import re
from typing import Any

from driftwarden.resources.spec.controllers import (
    ControlledValue,
    get_setting,
)


def is_later_version(before: Any, after: Any, *, fixed_parts: int) -> bool:
    """Return whether a version increased while its text and first `fixed_parts` numbers stayed the same."""
    if not (isinstance(before, str) and isinstance(after, str)):
        return False
    old = [int(part) for part in re.findall(r"\d+", before)]
    new = [int(part) for part in re.findall(r"\d+", after)]
    same_text = re.sub(r"[\d.]", "", before) == re.sub(r"[\d.]", "", after)
    return same_text and old[:fixed_parts] == new[:fixed_parts] and old < new


def is_minor_upgrade(engine: Any, before: Any, after: Any) -> bool:
    """Return whether an engine version increased within its major version.

    The major version is one number for PostgreSQL 10 and later, Oracle, Redis OSS and Valkey, and two numbers
    for other engines (Amazon RDS User Guide, "Upgrading a DB instance engine version").
    """
    # Extended Support releases append a date to the last minor version, as in 11.22-rds.20240418.
    before = re.sub("-rds(?=[.])", "", str(before), flags=re.IGNORECASE)
    after = re.sub("-rds(?=[.])", "", str(after), flags=re.IGNORECASE)
    # A version such as 16.4 is recognized without the engine's name. MariaDB's 10.11 looks the same but is a
    # major version, so it is excluded below.
    has_short_major = re.search("postgres|oracle|redis|valkey", str(engine).lower()) or re.fullmatch(
        r"\d\d\.\d+", str(after)
    )
    if has_short_major and engine != "mariadb":
        return is_later_version(before, after, fixed_parts=1)
    return is_later_version(before, after, fixed_parts=2)


def is_automatic_upgrade(value: ControlledValue) -> bool:
    """Match a minor engine upgrade, unless the template, the capture or AWS says that upgrades are off."""
    sides = value.record.properties, value.record.baseline, value.live
    if any(str(side.get("AutoMinorVersionUpgrade")).lower() == "false" for side in sides):
        return False
    return is_minor_upgrade(get_setting(value.record, "Engine"), value.expected, value.actual)
