"""Report factories, and a reports bucket and alerts topic in moto."""

import os
from collections.abc import Callable, Iterator
from contextlib import suppress
from datetime import UTC, datetime
from types import SimpleNamespace
from typing import Any

import boto3
import pytest
from moto import mock_aws

from driftwarden.aws.clients import get_default_clients
from driftwarden.cloudtrail.attribution.author_finder import AuthorFinder
from driftwarden.cloudtrail.event_history import EventHistory
from driftwarden.core.difference import Difference
from driftwarden.core.errors import PublishError
from driftwarden.core.model import Outcome, ResourceState, StackState
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.storage.store import load_history
from driftwarden.findings.tracking.indexed_scan import ScanInputs
from driftwarden.reports.builder import build_failure_report, build_scan_report
from driftwarden.reports.document import ScanMetadata, ScanReport
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.storage.s3 import ReportBucket
from runtime import function
from scan_stack.comparison import Comparison
from tests.support import clock
from tests.support.findings.timelines import Factory, ScanTimeline
from tests.support.memory.memory_aws import build_client_error
from tests.support.notifications.alerts import assume_ends
from tests.support.notifications.publishing import PublishResult, create_listed_context, publish_when_finished
from tests.support.reports.builders import REF, ScannedResource, make_report, make_resource
from tests.support.scan.fake_cloudtrail import FakeCloudTrail

BUCKET = ResourceState(
    logical_id="Bucket", resource_type="AWS::S3::Bucket", physical_id="files", properties={}
)
FINISHED = datetime(2025, 1, 31, 8, 16, 30, tzinfo=UTC)


@pytest.fixture
def redactor() -> Iterator[Redactor]:
    """Return the redactor of the Lambda functions."""
    yield function.redactor
    function.redactor.clear()


@pytest.fixture
def finding() -> Callable[..., ScannedResource]:
    def make(outcome: Outcome, logical_id: str = "Bucket", **more: Any) -> ScannedResource:
        kind = more.pop("resource_type", "AWS::S3::Bucket")
        return make_resource(logical_id=logical_id, resource_type=kind, outcome=outcome, **more)

    return make


@pytest.fixture
def document(redactor: Redactor) -> Callable[..., ScanReport]:
    def make(
        *findings: ScannedResource, finished: datetime = FINISHED, ref: StackRef = REF, **more: Any
    ) -> ScanReport:
        report = make_report(*findings, ref=ref, redactor=redactor, **more)
        return build_scan_report(report, scan=make_scan_metadata(), finished=finished, redactor=redactor)

    return make


@pytest.fixture
def failure_report(redactor: Redactor) -> Callable[..., ScanReport]:
    def make(error: Exception, *, finished: datetime = FINISHED, ref: StackRef = REF) -> ScanReport:
        return build_failure_report(
            ref, error, scan=make_scan_metadata(), finished=finished, redactor=redactor
        )

    return make


def make_scan_metadata() -> ScanMetadata:
    return ScanMetadata(
        scan_id="scan-1", account="111122223333", started=datetime(2025, 1, 31, 8, 15, tzinfo=UTC)
    )


@pytest.fixture
def drifted(finding: Callable[..., ScannedResource]) -> ScannedResource:
    return finding(
        Outcome.DRIFTED,
        changes=(
            Difference(path=("VersioningConfiguration", "Status"), expected="Enabled", live="Suspended"),
        ),
    )


@pytest.fixture
def timeline(document: Factory) -> ScanTimeline:
    return ScanTimeline(document, FindingHistory(stack="Shop", region="us-east-1", source=SourceKind.CDKD))


@pytest.fixture
def destinations(monkeypatch: pytest.MonkeyPatch) -> Iterator[SimpleNamespace]:
    """Create a reports bucket, an alerts topic and a queue subscribed to it."""
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "testing")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "testing")
    monkeypatch.setenv("AWS_DEFAULT_REGION", "us-east-1")
    monkeypatch.setattr("driftwarden.aws.clients._default_clients", {})
    with mock_aws():
        s3, sns, sqs = (boto3.client(name, region_name="us-east-1") for name in ("s3", "sns", "sqs"))
        s3.create_bucket(Bucket="reports")
        topic = sns.create_topic(Name="alerts")["TopicArn"]
        queue = sqs.create_queue(QueueName="inbox")["QueueUrl"]
        arn = sqs.get_queue_attributes(QueueUrl=queue, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"]
        sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=arn)
        clients = get_default_clients()
        yield SimpleNamespace(
            s3=s3, sqs=sqs, queue=queue, topic=topic, clients=clients, bucket=ReportBucket(clients, "reports")
        )


@pytest.fixture
def deliver(destinations: SimpleNamespace) -> Callable[..., PublishResult]:
    """Return a function that publishes a listed stack's report, with the inputs of `assume_ends`.

    It also takes the event history of the resource `Bucket`, and fields of `ScannerSettings`.
    """
    # Tests read the queues at the time of the earliest scan, so SQS neither discards nor repeats a message.
    clock.freeze(FINISHED)

    def publish(document: ScanReport, trail: FakeCloudTrail | None = None, **settings: Any) -> PublishResult:
        inputs = ScanInputs()
        with suppress(PublishError):
            inputs = assume_ends(document, load_history(destinations.bucket, document.stack_id).content)
        events = EventHistory(destinations.clients)
        if trail:
            events = trail.open()
        state = StackState(ref=REF, version=8, records={"Bucket": BUCKET}, origin=StateOrigin(etag="e"))
        history = FindingHistory(stack=REF.name, region=REF.region, source=SourceKind.CDKD)
        finder = AuthorFinder(
            state=state, events=events, history=history, redact=function.redactor.sanitize_text
        )
        context = create_listed_context(document, destinations.topic, **settings)
        comparison = Comparison(document=document, owner=None, inputs=inputs, author_finder=finder)
        return publish_when_finished(context, comparison)

    return publish


@pytest.fixture
def fail_operation() -> Callable[..., Any]:
    """Return a function that makes a client operation raise a `ClientError`."""

    def make(
        client: Any, operation: str, code: str, *, status: int = 403, when: Callable[..., bool] | None = None
    ) -> None:
        real = getattr(client, operation)

        def call(**arguments: Any) -> Any:
            if when is not None and not when(**arguments):
                return real(**arguments)
            raise build_client_error(code, operation, message="not today", status=status)

        setattr(client, operation, call)

    return make
