"""Which value a revert writes to a field that an edit hid, and when it refuses."""

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.model import ABSENT, Acceptance
from driftwarden.core.rules.rule_file import parse_rules
from driftwarden.remediation.write.dependents import CompleteUpdate, complete_update
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.scan.resource.result import ResourceMemory
from driftwarden.scan.settings import ScanSettings
from tests.support.scanners import make_record, make_scanner, rescan_offline

GROUP = "AWS::ElasticLoadBalancingV2::TargetGroup"
LIVE = {"Protocol": "TCP", "HealthCheckProtocol": "TCP"}
HTTP = {"Protocol": "TCP", "HealthCheckProtocol": "HTTP"}
PATH = ("HealthCheckPath",)


def restore_http_check(declared: Any = None, earlier: Any = ABSENT, accepted: Any = ABSENT) -> CompleteUpdate:
    """Revert a check to HTTP, given the path that the template, the snapshot and an acceptance have."""
    record = make_record(GROUP, HTTP | ({"HealthCheckPath": declared} if declared else {}))
    acceptance = Acceptance(id="1", path=PATH, accepted_by="Alice", accepted_at="2026-01-01", value=accepted)
    result = rescan_offline(
        make_scanner(record, (), "drift", acceptance), record, LIVE, ScanSettings(strict=True)
    )
    memory = ResourceMemory(undeclared_values={"HealthCheckPath": earlier})
    desired = DesiredProperties(values=dict(HTTP), drifted=frozenset({"HealthCheckProtocol"}))
    return complete_update(replace(result, memory=memory), desired)


def test_declared_value_wins_over_the_snapshot() -> None:
    update = restore_http_check("/up", earlier="/other")
    assert (update.desired.values["HealthCheckPath"], update.refusal) == ("/up", "")


@pytest.mark.parametrize(("source", "named"), [("earlier", "the snapshot"), ("accepted", "an acceptance")])
def test_untrusted_text_is_neither_written_nor_replaced_by_the_default(source: str, named: str) -> None:
    update = restore_http_check(**{source: "/chosen-by-a-forger"})
    assert "HealthCheckPath" not in update.desired.values
    assert f"comes from {named}" in update.refusal
    assert "forger" not in update.refusal


def test_masked_value_is_neither_written_nor_replaced_by_the_default() -> None:
    update = restore_http_check("***")
    assert "HealthCheckPath" not in update.desired.values
    assert "HealthCheckPath, whose expected value is not known" in update.refusal


@pytest.mark.parametrize(("pinned", "expected"), [("false", False), ("true", True)])
def test_value_that_a_rule_pins_counts_as_accepted(pinned: str, expected: bool) -> None:
    record = make_record("SQS::Queue", {})
    rule = (
        f'[[ignore]]\nlogical_id = "*"\npath = "SqsManagedSseEnabled"\nvalue = {pinned}\nreason = "known"\n'
    )
    live = {"KmsMasterKeyId": "alias/other", "SqsManagedSseEnabled": False}
    settings = ScanSettings(ignore=parse_rules(rule), strict=True)
    result = rescan_offline(make_scanner(record, (), "drift"), record, live, settings)
    desired = DesiredProperties(values=live | {"KmsMasterKeyId": ""}, drifted=frozenset({"KmsMasterKeyId"}))
    assert complete_update(result, desired).desired.values["SqsManagedSseEnabled"] is expected
