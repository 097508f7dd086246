"""Fits gate notifications into an SNS message."""

from bisect import bisect_left
from collections.abc import Callable
from typing import Final

from driftwarden.notifications.alert.message import Alert

MAX_BYTES: Final = 250_000
"""The SNS limit is 262,144 bytes, including message attributes."""
_INITIAL_LIST_LIMIT: Final = 16
"""List length to try first. Rendering a very large plan in full takes seconds."""


def build_largest_fitting(make: Callable[[int], Alert], max_items: int) -> Alert:
    """Search for the largest notification that fits in SNS. Return the smallest if none fits.

    Args:
        make: Builds the notification with at most this many entries in each list.
        max_items: The length of the longest list.
    """
    # Double the limit until the message is too large.
    low = 0
    high = min(max_items, _INITIAL_LIST_LIMIT)
    candidate = make(high)
    while fits_in_message(candidate):
        if high == max_items:
            return candidate
        low = high
        high = min(max_items, 2 * high)
        candidate = make(high)

    # Then search between the last two limits for the first one that is too large.
    too_many = bisect_left(range(high), True, low + 1, key=lambda limit: not fits_in_message(make(limit)))
    return make(too_many - 1)


def fits_in_message(candidate: Alert) -> bool:
    """Return whether SNS accepts a notification of this size."""
    return len(candidate.to_sns_message().encode()) <= MAX_BYTES
