"""Read a local copy of a cdkd state file to derive IAM permissions."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from driftwarden.core.errors import ConfigurationError
from driftwarden.core.property_paths import iter_strings
from driftwarden.core.settings import ROLE_ARN_PATTERN
from driftwarden.core.text_files import read_text


@dataclass(frozen=True, slots=True, kw_only=True)
class StateFileSummary:
    """Resource types, SSM parameters and IAM roles found in a state file."""

    types: tuple[str, ...]
    parameters: tuple[str, ...]
    """Names of the SSM parameters that the stack owns."""
    roles: tuple[str, ...]
    """Names or ARNs of the roles that the stack owns or references."""


def read_state_file(path: Path) -> StateFileSummary:
    """Return the resource types, SSM parameters and IAM roles in a state file.

    Raises:
        ValueError: The file is unreadable or malformed.
    """
    try:
        rows = json.loads(read_text(path))["resources"].values()
    except ConfigurationError as error:
        raise ValueError(str(error)) from error
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise ValueError(f"{path} is not a state record ({type(error).__name__})") from error
    resources = [row for row in rows if isinstance(row, dict) and isinstance(row.get("resourceType"), str)]

    parameters = set()
    roles = set()
    for row in resources:
        if row["resourceType"] == "AWS::SSM::Parameter" and row.get("physicalId"):
            parameters.add(str(row["physicalId"]))
        if row["resourceType"] == "AWS::IAM::Role":
            roles.add(_get_role_identifier(row))
        roles.update(_list_role_arns(row.get("properties")))
    roles.discard("")

    return StateFileSummary(
        types=tuple(sorted({row["resourceType"] for row in resources})),
        parameters=tuple(sorted(parameters)),
        roles=tuple(sorted(roles)),
    )


def _get_role_identifier(row: dict[str, Any]) -> str:
    """Return the role's ARN, which includes its path, or its name if no ARN was recorded."""
    arns = _list_role_arns(row.get("attributes"))
    if arns:
        return arns[0]
    return str(row.get("physicalId") or "")


def _list_role_arns(value: Any) -> list[str]:
    return [text for text in iter_strings(value) if re.match(ROLE_ARN_PATTERN, text)]
