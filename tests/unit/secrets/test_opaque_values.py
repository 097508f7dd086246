"""The values that `keep` writes into a file only on request."""

import pytest

from driftwarden.secrets.text.entropy import is_opaque


@pytest.mark.parametrize(
    "text",
    [
        "team=Kd83Lq0ZpW5n",
        "3f2b8c1e-7a4d-4e9b-b1c2-5d6e7f8a9b0c",
        "Summer2024!",
        "aKeLoPuQiRaZ",
        "xkqjzvbwmtrp",
        "4929173650281746",
        "correct-horse-battery-staple",
        "A1B2-C3D4-E5F6",
    ],
)
def test_possible_credential_is_opaque(text: str) -> None:
    assert is_opaque(text)


@pytest.mark.parametrize(
    "text",
    [
        "debug",
        "86400000",
        "ProcessOrderFunction",
        "https://api.example.com/v2/orders?format=json&page=1",
        "-XX:+TieredCompilation -XX:TieredStopAtLevel=1",
        "2026-01-31",
        "Europe/Amsterdam",
        "PRODUCTION",
    ],
)
def test_setting_is_not_opaque(text: str) -> None:
    assert not is_opaque(text)
