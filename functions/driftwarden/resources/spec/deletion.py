"""Recognize deleted resources that AWS still describes."""

from __future__ import annotations

import re
from datetime import datetime
from typing import Any, Final

_DELETED_STATUS: Final = re.compile(
    r"delet(ed|ing)|delet(e|ion)(inprogress|complete|pending|scheduled)|pending(replica)?delet(e|ion)"
    r"|terminat(ed|ing|edwitherrors)"
)
"""Statuses from the service models, in lowercase and without separators. A failed deletion is excluded."""


def is_deleted_status(status: Any) -> bool:
    """Return whether a status means deleted, being deleted or scheduled for deletion.

    Args:
        status: A status string, or a deletion timestamp such as `DeletedDate` in Secrets Manager.
    """
    if isinstance(status, str):
        return bool(_DELETED_STATUS.fullmatch(re.sub(r"[ _-]", "", status.lower())))
    return isinstance(status, datetime)
