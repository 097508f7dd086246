"""Times are in UTC, whatever the zone of the value or of the machine."""

import time
from collections.abc import Iterator
from datetime import datetime

import pytest

from driftwarden.core.formatting.timestamps import (
    format_precise_timestamp,
    format_time,
    format_timestamp,
    normalize_time,
)


@pytest.fixture(autouse=True)
def machine_in_tokyo() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", "JST-9")
        time.tzset()
        yield
    time.tzset()


@pytest.mark.parametrize(
    "text", ["2025-01-31T20:15Z", "2025-02-01T05:15+09:00", "2025-01-31T12:15-08:00", "2025-01-31T20:15"]
)
def test_same_instant_has_the_same_text_in_any_zone(text: str) -> None:
    value = datetime.fromisoformat(text)
    assert format_timestamp(value) == "2025-01-31T20:15:00Z"
    assert format_precise_timestamp(value) == "2025-01-31T20:15:00.000000Z"
    assert format_time(value) == "2025-01-31 20:15 UTC"
    assert normalize_time(value).isoformat() == "2025-01-31T20:15:00+00:00"
