"""A scheduled deletion, and a number that means "no limit", are not described literally."""

from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.core.findings import Finding
from driftwarden.core.model import ABSENT, DeletedResource
from driftwarden.core.stacks import SourceKind
from driftwarden.keep.text.refusal import Refusal
from driftwarden.keep.values.eligibility import KeepCandidate, check_candidate
from driftwarden.remediation.accept import find_refusal
from driftwarden.remediation.model.items import PlanItem
from driftwarden.reports.text import format_finding_values, format_values
from driftwarden.wording.description import Entry, FindingView
from driftwarden.wording.display import format_difference
from driftwarden.wording.sentence import summarize_finding, summarize_for_log
from tests.support.scanners import make_record, scan_offline


@pytest.fixture(autouse=True)
def without_raw_responses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("driftwarden.scan.resource.scanner.fill_unmodeled_fields", lambda *args: args[2])


def find(type_name: str, declared: dict[str, Any], live: Any) -> Finding:
    (report,) = scan_offline((make_record(type_name, declared), live), strict=True, undeclared="drift")
    (finding,) = report.findings
    return finding


@pytest.mark.parametrize(
    ("type_name", "is_scheduled", "title", "reason"),
    [
        ("KMS::Key", False, "the key was deleted", "Data encrypted with this key becomes unreadable."),
        (
            "KMS::Key",
            True,
            "the key was scheduled for deletion",
            "Data encrypted with this key becomes unreadable.",
        ),
        ("SecretsManager::Secret", True, "the secret was scheduled for deletion", ""),
    ],
)
def test_scheduled_deletion_is_not_called_a_deletion_and_stays_critical(
    type_name: str, is_scheduled: bool, title: str, reason: str
) -> None:
    finding = find(type_name, {}, DeletedResource(is_scheduled=is_scheduled))
    entry = Entry([FindingView.from_finding(finding)])
    assert (entry.title, entry.reason, entry.level) == (title, reason, "critical")
    assert summarize_for_log(finding.resource_type, "", finding.severity) == title


def test_keep_and_accept_do_not_call_a_scheduled_deletion_a_deletion() -> None:
    finding = find("KMS::Key", {}, DeletedResource(is_scheduled=True))
    candidate = KeepCandidate(
        result=Mock(), difference=Mock(), finding=finding, is_selected=True, is_named=True
    )
    with pytest.raises(Refusal, match="The resource was scheduled for deletion"):
        check_candidate(candidate, SourceKind.CLOUDFORMATION)
    assert find_refusal(finding, "").startswith("its resource was scheduled for deletion.")


@pytest.mark.parametrize(
    ("declared", "live", "line"),
    [
        ({"RetentionDays": 0}, {}, "+/- RetentionDays: unlimited -> (not set)"),
        ({"RetentionDays": 7}, {}, "- RetentionDays: 7"),
        ({"KmsKeyIdentifier": "unlimited"}, {}, '- KmsKeyIdentifier: "unlimited"'),
    ],
)
def test_removed_limit_reads_as_unlimited(declared: dict[str, Any], live: Any, line: str) -> None:
    finding = find("Events::Archive", declared, live)
    assert [item.text.strip() for item in format_finding_values(finding)] == [line]


def test_added_limit_reads_as_unlimited() -> None:
    (line,) = format_values("RetentionDays", ABSENT, 0, ["RetentionDays: (not set) -> unlimited"])
    assert line.text.strip() == "+/- RetentionDays: (not set) -> unlimited"


@pytest.mark.parametrize(
    ("type_name", "name", "value"),
    [
        ("Logs::LogGroup", "RetentionInDays", 0),
        ("Events::Archive", "RetentionDays", 0),
        ("AutoScaling::AutoScalingGroup", "MaxInstanceLifetime", 0),
        ("Lambda::EventSourceMapping", "MaximumRetryAttempts", -1),
        ("Lambda::EventSourceMapping", "MaximumRecordAgeInSeconds", -1),
        ("CodeBuild::Project", "ConcurrentBuildLimit", -1),
        ("Redshift::Cluster", "ManualSnapshotRetentionPeriod", -1),
    ],
)
def test_number_that_means_no_limit_reads_as_unlimited(type_name: str, name: str, value: int) -> None:
    finding = find(type_name, {name: 30}, {name: value})
    assert format_difference(finding) == "30 -> unlimited"
    assert [line.text.strip() for line in format_finding_values(finding)] == [f"+/- {name}: 30 -> unlimited"]
    assert PlanItem.from_finding(finding).fields == (f"{name}: unlimited -> 30",)


@pytest.mark.parametrize(("retries", "word"), [(-1, "unlimited"), (0, "0")])
def test_title_tells_unlimited_retries_from_none(retries: int, word: str) -> None:
    declared, live = (
        {"SourceParameters": {"KinesisStreamParameters": {"MaximumRetryAttempts": count}}}
        for count in (3, retries)
    )
    assert f"MaximumRetryAttempts changed from 3 to {word}" in summarize_finding(
        find("Pipes::Pipe", declared, live)
    )
