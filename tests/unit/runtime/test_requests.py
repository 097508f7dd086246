"""Requests and settings that omit `source`."""

import json

import pytest

from driftwarden.core.stacks import SourceKind, StackId
from runtime.environment import ScannerEnvironment
from runtime.gate_events import parse_run_input
from runtime.scan_event import ScanEvent, parse_event

SHOP = {"account": "111122223333", "region": "eu-west-1", "stack": "Shop"}
CDKD_SHOP = StackId("111122223333", "eu-west-1", "Shop", SourceKind.CDKD)
RUN = {**SHOP, "planId": "a" * 64, "number": 1, "reason": "undo"}


def test_requests_without_a_source_name_a_cdkd_stack() -> None:
    assert ScanEvent.from_request(SHOP).ref == CDKD_SHOP.ref
    assert parse_run_input(RUN).stack_id == CDKD_SHOP


@pytest.mark.parametrize(
    ("settings", "expected"),
    [({}, SourceKind.CDKD), ({"source": "cloudformation"}, SourceKind.CLOUDFORMATION)],
)
def test_listed_stack_has_the_source_of_its_settings(settings: dict[str, str], expected: SourceKind) -> None:
    variables = {
        "REPORTS_BUCKET": "reports",
        "ALERTS_TOPIC_ARN": "arn:aws:sns:eu-west-1:111122223333:alerts",
        "SCANNER_SETTINGS": json.dumps({"": {"scanTarget": "Shop", "targetRegion": "eu-west-1", **settings}}),
    }
    event = parse_event({"stack": "Shop", "region": "eu-west-1"}, ScannerEnvironment.load(variables))
    assert event.source is expected
