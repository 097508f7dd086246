"""Parsing of scan events, including the samples in `events/`."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from runtime.function import ScannerEnvironment
from runtime.scan_event import parse_event

EVENTS = Path(__file__).parents[2] / "events"
ENVIRONMENT = ScannerEnvironment.load(
    {"REPORTS_BUCKET": "reports", "ALERTS_TOPIC_ARN": "arn:aws:sns:us-east-1:111122223333:alerts"}
)


@pytest.mark.parametrize("path", sorted(EVENTS.glob("scan-*.json")), ids=lambda path: path.stem)
def test_a_sample_event_is_accepted(path: Path) -> None:
    raw = json.loads(path.read_text(encoding="utf-8"))
    event = parse_event(raw, ENVIRONMENT)
    assert event.model_dump(by_alias=True, exclude_unset=True) | raw == event.model_dump(
        by_alias=True, exclude_unset=True
    )


def test_undeclared_defaults_to_drift() -> None:
    assert parse_event({"stack": "Shop", "region": "us-east-1"}, ENVIRONMENT).undeclared == "drift"


def test_region_of_the_european_sovereign_cloud_is_accepted() -> None:
    assert parse_event({"stack": "Shop", "region": "eusc-de-east-1"}, ENVIRONMENT).region == "eusc-de-east-1"


def test_variable_of_a_local_run_takes_precedence_over_the_event(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("STATE_BUCKET", "state")
    raw = {"stack": "Shop", "region": "us-east-1", "stateBucket": "other", "statePrefix": "team"}
    event = parse_event(raw, ENVIRONMENT)
    assert (event.state_bucket, event.state_prefix, event.role_arn) == ("state", "team", None)
