"""Measure redacting and rendering a report with 5,000 changes."""

import io
from contextlib import redirect_stdout

import pytest

from driftwarden.cli.output.console import ConsoleOutput
from driftwarden.cli.output.formats import FORMATS
from driftwarden.core.difference import Difference
from driftwarden.core.findings import StackReport
from driftwarden.core.model import Outcome
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.reports.builder import build_scan_report
from driftwarden.secrets.by_value.redact import Redactor
from tests.benchmarks.figures import Record, measure
from tests.benchmarks.sizes import choose
from tests.support.reports.builders import make_report, make_resource
from tests.support.reports.fixtures import make_scan_metadata

RESOURCES = choose(tiny=2, full=1_000)
CHANGES = 5
SECRETS = 50


@pytest.fixture(scope="module")
def report() -> StackReport:
    findings = tuple(
        make_resource(
            logical_id=f"Queue{number}",
            resource_type="AWS::SQS::Queue",
            outcome=Outcome.DRIFTED,
            changes=tuple(
                Difference(
                    path=("RedrivePolicy", f"Member{i}"), expected=f"recorded {i}", live={"by": "hand"}
                )
                for i in range(CHANGES)
            ),
        )
        for number in range(RESOURCES)
    )
    origin = StateOrigin(bucket="state", key="state.json", etag="1")
    return make_report(*findings, ref=StackRef("Shop", "eu-west-1", SourceKind.CDKD), origin=origin)


def _build_redactor() -> Redactor:
    redactor = Redactor()
    for number in range(SECRETS):
        redactor.add(f"a-secret-of-the-stack-{number:04}")
    return redactor


@pytest.mark.parametrize("kind", ["text", "json"])
def test_printing(record: Record, report: StackReport, kind: str) -> None:
    def run() -> int:
        stream = io.TextIOWrapper(io.BytesIO(), encoding="utf-8")
        with redirect_stdout(stream):
            ConsoleOutput(json=kind == "json", redactor=_build_redactor()).print_reports([report])
        stream.flush()
        return len(stream.buffer.getvalue())

    measured = measure(run, rounds=2)
    record(f"printing 5,000 changes as {kind}", cpu_seconds=measured.cpu_seconds)
    assert measured.result > RESOURCES * CHANGES * 20


@pytest.mark.parametrize("kind", sorted(FORMATS))
def test_writing(record: Record, report: StackReport, kind: str) -> None:
    def run() -> int:
        scan = make_scan_metadata()
        return len(
            FORMATS[kind](
                [build_scan_report(report, scan=scan, finished=scan.started, redactor=_build_redactor())]
            )
        )

    measured = measure(run, rounds=2)
    record(f"writing 5,000 changes as {kind}", cpu_seconds=measured.cpu_seconds)
    assert measured.result > RESOURCES * 20
