"""Measure the cost of 10,000 stacks that use event history, the delay of an alert, and a burst of events.

The estate has 50 accounts with 4 regions of 50 stacks. A sample of it runs for simulated days (`estate.py`).
"""

import io
import json
from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from itertools import product
from typing import Any, Final

import pytest
from botocore.client import BaseClient

from driftwarden.cloudtrail.change_events.queue import POSTPONE_MINUTES
from driftwarden.cloudtrail.change_events.resource_index import build_resource_index
from driftwarden.core.model import ResourceState, StackState
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.findings.schedule import SLOTS_PER_REGION
from driftwarden.read.quotas import BACKGROUND_SHARE
from driftwarden.storage.keys import build_resource_index_key
from driftwarden_cdk.scanner.alert_queue import ALERT_WINDOW_SECONDS
from driftwarden_cdk.scanner.change_events import BATCH_SIZE, BATCH_WINDOW_SECONDS
from process_change_events.handler import handler as route
from scripts.emulator.server import Emulator
from tests.benchmarks.account_model import AccountModel
from tests.benchmarks.estate import ESTATE_REGIONS, ESTATE_STACKS, Region, Usage, build_write_event, invoke
from tests.benchmarks.figures import Record, measure
from tests.benchmarks.sizes import IS_FULL, choose
from tests.support import clock

ACCOUNTS: Final = [f"{100_000_000_000 + number}" for number in range(choose(tiny=2, full=50))]
REGIONS: Final = ("us-east-1", "us-west-2", "eu-west-1", "eu-central-1")
STACKS: Final = choose(tiny=2, full=50)
EVENTS: Final = len(ACCOUNTS) * len(REGIONS) * STACKS
DEPLOYMENTS: Final = 1_000
DAYS: Final = 30.4
HOURS: Final = choose(tiny=range(8, 9), full=range(24))
"""The hours of each day that are simulated."""
DEPLOY_HOUR: Final = choose(tiny=8, full=3)

# Assumptions. The emulator's durations say nothing about AWS.
SECONDS: Final = {"full scan": 12, "marked scan": 7, "event scan": 7, "batch": 0.3}
"""Lambda time per invocation. A scan's one CPU second takes 3.5 s at 512 MB."""
COORDINATOR_SECONDS: Final = 60
"""The same for discovery and the summary, without event history."""
USD_PER_MEGABYTE_SECOND: Final = 1.33334e-5 / 1024
"""Lambda's price on arm64."""
SCANNER_MEGABYTES: Final = 512
COORDINATOR_MEGABYTES: Final = 1_769
SECONDS_PER_PAGE: Final = 4
"""The slowest LookupEvents request that a user reported."""
HISTORY_READERS: Final = 2
"""Invocations that read event history. Each reads the regions of 25 accounts concurrently."""
WRITE_HOURS: Final = (0, 4, 24)
"""Hours of the day in which each account and region has writes."""
WORKING_HOURS: Final = range(8, 18)
"""Hours of a working day in which deploys write to all services of the stacks."""
ALL_SERVICES: Final = ("dynamodb", "iam", "lambda", "logs", "monitoring", "s3", "sns", "sqs", "ssm")
TRANSITIONS: Final = 3
"""Billed Step Functions transitions per scan, region and coordinator invocation."""
DELIVERY_SECONDS: Final = 30
"""From an API call until its event is in the queue."""
FIXED_USD: Final = 3 + 3 + 12 * 0.3 + 8 * 0.1 + 0.55
"""The KMS key, the dashboard, the fleet's metrics, the alarms and the polling of two idle queues."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Day:
    """The estate's usage in a day, by its hours with writes and with deploys, and in a run of full scans."""

    by_hours: dict[int, Usage]
    working_day: Usage
    hourly_run: Usage
    edit_alerts: list[dict[str, Any]]


def run_day(region: Region, timeout: int, hours: Collection[int], services: Sequence[str]) -> Usage:
    """Return a day's usage, with a deploy of a queue's `timeout` and writes in some hours."""
    scans: list[str] = []
    for hour in HOURS:
        if hour == DEPLOY_HOUR:
            region.deploy(region.names[hour % len(region.names)], timeout)
        region.pass_hour(services if hour in hours else ())
        scans += region.run_fleet()
    assert set(scans) == set(region.names), "every stack is scanned fully within a day"
    return region.take_usage()


@pytest.fixture(scope="module")
def day(emulator: Emulator) -> Day:
    """Days after the first run. On each, 10% of the stacks are deployed."""
    with emulator.as_environment(), pytest.MonkeyPatch.context() as patch:
        region = Region(emulator, patch)
        region.run_fleet()
        region.take_usage()
        by_hours = {
            hours: run_day(
                region, 60 + hours, [h for h in range(24) if h * hours % 24 < hours], ("iam", "lambda")
            )
            for hours in WRITE_HOURS
        }
        working_day = run_day(region, 59, WORKING_HOURS, ALL_SERVICES)
        region.pass_hour()
        region.run_fleet(is_scheduled=False)
        hourly_run = region.take_usage()
        del hourly_run.watched["cloudtrail", "LookupEvents"]
        region.edit(queue := f"{region.names[-1]}-A")
        region.send_events(queue, weight=1)
        alerts = region.deliver_requested_alerts()
    clock.reset()
    return Day(by_hours=by_hours, working_day=working_day, hourly_run=hourly_run, edit_alerts=alerts)


def compute_bill(usage: Usage, hours: int) -> dict[str, float]:
    """Return the estate's monthly USD at us-east-1 list prices, for a day's usage and hours with writes."""
    counts = usage.invocations
    scans = counts["full scan"] + counts["marked scan"]
    invocations = scans + counts["coordinator"]
    # How often per day a run has scans in a region, at most. Each time, it starts a child execution.
    maps = min(ESTATE_REGIONS * (SLOTS_PER_REGION + hours) + DEPLOYMENTS, ESTATE_REGIONS * 24)
    pages = usage.watched["cloudtrail", "LookupEvents"] / ESTATE_REGIONS
    by_service = Counter[str]()
    for (service, _), count in usage.hub.items():
        by_service[service] += count
    # Step Functions reads each region's list of scans, which discovery writes, and writes two results.
    writes = usage.hub["s3", "PutObject"] + usage.hub["s3", "ListObjectsV2"] + 3 * maps
    s3_requests = by_service["s3"] + 4 * maps
    # GB-months. Reports (25 KB) and access logs (0.7 KB) are kept for 400 days. The objects that a scan
    # (40 KB) or a run (80 MB) replaces are kept for 30.
    storage = (scans * 25e-6 + s3_requests * 0.7e-6) * 400 / DAYS + scans * 40e-6 + 24 * 0.08
    scanner_seconds = sum(counts[name] * time for name, time in SECONDS.items())
    megabyte_seconds = (
        scanner_seconds * SCANNER_MEGABYTES
        + counts["coordinator"] * COORDINATOR_SECONDS * COORDINATOR_MEGABYTES
    )
    history_seconds = HISTORY_READERS * pages * SECONDS_PER_PAGE
    daily = {
        "Lambda": megabyte_seconds * USD_PER_MEGABYTE_SECOND + invocations * 2e-7,
        "Lambda, reading history": history_seconds * COORDINATOR_MEGABYTES * USD_PER_MEGABYTE_SECOND,
        "Step Functions": (invocations + maps) * TRANSITIONS * 2.5e-5,
        "S3 requests": writes * 5e-6 + (s3_requests - writes) * 4e-7,
        "S3 storage": storage * 0.023,
        # Besides the scans' own requests, S3 needs a bucket key for each new session.
        "KMS requests": (by_service["kms"] + 2 * invocations) * 3e-6,
        "SNS": by_service["sns"] * 2e-5,
        "Logs and X-Ray": (scans * 5e-6 + (invocations - scans) * 2e-6) * 0.5 + invocations * 5e-6,
    }
    return {name: round(usd * DAYS, 2) for name, usd in daily.items()} | {"Fixed": round(FIXED_USD, 2)}


@pytest.mark.parametrize("hours", WRITE_HOURS)
def test_bill_and_requests(record: Record, day: Day, hours: int) -> None:
    usage, hourly = day.by_hours[hours], day.hourly_run
    bill = compute_bill(usage, hours)
    share, watched_share = (
        usage.requests / (24 * hourly.requests),
        usage.watched.total() / (24 * hourly.watched.total()),
    )
    monthly_reads = usage.watched.total() * DAYS
    record(
        f"10,000 stacks with writes in {hours} hours",
        usd=round(sum(bill.values())),
        bill=bill,
        guardduty_usd=round(monthly_reads * 4e-6),
        second_trail_usd=round(monthly_reads * 2e-5),
        requests=usage.requests,
        hourly_daily_requests=24 * hourly.requests,
        share=round(share, 3),
        watched_share=round(watched_share, 3),
        reads_per_scan=round(hourly.watched.total() / ESTATE_STACKS),
        invocations=usage.invocations,
    )
    scans = usage.invocations["marked scan"] + usage.invocations["full scan"]
    assert scans >= min(hours, len(HOURS)) * ESTATE_STACKS
    if IS_FULL and hours <= 4:
        assert sum(bill.values()) <= 400
        assert share <= 0.2


def test_bill_with_deploys_in_each_working_hour(record: Record, day: Day) -> None:
    """Five working days a week. A scan of all services takes as long as a full one."""
    counts = day.working_day.invocations.copy()
    counts["full scan"] += counts.pop("marked scan", 0)
    working = compute_bill(replace(day.working_day, invocations=counts), len(WORKING_HOURS))
    weekend = compute_bill(day.by_hours[0], 0)
    bill = {name: round((5 * usd + 2 * weekend[name]) / 7, 2) for name, usd in working.items()}
    reads = (5 * day.working_day.watched.total() + 2 * day.by_hours[0].watched.total()) / 7 * DAYS
    requests = (5 * day.working_day.requests + 2 * day.by_hours[0].requests) / 7
    record(
        "10,000 stacks with deploys in ten hours of each working day",
        usd=round(sum(bill.values())),
        bill=bill,
        guardduty_usd=round(reads * 4e-6),
        second_trail_usd=round(reads * 2e-5),
        requests=round(requests),
        share=round(requests / (24 * day.hourly_run.requests), 3),
    )
    assert counts["full scan"] >= len({*WORKING_HOURS} & {*HOURS}) * ESTATE_STACKS


def test_alert_follows_its_event_within_five_minutes(record: Record, day: Day) -> None:
    """The event's scan queues the alert. If another scan holds the stack, it is postponed once."""
    attempt = BATCH_WINDOW_SECONDS + SECONDS["batch"] + SECONDS["event scan"]
    usual = DELIVERY_SECONDS + attempt + ALERT_WINDOW_SECONDS
    postponed = usual + 60 * POSTPONE_MINUTES[0] + attempt
    record("Delay of an alert", seconds=round(usual), postponed_seconds=round(postponed))
    assert [(alert["kind"], alert["change"]) for alert in day.edit_alerts] == [("drift", "new")]
    assert postponed <= 300


class MemoryHub:
    """The resource indexes of the whole estate, and the messages sent to the scan queue."""

    def __init__(self) -> None:
        self.objects: dict[str, bytes] = {}
        self.groups: dict[str, list[dict[str, Any]]] = {}
        scans = []
        for account, region, number in product(ACCOUNTS, REGIONS, range(STACKS)):
            records = {
                name: ResourceState(
                    logical_id=name, resource_type="AWS::SQS::Queue", physical_id=name, properties={}
                )
                for name in (f"{number}-{queue}" for queue in range(4))
            }
            ref = StackRef(f"app{number}", region, SourceKind.CDKD)
            state = StackState(ref=ref, version=8, records=records, origin=StateOrigin(etag="e"))
            index = build_resource_index(state, account=account, scanner="arn:")
            self.objects[build_resource_index_key(index.stack_id)] = index.to_json_bytes()
            role = f"arn:aws:iam::{account}:role/reader"
            scans.append(
                {
                    "account": account,
                    "region": region,
                    "stack": ref.name,
                    "roleArn": role,
                    "statePrefix": "cdkd",
                    "source": "cdkd",
                }
            )
        inventory = {"schemaVersion": 1, "fleet": "all", "members": scans}
        self.objects["fleets/all/inventory.json"] = json.dumps(inventory).encode()

    def call(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        if operation == "ListObjectsV2":
            return {
                "Contents": [{"Key": k, "ETag": "e"} for k in self.objects if k.startswith(request["Prefix"])]
            }
        if operation == "GetObject":
            return {"Body": io.BytesIO(self.objects[request["Key"]]), "ETag": "e"}
        if operation == "SendMessage":
            self.groups.setdefault(request["MessageGroupId"], []).append(json.loads(request["MessageBody"]))
        return {"QueueUrl": "scans.fifo"}


BURSTS: Final[dict[str, list[tuple[str, str, str]]]] = {
    "all stacks": [
        (account, region, f"{n}-0") for n, account, region in product(range(STACKS), ACCOUNTS, REGIONS)
    ],
    "one region": [(ACCOUNTS[0], REGIONS[0], f"{n % STACKS}-{n // STACKS % 4}") for n in range(EVENTS)],
}


@pytest.mark.parametrize("burst", BURSTS)
def test_burst_loses_no_edit_and_leaves_half_of_each_quota(
    record: Record, day: Day, burst: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Assumes that a partial scan reads as much as a full one, and that regions share all quotas."""
    hub, edits = MemoryHub(), BURSTS[burst]
    monkeypatch.setattr(
        BaseClient, "_make_api_call", lambda _, operation, request: hub.call(operation, request)
    )
    monkeypatch.setattr("process_change_events.routing._cache", {})
    monkeypatch.setattr("driftwarden.aws.clients._default_clients", {})
    variables = {
        "REPORTS_BUCKET": "reports",
        "REPORTS_BUCKET_OWNER": ACCOUNTS[0],
        "WATCHED_FLEETS": '["all"]',
    }
    keys = {"AWS_DEFAULT_REGION": REGIONS[0], "AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test"}
    for name, value in (variables | keys).items():
        monkeypatch.setenv(name, value)
    records = [build_write_event(*edit, datetime.now(UTC)) for edit in edits]
    batches = [
        {"Records": records[start : start + BATCH_SIZE]} for start in range(0, len(records), BATCH_SIZE)
    ]
    routed = measure(lambda: [invoke(route, batch) for batch in batches])
    scanned = {
        (scan["account"], scan["region"], write["logicalId"])
        for scans in hub.groups.values()
        for scan in scans
        for write in scan["touched"]
    }
    assert scanned == set(edits)
    assert all(group == scan["account"] for group, scans in hub.groups.items() for scan in scans)
    requests = {
        key: count // ESTATE_STACKS for key, count in day.hourly_run.watched.items() if count >= ESTATE_STACKS
    }
    longest = max(map(len, hub.groups.values()))
    queued = AccountModel(requests, share=BACKGROUND_SHARE, seed=0).run_fleet(longest, 1)
    control = AccountModel(requests, share=BACKGROUND_SHARE, seed=0).run_fleet(longest, STACKS)
    record(
        f"10,000 events for {burst}",
        cpu_seconds=routed.cpu_seconds,
        scans_per_account=longest,
        simulated_minutes=queued.simulated_minutes,
        share=queued.share,
        share_without_groups=control.share,
    )
    assert (queued.incomplete, queued.throttled) == (0, 0)
    assert queued.share <= 0.5
    if IS_FULL:
        assert control.share > 0.5
