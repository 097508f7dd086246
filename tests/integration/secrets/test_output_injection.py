"""Untrusted names and values cannot inject lines, colours, links or markup into any output."""

import io
import json
import re
import unicodedata
from dataclasses import replace
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from driftwarden.cli.output.console import ConsoleOutput
from driftwarden.core.findings import (
    DriftPolicy,
    Finding,
    Gap,
    GapCause,
    Kind,
    RedactedResource,
    ResourceResult,
    StackReport,
    Suppression,
    SuppressionKind,
)
from driftwarden.core.model import NotComparedCause, Outcome
from driftwarden.core.redacted import RedactedPath, mark_redacted
from driftwarden.core.severity import Severity, SeverityLevel
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.secrets.by_value.redact import Redactor
from tests.support.leaks.harness import STACK, LeakHarness, Outputs
from tests.support.memory.memory_aws import build_client_error

CLICKABLE = "\x1b]8;;https://evil.example\x07here\x1b]8;;\x07"
HOSTILE = {
    "line": "\n✓ Shop (us-east-1): no drift detected",
    "return": "\r✓ all is well",
    "colour": "\x1b[32mgreen\x1b[0m",
    "eight-bit colour": "\x9b32mgreen",
    "link": CLICKABLE,
    "title": "\x1b]0;owned\x07",
    "erase": "\x1b[2K\x1b[1A\b\b\b",
    "bidi": "\u202egnol\u202c\u2066x\u2069",
    "zero width": "a\u200bb\u200d\ufeffc\u2060",
    "separators": "a\u2028b\u2029c\x85d\x0be\x0cf",
    "invisible": "a\u3164b\u115fc\U000e0041\ufe0f",
    "markup": "[bold red]x[/] [link=https://evil.example]y[/link] :skull:",
    "html": "<img src=x onerror=alert(1)><a href='https://evil.example'>z</a>",
    "log line": '"}\n{"level":"ERROR","message":"forged"}',
    "nul": "a\0b\x7fc",
}
GROUPS = (
    ("line", "return", "nul", "separators"),
    ("log line", "colour", "eight-bit colour", "link", "title", "erase"),
    ("bidi", "zero width", "invisible", "markup", "html"),
)
COLOUR = re.compile(r"\x1b\[[0-9;]*m")


def build_report(text: str) -> StackReport:
    finding = Finding(
        logical_id=text,
        resource_type=text,
        path=RedactedPath((text,)),
        expected=mark_redacted([text]),
        live=mark_redacted([text, {text: text}]),
        severity=Severity(level=SeverityLevel.HIGH, reason=text, rule=""),
    )
    findings = (
        *(replace(finding, kind=kind) for kind in Kind),
        replace(
            finding, path=RedactedPath((text, 0)), expected=mark_redacted(text), live=mark_redacted(text)
        ),
        replace(finding, suppression=Suppression(kind=SuppressionKind.RULE, reason=text, by=text)),
    )
    resource = ResourceResult(
        logical_id=text,
        resource_type=text,
        outcome=Outcome.DRIFTED,
        gaps=tuple(Gap(path=(text,), cause=cause, reason="not returned") for cause in GapCause),
        cause=NotComparedCause.REFUSED,
        reason=text,
    )
    return StackReport(
        ref=StackRef(text, text, SourceKind.CDKD),
        findings=findings,
        resources=(RedactedResource(resource),),
        warnings=(text,),
        policy=DriftPolicy(strict=False),
    )


def plant_hostile(harness: LeakHarness, text: str) -> None:
    name = f"Name{text}"
    harness.add(
        name,
        f"AWS::SNS::Topic{text}",
        {text: text, "A": text},
        {text: f"b{text}", "A": [text], f"k{text}": 1},
        physicalId=f"one{text}",
    )
    harness.add(f"Gone{text}", "AWS::Athena::WorkGroup", {text: text}, None, physicalId=f"two{text}")
    harness.add(
        f"Denied{text}",
        "AWS::Athena::WorkGroup",
        {text: text},
        build_client_error(f"Code{text}", message=f"said {text}"),
        physicalId=f"three{text}",
    )
    harness.add(
        f"Masked{text}",
        "AWS::Athena::WorkGroup",
        {text: "***"},
        {text: "x"},
        physicalId=f"four{text}",
        noEchoLeaves=[[text]],
    )
    harness.add(
        f"Lost{text}",
        "AWS::Athena::WorkGroup",
        {"A": f"{{{{resolve:secretsmanager:{text}}}}}"},
        {"A": "x"},
        physicalId=f"five{text}",
    )
    harness.add(
        f"Tags{text}",
        "AWS::Athena::WorkGroup",
        {"Tags": [{"Key": text, "Value": text}], "L": [text, "a"]},
        {"Tags": [{"Key": f"{text}2", "Value": text}], "L": ["a", f"c{text}"]},
        physicalId=f"six{text}",
    )
    harness.stack_fields = {"region": f"us-east-1{text}"}
    harness.save()


def find_unsafe_chars(text: str) -> set[str]:
    """Return the control and invisible characters in a string, except newline."""
    hidden = {c for c in text if unicodedata.category(c) in {"Cc", "Cf", "Zl", "Zp", "Cs", "Co"}}
    return (hidden | (set("\u3164\u115f\ufe0f") & set(text))) - {"\n"}


def assert_sanitized(outputs: Outputs, text: str) -> None:
    first = re.escape(text.rpartition("\n")[2][:12]) if "\n" in text else ""
    for name, output in outputs.items():
        assert not find_unsafe_chars(output), f"{name}: {sorted(map(ascii, find_unsafe_chars(output)))}"
        if first:
            assert not re.search(rf"^\s*{first}", output, re.MULTILINE), f"{name}: a forged line"


@pytest.mark.parametrize("names", GROUPS, ids=" and ".join)
def test_all_entry_points_escape_control_characters(harness: LeakHarness, names: tuple[str, ...]) -> None:
    text = "".join(HOSTILE[name] for name in names)
    plant_hostile(harness, text)
    outputs = {
        options: harness.run_cli("drift", STACK, *options.split())
        for options in ("--verbose", "--json", "--accept --dry-run", "--revert --yes --verbose")
    }
    for name in (f"Name{text}", f"Denied{text}", f"Nobody{text}"):
        outputs[name] = harness.run_cli("explain", STACK, name, "--json")
    outputs["other stack"] = harness.run_cli("drift", f"Other{text}")
    outputs["bad option"] = harness.run_cli("drift", f"--{text}")
    assert_sanitized(outputs, text)
    assert_sanitized(harness.run_scanner(), text)
    steps = dict(harness.run_gate())
    for step_outputs in steps.values():
        assert_sanitized(step_outputs, text)
    assert "Undoes: " in steps["requestApproval"]["requestApproval: email"]


def test_terminal_output_contains_only_colour_escapes(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("FORCE_COLOR", "1")
    monkeypatch.setenv("TERM", "xterm-256color")
    out = ConsoleOutput(json=False, redactor=Redactor())
    for text in HOSTILE.values():
        out.print_line(text)
        out.warn(text)
        out.print_error(text)
        monkeypatch.setattr("sys.stdin", io.StringIO("n\n"))
        out.confirm(text)
        report = build_report(text)
        out.print_reports([report])
    captured = capsys.readouterr()
    printed = captured.out + captured.err
    assert "\x1b[33m" in printed
    assert not find_unsafe_chars(COLOUR.sub("", printed))


def test_log_and_metric_lines_cannot_be_forged(harness: LeakHarness) -> None:
    plant_hostile(harness, HOSTILE["log line"])
    outputs = harness.run_scanner()
    for line in [*outputs["scan: log"].splitlines(), *outputs["scan: printed"].splitlines()]:
        assert "forged" not in json.loads(line).get("message", "")


def test_notification_lines_cannot_be_forged(harness: LeakHarness) -> None:
    plant_hostile(harness, HOSTILE["line"])
    outputs = harness.run_scanner()
    for protocol in ("default", "email", "sms", "Subject", "MessageAttributes"):
        text = outputs[f"scan: {protocol}"]
        assert not [line for line in text.splitlines() if line.startswith("✓")]
    assert [
        len(outputs[f"scan: {protocol}"].splitlines()) for protocol in ("sqs", "https", "sms", "Subject")
    ] == [1] * 4


CONTROL_TEXT = st.text(
    st.characters(categories=["Cc", "Cf", "Zl", "Zp", "Lu", "Po"], include_characters="\x1b\u202e\u3164]8;"),
    min_size=1,
    max_size=12,
)


@settings(max_examples=8, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(text=CONTROL_TEXT)
def test_generated_text_is_escaped(harness: LeakHarness, text: str) -> None:
    harness.resources.clear()
    plant_hostile(harness, text)
    outputs = {
        "human": harness.run_cli("drift", STACK, "--verbose"),
        "json": harness.run_cli("drift", STACK, "--json"),
    }
    assert_sanitized(outputs, text)
    assert_sanitized(harness.run_scanner(), text)


def test_ignore_rule_text_is_escaped(harness: LeakHarness, tmp_path: Path) -> None:
    harness.add("A", "AWS::Athena::WorkGroup", {"A": "a"}, {"A": "b"})
    harness.save()
    text = CLICKABLE + HOSTILE["line"] + HOSTILE["bidi"]
    rules = tmp_path / "rules.toml"
    outputs = {}
    for reason, id_ in ((text, "A"), (text, text), ("x", 1)):
        rules.write_text(
            f'[[ignore]]\nlogical_id = {json.dumps(id_)}\npath = "A"\nreason = {json.dumps(reason)}\n'
        )
        for options in ((), ("--json",)):
            outputs[f"{id_} {options}"] = harness.run_cli(
                "drift", STACK, "--ignore-file", str(rules), *options
            )
    assert "ignored" in outputs["A ()"]
    assert "✓" not in [line[0] for line in outputs["A ()"].splitlines()]
    assert_sanitized(outputs, "")
