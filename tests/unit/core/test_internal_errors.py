"""Internal errors are logged with their location and without any values."""

import json
import logging
from typing import Any

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.cli.commands.compare import run
from driftwarden.core.errors import log_internal_error, summarize_error
from driftwarden.core.model import ReadFailure, ResourceState
from driftwarden.read import api
from driftwarden.read.access import ReadAccess
from driftwarden.read.quotas import RateLimiter

SECRET = "tr0ub4dor-and-3"
log = logging.getLogger("driftwarden.test")


def raise_with_secret(*args: Any, **_options: Any) -> Any:
    try:
        return dict[str, str]()[SECRET]
    except KeyError as error:
        raise ValueError(SECRET) from error


def capture_error() -> ValueError:
    with pytest.raises(ValueError) as caught:
        raise_with_secret()
    return caught.value


def test_log_includes_locations_of_error_and_cause(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO)
    assert log_internal_error(log, "counting failed", capture_error()).startswith("ValueError at ")
    first, second = (record.getMessage() for record in caplog.records)
    assert first.startswith("counting failed: ValueError at ")
    assert second.startswith("counting failed: KeyError at ")
    assert all(f"{__name__}:" in line and SECRET not in line for line in (first, second))


def test_summary_prefers_location_in_this_package() -> None:
    with pytest.raises(AttributeError) as caught:
        run._build_state({"siblings": {"Other": {"resourceType": "A"}}}, None)  # type: ignore[arg-type]
    assert summarize_error(caught.value).startswith("AttributeError at driftwarden.cli.commands.compare.run:")


def test_offline_comparison_error_reports_location(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO)
    monkeypatch.setattr(run, "resolve_baseline", raise_with_secret)
    line = json.dumps({"id": 1, "resourceType": "AWS::SQS::Queue", "aws": {}})
    (response,) = run.compare_lines([line])
    assert response["outcome"] == "error"
    assert "ValueError at driftwarden.cli.commands.compare.run:" in response["error"]
    assert "call stack:" in caplog.text
    assert SECRET not in caplog.text + json.dumps(response)


def test_reader_error_reports_location(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO)
    monkeypatch.setattr(api, "read_declared_type", raise_with_secret)
    record = ResourceState(logical_id="Jobs", resource_type="AWS::SQS::Queue", physical_id="q", properties={})
    result = api.read_resource(
        record, ReadAccess(region="r", clients=Clients(region="r"), rate_limiter=RateLimiter()), {}
    )
    assert isinstance(result, ReadFailure)
    assert "ValueError at driftwarden.read.ownership:" in result.reason
    assert "reading Jobs (AWS::SQS::Queue) failed" in caplog.text
    assert SECRET not in caplog.text + result.reason
