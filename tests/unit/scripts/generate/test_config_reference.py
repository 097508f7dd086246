"""The reference of settings lists every setting, and the common ones first."""

import re

import pytest

from scripts.generate import config_reference


def test_first_table_has_the_ten_main_settings() -> None:
    section = config_reference.render_settings().split("\n## ")[1]

    assert re.findall(r"^\| `(\w+)`", section, re.MULTILINE) == [
        "alert_subscriptions",
        "urgent_subscriptions",
        "schedule",
        "revert",
        "secrets",
        "name",  # Of a listed stack
        "name",  # Of a fleet
        "region",
        "source",
        "include",
        "regions",
    ]


def test_setting_without_a_section_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(config_reference.SECTIONS, "Retention", "report_retention_days log_retention_days")

    with pytest.raises(SystemExit, match="Add object_lock to SECTIONS"):
        config_reference.render_settings()
