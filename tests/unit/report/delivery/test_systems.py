"""Delivery of findings to Security Hub and EventBridge, including retries."""

from __future__ import annotations

import json
from collections.abc import Callable
from datetime import timedelta
from pathlib import Path
from typing import Any

import jsonschema
import pytest

from driftwarden.delivery import event_bus
from driftwarden.delivery.security_hub import SecurityHub
from driftwarden.secrets.redact import Redactor
from tests.unit.report.delivery.conftest import Connected
from tests.unit.report.stories import clean, critical, drifted, unread

DETAIL = json.loads(Path(event_bus.__file__).with_name("finding.schema.json").read_text())


def _states(scan: Connected) -> list[tuple[str, str]]:
    return [(one["ProductFields"]["driftwarden/path"], one["RecordState"]) for one in scan.in_hub()]


def _told(scan: Connected) -> list[tuple[str, str]]:
    events = scan.received("events")
    for event in events:
        jsonschema.validate(event["detail"], DETAIL)
    return [(event["detail-type"], event["detail"]["finding"]["logicalId"]) for event in events]


def test_finding_id_is_stable_across_lifecycle(scan: Connected) -> None:
    scan(drifted())
    (first,) = scan.in_hub()
    first = dict(first)
    scan(drifted(aws=90))
    (second,) = (dict(one) for one in scan.in_hub())
    scan(clean())
    (last,) = scan.in_hub()
    assert first["Id"] == second["Id"] == last["Id"]
    assert first["UpdatedAt"] < second["UpdatedAt"] < last["UpdatedAt"]
    assert first["CreatedAt"] == last["CreatedAt"]
    assert [one["RecordState"] for one in (first, second, last)] == ["ACTIVE", "ACTIVE", "ARCHIVED"]
    assert "(nothing)" not in last["Description"]
    assert _told(scan) == [
        ("Finding New", "Queue"),
        ("Finding Changed", "Queue"),
        ("Finding Resolved", "Queue"),
    ]


def test_unchanged_findings_are_not_resent(scan: Connected, failing: Callable[..., Any]) -> None:
    scan(drifted())
    for service, operation in (("securityhub", "batch_import_findings"), ("events", "put_events")):
        failing(scan.world.clients.reader(service, "us-east-1"), operation, "MustNotBeCalled")
    assert scan(drifted()).problems == ()


def test_finding_on_unread_resource_stays_active(scan: Connected) -> None:
    scan(drifted())
    scan(unread())
    assert _states(scan) == [("VisibilityTimeout", "ACTIVE")]
    assert _told(scan) == [("Finding New", "Queue"), ("Finding New", "(what was compared)")]


def test_security_hub_findings_are_refreshed_monthly(scan: Connected) -> None:
    scan(drifted())
    before = scan.in_hub()[0]["UpdatedAt"]
    scan(drifted(), after=timedelta(days=40))
    assert scan.in_hub()[0]["UpdatedAt"] > before
    assert _told(scan) == [("Finding New", "Queue")]


def test_deploy_defers_all_but_critical_findings(scan: Connected) -> None:
    scan(drifted(), critical(), during_deployment="locked by a deploy")
    assert _states(scan) == [("AuthType", "ACTIVE")]
    scan(drifted(), critical())
    assert _states(scan) == [("AuthType", "ACTIVE"), ("VisibilityTimeout", "ACTIVE")]


def test_updates_are_batched_and_capped_per_scan(scan: Connected, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("driftwarden.delivery.receivers.MOST", 5)
    monkeypatch.setattr(SecurityHub, "batch", 2)
    many = [drifted(f"Queue{number}") for number in range(6)]
    client = scan.world.clients.reader("securityhub", "us-east-1")
    real, sizes = client.batch_import_findings, []

    def counted(**arguments: Any) -> Any:
        sizes.append(len(arguments["Findings"]))
        return real(**arguments)

    monkeypatch.setattr(client, "batch_import_findings", counted)
    assert scan(*many).problems == ()
    assert sizes == [2, 2, 1]
    scan(*many)
    assert sizes == [2, 2, 1, 1]


class TestAFailure:
    def test_alerts_once_without_blocking_other_outputs(
        self, scan: Connected, failing: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
    ) -> None:
        client = scan.world.clients.reader("securityhub", "us-east-1")
        with monkeypatch.context() as patched:
            patched.setattr(client, "batch_import_findings", client.batch_import_findings)
            failing(client, "batch_import_findings", "InvalidAccessException")
            first, second = scan(drifted()), scan(drifted())
        assert (first.alerted, first.lost, len(first.problems)) == (True, False, 1)
        assert first.location
        assert second.problems
        drift, trouble = scan.alerts()
        assert (drift["kind"], trouble["kind"]) == ("drift", "undelivered")
        assert trouble["undelivered"][0]["waiting"] == 1
        assert "Enable Security Hub CSPM" in trouble["undelivered"][0]["problem"]
        assert scan.in_hub() == []
        assert scan(drifted()).problems == ()
        assert len(scan.in_hub()) == 1
        assert len(_told(scan)) == 1, "other sinks receive the finding once"

    def test_alerts_again_weekly_and_after_recurrence(
        self, scan: Connected, failing: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
    ) -> None:
        client = scan.world.clients.reader("events", "us-east-1")
        with monkeypatch.context() as patched:
            patched.setattr(client, "put_events", client.put_events)
            failing(client, "put_events", "ResourceNotFoundException")
            for _ in range(4):
                scan(drifted(), after=timedelta(days=3))
        scan(drifted())
        failing(client, "put_events", "ResourceNotFoundException")
        scan(drifted(aws=90))
        assert [alert["kind"] for alert in scan.alerts() if alert["kind"] == "undelivered"] == [
            "undelivered"
        ] * 3

    def test_only_rejected_updates_are_retried(
        self, scan: Connected, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        client = scan.world.clients.reader("securityhub", "us-east-1")
        sent: list[list[str]] = []

        def refusing(**arguments: Any) -> Any:
            sent.append([one["Id"] for one in arguments["Findings"]])
            refused = {"Id": sent[-1][0], "ErrorCode": "InvalidInput", "ErrorMessage": "no"}
            return {"FailedCount": 1, "SuccessCount": 1, "FailedFindings": [refused]}

        monkeypatch.setattr(client, "batch_import_findings", refusing)
        delivery = scan(drifted(), drifted("Other"))
        assert "1 findings were rejected; first error: InvalidInput: no" in delivery.problems[0]
        scan(drifted(), drifted("Other"))
        assert sent[1] == sent[0][:1]

    def test_errors_are_redacted(
        self, scan: Connected, failing: Callable[..., Any], redactor: Redactor
    ) -> None:
        redactor.add("rotten-key-9f2")
        failing(scan.world.clients.reader("events", "us-east-1"), "put_events", "rotten-key-9f2")
        delivery = scan(drifted())
        assert "rotten" not in f"{delivery.problems} {scan.alerts()}"


class TestEvents:
    def test_failed_scan_goes_to_eventbridge_only(
        self, scan: Connected, crash_document: Callable[..., Any]
    ) -> None:
        failed = crash_document(KeyError("x"), finished=scan.now)
        scan.courier.deliver(failed, None, scan.relay)
        scan(clean())
        new, over = (event["detail"]["finding"] for event in scan.received("events"))
        assert (new["kind"], over["kind"], over["state"]) == ("failed", "recovered", "resolved")
        assert "KeyError" in new["reason"]
        assert scan.in_hub() == []

    def test_largest_batch_fits_request_limit(self, scan: Connected, monkeypatch: pytest.MonkeyPatch) -> None:
        sizes: list[int] = []
        client = scan.world.clients.reader("events", "us-east-1")
        real = client.put_events

        def measured(**arguments: Any) -> Any:
            sizes.append(sum(len(entry["Detail"].encode()) for entry in arguments["Entries"]))
            return real(**arguments)

        monkeypatch.setattr(client, "put_events", measured)
        scan(*(drifted("\N{GRINNING FACE}" * 900 + str(n), "\u00e9" * 9_000, "P" * 900) for n in range(10)))
        assert len(sizes) == 1
        assert sizes[0] < 200_000
