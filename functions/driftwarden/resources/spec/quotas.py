"""Add to a list that may have reached its quota."""

from collections.abc import Callable

from driftwarden.core.errors import UpdateFailed


def add_or_swap[T](
    added: T, extra: list[T], *, add: Callable[[T], None], remove: Callable[[T], None], limit_code: str
) -> None:
    """Add an element or a batch, making room for it if AWS answers with `limit_code`.

    In that case, take the last entry from `extra` (the pending removals), remove it and try again. If that
    fails too, restore the removed entry.
    """
    try:
        add(added)
    except UpdateFailed as error:
        if not extra or not limit_code or error.code != limit_code:
            raise
        removed = extra.pop()
        remove(removed)
        try:
            add(added)
        except UpdateFailed:
            add(removed)
            raise
