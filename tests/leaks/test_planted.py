"""No output of the CLI, scanner or approval gate contains a planted canary."""

from __future__ import annotations

import json
import logging
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any
from urllib.parse import quote

import pytest

from driftwarden.compare import compare
from driftwarden.report.formats import FORMATS
from tests.leaks.canaries import MEMBER, SECURE, WHOLE, canary, everything_planted, plant
from tests.leaks.looks import MARK
from tests.leaks.world import REPORTS_BUCKET, STACK, Fault, World, refused

Check = Callable[[Mapping[str, str]], None]


@pytest.fixture
def planted(world: World) -> World:
    plant(world)
    return world


@pytest.fixture
def writable(planted: World) -> World:
    """The planted stack without malformed entries, which would block remediation."""
    planted.rows = {
        name: row for name, row in planted.rows.items() if isinstance(row, dict) and "properties" in row
    }
    planted.save()
    return planted


class TestTheCommandLine:
    @pytest.mark.parametrize(
        "options",
        [
            ("--verbose",),
            ("--json", "--verbose"),
            ("--undeclared", "drift"),
            ("--json", "--undeclared", "drift"),
            ("--revert", "--dry-run", "--json"),
        ],
        ids=" ".join,
    )
    def test_detection(self, planted: World, assert_silent: Check, options: tuple[str, ...]) -> None:
        printed = planted.cli("drift", STACK, *options)
        assert "Policy" in printed
        assert_silent({"drift": printed})

    def test_stored_reports_and_index(self, planted: World, assert_silent: Check, tmp_path: Path) -> None:
        planted.cli("drift", STACK, "--keep", str(tmp_path))
        (kept,) = tmp_path.rglob("*.json")
        assert "Policy" in kept.read_text()
        page = planted.cli("index", "--kept", str(tmp_path))
        document = planted.cli("index", "--kept", str(tmp_path), "--json")
        assert STACK in page
        assert_silent({"kept": kept.read_text(), "page": page, "document": document})

    @pytest.mark.parametrize("name", FORMATS)
    def test_export_formats(self, planted: World, assert_silent: Check, name: str) -> None:
        printed = planted.cli("drift", STACK, "--format", name, "--undeclared", "report")
        assert "Policy" in printed
        assert_silent({name: printed})

    def test_dry_run_plan(self, writable: World, assert_silent: Check) -> None:
        for way in ("--accept", "--revert"):
            printed = writable.cli("drift", STACK, way, "--dry-run", "--verbose", "--undeclared", "drift")
            assert f"{way} plan" in printed
            assert_silent({way: printed})

    def test_accept_output_and_state(self, writable: World, assert_silent: Check) -> None:
        before = writable.state()
        printed = writable.cli("drift", STACK, "--accept", "--yes", "--undeclared", "drift", "--verbose")
        assert "✓ State updated" in printed
        assert_silent({"accept": printed, "what is new in the state": _what_is_new(before, writable.state())})

    def test_revert_errors_that_echo_the_request(self, writable: World, assert_silent: Check) -> None:
        before = writable.state()
        printed = writable.cli("drift", STACK, "--revert", "--yes", "--verbose")
        assert "InvalidRequest (Invalid request provided: " in printed
        assert_silent({"revert": printed, "what is new in the state": _what_is_new(before, writable.state())})

    def test_explaining_every_resource(self, planted: World, assert_silent: Check) -> None:
        _without_values_of_others(planted)
        planted.scanner()
        outputs = {
            name: planted.cli("explain", STACK, name, "--reports-bucket", REPORTS_BUCKET)
            for name in planted.rows
        }
        assert any("NEXT STEP" in told for told in outputs.values())
        assert_silent(outputs)

    def test_finding_history(self, planted: World, assert_silent: Check) -> None:
        planted.scanner()
        where = ("--reports-bucket", REPORTS_BUCKET)
        outputs = {
            "history": planted.cli("history", STACK, *where),
            "history --json": planted.cli("history", STACK, "--json", *where),
            "index": planted.cli("index", *where),
        }
        assert "OPEN" in outputs["history"]
        assert_silent(outputs)

    def test_reading_every_resource(self, planted: World, assert_silent: Check) -> None:
        _without_values_of_others(planted)
        outputs = {name: planted.cli("read", STACK, name) for name in (*planted.rows, "Nobody")}
        assert all(outputs.values())
        assert_silent(outputs)

    def test_the_offline_comparison(self, planted: World, assert_silent: Check) -> None:
        _without_resolved_places(planted)
        _without_values_of_others(planted)
        lines = "\n".join(json.dumps(case) for case in everything_planted(planted))
        answers = planted.cli("compare", "--jsonl", stdin=f"{lines}\n{{broken {WHOLE}\n")
        assert answers.count("drifted") > 10
        assert_silent({"compare": answers})

    def test_library_logs(
        self, planted: World, assert_silent: Check, monkeypatch: pytest.MonkeyPatch
    ) -> None:

        def noisy(*arguments: Any) -> Any:
            logging.getLogger("botocore.hooks").warning("sent password=%s", canary("logged"))
            return compare(*arguments)

        monkeypatch.setattr("driftwarden.examine.compare", noisy)
        printed = planted.cli("drift", STACK, "--verbose")
        assert "sent password=***" in printed
        assert_silent({"drift": printed})


class TestTheScanner:
    def test_report_alert_log_metrics_and_response(self, planted: World, assert_silent: Check) -> None:
        outputs = planted.scanner()
        assert {
            "scan: email",
            "scan: sqs",
            "scan: Subject",
            "scan: chat",
            "scan: event",
            "scan: asff",
            f"s3 latest/123456789012/us-east-1/{STACK}.json",
        } <= outputs.keys()
        assert '"Drifted"' in outputs["scan: printed"]
        assert_silent(outputs)


class TestTheGate:
    def test_plan_notifications_documents_and_logs(self, writable: World, assert_silent: Check) -> None:
        steps = {}
        for step, outputs in writable.gate():
            steps[step] = outputs
            assert_silent(outputs)
        assert "some approved changes could not be reverted" in steps["tell"]["tell: email"]
        assert any(key.startswith("s3 results/") for key in steps["execute"])


def echo(code: str = "AccessDenied") -> Callable[[Any], None]:
    """Return a fault that raises an AWS error whose message contains secrets."""
    told = f"not {WHOLE}, {quote(WHOLE)}, {SECURE}, {MEMBER} or {canary('env')}"

    def fail(params: Any) -> None:
        raise refused(code, told)

    return fail


def echo_of_the_request(params: Any) -> None:
    raise refused("AccessDenied", f"not {params}")


def crash(params: Any) -> None:
    raise RuntimeError(f"postgres://ann:{canary('crash')}@db, ghp_{MARK * 6}")


SOME = (
    "Clear",
    "Crashed",
    "Custom",
    "Database",
    "Function",
    "Gone",
    "NamedGone",
    "NoEchoName",
    "Tagged",
    "Throttled",
)
STAGES: dict[str, dict[str, Fault]] = {
    "the read is denied": {"GetResource": echo("AccessDeniedException")},
    "the read is throttled": {"GetResource": echo("ThrottlingException")},
    "the read crashes": {"GetResource": crash},
    "no secret may be resolved": {"GetSecretValue": echo("AccessDeniedException"), "GetParameter": echo()},
    "resolving crashes": {"GetSecretValue": crash},
    "the caller is unknown": {"GetCallerIdentity": crash},
    "the state cannot be read": {"GetObject": crash},
    "S3 denies the write": {"PutObject": echo_of_the_request},
    "S3 crashes": {"PutObject": crash},
    "SNS denies the publish": {"Publish": echo_of_the_request},
    "SNS crashes": {"Publish": crash},
    "the other sinks deny requests": {
        "PutEvents": echo_of_the_request,
        "BatchImportFindings": echo_of_the_request,
    },
    "the update is denied": {"UpdateResource": echo("AccessDeniedException")},
    "the update crashes": {"UpdateResource": crash},
}


@pytest.mark.parametrize("stage", STAGES)
class TestAFailure:
    """A failure at any stage must not leak a secret."""

    @pytest.fixture
    def broken(self, writable: World, stage: str) -> World:
        writable.rows = {name: writable.rows[name] for name in SOME}
        writable.save()
        # Some canaries are undetectable when references cannot be resolved.
        if "resolv" in stage:
            _without_resolved_places(writable)
        writable.faults |= STAGES[stage]
        return writable

    def test_on_the_command_line(self, broken: World, assert_silent: Check) -> None:
        arguments = ("--verbose", "--undeclared", "drift")
        outputs = {
            way: broken.cli("drift", STACK, *arguments, *([way, "--yes"] if way else []))
            for way in ("", "--accept", "--revert")
        }
        outputs["read"] = broken.cli("read", STACK, "Function")
        assert_silent(outputs)

    def test_in_the_scanner(self, broken: World, assert_silent: Check) -> None:
        assert_silent(broken.scanner())

    def test_in_the_gate(self, broken: World, assert_silent: Check) -> None:
        for _, outputs in broken.gate():
            assert_silent(outputs)


def test_malformed_state_is_not_echoed(planted: World, assert_silent: Check) -> None:
    for body in (f'{{"version": 11, "x": {WHOLE}', f'{{"version": 11, "resources": "{SECURE}"}}'):
        planted.save(body.encode())
        assert_silent({"drift": planted.cli("drift", STACK, "--verbose"), **planted.scanner()})


def test_lock_release_failure_is_redacted(
    writable: World, assert_silent: Check, monkeypatch: pytest.MonkeyPatch
) -> None:
    writable.faults["DeleteObject"] = echo("InternalError")
    printed = writable.cli("drift", STACK, "--accept", "--yes")
    assert "could not be released" in printed
    assert_silent({"accept": printed})


def _without_resolved_places(world: World) -> None:
    """Remove resources whose canaries are detectable only after resolving a reference."""
    known_by_value = (
        "Policy",
        "Encoded",
        "Pem",
        "Function",
        "Keys",
        "Named",
        "Denied",
        "Throttled",
        "UserData",
        "Spelled",
        "UsesParts",
    )
    world.rows = {name: row for name, row in world.rows.items() if not name.startswith(known_by_value)}
    world.save()


def _without_values_of_others(world: World) -> None:
    """Remove resources whose canaries are detectable only from another resource's live values."""
    for name in ("Echo", "Elsewhere5", "Elsewhere6", "Elsewhere7", "Againjoined"):
        del world.rows[name]
    world.save()


def _what_is_new(before: str, after: str) -> str:
    return "\n".join(sorted(set(_texts(json.loads(after))) - set(_texts(json.loads(before))))) or "nothing"


def _texts(value: Any) -> list[str]:
    if isinstance(value, dict):
        return [text for pair in value.items() for part in pair for text in _texts(part)]
    if isinstance(value, list):
        return [text for part in value for text in _texts(part)]
    return [str(value)]
