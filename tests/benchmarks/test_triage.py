"""Measure the overhead of severity, snapshots, history and notifications on a scan that sends no alert."""

import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from statistics import median
from typing import Any, Final

import pytest

from driftwarden.cloudtrail.attribution.author_finder import AuthorFinder
from driftwarden.cloudtrail.event_history import EventHistory
from driftwarden.findings.storage.store import StoredFacts
from driftwarden.pages import report as report_page
from driftwarden.reports.builder import build_scan_report
from driftwarden.reports.document import ScanMetadata
from driftwarden.scan.evaluate.evaluation import StackEvaluator
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.snapshots.memory import LoadedMemory
from driftwarden.scan.snapshots.store import PendingSnapshot
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.storage.s3 import ReportBucket
from scan_stack import alerts, sinks, storage
from scan_stack.comparison import Comparison
from scripts.emulator.server import ACCOUNT, Emulator
from tests.benchmarks.figures import Record, measure
from tests.benchmarks.mixed_stack import DelayedClients, build
from tests.benchmarks.sizes import choose
from tests.support.notifications.publishing import create_listed_context, publish_comparison
from tests.support.scan.remembering import scan_with_memory

DELAY: Final = 0.04
ROUNDS: Final = choose(tiny=1, full=3)
PARTS: Final[tuple[tuple[str, Any, str], ...]] = (
    ("severity", StackEvaluator, "evaluate"),
    ("snapshot", LoadedMemory, "compare"),
    ("snapshot", PendingSnapshot, "save"),
    ("history", StoredFacts, "load"),
    ("history", StoredFacts, "update"),
    ("history", storage, "advance_history"),
    ("history", storage, "_add_history"),
    ("attribution", AuthorFinder, "find"),
    ("delivery", sinks, "export_findings"),
    ("delivery", alerts, "send_alerts"),
    ("page", report_page, "render"),
)


class Meter:
    """Request counts and durations per stage. Nested calls count toward the outer stage."""

    def __init__(self) -> None:
        self.clients = DelayedClients(DELAY)
        self.calls: Counter[str] = Counter()
        self.seconds: Counter[str] = Counter()
        self._inside = False

    @contextmanager
    def measure(self, part: str) -> Iterator[None]:
        if self._inside:
            yield
            return
        calls, start, self._inside = self.clients.requests.total(), time.perf_counter(), True
        try:
            yield
        finally:
            self._inside = False
            self.calls[part] += self.clients.requests.total() - calls
            self.seconds[part] += time.perf_counter() - start  # type: ignore[assignment]  # a Counter adds any number

    def wrap(self, part: str, work: Callable[..., Any]) -> Callable[..., Any]:
        def timed(*arguments: Any, **named: Any) -> Any:
            with self.measure(part):
                return work(*arguments, **named)

        return timed


def test_overhead_of_a_scan_without_alerts(
    record: Record, emulator: Emulator, monkeypatch: pytest.MonkeyPatch
) -> None:
    meters: list[Meter] = []
    for part, owner, name in PARTS:
        work = getattr(owner, name)
        monkeypatch.setattr(
            owner, name, lambda *a, part=part, work=work, **n: meters[-1].wrap(part, work)(*a, **n)
        )
    with emulator.as_environment():
        state = build(emulator.client)
        emulator.client("s3").create_bucket(Bucket="reports")
        topic = emulator.client("sns").create_topic(Name="alerts")["TopicArn"]
        inbox = f"arn:aws:sqs:us-east-1:{ACCOUNT}:inbox"
        emulator.client("sqs").create_queue(QueueName="inbox")
        emulator.client("sns").subscribe(TopicArn=topic, Protocol="sqs", Endpoint=inbox)
        for number in range(choose(tiny=1, full=3)):
            emulator.client("logs").put_retention_policy(
                logGroupName=f"bench-logs-{number}", retentionInDays=7
            )

        def run(later: timedelta = timedelta(hours=2)) -> Any:
            meters.append(Meter())
            clients, redactor = meters[-1].clients, Redactor()
            monkeypatch.setattr("driftwarden.aws.clients._default_clients", {None: clients})
            bucket = ReportBucket(clients, "reports")
            report, snapshots = scan_with_memory(state, bucket, None, ScanSettings(strict=False), redactor)
            now = datetime.now(UTC) + later
            document = build_scan_report(
                report,
                scan=ScanMetadata(scan_id=str(len(meters)), account=ACCOUNT, started=now),
                finished=now,
                redactor=redactor,
            )
            context = create_listed_context(document, topic, event_bus="default", chat_topic_arn=topic)
            finder = AuthorFinder(
                state=state,
                events=EventHistory(clients),
                history=snapshots.memory.history,
                redact=redactor.sanitize_text,
            )
            comparison = Comparison(document=document, owner=None, author_finder=finder)
            delivery = publish_comparison(context, comparison)
            snapshots.save()
            return delivery

        first = run(timedelta())
        assert (first.alerted, first.problems) == (True, ())
        run()
        meters.clear()
        runs = [measure(run) for _ in range(ROUNDS)]
    assert {(item.result.alerted, item.result.problems) for item in runs} == {(False, ())}
    whole = median(item.seconds for item in runs)
    parts = sorted({part for part, _, _ in PARTS})
    seconds = {part: median(meter.seconds[part] for meter in meters) for part in parts}
    record(
        "triage of 300 resources",
        seconds=whole,
        cpu_seconds=median(item.cpu_seconds for item in runs),
        requests=meters[-1].clients.requests.total(),
        calls=meters[-1].calls,
        milliseconds={part: round(1000 * spent) for part, spent in seconds.items()},
        overhead=round(sum(seconds.values()) / (whole - sum(seconds.values())), 3),
    )
