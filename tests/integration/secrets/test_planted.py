"""No output of the CLI, scanner or approval gate contains a planted canary."""

import json
import logging
from collections.abc import Callable, Mapping
from typing import Any
from urllib.parse import quote

import pytest

from driftwarden.cli.output.formats import FORMATS
from driftwarden.compare.comparison import compare
from driftwarden.secrets.text.references import MASK
from tests.support.leaks.canaries import (
    MEMBER,
    SECURE,
    WHOLE,
    build_offline_cases,
    make_canary,
    plant_canaries,
)
from tests.support.leaks.harness import REPORTS_BUCKET, STACK, Fault, LeakHarness
from tests.support.leaks.pattern_canaries import CANARY_MARKER
from tests.support.memory.memory_aws import build_client_error

Check = Callable[[Mapping[str, str]], None]


@pytest.fixture
def planted(harness: LeakHarness) -> LeakHarness:
    plant_canaries(harness)
    return harness


@pytest.fixture
def writable(planted: LeakHarness) -> LeakHarness:
    """The planted stack without malformed entries, which would block remediation."""
    planted.resources = {
        name: row for name, row in planted.resources.items() if isinstance(row, dict) and "properties" in row
    }
    planted.save()
    return planted


class TestCli:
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
    def test_detection(self, planted: LeakHarness, assert_no_leaks: Check, options: tuple[str, ...]) -> None:
        printed = planted.run_cli("drift", STACK, *options)
        assert "Policy" in printed
        assert_no_leaks({"drift": printed})

    def test_stored_reports_and_index(self, planted: LeakHarness, assert_no_leaks: Check) -> None:
        stored = planted.run_scanner()
        page = planted.run_cli("status", "--format", "html")
        document = planted.run_cli("status", "--json")
        assert STACK in page
        assert_no_leaks({**stored, "page": page, "document": document})

    @pytest.mark.parametrize("name", FORMATS)
    def test_export_formats(self, planted: LeakHarness, assert_no_leaks: Check, name: str) -> None:
        printed = planted.run_cli("drift", STACK, "--format", name, "--undeclared", "report")
        assert "Policy" in printed
        assert_no_leaks({name: printed})

    def test_dry_run_plan(self, writable: LeakHarness, assert_no_leaks: Check) -> None:
        for option in ("--accept", "--revert"):
            printed = writable.run_cli(
                "drift", STACK, option, "--dry-run", "--verbose", "--undeclared", "drift"
            )
            assert f"{option} plan" in printed
            assert_no_leaks({option: printed})

    def test_accept_output_and_state(self, writable: LeakHarness, assert_no_leaks: Check) -> None:
        before = writable.read_state()
        printed = writable.run_cli("drift", STACK, "--accept", "--yes", "--undeclared", "drift", "--verbose")
        assert "✓ State updated" in printed
        assert_no_leaks(
            {"accept": printed, "what is new in the state": _get_added_strings(before, writable.read_state())}
        )

    def test_revert_errors_that_echo_the_request(self, writable: LeakHarness, assert_no_leaks: Check) -> None:
        before = writable.read_state()
        printed = writable.run_cli("drift", STACK, "--revert", "--yes", "--verbose")
        assert "InvalidRequest (Invalid request provided: " in printed
        assert_no_leaks(
            {"revert": printed, "what is new in the state": _get_added_strings(before, writable.read_state())}
        )

    def test_explaining_every_resource(self, planted: LeakHarness, assert_no_leaks: Check) -> None:
        _drop_cross_resource_canaries(planted)
        planted.run_scanner()
        outputs = {
            name: planted.run_cli("explain", STACK, name, "--reports-bucket", REPORTS_BUCKET)
            for name in planted.resources
        }
        assert any("NEXT STEP" in message for message in outputs.values())
        assert_no_leaks(outputs)

    def test_finding_history(self, planted: LeakHarness, assert_no_leaks: Check) -> None:
        planted.run_scanner()
        bucket_option = ("--reports-bucket", REPORTS_BUCKET)
        outputs = {
            "history": planted.run_cli("history", STACK, *bucket_option),
            "history --json": planted.run_cli("history", STACK, "--json", *bucket_option),
            "status": planted.run_cli("status", "--all", "--verbose", *bucket_option),
            "short status": planted.run_cli("status", "--all", *bucket_option),
            "csv": planted.run_cli("status", "--all", "--verbose", "--format", "csv", *bucket_option),
        }
        assert "opened" in outputs["history"]
        assert_no_leaks(outputs)

    def test_reading_every_resource(self, planted: LeakHarness, assert_no_leaks: Check) -> None:
        _drop_cross_resource_canaries(planted)
        outputs = {
            name: planted.run_cli("explain", STACK, name, "--json") for name in (*planted.resources, "Nobody")
        }
        assert all(outputs.values())
        assert_no_leaks(outputs)

    def test_the_offline_comparison(self, planted: LeakHarness, assert_no_leaks: Check) -> None:
        _drop_resolution_dependent(planted)
        _drop_cross_resource_canaries(planted)
        lines = "\n".join(json.dumps(case) for case in build_offline_cases(planted))
        output = planted.run_cli("compare", "--jsonl", stdin=f"{lines}\n{{broken {WHOLE}\n")
        assert output.count("drifted") > 10
        assert_no_leaks({"compare": output})

    def test_library_logs(
        self, planted: LeakHarness, assert_no_leaks: Check, monkeypatch: pytest.MonkeyPatch
    ) -> None:

        def compare_and_log_secret(*arguments: Any) -> Any:
            logging.getLogger("botocore.hooks").warning("sent password=%s", make_canary("logged"))
            return compare(*arguments)

        monkeypatch.setattr("driftwarden.compare.split.compare", compare_and_log_secret)
        printed = planted.run_cli("drift", STACK, "--verbose")
        assert "sent password=***" in printed
        assert_no_leaks({"drift": printed})


class TestScanner:
    def test_report_alert_log_metrics_and_response(
        self, planted: LeakHarness, assert_no_leaks: Check
    ) -> None:
        outputs = planted.run_scanner()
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
        assert_no_leaks(outputs)

    def test_digest(
        self, planted: LeakHarness, assert_no_leaks: Check, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        settings = {"stacks": [f"123456789012/us-east-1/{STACK}"], "owners": []}
        monkeypatch.setenv("DIGEST_SETTINGS", json.dumps(settings))
        planted.run_scanner()
        outputs = planted.run_digest()
        assert {"digest: email", "digest: sqs", "digest: chat"} <= outputs.keys()
        assert any(name.startswith("s3 pages/digests/") for name in outputs)
        assert_no_leaks(outputs)

    def test_pages(
        self, planted: LeakHarness, assert_no_leaks: Check, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        settings = {"stacks": [f"123456789012/us-east-1/{STACK}"], "fleets": []}
        monkeypatch.setenv("PAGE_SETTINGS", json.dumps(settings))
        planted.run_scanner()
        outputs = planted.run_page_function()
        assert MASK in outputs["s3 pages/status.html"]
        assert "<b>opened</b>" in outputs["s3 pages/history.html"]
        assert "opened" in outputs["s3 pages/history-cache.json"]
        assert_no_leaks(outputs)


class TestApprovalGate:
    def test_plan_notifications_documents_and_logs(
        self, writable: LeakHarness, assert_no_leaks: Check
    ) -> None:
        steps = {}
        for step, outputs in writable.run_gate():
            steps[step] = outputs
            assert_no_leaks(outputs)
        assert "The revert failed" in steps["notifyOutcome"]["notifyOutcome: email"]
        assert any(key.startswith("s3 results/") for key in steps["execute"])


def build_leaky_fault(code: str = "AccessDenied") -> Callable[[Any], None]:
    """Return a fault that raises an AWS error whose message contains secrets."""
    message = f"not {WHOLE}, {quote(WHOLE)}, {SECURE}, {MEMBER} or {make_canary('env')}"

    def fail(params: Any) -> None:
        # A revert's plain read of another parameter cannot echo secrets that were never resolved.
        raise build_client_error(code, message="denied" if params.get("WithDecryption") is False else message)

    return fail


def raise_with_request(params: Any) -> None:
    raise build_client_error("AccessDenied", message=f"not {params}")


def crash(params: Any) -> None:
    raise RuntimeError(f"postgres://ann:{make_canary('crash')}@db, ghp_{CANARY_MARKER * 6}")


RESOURCE_SUBSET = (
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
    "the read is denied": {"GetResource": build_leaky_fault("AccessDeniedException")},
    "the read is throttled": {"GetResource": build_leaky_fault("ThrottlingException")},
    "the read crashes": {"GetResource": crash},
    "no secret may be resolved": {
        "GetSecretValue": build_leaky_fault("AccessDeniedException"),
        "GetParameter": build_leaky_fault(),
    },
    "resolving crashes": {"GetSecretValue": crash},
    "the caller is unknown": {"GetCallerIdentity": crash},
    "the state cannot be read": {"GetObject": crash},
    "S3 denies the write": {"PutObject": raise_with_request},
    "S3 crashes": {"PutObject": crash},
    "SNS denies the publish": {"Publish": raise_with_request},
    "SNS crashes": {"Publish": crash},
    "the other sinks deny requests": {
        "PutEvents": raise_with_request,
        "BatchImportFindings": raise_with_request,
    },
    "the update is denied": {"UpdateResource": build_leaky_fault("AccessDeniedException")},
    "the update crashes": {"UpdateResource": crash},
}


@pytest.mark.parametrize("stage", STAGES)
class TestFailures:
    """A failure at any stage must not leak a secret."""

    @pytest.fixture
    def broken(self, writable: LeakHarness, stage: str) -> LeakHarness:
        writable.resources = {name: writable.resources[name] for name in RESOURCE_SUBSET}
        writable.save()
        # Some canaries are undetectable when references cannot be resolved.
        if "resolv" in stage:
            _drop_resolution_dependent(writable)
        writable.faults |= STAGES[stage]
        return writable

    def test_on_the_command_line(self, broken: LeakHarness, assert_no_leaks: Check) -> None:
        arguments = ("--verbose", "--undeclared", "drift")
        outputs = {
            option: broken.run_cli("drift", STACK, *arguments, *([option, "--yes"] if option else []))
            for option in ("", "--accept", "--revert")
        }
        outputs["read"] = broken.run_cli("explain", STACK, "Function", "--json")
        assert_no_leaks(outputs)

    def test_in_the_scanner(self, broken: LeakHarness, assert_no_leaks: Check) -> None:
        assert_no_leaks(broken.run_scanner())

    def test_in_the_gate(self, broken: LeakHarness, assert_no_leaks: Check) -> None:
        for _, outputs in broken.run_gate():
            assert_no_leaks(outputs)


def test_malformed_state_is_not_echoed(planted: LeakHarness, assert_no_leaks: Check) -> None:
    for body in (f'{{"version": 11, "x": {WHOLE}', f'{{"version": 11, "resources": "{SECURE}"}}'):
        planted.save(body.encode())
        assert_no_leaks({"drift": planted.run_cli("drift", STACK, "--verbose"), **planted.run_scanner()})


def test_lock_release_failure_is_redacted(
    writable: LeakHarness, assert_no_leaks: Check, monkeypatch: pytest.MonkeyPatch
) -> None:
    writable.faults["DeleteObject"] = build_leaky_fault("InternalError")
    printed = writable.run_cli("drift", STACK, "--accept", "--yes")
    assert "could not be released" in printed
    assert_no_leaks({"accept": printed})


def _drop_resolution_dependent(harness: LeakHarness) -> None:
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
    harness.resources = {
        name: row for name, row in harness.resources.items() if not name.startswith(known_by_value)
    }
    harness.save()


def _drop_cross_resource_canaries(harness: LeakHarness) -> None:
    """Remove resources whose canaries are detectable only from another resource's live values."""
    for name in ("Echo", "Elsewhere5", "Elsewhere6", "Elsewhere7", "Againjoined"):
        del harness.resources[name]
    harness.save()


def _get_added_strings(before: str, after: str) -> str:
    return (
        "\n".join(
            sorted(set(_collect_strings(json.loads(after))) - set(_collect_strings(json.loads(before))))
        )
        or "nothing"
    )


def _collect_strings(value: Any) -> list[str]:
    if isinstance(value, dict):
        return [text for pair in value.items() for part in pair for text in _collect_strings(part)]
    if isinstance(value, list):
        return [text for part in value for text in _collect_strings(part)]
    return [str(value)]
