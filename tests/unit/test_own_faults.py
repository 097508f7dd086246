"""Internal errors are logged with their location and without any values."""

from __future__ import annotations

import json
import logging
from typing import Any

import pytest

from driftwarden.cli import compare_lines
from driftwarden.clients import Clients
from driftwarden.errors import in_words, noted
from driftwarden.model import Record, Unreadable
from driftwarden.read import api
from driftwarden.read.limits import Limits
from driftwarden.read.reading import Access

SECRET = "tr0ub4dor-and-3"
log = logging.getLogger("driftwarden.test")


def fails(*args: Any) -> Any:
    try:
        return dict[str, str]()[SECRET]
    except KeyError as error:
        raise ValueError(SECRET) from error


def failure() -> ValueError:
    with pytest.raises(ValueError) as caught:
        fails()
    return caught.value


def test_log_includes_locations_of_error_and_cause(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO)
    assert noted(log, "counting failed", failure()).startswith("ValueError at ")
    first, second = (record.getMessage() for record in caplog.records)
    assert first.startswith("counting failed: ValueError at ")
    assert second.startswith("counting failed: KeyError at ")
    assert all(f"{__name__}:" in line and SECRET not in line for line in (first, second))


def test_summary_prefers_location_in_this_package() -> None:
    with pytest.raises(AttributeError) as caught:
        compare_lines._state({"siblings": {"Other": {"resourceType": "A"}}}, None)  # type: ignore[arg-type]
    assert in_words(caught.value).startswith("AttributeError at driftwarden.cli.compare_lines:")


def test_offline_comparison_error_reports_location(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO)
    monkeypatch.setattr(compare_lines, "compare", fails)
    line = json.dumps({"id": 1, "resourceType": "AWS::SQS::Queue", "aws": {}})
    (answer,) = compare_lines.compare_lines([line])
    assert answer["outcome"] == "error"
    assert "ValueError at driftwarden.cli.compare_lines:" in answer["error"]
    assert "call stack:" in caplog.text
    assert SECRET not in caplog.text + json.dumps(answer)


def test_reader_error_reports_location(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO)
    monkeypatch.setattr(api, "read_with", fails)
    record = Record(logical_id="Jobs", resource_type="AWS::SQS::Queue", physical_id="q", properties={})
    result = api.read_record(record, Access(region="r", clients=Clients(region="r"), limits=Limits()), {})
    assert isinstance(result, Unreadable)
    assert "ValueError at driftwarden.read.api:" in result.reason
    assert "reading Jobs (AWS::SQS::Queue) failed" in caplog.text
    assert SECRET not in caplog.text + result.reason
