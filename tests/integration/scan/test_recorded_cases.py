"""Tests against external recordings: service responses, real AWS read-backs and a frozen cloud.

The recordings are not part of the repository. These tests are skipped if they are missing.
"""

import json
import os
import re
import runpy
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import Any
from unittest import mock

import pytest

import driftwarden
from driftwarden import read_back
from driftwarden.cli.commands.compare.run import compare_lines
from driftwarden.core.model import ABSENT
from driftwarden.resources.registry import get_declaration, list_types
from tests.support.cli.runner import invoke_cli, use_fake_credentials
from tests.support.paths import ROOT, SHARED
from tests.support.recordings.folders import AWS_SUITE, CORPUS, FROZEN_EMULATOR, GOLDEN, TOOLS
from tests.support.sweeps import build_sampled_cases

DRIFTWARDEN = Path(sys.executable).parent / "driftwarden"
EMULATOR = FROZEN_EMULATOR / "ministack"

RECORDINGS = sorted((GOLDEN / "readers").glob("*.json"))
DECLARED = tuple(sorted(declared.name for declared in list_types() if declared.has_reader))

EDITS = build_sampled_cases(("none", "a", "b", "c", "d"), sample={"a"})
"""Each set of edits needs its own copy of the frozen cloud. CI uses the largest set."""

KNOWN_RECORDING_ERRORS = {
    "differ RdsAuroraStack/SecurityCluster (AWS::RDS::DBCluster)": "the response includes the managed secret",
    "differ ApiCognitoStack/AuthApiAccountAEA89C16 (AWS::ApiGateway::Account)": "another stack set the role",
    "differ AppSyncStack/GetItemV2Resolver (AWS::AppSync::Resolver)": "the templates' S3 objects are missing",
    "differ StepFunctionsS3Stack/StateMachine (AWS::StepFunctions::StateMachine)": "its S3 object is missing",
}
"""Resources whose recorded result is wrong, with the reason."""

LOSSY_RECORDINGS = {
    "AWS__CloudFront__Distribution": ["full", "mixa"],
    "AWS__Lambda__Permission": ["mixa", "mixe"],
}
"""Cases in which cdkd lists disabled signers, or keeps only a statement's first principal and action."""

EXPECTED_MISSES = {
    "ECS::Cluster.ClusterSettings": "an account setting can turn it on",
    "RDS::DBInstance.PreferredMaintenanceWindow": "AWS picks the window",
    "SQS::Queue.SqsManagedSseEnabled": "older queues are not encrypted",
}
"""Cases that expect a first scan to report a value which proves no edit, with the reason."""

MIN_EDITS_DETECTED = {"a": 300, "b": 199, "c": 75, "d": 30}
"""Minimum number of edits that the report must show, per edit set."""

UNRECORDED_CALLS: frozenset[str] = frozenset(
    {"ec2.DescribeAddresses", "ecr.GetRepositoryPolicy", "s3tables.GetNamespace"}
)
"""Calls (`service.Operation`) that cdkd never makes, so no recording has their responses.

cdkd does not read Elastic IP addresses, and assumes that S3 Tables namespaces still exist.
"""

DELETION_STATUS = re.compile(r'"DeletedDate"|"(State|Status|TableStatus)": "deleting"', re.IGNORECASE)
"""cdkd reads a resource with one of these statuses as existing. We report it as deleted."""

pytestmark = [
    pytest.mark.recorded,
    pytest.mark.skipif(not SHARED.is_dir(), reason="the recorded cases are not available"),
]


def run_scorer(*command: str | Path) -> list[str]:
    """Run a scorer and return its output lines. The last line has the metrics."""
    process = subprocess.run(
        [sys.executable, "-m", "tests.support.recordings.run_scorer", *command],
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=False,
        env={**os.environ, "MINISTACK": str(EMULATOR)},
    )
    assert process.returncode == 0, process.stderr[-2000:] or process.stdout[:4000]
    print(process.stdout)
    return process.stdout.splitlines()


def parse_metrics(pattern: str, line: str) -> tuple[int, ...]:
    result = re.search(pattern, line)
    assert result, f"no {pattern!r} in {line!r}"
    return tuple(int(number) for number in result.groups())


def check_all_right(lines: list[str]) -> None:
    """Check that a scorer has scored some cases, and names no fault."""
    *faults, summary = lines
    right, total = parse_metrics(r"right (\d+) of (\d+)", summary)
    assert faults == []
    assert right == total > 0


def test_recordings_are_found() -> None:
    """The tests that have them as parameters would otherwise be skipped."""
    recorded = {file.stem.replace("__", "::") for file in RECORDINGS}
    assert {"AWS::IAM::Role", "AWS::S3::Bucket", "AWS::SQS::Queue"} <= recorded.intersection(DECLARED)


@cache
def load_reader_scorer() -> dict[str, Any]:
    """Return the globals of the reader scoring script."""
    # The script sets AWS variables, which must not reach other tests.
    with mock.patch.dict(os.environ):
        return runpy.run_path(str(TOOLS / "score_readers.py"))


@pytest.mark.parametrize("file", RECORDINGS, ids=lambda file: file.stem)
def test_reader_returns_everything_cdkd_read(file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    use_fake_credentials(monkeypatch)
    scorer = load_reader_scorer()
    cases = [case for case in json.loads(file.read_text()) if case["resourceType"] in DECLARED]
    if not cases:
        pytest.skip("this type has no reader of its own")
    lines = [(case["id"], verdict) for case in cases if (verdict := _score_case(scorer, case, monkeypatch))]
    assert [name for name, _ in lines] == LOSSY_RECORDINGS.get(file.stem, []), lines


@pytest.mark.parametrize("file", RECORDINGS, ids=lambda file: file.stem)
def test_empty_values_match_cdkd_recordings(file: Path) -> None:
    cases = json.loads(file.read_text())
    known = get_declaration(cases[0]["resourceType"])
    recorded = [case["expected"] for case in cases if case["expected"]]
    unfounded = {
        name: prop.empty
        for name, prop in (known.properties if known else {}).items()
        if prop.empty is not ABSENT and not prop.evidence
        if not any(item.get(name, ABSENT) == prop.empty for item in recorded)
    }
    assert unfounded == {}, "cite a source for these `empty` values in `evidence`"


def _score_case(scorer: dict[str, Any], case: dict[str, Any], monkeypatch: pytest.MonkeyPatch) -> str:
    """Return the scorer's failure message, or an empty string. Extra properties are ignored."""

    def read(*args: Any, **kwargs: Any) -> Any:
        result, expected = read_back(*args, **kwargs), case["expected"]
        if result is None or expected is None:
            return result
        return {
            name: keep_recorded_fields(value, expected[name])
            for name, value in result.items()
            if name in expected
        }

    for call in case["calls"]:
        if call["operation"] == "ListEntitiesForPolicy":
            # cdkd sends no filter, and the scorer finds a later page only by the request's exact parameters.
            call["params"]["PolicyUsageFilter"] = "PermissionsPolicy"
    monkeypatch.setattr(driftwarden, "read_back", read)
    verdict: str = scorer["judge"](case)
    if verdict.startswith("says gone") and DELETION_STATUS.search(json.dumps(case["calls"][0])):
        return ""
    _, _, unrecorded = verdict.partition("calls what was not recorded: ")
    # Secondary calls run concurrently, so the others are still made when one is denied.
    failed = isinstance(case["expected"], dict) and "throws" in case["expected"]
    failed |= any(call.get("error", {}).get("HTTPStatusCode") == 403 for call in case["calls"])
    return "" if unrecorded in UNRECORDED_CALLS or (unrecorded and failed) else verdict


def keep_recorded_fields(actual: Any, recorded: Any) -> Any:
    """Recursively drop the fields that cdkd's recording does not have."""
    if isinstance(actual, dict) and isinstance(recorded, dict) and recorded:
        return {
            key: keep_recorded_fields(value, recorded[key])
            for key, value in actual.items()
            if key in recorded
        }
    if isinstance(actual, list) and isinstance(recorded, list) and len(actual) == len(recorded):
        return [keep_recorded_fields(item, other) for item, other in zip(actual, recorded, strict=True)]
    return actual


@pytest.mark.parametrize(
    "corpus", ["readbacks", "readbacks-2", "open/defaults", "open/omitted", "open/reported-6"]
)
def test_corpus_has_no_false_alarms_misses_or_leaks(corpus: str) -> None:
    command = f"{DRIFTWARDEN} compare --jsonl"
    # These cases repeat write-only values as live ones, which cannot be edited.
    mutations = "0" if corpus == "open/omitted" else "2"
    *details, line = run_scorer(
        TOOLS / "score_compare.py", CORPUS / f"{corpus}.jsonl", "--command", command, "--mutations", mutations
    )
    missed = {text.split()[1] for text in details if text.startswith("miss ")}
    assert missed <= EXPECTED_MISSES.keys()
    assert parse_metrics(r"^cases (\d+)", line) > (0,)
    assert parse_metrics(r"unanswered (\d+)", line) == (0,)
    assert parse_metrics(r"false alarms (\d+)", line) == (0,)
    assert parse_metrics(r"  misses (\d+)", line) == (len(missed),)
    assert parse_metrics(r"leaks (\d+)", line) == (0,)
    assert parse_metrics(r"mutation misses (\d+)", line) == (0,)


@pytest.mark.parametrize("edits", EDITS)
def test_frozen_cloud_matches_recording_and_detects_edits(
    edits: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    report, log = tmp_path / "report.json", tmp_path / "edits.jsonl"
    edit_args = () if edits == "none" else ("--edits", edits)
    with start_frozen_cloud(*edit_args, "--edits-log", log) as (endpoint, bucket):
        use_fake_credentials(monkeypatch, "us-east-1")
        monkeypatch.setenv("AWS_ENDPOINT_URL", endpoint)
        monkeypatch.setenv("CDKD_STATE_BUCKET", bucket)
        process = invoke_cli(capsys, "drift", "--all", "--json")
    assert process.status in (0, 1, 2), process.err[-2000:]
    report.write_text(process.out)
    lines = run_scorer(GOLDEN / "cloud.py", "check", *edit_args, "--types", ",".join(DECLARED), report)
    assert "STACK MISSING" not in lines[-1]
    edits_made = log.read_text().splitlines() if edit_args else []
    known = {_format_difference(json.loads(line)) for line in edits_made} | KNOWN_RECORDING_ERRORS.keys()
    differing = [line for line in lines if line.startswith("differ ")]
    assert [line for line in differing if line.split(": recorded")[0] not in known] == []
    if edit_args:
        summary = run_scorer(GOLDEN / "cloud.py", "seen", "--edits-log", log, report)[-1]
        assert parse_metrics(r"edits shown (\d+)", summary)[0] >= MIN_EDITS_DETECTED[edits]


def _format_difference(row: dict[str, str]) -> str:
    """Return the checker's line prefix for an edited resource, whose edit cdkd may not detect."""
    return f"differ {row['stack']}/{row['logicalId']} ({row['type']})"


@contextmanager
def start_frozen_cloud(*edits: str | Path) -> Iterator[tuple[str, str]]:
    """Start a copy of the frozen cloud, apply the edits, and yield (endpoint, state bucket)."""
    print_and_wait = 'echo "$AWS_ENDPOINT_URL" "$CDKD_STATE_BUCKET"; cat'
    with subprocess.Popen(
        [sys.executable, GOLDEN / "cloud.py", "run", *edits, "--", "sh", "-c", print_and_wait],
        stdin=subprocess.PIPE,  # closing stdin at the end of the block stops the cloud
        stdout=subprocess.PIPE,
        text=True,
        env={**os.environ, "MINISTACK": str(EMULATOR)},
    ) as running:
        assert running.stdout
        endpoint, bucket = running.stdout.readline().split()
        yield endpoint, bucket


EDITED_READBACKS = {
    "AWS__Athena__WorkGroup.WgDescend.drifted",
    "AWS__Cognito__UserPoolClient.Conv3PoolClient.drifted",
    "AWS__IAM__ManagedPolicy.SharedUnionInventory",
    "AWS__Lambda__Function.FreeFormEnvVar.drifted",
    "AWS__Lambda__Function.Handler.drifted",
    "AWS__S3__Bucket.CorpusBucket",
}
"""Cases without drift that contain a deliberate undeclared edit."""

OMITTED_SIBLINGS = {
    "AWS__AutoScaling__AutoScalingGroup.HuntAsg": ["LifecycleHookSpecificationList"],
    "AWS__SNS__Topic.Alerts91F83244": ["Subscription"],
    "AWS__SNS__Topic.BillingAlarmTopic": ["Subscription"],
}
"""Cases recorded without the resource that attaches the hook or subscription, so that it looks hand-made."""


def test_untouched_readbacks_have_no_undeclared_values() -> None:
    lines = [line for file in CORPUS.rglob("readbacks*.jsonl") for line in file.read_text().splitlines()]
    results = list(
        compare_lines(line for line in lines if json.loads(line)["expected"]["outcome"] == "clean")
    )
    assert [result["id"] for result in results if result["outcome"] in ("drifted", "error")] == []
    alerts = {
        result["id"]: [change["path"] for change in result["appeared"]]
        for result in results
        if result.get("appeared")
    }
    assert alerts.keys() >= EDITED_READBACKS
    assert all(OMITTED_SIBLINGS.get(name) == alerts[name] for name in alerts.keys() - EDITED_READBACKS), (
        alerts
    )


@pytest.mark.release
def test_children_that_services_create_are_quiet() -> None:
    cases = CORPUS / "open" / "service-children.jsonl"
    check_all_right(run_scorer(TOOLS / "score_recordings.py", cases))


@pytest.mark.release
@pytest.mark.skipif(not AWS_SUITE, reason="DRIFTWARDEN_TEST_AWS_SUITE does not name AWS's evaluation suite")
def test_answers_that_aws_recorded_give_no_fault() -> None:
    """The suite's other files are held back, to measure the readers on answers that did not shape them."""
    *_, cases, faults, _ = run_scorer(TOOLS / "score_aws_suite.py", AWS_SUITE, "--part", "handed")
    assert parse_metrics(r"read (\d+)", cases) >= (2000,)
    for fault in ("unreadable", "false alarm", "missed", "misjudged"):
        assert parse_metrics(rf"{fault} (\d+)", faults) == (0,)


def test_definition_in_s3_is_compared_at_a_first_scan() -> None:
    """The file's other cases are in `tests/cases/first_scan`."""
    cases, fillers = CORPUS / "open" / "first-scan.jsonl", Path(__file__).with_name("child_fillers.json")
    options = ("--fillers", fillers, "--only", "definition-in-s3")
    check_all_right(run_scorer(TOOLS / "score_recordings.py", cases, *options))


@pytest.mark.parametrize(
    ("scorer", "cases"),
    [("score_reverts.py", "revert-cases.jsonl"), ("score_reverts_2.py", "revert-cases-2.jsonl")],
)
def test_reverts_send_requests_that_aws_accepts(scorer: str, cases: str, tmp_path: Path) -> None:
    lines = [json.loads(line) for line in (CORPUS / "open" / cases).read_text().splitlines()]
    for case in lines:
        if case.get("id") == "api-default-endpoint":  # This write reopens an endpoint, so it must be named.
            case["flags"] += ["--only", "It:DisableExecuteApiEndpoint"]
    (tmp_path / cases).write_text("\n".join(map(json.dumps, lines)))
    check_all_right(run_scorer(TOOLS / scorer, tmp_path / cases))


@pytest.mark.parametrize(
    "only", build_sampled_cases(("AWS::IAM::", ""), sample={"AWS::IAM::"}), ids=["IAM", "all"]
)
def test_real_aws_responses_are_read_and_compared(only: str) -> None:
    fillers = Path(__file__).with_name("child_fillers.json")  # Invented: no parent has children.
    cases = CORPUS / "open" / "aws-responses-2.jsonl"
    *faults, summary = run_scorer(TOOLS / "score_recordings.py", cases, "--fillers", fillers, "--only", only)
    assert parse_metrics(r"unrecorded (\d+)", summary) == (0,)
    assert parse_metrics(r"right (\d+)", summary) > (0,)
    assert faults == []
