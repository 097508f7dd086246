"""The assumptions, the results of their checks, and the table that shows them."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from textwrap import fill
from typing import Final

from scripts.smoke.sample_types import ALL_TYPES


class Verdict(StrEnum):
    """Ordered from worst to best. A check that could not have failed gives `NOT_CHECKED`."""

    FAILS = "fails"
    NOT_CHECKED = "not checked"
    HOLDS = "holds"


@dataclass(frozen=True, slots=True)
class Result:
    """The verdict of one check.

    Attributes:
        evidence: One or more lines about what it saw. They are meant to be published.
        details: Names and values, which only the full report has.
    """

    verdict: Verdict
    evidence: str
    details: tuple[str, ...] = ()


ASSUMPTIONS: Final = {
    "The stacks deploy and delete, and the arm64 archives start.": ("deploy", "start", "delete", "cleanup"),
    "The nested distributed maps read their files under our role, and a scan succeeds.": ("maps",),
    "A function's log line arrives, and an alarm can publish to its topic.": ("log", "alarm"),
    "The schedule starts a run.": ("schedule",),
    "A scan of Driftwarden's own stacks finds nothing, and is denied nothing.": ("own stack",),
    "Event history shows a regional edit and an IAM edit, with their author.": ("regional edit", "IAM edit"),
    "A scan of the unedited samples finds nothing, and is denied nothing.": ("unedited",),
    "The approval gate identifies a requester and a different approver.": ("identities",),
    "A stack event has ResourceProperties after an update, and after an import.": ("update", "import"),
    "S3 accepts the overlapping lifecycle rules.": ("lifecycle",),
    "An edit causes an alert, whose revert command works as printed.": ("alert", "command"),
    "A role's code upload gets a confirmed author.": ("author",),
    "The deployed scanner finds in the sample what an administrator finds.": ("same scan",),
    "No alarm goes off by accident.": ("other alarms",),
    **{f"{sample.name}: an edit is found and reverted.": (sample.name,) for sample in ALL_TYPES},
    "A throttled executor stays throttled through an update of its stack.": ("throttle",),
    "The schedule of a listed stack starts a scan.": ("listed schedule",),
    "The start, status and history pages are in the bucket.": ("pages",),
    "The digest arrives, and its page is in the bucket.": ("digest",),
    "A state machine's log line arrives in its encrypted log group.": ("workflow log",),
    "The distributed maps write their results under Object Lock.": ("map results",),
    "Conditional writes work with a KMS key, and under the deployed roles.": ("conditions", "replaced"),
    "A schedule's failed invocation reaches the encrypted dead-letter queue.": ("dead letter",),
    "An SNS filter policy can select an alert.": ("attribute filter", "body filter"),
    "CloudTrail tells Cloud Control's edit from a stack update.": ("Cloud Control record", "handler record"),
    "Driftwarden evaluates a template as CloudFormation does.": ("attributes", "scalars", "list"),
    "A stack event has no secret.": ("NoEcho event", "nested NoEcho", "reference"),
    "An output is not masked.": ("NoEcho output",),
    "A stack's description is as current by name as by ARN.": ("by name",),
    "The approval gate catches the error of a nested start under a used name.": ("used name",),
    "The approver policy can get a plan's page, although it cannot list the bucket.": ("plan page",),
    "The responder policy can accept an edit with the input on its stack's page.": ("response",),
}
"""The names of the checks of each assumption."""
TESTER_ASSUMPTIONS: Final = {
    "The tester can confirm the three email subscriptions in the SNS console.": ("subscriptions",),
    "An edit in the console causes an email.": ("console edit", "email"),
    "The email's links open the CloudTrail event and the resource.": ("CloudTrail link", "resource link"),
    "The viewer policy can open a page in the S3 console.": ("viewer",),
    "The requester policy can request a revert in the console.": ("request",),
    "The approver policy can read the plan and approve it in the console.": ("plan", "approval"),
    "The revert that was approved in the console restores the rule.": ("console revert",),
    "CloudTrail records the tester's actions.": ("edit record", "request record", "approval record"),
}
"""Likewise for the steps that `--email` adds."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Row:
    """An assumption with the worst verdict of its checks, and the evidence of each."""

    number: int
    assumption: str
    verdict: Verdict
    evidence: list[str]
    details: list[str]


def build_table(results: Mapping[str, Result], *, has_tester: bool = False) -> list[Row]:
    """Return a row for each assumption, given the results by the name of the check."""
    missing = Result(Verdict.NOT_CHECKED, "The test ended before this check.")
    assumptions = dict(ASSUMPTIONS)
    if has_tester:
        assumptions |= TESTER_ASSUMPTIONS
    rows = []
    for number, (assumption, names) in enumerate(assumptions.items(), start=1):
        found = {name: results.get(name, missing) for name in names}
        verdict = min((result.verdict for result in found.values()), key=list(Verdict).index)
        if len(names) > 1:
            evidence = [f"{name} ({result.verdict}): {result.evidence}" for name, result in found.items()]
        else:
            evidence = [result.evidence for result in found.values()]
        lines = [line for text in evidence for line in text.splitlines() if line.strip()]
        details = [text for result in found.values() for text in result.details]
        rows.append(
            Row(number=number, assumption=assumption, verdict=verdict, evidence=lines, details=details)
        )
    return rows


def format_table(rows: Sequence[Row]) -> str:
    """Return the table as text for a terminal."""
    lines = []
    margin = " " * 17
    for row in rows:
        lines.append(f"{row.number:2}  {row.verdict.upper():11}  {row.assumption}")
        lines += (
            fill(text, 110, initial_indent=f"{margin}- ", subsequent_indent=f"{margin}  ")
            for text in row.evidence
        )
    return "\n".join(lines)
