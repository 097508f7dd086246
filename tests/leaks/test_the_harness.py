"""Each output channel redacts independently, and the leak check fails when it does not.

A scan redacts its report once, and each channel redacts again. These tests disable the scan's redaction, then
run each channel with and without its own.
"""

from __future__ import annotations

import logging
import sys
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cache
from typing import Any

import pytest

from driftwarden.compare import compare
from driftwarden.report.formats import FORMATS
from driftwarden.secrets import Redactor
from tests.leaks.canaries import MEMBER, SECURE, WHOLE, canary, plant
from tests.leaks.looks import MARK
from tests.leaks.world import STACK, Outputs, World, refused

Check = Callable[[Mapping[str, str]], None]

CALLS = ("redact_text", "safe_text", "redact", "redact_path", "redact_change", "redact_report")
SCAN = "scan.py:_redacted"
TELLING = f"because password={canary('reason')}"


def without(monkeypatch: pytest.MonkeyPatch, sites: frozenset[str]) -> None:
    """Disable the redactor for calls from these `file:function` sites. "*" means all outside `secrets`."""

    def leaky(original: Any) -> Any:
        def call(redactor: Redactor, value: Any) -> Any:
            code = sys._getframe(1).f_code
            return value if _is_one_of(sites, code) else original(redactor, value)

        return call

    for name in CALLS:
        monkeypatch.setattr(Redactor, name, leaky(getattr(Redactor, name)))


def _is_one_of(sites: frozenset[str], code: Any) -> bool:
    if "*" in sites:
        return "/secrets/" not in code.co_filename and "/tests/" not in code.co_filename
    return any(
        code.co_filename.endswith(file) and code.co_qualname.startswith(function)
        for file, function in (site.split(":") for site in sites)
    )


@dataclass(frozen=True)
class Run:
    """An entry point to run, and the name prefixes of the outputs to check."""

    walk: Callable[[World], Outputs]
    parts: tuple[str, ...] = ("",)


def drift(*arguments: str) -> Run:
    return Run(lambda world: {"drift": world.cli("drift", STACK, *arguments)})


def scanned(*parts: str) -> Run:
    """Select scanner outputs by name prefix."""
    return Run(World.scanner, parts)


def gated(*parts: str, until: str = "") -> Run:
    """Select approval gate outputs by name prefix, stopping after the step `until`."""
    return Run(_gate_until(until), parts)


@cache
def _gate_until(last: str) -> Callable[[World], Outputs]:
    def walk(world: World) -> Outputs:
        outputs: Outputs = {}
        for step, found in world.gate(TELLING):
            outputs |= found
            if step == last:
                break
        return outputs

    return walk


@dataclass(frozen=True)
class Way:
    """An output, the call sites that redact it, the sites that redact earlier, and any fault setup."""

    run: Run
    sites: tuple[str, ...]
    before: tuple[str, ...] = (SCAN,)
    prepare: Callable[[World, pytest.MonkeyPatch], None] = lambda world, patch: None


def noisy(world: World, patch: pytest.MonkeyPatch) -> None:

    def compared(*arguments: Any) -> Any:
        logging.getLogger("botocore.hooks").warning("sent password=%s", canary("logged"))
        return compare(*arguments)

    patch.setattr("driftwarden.examine.compare", compared)


def failing(operation: str, told: str) -> Callable[[World, pytest.MonkeyPatch], None]:
    def fail(params: Any) -> None:
        raise refused("AccessDenied", told)

    def prepare(world: World, patch: pytest.MonkeyPatch) -> None:
        world.faults[operation] = fail

    return prepare


UNRESOLVED = f"not db://u:{canary('said')}@h"
RESOLVED = f"not {WHOLE}, {SECURE} or {MEMBER}"
REPORT = "report/document.py:completed"
PLAN = ("remedy/plan.py:plan_resource", "remedy/plan.py:_Drifted._shown", "remedy/plan.py:_Drifted._text")
PRINTED = "console.py:Output._print"
TOLD = ("events.py:Telling.outcome", "events.py:message_of")
ASKED = "events.py:approval_of"
WAYS = {
    "the command line, for people": Way(drift("--verbose"), (PRINTED,)),
    "the command line, in JSON": Way(drift("--json"), ("console.py:Output.reports",)),
    **{
        f"the command line, as {name}": Way(
            drift("--format", name, "--undeclared", "report"),
            ("commands/detect.py:_present", "console.py:Output.reports"),
        )
        for name in FORMATS
    },
    "a rehearsed plan": Way(drift("--revert", "--dry-run"), (PRINTED, *PLAN)),
    "accepting": Way(drift("--accept", "--yes"), (PRINTED, "remedy/accept.py:_differences", *PLAN)),
    "reverting": Way(drift("--revert", "--yes"), (PRINTED, "remedy/revert.py:_Work._redacted", *PLAN)),
    "an error on the command line": Way(drift(), (PRINTED,), prepare=failing("GetObject", UNRESOLVED)),
    "what libraries log on the command line": Way(
        drift("--json"), ("console.py:_RedactingFormatter.format",), (), noisy
    ),
    "a live value, read": Way(
        Run(lambda world: {"read": world.cli("read", STACK, "Spelled0")}),
        ("cli/console.py:Output.payload",),
        ("secrets/conceal.py:_screened",),
    ),
    "the stored report": Way(scanned("s3 "), (REPORT,)),
    "the alert by mail": Way(scanned("scan: email"), (REPORT,)),
    "the alert for programs": Way(scanned("scan: sqs", "scan: https", "scan: lambda"), (REPORT,)),
    "the stored report of a crash": Way(
        scanned("s3 "), ("report/document.py:crashed",), (), failing("GetCallerIdentity", UNRESOLVED)
    ),
    "what could not be delivered": Way(
        scanned("scan: log", "scan: answer"),
        ("delivery/courier.py:Courier._note", "run.py:_result", "runtime/function.py:"),
        prepare=failing("Publish", RESOLVED),
    ),
    "the log of a function": Way(
        scanned("scan: log"), ("runtime/function.py:RedactingFormatter.serialize",), (), noisy
    ),
    "the plan of the gate": Way(gated("s3 plans/", until="wait"), (SCAN, *PLAN), ()),
    "the mail that asks for approval": Way(gated("ask: email", until="wait"), (SCAN, *PLAN, ASKED), ()),
    "the stored approval": Way(gated("s3 approvals/", until="wait"), (ASKED,), ()),
    "the stored decision": Way(gated("s3 decisions/", until="wait"), ("inputs.py:DecisionInput.answer",), ()),
    "the stored results": Way(
        gated("s3 results/", until="execute"),
        ("remedy/revert.py:_Work._redacted", "gate/execution.py:_Recorder.result"),
        (),
        failing("UpdateResource", RESOLVED),
    ),
    "the stored outcome": Way(gated("s3 outcomes/"), TOLD, ()),
    "the mail that tells the end": Way(gated("tell: email", "tell of a failure: email"), TOLD, ()),
    "the end for programs": Way(gated("tell: default", "tell of a failure: default"), TOLD, ()),
    "the mail that tells of a stop": Way(gated("tell of a stop: email"), TOLD, ()),
    "the mail that reminds of a question": Way(
        gated("remind: email", until="wait"), (SCAN, *PLAN, ASKED), ()
    ),
    "the mail that tells what a run waits for": Way(
        gated("wait: email", until="wait"), ("events.py:message_of",), ()
    ),
}
SOME = (
    "Againjoined", "Clear", "Custom", "Denied", "Elsewhere0", "Encoded0", "Function", "Issued", "Joined",
    "Keys", "Look0", "NoEcho", "Spelled0", "Tagged", "Throttled", "UsesParts",
)  # fmt: skip


@pytest.fixture
def planted(world: World) -> World:
    """A subset of the planted stack that covers each kind of redaction."""
    plant(world)
    world.rows = {name: world.rows[name] for name in SOME}
    world.save()
    return world


LetOut = Callable[[Way, tuple[str, ...]], Outputs]


@pytest.fixture(scope="module")
def known() -> dict[Any, Outputs]:
    """Cache outputs, because several channels share one invocation."""
    return {}


@pytest.fixture
def let_out(planted: World, monkeypatch: pytest.MonkeyPatch, known: dict[Any, Outputs]) -> LetOut:
    """Return a function that captures a channel's outputs with the given sites disabled."""

    def look(way: Way, silenced: tuple[str, ...]) -> Outputs:
        run = way.run.walk, way.prepare, silenced
        if run not in known:
            way.prepare(planted, monkeypatch)
            without(monkeypatch, frozenset(silenced))
            known[run] = way.run.walk(planted)
        return {name: text for name, text in known[run].items() if name.startswith(way.run.parts)}

    return look


@pytest.mark.parametrize("way", WAYS.values(), ids=WAYS)
class TestEveryWayOut:
    def test_channel_redacts_independently(self, let_out: LetOut, assert_silent: Check, way: Way) -> None:
        assert_silent(let_out(way, way.before))

    def test_leak_is_detected_without_channel_redaction(
        self, let_out: LetOut, assert_silent: Check, way: Way
    ) -> None:
        with pytest.raises(AssertionError, match=MARK):
            assert_silent(let_out(way, (*way.before, *way.sites)))
