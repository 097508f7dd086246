"""Parsing of scan events, including the samples in `events/`."""

import json
from pathlib import Path

import pytest

from runtime.environment import ScannerEnvironment
from runtime.scan_event import parse_event
from tests.support.paths import ROOT

EVENTS = ROOT / "events"


def load_environment(region: str = "us-east-1") -> ScannerEnvironment:
    """Return the environment of the scanner of the listed stack `Shop`."""
    return ScannerEnvironment.load(
        {
            "REPORTS_BUCKET": "reports",
            "ALERTS_TOPIC_ARN": "arn:aws:sns:us-east-1:111122223333:alerts",
            "SCANNER_SETTINGS": json.dumps({"": {"scanTarget": "Shop", "targetRegion": region}}),
        }
    )


@pytest.mark.parametrize("path", sorted(EVENTS.glob("scan-*.json")), ids=lambda path: path.stem)
def test_a_sample_event_is_accepted(path: Path) -> None:
    raw = json.loads(path.read_text(encoding="utf-8"))
    event = parse_event(raw, load_environment())
    assert event.model_dump(by_alias=True, exclude_unset=True) | raw == event.model_dump(
        by_alias=True, exclude_unset=True
    )


def test_undeclared_defaults_to_drift() -> None:
    assert parse_event({"stack": "Shop", "region": "us-east-1"}, load_environment()).undeclared == "drift"


def test_region_of_the_european_sovereign_cloud_is_accepted() -> None:
    region = "eusc-de-east-1"
    assert parse_event({"stack": "Shop", "region": region}, load_environment(region)).region == region
