"""The recommended actions for findings, shared by alerts, reports and `explain`."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from driftwarden.core.advice import DEFAULT_DEPLOYMENT, format_cli_command
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.model import StackRef, StateOrigin
from driftwarden.resources.registry import get_declaration
from driftwarden.secrets import MASK

if TYPE_CHECKING:
    from driftwarden.reports.document import ScanReport, StateObject
    from driftwarden.reports.formats.rows import FindingRow

_PLAIN_PATH: Final = re.compile(r"[\w-]+(\.[\w-]+|\[\d+\])*", re.ASCII)


@dataclass(frozen=True, slots=True)
class NextStep:
    """An instruction without final punctuation, and the command or input that carries it out, if any."""

    text: str
    command: str = ""

    def __str__(self) -> str:
        return escape_controls(f"{self.text}: {self.command}" if self.command else f"{self.text}.")


@dataclass(frozen=True, slots=True)
class StackCommands:
    """Builds the CLI commands for one stack. `options` select its state and credentials."""

    ref: StackRef
    options: tuple[str, ...] = ()
    deployment: str = DEFAULT_DEPLOYMENT
    ignores_undeclared: bool = False

    @classmethod
    def from_scan_report(cls, document: ScanReport) -> StackCommands:
        """Create commands with the state bucket and deployment options of a stored scan."""
        ref, scanner = StackRef(document.stack, document.region), document.scanner
        options = list_state_options(ref, document.state, document.account)
        if scanner is None:
            return cls(ref, options)
        return cls(ref, options, scanner.deployment, scanner.ignores_undeclared)

    def build_explain_step(self, logical_id: str) -> NextStep:
        """Return the step that looks up a resource's changes in CloudTrail."""
        return NextStep(f"To see who changed {logical_id}", self._format("explain", logical_id, "--who"))

    def build_history_step(self) -> NextStep:
        """Return the step that lists the stack's tracked findings."""
        return NextStep("To list the open findings", self._format("history"))

    def iter_remediation_steps(
        self, findings: Sequence[FindingRow], selector: str = "", gate_steps: Iterable[NextStep] = ()
    ) -> Iterator[NextStep]:
        """Yield the ways to undo or keep the findings.

        Args:
            findings: Most severe first.
            selector: The `--only` value that matches the findings, or "" for the whole stack.
            gate_steps: How to request a revert. Included only if something can be reverted.
        """
        yield from _iter_deletion_steps(
            self.ref.name, [item.resource_type for item in findings if not item.path]
        )
        changes = [item for item in findings if item.path]
        unrecorded = [item for item in changes if item.is_unrecorded]
        subject = "this drift" if selector else "all changes in the stack"
        if len(unrecorded) < len(changes):
            yield from gate_steps
            removal = () if self.ignores_undeclared else ("--remove-undeclared",)
            revert = self._format_drift(selector, "--revert", *removal)
            yield NextStep(f"To undo {subject} (shows a plan and asks first)", revert)
        if unrecorded:
            first, *rest = unrecorded
            more = f" and {len(rest):,} more" if rest else ""
            yield NextStep(
                f"A revert cannot restore {first.logical_id} {first.path}{more}, because the state lacks the "
                "earlier value. Restore it by hand, or change it in the app (new code, for a function) and "
                "deploy"
            )
        if changes:
            yield NextStep(
                f"To keep {subject}, update the app and deploy, or run",
                self._format_drift(selector, "--accept"),
            )
        # A report cannot tell a mask in the state from a value that the scan redacted.
        if masked := next((item for item in changes if item.sides.get("stateValue") == MASK), None):
            yield NextStep(
                f"If the state itself records {masked.logical_id} {masked.path} as {MASK}, it cannot be "
                "reverted or accepted. Use a secret reference in the app, or add an ignore rule"
            )

    def _format_drift(self, selector: str, *action: str) -> str:
        undeclared = ("--undeclared", "ignore") if self.ignores_undeclared else ()
        return self._format(
            "drift", "--strict", *action, *(("--only", selector) if selector else ()), *undeclared
        )

    def _format(self, command: str, *arguments: str) -> str:
        return format_cli_command(
            self.deployment,
            command,
            self.ref.name,
            *arguments,
            "--stack-region",
            self.ref.region,
            *self.options,
        )


def list_state_options(
    ref: StackRef, origin: StateOrigin | StateObject | None, account: str
) -> tuple[str, ...]:
    """Return `--state-bucket` and `--state-prefix` where they differ from cdkd's defaults.

    Args:
        ref: The stack.
        origin: Bucket and key of its state file; None gives no options.
        account: Account id, which determines the default bucket name.
    """
    if origin is None:
        return ()
    prefix = origin.key.rpartition(f"/{ref.name}/")[0]
    return (
        *(() if origin.bucket == f"cdkd-state-{account}" else ("--state-bucket", origin.bucket)),
        *(() if prefix == "cdkd" else ("--state-prefix", prefix)),
    )


def format_selector(logical_id: str, path: str) -> str:
    """Return the `--only` value for a displayed path. A path with special characters is quoted as a whole."""
    if not _PLAIN_PATH.fullmatch(path):
        path = '"' + re.sub(r'(["\\])', r"\\\1", path) + '"'
    return f"{logical_id}:{path}"


def _iter_deletion_steps(stack: str, resource_types: Sequence[str]) -> Iterator[NextStep]:
    """Yield each service's own way to recover the resource or its data, then how to recreate it."""
    for declaration in filter(None, map(get_declaration, dict.fromkeys(resource_types))):
        if declaration.undelete:
            yield NextStep(f"First try to recover the {declaration.name} with {declaration.undelete}")
        if declaration.restore:
            yield NextStep(f"To recover the data of the {declaration.name}, use {declaration.restore}")
    if resource_types:
        yield _build_recreate_step(stack)


def _build_recreate_step(stack: str) -> NextStep:
    """Return the step that recreates a deleted resource. The state does not record construct paths."""
    if "~" in stack:
        # `cdkd orphan` looks up construct paths in the templates of top-level stacks only.
        return NextStep(
            "To recreate a deleted resource of a nested stack, remove it from the app and deploy, then add "
            "it back and deploy. Its data does not come back"
        )
    return NextStep(
        "A deploy alone does not recreate a deleted resource. In the CDK app, run "
        f"`cdkd orphan {stack}/CONSTRUCT_PATH` (the whole argument is the resource's aws:cdk:path), then "
        f"`cdkd deploy {stack}`. Its data does not come back"
    )


def format_deletion_advice(stack: str, resource_type: str) -> str:
    """Return a paragraph that explains how to recover or recreate a deleted resource.

    Args:
        stack: Stack name, for the suggested cdkd commands.
        resource_type: CloudFormation type name, which determines the recovery options.
    """
    return " ".join(map(str, _iter_deletion_steps(stack, [resource_type])))
