"""Delivery of findings to Security Hub and EventBridge, including retries."""

import json
from collections.abc import Callable
from datetime import timedelta
from pathlib import Path
from typing import Any

import jsonschema
import pytest

from driftwarden.notifications.sinks import eventbridge
from driftwarden.notifications.sinks.security_hub import SecurityHubSink
from driftwarden.secrets.by_value.redact import Redactor
from tests.support.findings.timelines import make_clean, make_critical, make_drifted, make_unread
from tests.support.notifications.sinks import SinkHarness
from tests.support.reports.builders import as_ignored

pytestmark = pytest.mark.slow

DETAIL_SCHEMA = json.loads(Path(eventbridge.__file__).with_name("finding.schema.json").read_text())


def _get_hub_states(scan: SinkHarness) -> list[tuple[str, str]]:
    return [
        (item["ProductFields"]["driftwarden/path"], item["RecordState"]) for item in scan.get_hub_findings()
    ]


def _receive_events(scan: SinkHarness) -> list[tuple[str, str]]:
    events = scan.drain_queue("events")
    for event in events:
        jsonschema.validate(event["detail"], DETAIL_SCHEMA)
    return [(event["detail-type"], event["detail"]["finding"]["logicalId"]) for event in events]


def test_finding_id_is_stable_across_lifecycle(scan: SinkHarness) -> None:
    scan(make_drifted())
    (first,) = scan.get_hub_findings()
    first = dict(first)
    scan(make_drifted(aws=90))
    (second,) = (dict(item) for item in scan.get_hub_findings())
    scan(make_clean())
    (last,) = scan.get_hub_findings()
    assert first["Id"] == second["Id"] == last["Id"]
    assert first["UpdatedAt"] < second["UpdatedAt"] < last["UpdatedAt"]
    assert first["CreatedAt"] == last["CreatedAt"]
    assert [item["RecordState"] for item in (first, second, last)] == ["ACTIVE", "ACTIVE", "ARCHIVED"]
    assert "(nothing)" not in last["Description"]
    assert _receive_events(scan) == [
        ("Finding New", "Queue"),
        ("Finding Changed", "Queue"),
        ("Finding Resolved", "Queue"),
    ]


def test_suppressed_finding_is_not_sent_as_resolved(scan: SinkHarness) -> None:
    scan(make_drifted())
    scan(make_clean(changes=(as_ignored(make_drifted().changes[0], "tuned by hand"),)))
    (finding,) = scan.get_hub_findings()
    assert (finding["RecordState"], 'Ignored: "tuned by hand"' in finding["Description"]) == (
        "ARCHIVED",
        True,
    )
    assert _receive_events(scan) == [("Finding New", "Queue"), ("Finding Accepted", "Queue")]


def test_unchanged_findings_are_not_resent(scan: SinkHarness, fail_operation: Callable[..., Any]) -> None:
    scan(make_drifted())
    for service, operation in (("securityhub", "batch_import_findings"), ("events", "put_events")):
        fail_operation(
            scan.destinations.clients.retrying_client(service, "us-east-1"), operation, "MustNotBeCalled"
        )
    assert scan(make_drifted()).problems == ()


def test_finding_on_unread_resource_stays_active(scan: SinkHarness) -> None:
    scan(make_drifted())
    scan(make_unread())
    assert _get_hub_states(scan) == [("VisibilityTimeout", "ACTIVE")]
    assert _receive_events(scan) == [("Finding New", "Queue"), ("Finding New", "(incomplete scan)")]


def test_security_hub_findings_are_refreshed_monthly(scan: SinkHarness) -> None:
    scan(make_drifted())
    before = scan.get_hub_findings()[0]["UpdatedAt"]
    scan(make_drifted(), after=timedelta(days=40))
    assert scan.get_hub_findings()[0]["UpdatedAt"] > before
    assert _receive_events(scan) == [("Finding New", "Queue")]


def test_deploy_defers_all_but_critical_findings(scan: SinkHarness) -> None:
    scan(make_drifted(), make_critical(), during_deploy="locked by a deploy")
    assert _get_hub_states(scan) == [("AuthType", "ACTIVE")]
    scan(make_drifted(), make_critical())
    assert _get_hub_states(scan) == [("AuthType", "ACTIVE"), ("VisibilityTimeout", "ACTIVE")]


def test_updates_are_batched_and_capped_per_scan(scan: SinkHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("driftwarden.notifications.sinks.base.MAX_UPDATES_PER_SCAN", 5)
    monkeypatch.setattr(SecurityHubSink, "batch_size", 2)
    many = [make_drifted(f"Queue{number}") for number in range(6)]
    client = scan.destinations.clients.retrying_client("securityhub", "us-east-1")
    real, sizes = client.batch_import_findings, []

    def record_batch_size(**arguments: Any) -> Any:
        sizes.append(len(arguments["Findings"]))
        return real(**arguments)

    monkeypatch.setattr(client, "batch_import_findings", record_batch_size)
    assert scan(*many).problems == ()
    assert sizes == [2, 2, 1]
    scan(*many)
    assert sizes == [2, 2, 1, 1]


class TestDeliveryFailure:
    def test_alerts_once_without_blocking_other_outputs(
        self, scan: SinkHarness, fail_operation: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
    ) -> None:
        client = scan.destinations.clients.retrying_client("securityhub", "us-east-1")
        with monkeypatch.context() as patched:
            patched.setattr(client, "batch_import_findings", client.batch_import_findings)
            fail_operation(client, "batch_import_findings", "InvalidAccessException")
            first, second = scan(make_drifted()), scan(make_drifted())
        assert (first.alerted, first.failed, len(first.problems)) == (True, False, 1)
        assert first.location
        assert second.problems
        drift, failure = sorted(scan.receive_alerts(), key=lambda alert: alert["kind"])
        assert (drift["kind"], failure["kind"]) == ("drift", "undelivered")
        (problem,) = failure["problems"]
        assert "The next scan retries 1 finding." in problem["message"]
        assert "Enable Security Hub CSPM" in problem["message"]
        assert scan.get_hub_findings() == []
        assert scan(make_drifted()).problems == ()
        assert len(scan.get_hub_findings()) == 1
        assert len(_receive_events(scan)) == 1, "other sinks receive the finding once"

    def test_alerts_again_only_after_recurrence(
        self, scan: SinkHarness, fail_operation: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
    ) -> None:
        client = scan.destinations.clients.retrying_client("events", "us-east-1")
        with monkeypatch.context() as patched:
            patched.setattr(client, "put_events", client.put_events)
            fail_operation(client, "put_events", "ResourceNotFoundException")
            for _ in range(4):
                scan(make_drifted(), after=timedelta(days=3))
        scan(make_drifted())
        fail_operation(client, "put_events", "ResourceNotFoundException")
        scan(make_drifted(aws=90))
        assert [alert["kind"] for alert in scan.receive_alerts() if alert["kind"] == "undelivered"] == [
            "undelivered"
        ] * 2

    def test_only_rejected_updates_are_retried(
        self, scan: SinkHarness, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        client = scan.destinations.clients.retrying_client("securityhub", "us-east-1")
        sent: list[list[str]] = []

        def reject_first(**arguments: Any) -> Any:
            sent.append([item["Id"] for item in arguments["Findings"]])
            refused = {"Id": sent[-1][0], "ErrorCode": "InvalidInput", "ErrorMessage": "no"}
            return {"FailedCount": 1, "SuccessCount": 1, "FailedFindings": [refused]}

        monkeypatch.setattr(client, "batch_import_findings", reject_first)
        delivery = scan(make_drifted(), make_drifted("Other"))
        assert "1 findings were rejected; first error: InvalidInput: no" in delivery.problems[0]
        scan(make_drifted(), make_drifted("Other"))
        assert sent[1] == sent[0][:1]

    def test_errors_are_redacted(
        self, scan: SinkHarness, fail_operation: Callable[..., Any], redactor: Redactor
    ) -> None:
        redactor.add("rotten-key-9f2")
        fail_operation(
            scan.destinations.clients.retrying_client("events", "us-east-1"), "put_events", "rotten-key-9f2"
        )
        delivery = scan(make_drifted())
        assert "rotten" not in f"{delivery.problems} {scan.receive_alerts()}"


class TestEvents:
    def test_failed_scan_goes_to_eventbridge_only(
        self, scan: SinkHarness, failure_report: Callable[..., Any]
    ) -> None:
        failed = failure_report(KeyError("x"), finished=scan.now)
        scan.publish(failed)
        scan(make_clean())
        new, closed = (event["detail"]["finding"] for event in scan.drain_queue("events"))
        assert (new["kind"], closed["kind"], closed["state"]) == ("failed", "failed", "resolved")
        assert "KeyError" in new["reason"]
        assert scan.get_hub_findings() == []

    def test_largest_batch_fits_request_limit(
        self, scan: SinkHarness, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        sizes: list[int] = []
        client = scan.destinations.clients.retrying_client("events", "us-east-1")
        real = client.put_events

        def record_request_size(**arguments: Any) -> Any:
            sizes.append(sum(len(entry["Detail"].encode()) for entry in arguments["Entries"]))
            return real(**arguments)

        monkeypatch.setattr(client, "put_events", record_request_size)
        scan(
            *(
                make_drifted("\N{GRINNING FACE}" * 900 + str(n), "\u00e9" * 9_000, "P" * 900)
                for n in range(10)
            )
        )
        assert len(sizes) == 1
        assert sizes[0] < 200_000


def test_sink_gets_no_end_of_a_finding_that_it_never_had(
    scan: SinkHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as patch:
        patch.setattr("driftwarden.notifications.sinks.base.MAX_UPDATES_PER_SCAN", 0)
        scan(make_drifted())
    scan(make_clean())
    assert (_get_hub_states(scan), _receive_events(scan)) == ([], [])
