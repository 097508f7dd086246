"""`driftwarden drift --accept` and `--revert`: plans, prompts, output and exit codes."""

import io
import json
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import timedelta
from typing import Any

import boto3
import botocore.client
import pytest

from driftwarden.cli.output.console import ConsoleOutput
from tests.support.cli.stacks import (
    ACCOUNT,
    BUCKET,
    REGION,
    SECRET,
    CliRunner,
    build_queue_state,
    create_queue,
    put_state,
)
from tests.support.reverts.delays import skip_revert_delays

pytestmark = pytest.mark.slow

INCOMPLETE = "Comparison INCOMPLETE — nothing to {}, and that is NOT a clean bill of health"
KEY = f"cdkd/Shop/{REGION}/state.json"
LOCK = f"cdkd/Shop/{REGION}/lock.json"


def read_object(key: str = KEY) -> Any:
    return json.loads(boto3.client("s3").get_object(Bucket=BUCKET, Key=key)["Body"].read())


def is_locked() -> bool:
    actual = boto3.client("s3").list_objects_v2(Bucket=BUCKET, Prefix=LOCK)
    return bool(actual["KeyCount"])


def get_visibility_timeout(url: str) -> str:
    response = boto3.client("sqs").get_queue_attributes(QueueUrl=url, AttributeNames=["VisibilityTimeout"])
    return str(response["Attributes"]["VisibilityTimeout"])


def create_drifted_stack(name: str = "orders", **more: Any) -> str:
    url = create_queue(name, VisibilityTimeout="77")
    put_state("Shop", {"Queue": build_queue_state(url, VisibilityTimeout=60), **more})
    return url


@pytest.fixture
def set_stdin(monkeypatch: pytest.MonkeyPatch) -> Callable[[str], None]:
    return lambda text: monkeypatch.setattr("sys.stdin", io.StringIO(text))


def test_revert_restores_recorded_value(run: CliRunner) -> None:
    url = create_drifted_stack()
    result = run("drift", "Shop", "--revert", "--yes")
    (note,) = result.err.splitlines()
    assert (result.status, note.startswith("No Driftwarden deployment was found")) == (0, True)
    assert get_visibility_timeout(url) == "60"
    assert "+/- VisibilityTimeout: 77 -> 60" in result.out
    assert "✓ Shop/Queue (AWS::SQS::Queue): reverted" in result.out
    assert "Revert summary: 1 reverted" in result.out
    assert not is_locked()
    assert run("drift", "Shop").status == 0


def test_revert_lists_unselected_drift_with_severity(run: CliRunner) -> None:
    url = create_queue("orders", VisibilityTimeout="77", DelaySeconds="9")
    put_state("Shop", {"Queue": build_queue_state(url, VisibilityTimeout=60, DelaySeconds=1)})
    result = run("drift", "Shop", "--revert", "--yes", "--only", "Queue:VisibilityTimeout")
    assert "Still drifted (1):\n  MEDIUM  DelaySeconds" in result.out


def test_accept_records_live_value(run: CliRunner) -> None:
    url = create_drifted_stack()
    result = run("drift", "Shop", "--accept", "-y")
    (note,) = result.err.splitlines()
    assert (result.status, note.startswith("No Driftwarden deployment was found")) == (0, True)
    assert get_visibility_timeout(url) == "77"
    assert read_object()["resources"]["Queue"]["properties"] == {"VisibilityTimeout": 77}
    assert "✓ State updated" in result.out
    assert not is_locked()
    assert run("drift", "Shop").status == 0


@pytest.mark.parametrize(("version", "options"), [(12, []), (11, ["--expires", "2099-01-01"])])
def test_accept_that_leaves_the_state_says_so(
    run: CliRunner, set_stdin: Callable[[str], None], version: int, options: list[str]
) -> None:
    create_drifted_stack()
    state = read_object() | {"version": version}
    boto3.client("s3").put_object(Bucket=BUCKET, Key=KEY, Body=json.dumps(state))
    set_stdin("y\n")
    result = run("drift", "Shop", "--accept", *options)
    assert (result.status, read_object()) == (0, state)
    assert "without changing its state?" in result.out
    assert "1 value accepted. cdkd's state was not changed" in result.out


@pytest.mark.parametrize("direction", ["accept", "revert"])
def test_a_dry_run_prints_the_plan_and_changes_nothing(run: CliRunner, direction: str) -> None:
    url = create_drifted_stack()
    before = read_object()
    result = run("drift", "Shop", f"--{direction}", "--dry-run")
    assert result.status == 0
    assert "VisibilityTimeout" in result.out
    assert "Dry run" in result.out
    assert (get_visibility_timeout(url), read_object(), is_locked()) == ("77", before, False)


@pytest.mark.parametrize("direction", ["accept", "revert"])
@pytest.mark.parametrize(
    ("typed", "changes"), [("y\n", True), ("yes\n", True), ("n\n", False), ("\n", False)]
)
def test_prompt_requires_explicit_yes(
    run: CliRunner, set_stdin: Callable[[str], None], direction: str, typed: str, changes: bool
) -> None:
    url = create_drifted_stack()
    before = read_object()
    set_stdin(typed)
    result = run("drift", "Shop", f"--{direction}")
    assert result.status == 0
    assert ((get_visibility_timeout(url) == "60") or (read_object() != before)) is changes
    assert ("Cancelled" in result.out) is not changes


def test_closed_stdin_changes_nothing(run: CliRunner, set_stdin: Callable[[str], None]) -> None:
    url = create_drifted_stack()
    set_stdin("")
    result = run("drift", "Shop", "--revert")
    assert result.status == 1
    assert "--yes" in result.err
    assert get_visibility_timeout(url) == "77"


@pytest.mark.parametrize("direction", ["accept", "revert"])
def test_json_mode_prints_text_to_stderr(
    run: CliRunner, set_stdin: Callable[[str], None], direction: str
) -> None:
    create_drifted_stack()
    set_stdin("y\n")
    result = run("drift", "Shop", f"--{direction}", "--json")
    (report,) = result.reports
    assert [item["logicalId"] for item in report["drifted"]] == ["Queue"]
    for text in (
        f"--{direction} plan",
        "[y/N]",
        "State updated" if direction == "accept" else "Revert summary",
    ):
        assert text in result.err
        assert text not in result.out


@pytest.mark.parametrize("direction", ["accept", "revert"])
def test_a_clean_stack_has_nothing_to_resolve(run: CliRunner, direction: str) -> None:
    put_state(
        "Shop",
        {"Queue": build_queue_state(create_queue("orders", VisibilityTimeout="60"), VisibilityTimeout=60)},
    )
    result = run("drift", "Shop", f"--{direction}", "--yes")
    assert result.status == 0
    assert f"No drift detected — nothing to {direction}." in result.out


@pytest.mark.parametrize("direction", ["accept", "revert"])
def test_incomplete_comparison_is_not_reported_clean(
    run: CliRunner, direction: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    custom = {"physicalId": "x", "resourceType": "Custom::Thing", "properties": {}}
    refused = {**build_queue_state(create_queue("orders")), "observedBaselineRefused": True}
    put_state("Shop", {"C": custom, "Q": refused}, version=10)
    result = run("drift", "Shop", f"--{direction}", "--yes")
    assert result.status == 0
    assert INCOMPLETE.format(direction) in result.out
    assert "2 of 2 resources" in result.out
    assert "1 uncertain" in result.out
    assert "! Q (AWS::SQS::Queue) [baselineRefused]" in result.out
    assert "1 never drift-checked by design" in result.out
    assert "? C (Custom::Thing)" in result.out
    assert "No drift detected" not in result.out


def test_a_deleted_resource_keeps_its_record(run: CliRunner) -> None:
    url = create_drifted_stack()
    deleted_url = create_queue("gone")
    put_state(
        "Shop",
        {"Queue": build_queue_state(url, VisibilityTimeout=60), "Gone": build_queue_state(deleted_url)},
    )
    boto3.client("sqs").delete_queue(QueueUrl=deleted_url)
    result = run("drift", "Shop", "--accept", "--yes")
    assert result.status == 0
    assert "deleted in AWS, and remains in the stack's state" in result.out
    assert read_object()["resources"]["Gone"] == build_queue_state(deleted_url)
    assert read_object()["resources"]["Queue"]["properties"] == {"VisibilityTimeout": 77}


def test_revert_continues_past_deleted_resource(run: CliRunner) -> None:
    url, deleted_url = create_queue("orders", VisibilityTimeout="77"), create_queue("gone")
    put_state(
        "Shop",
        {"Queue": build_queue_state(url, VisibilityTimeout=60), "Gone": build_queue_state(deleted_url)},
    )
    boto3.client("sqs").delete_queue(QueueUrl=deleted_url)
    result = run("drift", "Shop", "--revert", "--yes")
    assert result.status == 2
    assert get_visibility_timeout(url) == "60"
    assert "Revert summary: 1 reverted, 1 deleted" in result.out


def test_immutable_property_gets_replacement_advice(run: CliRunner) -> None:
    url = create_queue("orders", VisibilityTimeout="77")
    put_state(
        "Shop",
        {
            "Queue": build_queue_state(url, VisibilityTimeout=60),
            "Other": {**build_queue_state(create_queue("b")), "observedProperties": {"QueueName": "another"}},
        },
    )
    result = run("drift", "Shop", "--revert", "--yes")
    assert result.status == 2
    assert "⊘ Shop/Other (AWS::SQS::Queue): could not revert — QueueName can only be set" in result.out
    assert "cdkd deploy --replace" in result.out
    assert "Revert summary: 1 reverted, 1 update-not-supported" in result.out
    assert get_visibility_timeout(url) == "60"


@pytest.mark.parametrize("direction", ["accept", "revert"])
def test_malformed_entry_blocks_remediation(run: CliRunner, direction: str) -> None:
    url = create_queue("orders", VisibilityTimeout="77")
    put_state("Shop", {"Queue": build_queue_state(url, VisibilityTimeout=60), "Row": "text"})
    before = read_object()
    result = run("drift", "Shop", f"--{direction}", "--yes")
    assert result.status == 1
    assert "entries that cannot be read (Row)" in result.err
    assert (get_visibility_timeout(url), read_object(), is_locked()) == ("77", before, False)


@pytest.mark.parametrize("direction", ["accept", "revert"])
def test_lock_error_names_holder(run: CliRunner, direction: str) -> None:
    url = create_drifted_stack()
    body = {"owner": "ada@build:7", "timestamp": 1, "expiresAt": 99999999999999, "operation": "deploy"}
    boto3.client("s3").put_object(Bucket=BUCKET, Key=LOCK, Body=json.dumps(body).encode())
    before = read_object()
    result = run("drift", "Shop", f"--{direction}", "--yes")
    assert result.status == 1
    assert "ada@build:7" in result.err
    assert (get_visibility_timeout(url), read_object(), read_object(LOCK)) == ("77", before, body)


def test_one_locked_stack_does_not_stop_the_others(run: CliRunner) -> None:
    first, second = (create_queue(name, VisibilityTimeout="77") for name in ("a", "b"))
    put_state("Shop", {"Queue": build_queue_state(first, VisibilityTimeout=60)})
    put_state("Zoo", {"Queue": build_queue_state(second, VisibilityTimeout=60)})
    body = {"owner": "ada", "timestamp": 1, "expiresAt": 99999999999999, "operation": "deploy"}
    boto3.client("s3").put_object(Bucket=BUCKET, Key=LOCK, Body=json.dumps(body).encode())
    result = run("drift", "--all", "--revert", "--yes")
    assert result.status == 1
    assert (get_visibility_timeout(first), get_visibility_timeout(second)) == ("77", "60")


def create_topic_with_secret(live: str, *, type_: str = "String") -> None:
    boto3.client("secretsmanager").create_secret(Name="db", SecretString=json.dumps({"password": SECRET}))
    boto3.client("sns").create_topic(Name="t", Attributes={"DisplayName": live})
    reference = "{{resolve:secretsmanager:db:SecretString:password}}"
    topic = {
        "physicalId": f"arn:aws:sns:{REGION}:{ACCOUNT}:t",
        "resourceType": "AWS::SNS::Topic",
        "properties": {"DisplayName": f"db {reference}"},
    }
    put_state("Shop", {"Topic": topic})


def get_display_name() -> str:
    arn = f"arn:aws:sns:{REGION}:{ACCOUNT}:t"
    attributes = boto3.client("sns").get_topic_attributes(TopicArn=arn)["Attributes"]
    return str(attributes["DisplayName"])


def test_revert_sends_secret_but_prints_reference(run: CliRunner, leaks: Callable[[str, str], bool]) -> None:
    create_topic_with_secret("db stale-password")
    result = run("drift", "Shop", "--revert", "--yes", "--json", "--verbose")
    assert result.status == 0
    assert get_display_name() == f"db {SECRET}"
    assert "{{resolve:secretsmanager:db" in result.err
    assert not leaks(result.out + result.err, SECRET)
    assert not leaks(result.out + result.err, "stale-password")


def test_an_accept_refuses_a_secret_by_name_and_exits_with_0(
    run: CliRunner, leaks: Callable[[str, str], bool]
) -> None:
    create_topic_with_secret("db stale-password")
    before = read_object()
    for arguments in (("--dry-run",), ("--yes",)):
        result = run("drift", "Shop", "--accept", *arguments)
        assert result.status == 0
        assert "! DisplayName: NOT accepted" in result.out
        assert not leaks(result.out + result.err, "stale-password")
    assert read_object() == before
    assert run("drift", "Shop").status == 1


def test_counts_unresolvable_reference(run: CliRunner) -> None:
    create_topic_with_secret("db stale-password")
    topic = read_object()["resources"]["Topic"]
    topic["properties"] = {"DisplayName": "{{resolve:secretsmanager:gone}}", "SignatureVersion": "2"}
    put_state("Shop", {"Topic": topic})
    result = run("drift", "Shop", "--revert", "--yes")
    assert result.status == 2
    assert "Revert summary: 0 reverted, 1 unresolvable" in result.out
    assert get_display_name() == "db stale-password"


def test_mask_without_live_value_blocks_revert(run: CliRunner) -> None:
    boto3.client("sns").create_topic(Name="t")
    row = {
        "physicalId": f"arn:aws:sns:{REGION}:{ACCOUNT}:t",
        "resourceType": "AWS::SNS::Topic",
        "properties": {"ArchivePolicy": {"KEY": "***"}, "SignatureVersion": "2"},
    }
    put_state("Shop", {"Topic": row})
    result = run("drift", "Shop", "--revert", "--yes")
    assert result.status == 2
    assert "recorded only as a mask" in result.out
    assert "1 unresolvable" in result.out


def test_accept_and_revert_are_mutually_exclusive(run: CliRunner) -> None:
    create_drifted_stack()
    result = run("drift", "Shop", "--accept", "--revert")
    assert result.status == 1
    assert "mutually exclusive" in result.err


def test_only_limits_revert(run: CliRunner) -> None:
    item, other = create_queue("one", VisibilityTimeout="77"), create_queue("other", VisibilityTimeout="77")
    put_state(
        "Shop",
        {
            "One": build_queue_state(item, VisibilityTimeout=60),
            "Other": build_queue_state(other, VisibilityTimeout=60),
        },
    )
    result = run("drift", "Shop", "--revert", "--yes", "--only", "One:VisibilityTimeout")
    assert result.status == 0
    assert (get_visibility_timeout(item), get_visibility_timeout(other)) == ("60", "77")


@pytest.mark.parametrize("more", [(), ("--accept",), ("--revert",)])
def test_only_rejects_unknown_resource(run: CliRunner, more: tuple[str, ...]) -> None:
    put_state("Shop", {"One": build_queue_state(create_queue("one"), VisibilityTimeout=60)})
    result = run("drift", "Shop", "--only", "Misspelt", *more)
    assert result.status == 1
    assert "--only: not found in any selected stack: Misspelt" in result.err


def test_removal_requires_remove_undeclared(run: CliRunner) -> None:
    url = create_queue("one")
    put_state("Shop", {"One": build_queue_state(url)})
    boto3.client("sqs").tag_queue(QueueUrl=url, Tags={"hand": "1"})
    without_removal = run("drift", "Shop", "--revert", "--yes")
    assert boto3.client("sqs").list_queue_tags(QueueUrl=url)["Tags"] == {"hand": "1"}
    planned = run("drift", "Shop", "--revert", "--remove-undeclared", "--dry-run")
    assert "1 undeclared value to REMOVE" in planned.out
    assert boto3.client("sqs").list_queue_tags(QueueUrl=url)["Tags"] == {"hand": "1"}
    result = run("drift", "Shop", "--revert", "--remove-undeclared", "--yes")
    assert (without_removal.status, result.status) == (0, 0)
    assert not boto3.client("sqs").list_queue_tags(QueueUrl=url).get("Tags")


def _count_reads(monkeypatch: pytest.MonkeyPatch) -> Counter[str]:
    reads: Counter[str] = Counter()
    call = botocore.client.BaseClient._make_api_call

    def count_reads(client: Any, operation: str, parameters: Any) -> Any:
        if operation == "GetQueueAttributes":
            reads[parameters["QueueUrl"].rpartition("/")[2]] += 1
        return call(client, operation, parameters)

    monkeypatch.setattr(botocore.client.BaseClient, "_make_api_call", count_reads)
    return reads


def test_revert_reads_clean_resources_once(run: CliRunner, monkeypatch: pytest.MonkeyPatch) -> None:
    create_drifted_stack(
        "orders", Other=build_queue_state(create_queue("other", VisibilityTimeout="60"), VisibilityTimeout=60)
    )
    put_state(
        "Shed",
        {"Quiet": build_queue_state(create_queue("quiet", VisibilityTimeout="60"), VisibilityTimeout=60)},
    )
    reads = _count_reads(monkeypatch)
    assert run("drift", "--all", "--revert", "--yes").status == 0
    # The scan, the check before the write, the verification, and the rescan for remaining drift.
    assert reads == {"orders": 4, "other": 1, "quiet": 1}


def test_a_revert_follows_the_dependencies_of_the_stack(run: CliRunner) -> None:
    needs: dict[str, list[str]] = {"A": ["B"], "B": ["C"], "C": []}
    rows = {
        name: {
            **build_queue_state(create_queue(name, VisibilityTimeout="77"), VisibilityTimeout=60),
            "dependencies": needed,
        }
        for name, needed in needs.items()
    }
    put_state("Shop", rows)
    result = run("drift", "Shop", "--revert", "--yes")
    reported = [
        line.split("/")[1][0] for line in result.out.splitlines() if line.strip().startswith("✓ Shop/")
    ]
    assert reported == ["C", "B", "A"]


def test_revert_reports_progress(run: CliRunner, monkeypatch: pytest.MonkeyPatch) -> None:
    create_drifted_stack(
        "orders", Other=build_queue_state(create_queue("other", VisibilityTimeout="77"), VisibilityTimeout=60)
    )
    reported: list[tuple[str, int, int]] = []

    @contextmanager
    def record_progress(_: ConsoleOutput, description: str) -> Iterator[Callable[[int, int, str], None]]:
        yield lambda done, total, _: reported.append((description, done, total))

    monkeypatch.setattr(ConsoleOutput, "show_progress", record_progress)
    assert run("drift", "Shop", "--revert", "--yes").status == 0
    reverting = [entry for entry in reported if entry[0] != "reading"]
    assert reverting == [("reverting Shop", number, 2) for number in range(3)]


def test_does_not_revert_a_value_that_another_stack_declares(
    run: CliRunner, set_stdin: Callable[[str], None]
) -> None:
    url = create_drifted_stack()
    put_state("Shed", {"Mine": build_queue_state(url, VisibilityTimeout=77)})
    put_state("Barn", {"Same": build_queue_state(url, VisibilityTimeout=60)})
    set_stdin("n\n")
    output = run("drift", "--all", "--revert").out
    assert "stack Shed declares the live value of VisibilityTimeout for the same resource (Mine)" in output
    assert "only one stack, first deploy `DeletionPolicy: Retain`" in " ".join(output.split())
    assert "stack Barn declares" not in output
    assert get_visibility_timeout(url) == "77"
    run("drift", "Shop", "Shed", "--revert", "--yes", "--only", "Queue")
    assert get_visibility_timeout(url) == "77"


def test_slow_revert_exits_zero_and_a_later_scan_reports_on_it(
    run: CliRunner, monkeypatch: pytest.MonkeyPatch
) -> None:
    create_drifted_stack()
    monkeypatch.setattr(
        "driftwarden.remediation.apply.writer.apply_update", lambda update: update.requests.append(None)
    )
    skip_revert_delays(monkeypatch)
    monkeypatch.setattr("driftwarden.remediation.apply.revert._PROPAGATION_TIME", timedelta())
    result = run("drift", "Shop", "--revert", "--only", "Queue:VisibilityTimeout", "--yes")
    assert (result.status, "Still drifted" in result.out) == (0, False)
    assert "applied, not yet confirmed" in result.out
    later = run("drift", "Shop")
    assert (later.status, "did not take effect" in later.out) == (1, True)


def test_revert_that_sends_no_request_is_not_applied(run: CliRunner, monkeypatch: pytest.MonkeyPatch) -> None:
    create_drifted_stack()
    monkeypatch.setattr("driftwarden.remediation.write.writes._run_writes", lambda _: None)
    result = run("drift", "Shop", "--revert", "--yes")
    assert (result.status, "no API request that can make this change" in result.out) == (2, True)
