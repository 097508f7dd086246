"""Publishing reports and alerts, including deduplication and partial failures."""

import json
from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.model import Outcome
from driftwarden.core.severity import Severity, SeverityLevel
from driftwarden.findings.storage import store as history_store
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.storage.keys import build_html_key
from tests.support.notifications.alerts import format_email
from tests.support.reports.builders import ScannedResource
from tests.support.scan.cloudtrail_records import build_record, build_role_session
from tests.support.scan.fake_cloudtrail import ACCOUNT, FakeCloudTrail

pytestmark = pytest.mark.slow

Factory = Callable[..., Any]
FINISHED = datetime(2025, 1, 31, 8, 16, 30, tzinfo=UTC)
NEXT_DAY = datetime(2025, 2, 1, tzinfo=UTC)


def _receive_alerts(destinations: SimpleNamespace) -> list[dict[str, Any]]:
    response = destinations.sqs.receive_message(QueueUrl=destinations.queue, MaxNumberOfMessages=10)
    return [json.loads(json.loads(message["Body"])["Message"]) for message in response.get("Messages", [])]


def _is_report(**arguments: Any) -> bool:
    return bool(arguments["Key"].startswith("reports/"))


def _is_latest(**arguments: Any) -> bool:
    return bool(arguments["Key"].startswith("latest/"))


def test_drift_stores_reports_and_alerts_with_link(
    destinations: SimpleNamespace, document: Factory, drifted: ScannedResource, deliver: Factory
) -> None:
    delivery = deliver(document(drifted))
    assert delivery.alerted is True
    assert not delivery.failed
    (alert,) = _receive_alerts(destinations)
    assert alert["report"]["uri"] == f"s3://reports/{delivery.location.key}"
    latest = destinations.s3.get_object(Bucket="reports", Key="latest/111122223333/us-east-1/Shop.json")[
        "Body"
    ].read()
    report = json.loads(latest)
    assert report["findings"][0].pop("status")["state"] == "new"
    assert report == json.loads(document(drifted).to_json_bytes())
    page = destinations.s3.get_object(Bucket="reports", Key=build_html_key(delivery.location.key))
    assert page["ContentType"] == "text/html; charset=utf-8"
    assert b"VersioningConfiguration.Status" in page["Body"].read()


def test_a_clean_scan_leaves_reports_and_no_alert(
    destinations: SimpleNamespace, document: Factory, deliver: Factory
) -> None:
    delivery = deliver(document())
    assert (delivery.alerted, delivery.failed, delivery.problems) == (False, False, ())
    assert _receive_alerts(destinations) == []
    stored = {content["Key"] for content in destinations.s3.list_objects_v2(Bucket="reports")["Contents"]}
    assert delivery.location.key in stored
    assert build_html_key(delivery.location.key) not in stored


def test_unchanged_drift_alerts_only_once(
    destinations: SimpleNamespace, document: Factory, drifted: ScannedResource, deliver: Factory
) -> None:
    deliveries = [
        deliver(document(drifted, finished=FINISHED + timedelta(hours=hours))) for hours in (0, 1, 2, 24, 25)
    ]
    alerts = _receive_alerts(destinations)
    assert [delivery.alerted for delivery in deliveries] == [True, False, False, False, False]
    # The second scan still has news to record: CloudTrail shows no author.
    assert [delivery.repeat for delivery in deliveries] == [False, False, True, True, True]
    assert [(alert["repeat"], alert["change"]) for alert in alerts] == [(False, "new")]
    assert alerts[0]["findings"][0]["status"]["since"] == "2025-01-31T08:16:30Z"


def test_resolution_alerts_once(
    destinations: SimpleNamespace,
    document: Factory,
    finding: Factory,
    drifted: ScannedResource,
    deliver: Factory,
) -> None:
    for findings in ((drifted,), (finding(Outcome.CLEAN),), (finding(Outcome.CLEAN),)):
        deliver(document(*findings))
    first, last = _receive_alerts(destinations)
    assert (first["kind"], last["kind"], last["change"], last["exitStatus"]) == (
        "drift",
        "resolved",
        "resolved",
        0,
    )
    assert [(closed["logicalId"], closed["state"]) for closed in last["closed"]] == [("Bucket", "resolved")]


def test_concurrent_history_writes_are_merged(
    destinations: SimpleNamespace,
    document: Factory,
    finding: Factory,
    drifted: ScannedResource,
    deliver: Factory,
) -> None:
    other = finding(Outcome.DRIFTED, "Other", changes=drifted.changes)
    real = destinations.bucket.client.put_object
    done: list[bool] = []

    def put(**arguments: Any) -> Any:
        if arguments["Key"].startswith("findings/") and not done:
            done.append(True)
            deliver(document(drifted, other))
        return real(**arguments)

    destinations.bucket.client.put_object = put
    assert deliver(document(drifted, other)).problems == ()
    history = history_store.load_history(destinations.bucket, document().stack_id).content
    assert [(tracked.logical_id, tracked.timeline.count) for tracked in history.open_findings] == [
        ("Bucket", 2),
        ("Other", 2),
    ]


def test_malformed_history_makes_findings_new(
    destinations: SimpleNamespace, document: Factory, drifted: ScannedResource, deliver: Factory
) -> None:
    deliver(document(drifted))
    destinations.s3.put_object(
        Bucket="reports", Key="findings/111122223333/us-east-1/Shop.json", Body=b"{broken"
    )
    assert deliver(document(drifted)).alerted is True
    assert deliver(document(drifted)).alerted is False


def test_different_drift_alerts_again(
    destinations: SimpleNamespace,
    document: Factory,
    finding: Factory,
    drifted: ScannedResource,
    deliver: Factory,
) -> None:
    other = finding(Outcome.DRIFTED, changes=(Difference(path=("P",), live="other"),))
    for item in (drifted, other, drifted):
        deliver(document(item))
    assert [alert["repeat"] for alert in _receive_alerts(destinations)] == [False, False, False]


def test_recurring_drift_alerts_again(
    destinations: SimpleNamespace,
    document: Factory,
    drifted: ScannedResource,
    finding: Factory,
    deliver: Factory,
) -> None:
    for item in (drifted, finding(Outcome.CLEAN), drifted):
        deliver(document(item))
    assert [(alert["kind"], alert["repeat"]) for alert in _receive_alerts(destinations)] == [
        ("drift", False),
        ("resolved", False),
        ("drift", False),
    ]


def test_repeated_failure_is_deduplicated(
    destinations: SimpleNamespace, failure_report: Factory, deliver: Factory
) -> None:
    deliver(failure_report(KeyError("request 1")))
    assert not deliver(failure_report(KeyError("request 2"))).alerted
    deliver(failure_report(KeyError("request 3"), finished=NEXT_DAY + timedelta(days=1)))
    assert [(alert["kind"], alert["repeat"]) for alert in _receive_alerts(destinations)] == [
        ("failed", False)
    ]


def test_alert_is_sent_when_storage_fails(
    destinations: SimpleNamespace,
    document: Factory,
    drifted: ScannedResource,
    deliver: Factory,
    fail_operation: Factory,
) -> None:
    fail_operation(destinations.bucket.client, "put_object", "AccessDenied", when=_is_report)
    delivery = deliver(document(drifted))
    assert (delivery.location, delivery.alerted, delivery.failed) == (None, True, False)
    assert "PutObject" in _receive_alerts(destinations)[0]["report"]["problem"]


def test_report_is_stored_when_alert_fails(
    destinations: SimpleNamespace,
    document: Factory,
    drifted: ScannedResource,
    deliver: Factory,
    fail_operation: Factory,
) -> None:
    fail_operation(destinations.clients.retrying_client("sns", "us-east-1"), "publish", "AuthorizationError")
    delivery = deliver(document(drifted))
    assert delivery.location is not None
    assert (delivery.alerted, delivery.failed) == (False, True)
    assert "AuthorizationError" in delivery.problems[0]


def test_failed_alert_is_retried_as_new(
    destinations: SimpleNamespace,
    document: Factory,
    drifted: ScannedResource,
    deliver: Factory,
    fail_operation: Factory,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    client = destinations.clients.retrying_client("sns", "us-east-1")
    with monkeypatch.context() as patched:
        patched.setattr(client, "publish", client.publish)
        fail_operation(client, "publish", "InternalError", status=500)
        deliver(document(drifted))
    deliver(document(drifted))
    assert [alert["repeat"] for alert in _receive_alerts(destinations)] == [False]


def test_storage_failure_without_alert_fails_publish(
    document: Factory, deliver: Factory, fail_operation: Factory, destinations: SimpleNamespace
) -> None:
    fail_operation(destinations.bucket.client, "put_object", "AccessDenied")
    assert deliver(document()).failed


def test_storage_and_alert_errors_are_both_reported(
    destinations: SimpleNamespace,
    document: Factory,
    drifted: ScannedResource,
    deliver: Factory,
    fail_operation: Factory,
) -> None:
    fail_operation(destinations.bucket.client, "put_object", "AccessDenied")
    fail_operation(destinations.clients.retrying_client("sns", "us-east-1"), "publish", "AuthorizationError")
    delivery = deliver(document(drifted))
    assert delivery.failed
    assert [word in " ".join(delivery.problems) for word in ("PutObject", "Publish")] == [True, True]


def test_failures_of_latest_history_and_shared_record_do_not_block_alert(
    destinations: SimpleNamespace,
    document: Factory,
    drifted: ScannedResource,
    deliver: Factory,
    fail_operation: Factory,
) -> None:
    fail_operation(destinations.bucket.client, "put_object", "AccessDenied", when=_is_latest)
    fail_operation(destinations.bucket.client, "get_object", "503", status=503)
    delivery = deliver(document(drifted))
    assert delivery.location is not None
    assert (delivery.alerted, delivery.failed, len(delivery.problems)) == (True, True, 3)


def test_errors_are_redacted_and_escaped(
    destinations: SimpleNamespace,
    document: Factory,
    drifted: ScannedResource,
    deliver: Factory,
    fail_operation: Factory,
    redactor: Redactor,
) -> None:
    redactor.add("rotten-key-9f2")
    fail_operation(destinations.bucket.client, "put_object", "Denied\n\x1b[31m rotten-key-9f2")
    delivery = deliver(document(drifted))
    (alert,) = _receive_alerts(destinations)
    for text in (*delivery.problems, alert["report"]["problem"]):
        assert "***" in text
        assert "rotten" not in text
        assert text.isprintable()


SECRET = "correct-horse/battery+staple"


class TestAttribution:
    @pytest.fixture
    def drifted(self, drifted: ScannedResource) -> ScannedResource:
        overwritten = Severity(level=SeverityLevel.HIGH, reason="overwritten data is lost", rule="D-VERS")
        (change,) = drifted.changes
        return replace(drifted, changes=(replace(change, severity=overwritten),))

    @pytest.fixture
    def trail(self) -> Callable[..., FakeCloudTrail]:
        def make_trail(*people: str, earlier: str = "") -> FakeCloudTrail:
            def make_record(person: str, status: str, time: str) -> dict[str, Any]:
                request = {"bucketName": "files", "VersioningConfiguration": {"Status": status}}
                return build_record("s3", "PutBucketVersioning", request) | {
                    "eventTime": f"2025-01-31T{time}:00Z",
                    "userIdentity": build_role_session("Admin", ACCOUNT, person),
                    "sessionCredentialFromConsole": "true",
                }

            records = [make_record(person, "Suspended", "08:00") for person in people]
            if earlier:
                records.append(make_record(earlier, "Enabled", "07:00"))
            return FakeCloudTrail(*records)

        return make_trail

    def test_alert_and_report_include_actor(
        self,
        destinations: SimpleNamespace,
        document: Factory,
        drifted: ScannedResource,
        deliver: Factory,
        trail: Factory,
    ) -> None:
        delivery = deliver(document(drifted), trail("ann"))
        (alert,) = _receive_alerts(destinations)
        assert alert["findings"][0]["status"]["who"]["person"] == "ann"
        assert "By ann (role Admin), 2025-01-31 08:00 UTC:" in format_email(alert)
        stored = destinations.s3.get_object(Bucket="reports", Key=delivery.location.key)["Body"].read()
        assert json.loads(stored)["findings"][0]["status"]["who"]["event"] == "PutBucketVersioning"

    def test_alert_lists_every_writer(
        self,
        destinations: SimpleNamespace,
        document: Factory,
        drifted: ScannedResource,
        deliver: Factory,
        trail: Factory,
    ) -> None:
        deliver(document(drifted), trail("ann", "bob", "mal", earlier="eve"))
        text = " ".join(format_email(_receive_alerts(destinations)[0]).split())
        assert "Possibly by ann (role Admin)" in text
        assert " or bob (role Admin) or mal (role Admin), " in text
        assert "Earlier write by eve (role Admin)." in text

    def test_late_event_updates_finding_without_alert(
        self,
        destinations: SimpleNamespace,
        document: Factory,
        drifted: ScannedResource,
        deliver: Factory,
        trail: Factory,
    ) -> None:
        deliver(document(drifted), trail())
        assert len(_receive_alerts(destinations)) == 1
        later = deliver(document(drifted, finished=FINISHED + timedelta(minutes=20)), trail("ann"))
        assert _receive_alerts(destinations) == []
        stored = destinations.s3.get_object(Bucket="reports", Key=later.location.key)["Body"].read()
        assert json.loads(stored)["findings"][0]["status"]["who"]["person"] == "ann"

    def test_finding_is_looked_up_until_history_has_caught_up(
        self,
        document: Factory,
        drifted: ScannedResource,
        deliver: Factory,
        trail: Factory,
    ) -> None:
        requests = []
        for minutes in (0, 20, 180):
            events = trail("ann")
            deliver(document(drifted, finished=FINISHED + timedelta(minutes=minutes)), events)
            requests.append(len(events.requests))
        assert requests == [1, 1, 0]

    def test_actor_name_is_redacted(
        self,
        destinations: SimpleNamespace,
        document: Factory,
        drifted: ScannedResource,
        deliver: Factory,
        trail: Factory,
        redactor: Redactor,
    ) -> None:
        redactor.add(SECRET)
        events = trail("ann")
        events.pages["ReadOnly"][0][0]["userIdentity"] = {"type": "IAMUser", "userName": f"ann {SECRET}"}
        deliver(document(drifted), events)
        (alert,) = _receive_alerts(destinations)
        assert alert["findings"][0]["status"]["who"]["person"] == "ann ***"
        for row in destinations.s3.list_objects_v2(Bucket="reports")["Contents"]:
            assert (
                SECRET.encode()
                not in destinations.s3.get_object(Bucket="reports", Key=row["Key"])["Body"].read()
            )
