"""Decides which names and values a subject may quote. Whoever edits a resource chooses them."""

import re
from typing import Any, Final

from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.secrets.text.references import MASK

POLICY_ARN: Final = re.compile(r"arn:[\w-]+:iam::(?P<owner>\w+):policy/(?:\S+/)?(?P<name>[\w+=-]{1,64})")


def is_plain(text: Any, pattern: re.Pattern[str]) -> bool:
    """Return whether a value is a text of this pattern, without a mask, a URL or a control character."""
    is_allowed = isinstance(text, str) and pattern.fullmatch(text) is not None
    return is_allowed and MASK not in text and "://" not in text and escape_controls(text) == text
