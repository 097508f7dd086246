"""Measure the memory and CPU time of discovery, the summary and the digest, for 10,000 stacks of 12 findings.

The real scanner scans one stack, and its results are copied for the others. Each step then runs in a new
process (see `fleet_step.py`). The page function is measured with 5,000 stacks, and its monthly files
with 200 stacks and 20,000 events.
"""

import copy
import csv
import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from itertools import product
from pathlib import Path
from typing import Any, Final

import pytest
import time_machine

from coordinate_fleet.handler import handler as coordinate
from driftwarden.core.finding_ids import compute_finding_id, compute_finding_key
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.findings.model.history import FindingHistory
from driftwarden.fleet.discovery.inventory import build_scan_request
from driftwarden.fleet.settings import SETTINGS_ENV_VAR
from driftwarden.notifications.digest.queue import ChangeBatch
from driftwarden.notifications.digest.state import DigestState
from driftwarden.status.collect import _ROW_FORMAT
from driftwarden.status.document import StackRow, build_fleet_report
from driftwarden.status.rows import build_row
from driftwarden.storage.keys import (
    DIGEST_PAGES,
    DIGEST_QUEUE,
    DIGEST_STATE_KEY,
    EVENT_CACHE_KEY,
    FLEETS,
    HISTORIES,
    MONTHS,
    REPORTS,
    SCAN_LOG,
    STATUS_PAGE_KEY,
    build_history_key,
    build_latest_key,
)
from scan_stack.handler import handler as scan_stack
from tests.benchmarks.figures import Record
from tests.benchmarks.fleet_step import CONTEXT, DiskBucket, get_etag
from tests.benchmarks.sizes import IS_FULL, choose
from tests.support.cli.runner import use_fake_credentials
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.tool_estate import REGION, MemoryAccount, build_queue
from tests.support.notifications.digests import build_change
from tests.support.paths import ROOT

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="reads the peak memory from /proc")

STACKS: Final = choose(tiny=4, full=10_000)
PAGE_STACKS: Final = choose(tiny=4, full=5_000)
MONTH_STACKS: Final = choose(tiny=4, full=200)
EVENTS_PER_STACK: Final = choose(tiny=32, full=100)
FINDINGS: Final = 12
CHANGES: Final = 10

_ACCOUNTS: Final = [str(111122220000 + number) for number in range(choose(tiny=1, full=50))]
"""Enough that no account reaches `MAX_BYTES_PER_ACCOUNT`."""
_REGIONS: Final = [REGION, "us-west-2", "eu-west-1", "eu-central-1"]
_ORIGINAL: Final = StackId(ACCOUNT, REGION, "orders-service-original", SourceKind.CLOUDFORMATION)
_SUFFIX: Final = "F00DCAFE"
"""Ends every logical and physical id. Each copy gets its own, so that stacks do not share these strings."""
_COMMAND: Final = [sys.executable, "-m", "tests.benchmarks.fleet_step"]
_ENVIRONMENT: Final = {
    "REPORTS_BUCKET": "reports",
    "ALERTS_TOPIC_ARN": f"arn:aws:sns:{REGION}:{ACCOUNT}:alerts",
    "OWN_READER_ARN": f"arn:aws:iam::{ACCOUNT}:role/driftwarden-own",
    "METRICS": "none",
    "PYTHONPATH": os.pathsep.join((str(ROOT / "functions"), str(ROOT))),
    SETTINGS_ENV_VAR: json.dumps({"all": {"scanIntervalMinutes": 75}}),
}


class LargeFleet:
    """A fleet whose reports bucket is a directory."""

    def __init__(self, directory: Path, stacks: int = STACKS) -> None:
        self._names = [f"orders-service-{n:04}" for n in range(stacks // len(_ACCOUNTS) // len(_REGIONS))]
        self._directory = directory
        self._bucket = DiskBucket(directory)
        self._started = datetime.now(UTC).isoformat()

    def copy_to(self, directory: Path) -> LargeFleet:
        """Return the same fleet with a copy of its bucket."""
        shutil.copytree(self._directory, directory, dirs_exist_ok=True)
        other = copy.copy(self)
        other._directory, other._bucket = directory, DiskBucket(directory)
        return other

    def build_event(self, step: str, run: str, **table: Any) -> dict[str, Any]:
        return {
            "step": step,
            "run": run,
            "started": self._started,
            "executionInput": {"scheduledTime": self._started},
            "fleet": {"name": "all", "source": "cloudformation", "regions": _REGIONS, **table},
        }

    def run_step(self, step: str, run: str) -> Any:
        """Run a step in a new process, and return its `response`, `megabytes`, `seconds` and `calls`."""
        roles = [f"arn:aws:iam::{account}:role/driftwarden-reader" for account in _ACCOUNTS]
        return self.invoke("coordinate_fleet", self.build_event(step, run, role_arns=roles))

    def invoke(self, function: str, event: dict[str, Any], cpu_seconds: int = 0) -> Any:
        """Run the handler of a package like `run_step`. With `cpu_seconds`, those last three minutes."""
        request = {"function": function, "event": event, "stacks": self._names, "cpuSeconds": cpu_seconds}
        (self._directory / "request.json").write_text(json.dumps(request))
        subprocess.run([*_COMMAND, str(self._directory)], check=True)
        return json.loads((self._directory / "result.json").read_bytes())

    def copy_results(self, objects: dict[str, bytes], *, with_events: bool = False) -> None:
        """Store the history and the latest report of the original stack for every stack of the fleet."""
        history = FindingHistory.parse(objects[build_history_key(_ORIGINAL)])
        assert len(history.open_findings) == FINDINGS
        keys = [build_latest_key(_ORIGINAL), build_history_key(_ORIGINAL)]
        if with_events:
            keys += [key for key in objects if key.startswith(SCAN_LOG)]
        for original in keys:
            for key, text in self._copy_texts(history, original, objects[original].decode()):
                self._bucket.get_path(key).write_text(text)

    def copy_month(self, objects: dict[str, bytes]) -> None:
        """Store the history, the events and all reports of the original stack for every stack."""
        history = FindingHistory.parse(objects[build_history_key(_ORIGINAL)])
        for original in (key for key in objects if key.startswith((HISTORIES, SCAN_LOG, REPORTS))):
            for key, text in self._copy_texts(history, original, objects[original].decode()):
                self._bucket.get_path(key).write_text(text)

    def store_summary(self, objects: dict[str, bytes]) -> None:
        """Store the fleet's report of the copied results. The summary step takes minutes to build it."""
        history = FindingHistory.parse(objects[build_history_key(_ORIGINAL)])
        original = build_row(history).model_dump_json(by_alias=True, exclude_defaults=True)
        rows = []
        for text, *keys in self._copy_texts(
            history, original, build_history_key(_ORIGINAL), build_latest_key(_ORIGINAL)
        ):
            etags = [get_etag(self._bucket.get_path(key)).strip('"') for key in keys]
            rows.append(
                StackRow.model_validate(json.loads(text) | {"etags": " ".join([_ROW_FORMAT, *etags])})
            )
        report = build_fleet_report(rows, now=datetime.now(UTC))
        self._bucket.get_path(f"{FLEETS}all/latest.json").write_bytes(report.to_json_bytes())

    def _copy_texts(self, history: FindingHistory, *texts: str) -> Iterator[list[str]]:
        """Yield the texts for each stack, with its identifiers instead of those of the original."""
        original = list(_list_identifiers(history, _ORIGINAL, _SUFFIX))
        templates = [re.split(f"({'|'.join(original)})", text) for text in texts]
        for number, place in enumerate(product(_ACCOUNTS, _REGIONS, self._names)):
            stack = StackId(*place, SourceKind.CLOUDFORMATION)
            own = dict(zip(original, _list_identifiers(history, stack, f"{number:08X}"), strict=True))
            yield ["".join(own.get(part, part) for part in parts) for parts in templates]

    def prepare_digest(self) -> None:
        """Queue `CHANGES` edits of every stack, in objects of 100, and make the weekly list due."""
        places = list(product(_ACCOUNTS, _REGIONS, self._names))
        for hour, start in product(range(CHANGES), range(0, STACKS, 100)):
            changes = [
                build_change(
                    hour,
                    account=account,
                    region=region,
                    stack=name,
                    source="cloudformation",
                    finding_id=f"{account}-{region}-{name}",
                    authors=[f"role Release in {account}"],
                )
                for account, region, name in places[start : start + 100]
            ]
            path = self._bucket.get_path(f"{DIGEST_QUEUE}{hour}-{start}.json")
            path.write_bytes(ChangeBatch(changes=changes).to_json_bytes())
        state = DigestState(next_weekly_on="2025-01-01")
        self._bucket.get_path(DIGEST_STATE_KEY).write_bytes(state.to_json_bytes())

    def touch_histories(self, step: int) -> None:
        """Give every n-th history a new ETag, as a scan does."""
        for key in self._bucket.list_keys(HISTORIES)[::step]:
            self._bucket.get_path(key).touch()

    def wait(self, days: int) -> None:
        """Move all stored times back, except those of the last scans. Every history gets a new ETag."""

        def shift(match: re.Match[str]) -> str:
            day = datetime.fromisoformat(match[2]) - timedelta(days=days)
            return match[0] if match[1] else f'"{day:%Y-%m-%d}T'

        pattern = re.compile(r'("(?:scannedAt|updatedAt|lastSeen)": ?)?"(\d{4}-\d\d-\d\d)T')
        for key in (*self._bucket.list_keys(HISTORIES), *self._bucket.list_keys(FLEETS)):
            path = self._bucket.get_path(key)
            path.write_text(pattern.sub(shift, path.read_text()))


def _list_identifiers(history: FindingHistory, stack: StackId, suffix: str) -> Iterator[str]:
    """Yield the strings that differ between the copies of a history."""
    yield from (stack.account, stack.region, stack.name, suffix)
    for finding in history.findings:
        logical_id = finding.logical_id.replace(_SUFFIX, suffix)
        yield compute_finding_key(stack, logical_id, finding.path)
        yield compute_finding_id(stack, logical_id, finding.path)


def _scan_original(fleet: LargeFleet) -> dict[str, bytes]:
    """Scan a stack whose queues all have a tag that its template lacks, and return the stored objects."""
    # The account would start its clock at a fixed time, but the processes of the steps have the real one.
    with pytest.MonkeyPatch.context() as monkeypatch, time_machine.travel(datetime.now(UTC)):
        monkeypatch.setattr("driftwarden.aws.clients._default_clients", {})
        account = MemoryAccount(monkeypatch)
        queues = {
            f"OrderQueue{n}{_SUFFIX}": build_queue(f"{_ORIGINAL.name}-OrderQueue{n}-{_SUFFIX}")
            for n in range(FINDINGS)
        }
        for name, entry in account.deploy(_ORIGINAL.name, **queues).template["Resources"].items():
            entry["Metadata"] = {"aws:cdk:path": f"{_ORIGINAL.name}/{name}/Resource"}
            account.get(_ORIGINAL.name, name)["tags"] = {"cost-center": "platform-1234"}
        coordinate(fleet.build_event("discover", "original"), CONTEXT)
        scan_stack(build_scan_request("all", _ORIGINAL), CONTEXT)
        return account.objects


def _scan_last_month(fleet: LargeFleet) -> dict[str, bytes]:
    """Edit and restore a stack's queues in turn, so that each scan logs one event. Return the objects."""
    end = datetime.now(UTC).replace(day=1, hour=0, minute=0)
    start = (end - timedelta(days=1)).replace(day=1)
    with pytest.MonkeyPatch.context() as monkeypatch, time_machine.travel(start) as clock:
        monkeypatch.setattr("driftwarden.aws.clients._default_clients", {})
        account = MemoryAccount(monkeypatch)
        queues = {
            f"OrderQueue{n}{_SUFFIX}": build_queue(f"{_ORIGINAL.name}-OrderQueue{n}-{_SUFFIX}")
            for n in range(FINDINGS)
        }
        account.deploy(_ORIGINAL.name, **queues)
        coordinate(fleet.build_event("discover", "original"), CONTEXT)
        for number in range(EVENTS_PER_STACK):
            clock.move_to(start + (end - start) * (number + 0.5) / EVENTS_PER_STACK)
            queue = account.get(_ORIGINAL.name, f"OrderQueue{number // 2 % FINDINGS}{_SUFFIX}")
            queue["tags"] = {} if number % 2 else {"cost-center": "platform-1234"}
            scan_stack(build_scan_request("all", _ORIGINAL), CONTEXT)
        return account.objects


def _get_figures(result: dict[str, Any]) -> dict[str, Any]:
    return {
        "megabytes": result["megabytes"],
        "cpu_seconds": result["seconds"],
        "requests": sum(result["calls"].values()),
        "calls": result["calls"],
    }


@pytest.fixture(scope="module", autouse=True)
def environment() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        use_fake_credentials(patch, REGION)
        for name, value in _ENVIRONMENT.items():
            patch.setenv(name, value)
        yield


@pytest.fixture(scope="module")
def scanned(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[LargeFleet, dict[str, Any]]]:
    """A fleet after the scans of its first run, and the result of that run's discovery."""
    directory = tmp_path_factory.mktemp("fleet")
    fleet = LargeFleet(directory)
    discovery = fleet.run_step("discover", "first")
    fleet.copy_results(_scan_original(fleet))
    yield fleet, discovery
    shutil.rmtree(directory)


def test_digest_of_a_large_fleet(
    record: Record,
    scanned: tuple[LargeFleet, dict[str, Any]],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("DIGEST_FLEETS", '["all"]')
    monkeypatch.setenv("DIGEST_SETTINGS", '{"stacks": [], "owners": []}')
    monkeypatch.setenv("CHAT_TOPIC_ARN", f"arn:aws:sns:{REGION}:{ACCOUNT}:chat")
    fleet = scanned[0].copy_to(tmp_path)
    fleet.prepare_digest()

    result = fleet.invoke("send_digest", {})

    record("digest of 10,000 stacks", **_get_figures(result))
    bucket = DiskBucket(tmp_path)
    pages = [bucket.get_path(key).read_bytes() for key in bucket.list_keys(DIGEST_PAGES)]
    assert [page.count(b'data-action="set"') for page in pages] == [STACKS * CHANGES] * 2
    assert (result["response"]["sent"], bucket.list_keys(DIGEST_QUEUE)) == (2, [])


def test_discovery_and_summary_of_a_large_fleet(
    record: Record, scanned: tuple[LargeFleet, dict[str, Any]], tmp_path: Path
) -> None:
    fleet = scanned[0].copy_to(tmp_path)
    record("discovery of 10,000 stacks, first run", **_get_figures(scanned[1]))

    def summarize(name: str, run: str, *, sends_alerts: bool) -> None:
        result = fleet.run_step("summarize", run)
        record(f"summary of 10,000 stacks, {name}", **_get_figures(result))
        totals = result["response"]["totals"]
        assert (totals["stacks"], totals["notScanned"], totals["byLevel"]["good"]) == (STACKS, 0, 0)
        assert ("Publish" in result["calls"]) == sends_alerts

    summarize("first run", "first", sends_alerts=True)
    if IS_FULL:  # A tiny run saves two processes, because the other steps run the same code.
        discovery = fleet.run_step("discover", "second")
        record("discovery of 10,000 stacks, later run", **_get_figures(discovery))
        assert discovery["response"]["found"] == STACKS
        fleet.touch_histories(24)  # An hourly run has this share of the daily scans.
        summarize("next run", "second", sends_alerts=False)
    fleet.wait(days=8)
    summarize("a week later", "third", sends_alerts=False)


def test_pages_of_a_large_fleet(record: Record, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PAGE_SETTINGS", '{"stacks": [], "fleets": ["all"]}')
    fleet, bucket = LargeFleet(tmp_path, PAGE_STACKS), DiskBucket(tmp_path)
    objects = _scan_original(fleet)
    fleet.copy_results(objects, with_events=True)

    def write_pages(name: str) -> str:
        bucket.get_path(EVENT_CACHE_KEY).unlink(missing_ok=True)
        record(f"pages of 5,000 stacks, {name}", **_get_figures(fleet.invoke("write_pages", {})))
        return bucket.get_path(STATUS_PAGE_KEY).read_text()

    assert "No run has finished" in write_pages("during the first run")
    fleet.store_summary(objects)
    for name, step in choose(tiny=[("all scanned", 1)], full=[("1% scanned", 100), ("all scanned", 1)]):
        fleet.touch_histories(step)
        page = write_pages(name)
        assert (f"{PAGE_STACKS:,} stacks" in page, "without a current scan" in page) == (True, False)


def test_files_of_a_busy_month(record: Record, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PAGE_SETTINGS", '{"stacks": [], "fleets": ["all"]}')
    fleet, bucket = LargeFleet(tmp_path, MONTH_STACKS), DiskBucket(tmp_path)
    fleet.copy_month(_scan_last_month(fleet))
    assert len(bucket.list_keys(SCAN_LOG)) == MONTH_STACKS * EVENTS_PER_STACK

    record("pages and monthly files of 20,000 events", **_get_figures(fleet.invoke("write_pages", {})))

    paths = list(map(bucket.get_path, bucket.list_keys(MONTHS)))
    (note, *edits), scans = (csv.DictReader(path.read_text("utf-8-sig").splitlines()) for path in paths)
    assert "INCOMPLETE" not in note["title"]
    assert [row["state"] for row in edits] == ["ended"] * (MONTH_STACKS * EVENTS_PER_STACK // 2)
    assert [row["daysWithoutSuccessfulScan"] for row in scans] == ["none"] * MONTH_STACKS
    if IS_FULL:  # The smallest function gets 52 CPU seconds, and must stop reading in time.
        for path, name in zip(paths, ("edits of 20,000 events", "scans of 200 stacks"), strict=True):
            path.unlink()
            record(f"monthly {name} at 512 MB", **_get_figures(fleet.invoke("write_pages", {}, 52)))
            assert path.exists()
