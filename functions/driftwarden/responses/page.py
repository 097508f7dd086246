"""Renders a stack's page: its recent edits with their real values, and an input for each response.

It is the UI for someone who has only the AWS console. For example, an alert hides a variable's value. On-call
opens this page in the S3 console, reads the value, and pastes the input that accepts it into the `respond`
state machine. The page is stored under `values/`, so only those who may read hidden values get its tokens.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Final, NamedTuple

from driftwarden.aws.console import build_state_machine_url
from driftwarden.core.advice import format_cli_command
from driftwarden.core.arns import parse_arn
from driftwarden.core.model_copy import copy_with
from driftwarden.core.rules.ignore_rules import IgnoreRule
from driftwarden.core.showing import showing_values
from driftwarden.core.value_key import ValueKey
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.revert_groups import RevertGroup, list_author_reverts
from driftwarden.pages.render import render_page
from driftwarden.pages.stacks import StackView
from driftwarden.pages.values import ValueLayout, list_value_changes
from driftwarden.reports.document import ScanReport
from driftwarden.reports.stack_commands import StackCommands, format_gate_input
from driftwarden.responses.choices import StoredEdit, build_edits
from driftwarden.responses.inputs import TOKEN_LIFETIME, format_scan_input
from driftwarden.responses.page_inputs import EditInputs, EditResponse
from driftwarden.responses.page_values import FindingSection, PageFindings
from driftwarden.responses.session import ReviewSession
from driftwarden.status.document import StackRow
from driftwarden.wording.description import describe_baseline, describe_write

_MAX_EDIT_CHARACTERS: Final = 100_000
_MAX_PAGE_CHARACTERS: Final = 1_000_000
"""Of all values. One state machine's definition can have a megabyte, and a phone must open the page."""
_TOO_LARGE: Final = "The values of this edit are too large for this page"
_NOT_LOADED: Final = "A value is not shown, because its report was not read, or it may be a secret by now"


@dataclass(frozen=True, slots=True, kw_only=True)
class StackPageSettings:
    """What a page needs to know of the deployment.

    Attributes:
        rules: The ignore rules of the stack's rule file, or None if the scan did not read it.
        get_key: Returns the key that signs the inputs, or a temporary one.
    """

    deployment: str
    respond_arn: str
    status_url: str
    history_url: str
    rules: Sequence[IgnoreRule] | None
    get_key: Callable[[], ValueKey]
    now: datetime


class _Card(NamedTuple):
    """One edit. `gap` says why it has no values, and `command` then shows them."""

    edit: StoredEdit
    changes: Sequence[ValueLayout]
    comparison: str
    responses: Sequence[EditResponse]
    gap: str
    command: str


class _PageSession(ReviewSession):
    """Decides about each response as the `respond` function will."""

    def __init__(self, settings: StackPageSettings, key: ValueKey | None) -> None:
        self.deployment_name = settings.deployment
        self._account = parse_arn(settings.respond_arn).account
        self._key = key

    @property
    def account(self) -> str:
        return self._account

    def load_key(self) -> ValueKey | None:
        return self._key


@showing_values()
def render_stack_page(
    settings: StackPageSettings, document: ScanReport, history: FindingHistory, findings: PageFindings
) -> bytes:
    """Return the page of a stack after the scan that `document` reports."""
    key = None
    needs_key = bool(findings.open.findings or findings.suppressed.findings) and not history.destroyed_at
    if needs_key and not settings.get_key().is_temporary:
        key = settings.get_key()
    builder = _CardBuilder(settings, history, key)
    opened = builder.build_cards(findings.open)
    suppressed = builder.build_cards(findings.suppressed, is_suppressed=True)
    commands = _find_commands(document, findings.open)
    return render_page(
        "respond.html.j2",
        stack=history.stack_id,
        history=history,
        scan=document,
        written_at=settings.now,
        expires_at=settings.now + TOKEN_LIFETIME,
        lacks_key=needs_key and key is None,
        status_url=settings.status_url,
        history_url=settings.history_url,
        respond_url=build_state_machine_url(settings.respond_arn),
        gate_url=commands.gate_url,
        scan_input=format_scan_input(history.stack_id),
        list_command=commands.format_stack_command("explain"),
        findings=findings,
        opened=opened,
        suppressed=suppressed,
        closed=builder.build_cards(findings.closed),
        author_reverts=_list_author_reverts(commands, history, opened),
        format_gate_input=format_gate_input,
        describe_write=describe_write,
    )


class _CardBuilder:
    """Lays out edits until their values fill the page. An edit whose values are not shown gets no input."""

    def __init__(self, settings: StackPageSettings, history: FindingHistory, key: ValueKey | None) -> None:
        self._settings = settings
        self._key = key
        self._exists = not history.destroyed_at
        self._room = _MAX_PAGE_CHARACTERS
        self._session = _PageSession(settings, key)
        self._view = StackView(
            StackRow(
                account=history.account, region=history.region, stack=history.stack, source=history.source
            )
        )
        # A masked value can be accepted once its alert is sent, which happens right after the page is stored.
        alerting = {item.revisions.id for item in history.open_findings if not item.revisions.pending_since}
        self._history = copy_with(history, sent=history.sent.forget(alerting))

    def build_cards(self, section: FindingSection, *, is_suppressed: bool = False) -> list[_Card]:
        findings = (replace(item, history=self._history) for item in section.findings)
        edits = build_edits(self._session, self._view, findings, None)
        return [self._build_card(edit, is_suppressed=is_suppressed) for edit in edits]

    def _build_card(self, edit: StoredEdit, *, is_suppressed: bool) -> _Card:
        changes = list_value_changes(edit.entry)
        size = sum(len(text) for change in changes for text in (*change.cells, *change.lines, *change.diff))
        gap = ""
        if size > min(self._room, _MAX_EDIT_CHARACTERS):
            gap = _TOO_LARGE
            changes = []
        else:
            self._room -= size
            if any(item.path and not item.finding for item in edit.items):
                gap = _NOT_LOADED

        inputs = EditInputs(edit, self._key, self._settings.now)
        responses = []
        if is_suppressed and self._exists:
            responses = [inputs.build_withdrawal(self._settings.rules)]
        elif self._exists and (changes or not gap):
            responses = list(inputs.iter_responses())
        command = format_cli_command(self._settings.deployment, "ui", edit.leading.id)
        return _Card(edit, changes, describe_baseline(edit.leading.details), responses, gap, command)


def _find_commands(document: ScanReport, opened: FindingSection) -> StackCommands:
    """Prefer a report with findings. A failed scan has not checked whether the gate can revert the stack."""
    reports = [item.report for item in opened.findings if item.report]
    return StackCommands.from_scan_report(max(reports, key=lambda item: item.finished_at, default=document))


def _list_author_reverts(
    commands: StackCommands, history: FindingHistory, cards: Sequence[_Card]
) -> list[RevertGroup]:
    """Return the requests that revert several edits of one author. They cover only what the page shows."""
    if not commands.gate:
        return []
    reported = [item.finding for card in cards if card.responses for item in card.edit.items if item.finding]
    return [group for group in list_author_reverts(commands, reported, history) if group.edits[1:]]
