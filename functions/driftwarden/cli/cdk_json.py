"""Reads cdkd's setting from the `cdk.json` in the current folder, as cdkd does."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Final

from driftwarden.core.errors import ConfigurationError
from driftwarden.core.property_paths import get_value
from driftwarden.core.text_files import read_text

_FILE: Final = Path("cdk.json")


def read_state_bucket(warn: Callable[[str], None]) -> str | None:
    """Return `context.cdkd.stateBucket`, if the file has it. An unreadable file causes only a warning."""
    if not _FILE.is_file():
        return None
    try:
        settings = json.loads(read_text(_FILE))
    except (ConfigurationError, ValueError) as error:
        warn(f"{_FILE} could not be read, so any state bucket that it names is not used: {error}")
        return None
    bucket = get_value(settings, ("context", "cdkd", "stateBucket"))
    if isinstance(bucket, str):
        return bucket
    return None
