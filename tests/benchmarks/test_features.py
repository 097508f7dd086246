"""Measure the requests and the depth of the commands, pages and functions that mostly wait for AWS."""

import json
import tempfile
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from process_change_events.handler import handler as process_changes
from tests.benchmarks.features import deploy, empty_caches, hide_bucket_name, list_sizes, run_command
from tests.benchmarks.figures import RecordFeature
from tests.benchmarks.round_trips import Traffic, observe
from tests.support import clock
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.tool_estate import REGION, build_queue
from tests.support.notifications.digests import run_digest, run_page_function
from tests.support.scan.cloudtrail_records import build_record, build_role_session
from tests.support.ui.browser import Browser
from tests.support.ui.deployment import MemoryDeployment

_CONFIRMED = ("--reason", "tuned", "--yes")


class Feature(NamedTuple):
    """`run` returns an output, which must contain `expected`. `floor` is a depth at the usual size."""

    name: str
    floor: int
    run: Callable[[], object]
    expected: str


def command(*arguments: str, status: int = 0) -> Callable[[], str]:
    return lambda: run_command(*arguments, status=status).output


def first_page(path: str) -> Callable[[], str]:
    def open_page() -> str:
        with hide_bucket_name():
            return Browser().open(path).text

    return open_page


def function(deployment: MemoryDeployment, invoke: Callable[[], object]) -> Callable[[], object]:
    def invoke_cold() -> object:
        with pytest.MonkeyPatch.context() as patch, deployment.enter_handler():
            empty_caches(patch)
            return invoke()

    return invoke_cold


def write_pages(deployment: MemoryDeployment, stacks: list[str], name: str) -> Callable[[], object]:
    def write() -> str:
        run_page_function(stacks)
        return deployment.account.objects[f"pages/{name}"].decode()

    return function(deployment, write)


def list_finding_ids(*names: str) -> list[str]:
    stacks = json.loads(run_command("status", *names, "--json").out)["stacks"]
    return [finding["id"] for stack in stacks for finding in stack.get("findings", ())]


def use_listed_stacks(deployment: MemoryDeployment, size: int, folder: Path) -> Iterator[Feature]:
    """Every other stack has an edit."""
    names = ["Shop", *(f"App{number}" for number in range(1, size))]
    for name in names:
        deployment.watch(name)
        deployment.scan(name)
    for name in names[::2]:
        deployment.drift(name, "ops", VisibilityTimeout=60)
    ids = list_finding_ids()
    (finding,) = list_finding_ids("Shop")
    paths = [f"{ACCOUNT}/{REGION}/cfn.{name}" for name in names]

    html = command("status", "--format", "html", "-o", f"{folder}/")
    rules = folder / "ignore.toml"
    rules.write_text('[[ignore]]\nlogical_id = "Queue"\npath = "DelaySeconds"\nreason = "tuned"\n')

    yield Feature("`status`", 4, command("status"), finding)
    yield Feature("`status Shop`", 4, command("status", "Shop"), finding)
    yield Feature("`status --format html`", 5, html, "index.html")
    yield Feature("`history`", 4, command("history"), finding)
    yield Feature("`explain ID`", 7, command("explain", finding), "from 30 to 60")
    yield Feature("`explain Shop`", 4, command("explain", "Shop"), finding)
    yield Feature(
        "`explain` of a physical name", 9, command("explain", build_queue("Shop")[1]), "from 30 to 60"
    )
    # The in-memory deployment has no schedules or alarms.
    yield Feature("`doctor`", 4, command("doctor", status=1), f"Recent and complete for {size} stacks")
    yield Feature("`scan`", 5, command("scan", status=1), "from 30 to 60")
    yield Feature("The UI's first overview", 4, first_page("/"), f"{len(ids)} of {size} stacks")
    yield Feature("The UI's first history", 5, first_page("/history"), "from 30 to 60")
    yield Feature("The UI's first list of gaps", 4, first_page("/not-watched"), f"{size} watched stacks")
    yield Feature("The page function's first run", 7, write_pages(deployment, paths, "status.html"), finding)
    yield Feature("`rules store`", 4, command("rules", "store", str(rules)), "Stored")
    yield Feature("`rules show`", 3, command("rules", "show"), "tuned")
    yield Feature("`ignore ID`", 8, command("ignore", finding, *_CONFIRMED), "VisibilityTimeout")
    run_command("ignore", finding, "--withdraw", "--yes")
    yield Feature("`accept` in half of them", 8, command("accept", *ids, *_CONFIRMED), "Accepted")


def use_edits(deployment: MemoryDeployment, size: int, folder: Path) -> Iterator[Feature]:
    """Each edit has a report of its own, as with change events."""
    deployment.watch("Shop", **{f"Queue{number}": build_queue(f"q{number}") for number in range(size)})
    deployment.scan()
    for number in range(size):
        deployment.edit_queue(f"q{number}", "ops", VisibilityTimeout=60 + number)
        touched = [{"logicalId": f"Queue{number}", "at": datetime.now(UTC).isoformat()}]
        with deployment.enter_handler():
            deployment.account.scan("Shop", touched=touched, changesQueue="changes")
    ids = list_finding_ids()
    assert len(ids) == size
    withdrawal = (*ids, "--withdraw", "--yes")

    yield Feature("`explain ID`", 9, command("explain", ids[0]), "VisibilityTimeout changed")
    yield Feature("`history --format csv`", 5, command("history", "--format", "csv"), ids[0])
    yield Feature("The UI's first page of an edit", 6, first_page(f"/edits/{ids[0]}"), "changed from 30")
    yield Feature("`ignore` of all", 10, command("ignore", *ids, *_CONFIRMED), "+logical_id = 'Queue1'")
    yield Feature("`ignore --withdraw`", 8, command("ignore", *withdrawal), "-logical_id = 'Queue1'")
    yield Feature("`accept Shop`", 8, command("accept", "Shop", *_CONFIRMED), "Accepted")
    yield Feature("`accept --withdraw`", 8, command("accept", *withdrawal), "Withdrawn")


def use_log(deployment: MemoryDeployment, size: int, folder: Path) -> Iterator[Feature]:
    """Each day has five edits that were undone."""
    deployment.watch("Shop", **{f"Queue{number}": build_queue(f"q{number}") for number in range(5)})
    deployment.scan()
    for number in range(5):
        for value in (60, 30):
            deployment.edit_queue(f"q{number}", "ops", VisibilityTimeout=value)
            deployment.scan()
    objects, today = deployment.account.objects, datetime.now(UTC).date()
    originals = {key: body for key, body in objects.items() if key.startswith(("events/", "reports/"))}
    for age in range(1, size):
        for key, body in originals.items():
            copy = f"{key}\n{body.decode()}"
            for form in ("%Y-%m-%d", "%Y/%m/%d", "%Y%m%d"):
                copy = copy.replace(today.strftime(form), (today - timedelta(days=age)).strftime(form))
            name, _, text = copy.partition("\n")
            objects[name] = text.encode()

    search = command("history", "--search", "ops", "--since", today.isoformat())
    search_all = command("history", "--search", "ops")
    paths = [f"{ACCOUNT}/{REGION}/cfn.Shop"]

    yield Feature("`history --search` of today", 5, search, "Found 5 edits")
    yield Feature("`history --search` of all days", 23, search_all, f"Found {5 * size:,} edits")
    write_pages(deployment, paths, "history.html")()
    yield Feature(
        "The UI's first search of today", 6, first_page(f"/history?text=ops&since={today}"), "5 edits"
    )
    clock.advance(timedelta(days=1))
    yield Feature(
        "The pages and the monthly files",
        27,
        write_pages(deployment, paths, "months/2026-12-edits.csv"),
        "Queue4",
    )


def use_fleet(deployment: MemoryDeployment, size: int, folder: Path) -> Iterator[Feature]:
    """Every other stack has an edit."""
    names = [f"App{number}" for number in range(size)]
    for name in names:
        deployment.account.deploy(name, Queue=build_queue(name))
    deployment.run_fleet()
    records = []
    for name in names[::2]:
        deployment.edit_queue(name, "ops", VisibilityTimeout=60)
        request = {"queueUrl": build_queue(name)[1], "attributes": {"VisibilityTimeout": "60"}}
        record = build_record("sqs", "SetQueueAttributes", request) | {
            "userIdentity": build_role_session("ops", ACCOUNT, "job"),
            "recipientAccountId": ACCOUNT,
            "eventTime": datetime.now(UTC).isoformat(),
        }
        records.append({"body": json.dumps({"account": ACCOUNT, "detail": record})})
    account = deployment.account
    changes = function(deployment, lambda: process_changes({"Records": records}, account._create_context()))
    yield Feature("A batch of change events", 4, changes, f"'scans': {len(records)}")

    event = {
        "run": "second",
        "started": datetime.now(UTC).isoformat(),
        "fleet": deployment.fleet.table,
        "undeclared": "drift",
        "watchedAccounts": [ACCOUNT],
        **deployment.fleet.fields,
    }

    def coordinate(step: str) -> Callable[[], object]:
        return function(
            deployment, lambda: account.handlers.coordinate(event | {"step": step}, account._create_context())
        )

    yield Feature("Discovery", 5, coordinate("discover"), "regions")
    with deployment.enter_handler():
        for name in names[::2]:
            deployment.fleet.scan(name)
    yield Feature("The summary and its alerts", 8, coordinate("summarize"), f"'medium': {len(records)}")
    yield Feature("`status`", 4, command("status"), "App0")
    yield Feature("`doctor`", 4, command("doctor", status=1), "The fleet has")
    yield Feature(
        "The digest and the pages", 12, function(deployment, lambda: run_digest(account)), "[digest]"
    )


def use_new_account(deployment: MemoryDeployment, size: int, folder: Path) -> Iterator[Feature]:
    names = [f"App{number}" for number in range(size)]
    for name in names:
        deployment.account.deploy(name, Queue=build_queue(name))
    yield Feature(
        "`init` with their names", 4, command("init", *names, "-o", f"{folder}/a.toml"), f"{size} stacks"
    )
    yield Feature("`init`", 4, command("init", "-o", f"{folder}/b.toml"), "Wrote")


def use_resources(deployment: MemoryDeployment, size: int, folder: Path) -> Iterator[Feature]:
    deployment.watch("Shop", **{f"Queue{number}": build_queue(f"q{number}") for number in range(size)})
    permissions = command("permissions", "Shop", "--revert", "--source", "cloudformation")
    yield Feature("`permissions --revert`", 4, permissions, "sqs:SetQueueAttributes")


SCENARIOS: list[tuple[int, str, Any]] = [
    (10, "listed stacks", use_listed_stacks),
    (5, "edits of a stack", use_edits),
    (20, "days of log", use_log),
    (10, "stacks of a fleet", use_fleet),
    (10, "unwatched stacks", use_new_account),
    (20, "resources", use_resources),
]


def measure(scenario: Any, size: int) -> Iterator[tuple[Feature, Traffic[object]]]:
    with deploy() as deployment, tempfile.TemporaryDirectory() as folder:
        for feature in scenario(deployment, size, Path(folder)):
            traffic = observe(feature.run)
            assert feature.expected in str(traffic.result), (feature.name, traffic.result)
            yield feature, traffic


@pytest.mark.parametrize(("size", "unit", "scenario"), SCENARIOS, ids=[unit for _, unit, _ in SCENARIOS])
def test_features(record_feature: RecordFeature, size: int, unit: str, scenario: Any) -> None:
    usual, large = (list(measure(scenario, count)) for count in list_sizes(size))
    for (feature, first), (_, second) in zip(usual, large, strict=True):
        name = f"{feature.name}, {size} {unit}"
        record_feature(name, first.figures, second.figures, floor=f"depth {feature.floor}")
