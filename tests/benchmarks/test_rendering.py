"""Measure redacting and rendering a report with 5,000 changes."""

from __future__ import annotations

import io
import sys
from datetime import UTC, datetime
from typing import Any

import pytest

from driftwarden.cli.console import ConsoleOutput
from driftwarden.core.model import Change, Finding, Outcome, StackRef, StackReport, StateOrigin
from driftwarden.reports.formats import FORMATS, ReportView
from driftwarden.secrets import Redactor

RESOURCES = 1_000
CHANGES = 5
SECRETS = 50


@pytest.fixture(scope="module")
def report() -> StackReport:
    findings = tuple(
        Finding(
            logical_id=f"Queue{number}",
            resource_type="AWS::SQS::Queue",
            outcome=Outcome.DRIFTED,
            changes=tuple(
                Change(path=("RedrivePolicy", f"Member{i}"), state=f"recorded {i}", aws={"by": "hand"})
                for i in range(CHANGES)
            ),
        )
        for number in range(RESOURCES)
    )
    origin = StateOrigin(bucket="state", key="state.json", etag="1")
    return StackReport(ref=StackRef("Shop", "eu-west-1"), findings=findings, origin=origin)


def _build_redactor() -> Redactor:
    redactor = Redactor()
    for number in range(SECRETS):
        redactor.add(f"a-secret-of-the-stack-{number:04}")
    return redactor


@pytest.mark.parametrize("kind", ["text", "json"])
def test_printing(benchmark: Any, report: StackReport, kind: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def run() -> int:
        stream = io.TextIOWrapper(io.BytesIO(), encoding="utf-8")
        monkeypatch.setattr(sys, "stdout", stream)
        ConsoleOutput(json=kind == "json", redactor=_build_redactor()).print_reports([report])
        stream.flush()
        return len(stream.buffer.getvalue())

    assert benchmark.pedantic(run, rounds=3, iterations=1) > RESOURCES * CHANGES * 20


@pytest.mark.parametrize("kind", sorted(FORMATS))
def test_writing(benchmark: Any, report: StackReport, kind: str) -> None:
    def run() -> int:
        clean = _build_redactor().redact_report(report)
        return len(FORMATS[kind]([ReportView.from_stack_report(clean, "123456789012", datetime.now(UTC))]))

    assert benchmark.pedantic(run, rounds=3, iterations=1) > RESOURCES * 20
