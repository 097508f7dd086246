"""The JSON of the messages about reverts, from which `message.schema.json` is generated.

The builders beside this module assemble dictionaries, which they shrink until a message fits in SNS. The
gate's tests check every message that they build against the published schema.
"""

from typing import Literal

from pydantic import Field, JsonValue, RootModel

from driftwarden.core.json_model import JsonModel
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stacks import SourceKind
from driftwarden.gate.documents import DecisionType, RunStatus
from driftwarden.remediation.model.status import RevertStatus


class DocumentLink(JsonModel):
    """A stored document's S3 URI, and its page in the S3 console."""

    uri: str
    console: str


class ChangeSummary(JsonModel):
    """A property's live value (`from`), and the value that a revert writes (`to`). An absent side is omitted.

    Long values are excerpts, and have `shortened`. Long lists have `removed` and `added` instead.
    """

    path: str
    from_: JsonValue = Field(default=None, alias="from")
    to: JsonValue = None
    shortened: bool = False
    removed: list[str] = Field(default=[])
    added: list[str] = Field(default=[])
    removed_more: int = 0
    added_more: int = 0
    fields: list[str] = Field(default=[])


class PlannedWriteSummary(ChangeSummary):
    """A planned write. `reopensAccess` and `restarts` say why it may undo containment."""

    id: str = ""
    severity: SeverityLevel | None = None
    undoes: str = ""
    drift: str = ""
    reopens_access: str = ""
    restarts: str = ""
    edited_by: str = ""
    how: str = ""
    effects: str = ""
    details: str = ""
    dependents: str = ""


class _Resource(JsonModel):
    logical_id: str
    type: str
    physical_id: str
    construct_path: str


class UnchangedValues(JsonModel):
    """What an update leaves: AWS's tags, possible defaults, and values whose expected value is unknown."""

    preserved: list[str]
    left_alone: list[str]
    kept: list[str]


class UpdatedResource(_Resource):
    """A resource whose values the plan restores. `changesMore` counts the writes that are not listed."""

    changes: list[PlannedWriteSummary]
    changes_more: int = 0
    stays: UnchangedValues


class ResourceRemovals(_Resource):
    """A resource from which the plan removes undeclared values or attachments."""

    items: list[PlannedWriteSummary]
    changes_more: int = 0


class RefusalSummary(_Resource):
    """A resource that the plan does not revert, and why."""

    kind: str
    findings: list[str]
    reason: str
    next_step: str


class WarningSummary(JsonModel):
    """A warning about a plan. `finding` is the first finding of the edit that it belongs to."""

    logical_id: str = ""
    name: str = ""
    warning: str
    finding: str = ""
    prefix: str = ""
    severity: SeverityLevel | None = None
    mark: str = ""


class PlannedEdit(JsonModel):
    """An edit that the plan undoes, with the ids of its findings."""

    byline: str
    heading: str
    resource: str
    findings: list[str]
    sentences: list[str]


class Scope(JsonModel):
    """What was requested: `findings`, or else the stack or one construct, with or without `removals`."""

    findings: list[str] = Field(default=[])
    removals: bool = False
    construct_path: str = ""


class DecideInput(JsonModel):
    """An input for the `decide` state machine."""

    plan_id: str
    number: int
    decision: Literal["approve", "reject"]
    decided_by: str
    reason: str


class HowToDecide(JsonModel):
    """The number of approvals that the plan needs, the state machine that takes them, and its inputs."""

    approvals: int
    state_machine: str
    console: str
    approve: DecideInput
    reject: DecideInput


class ApprovalCommands(JsonModel):
    """The commands that approve the plan, and that open it in the UI."""

    approve: str
    ui: str


class _StackFields(JsonModel):
    account: str
    stack: str
    region: str
    source: SourceKind


class _RunMessage(_StackFields):
    schema_version: Literal[1]
    plan_id: str
    number: int
    reason: str
    execution: str
    watch: str


class ApprovalMessage(_RunMessage):
    """A plan waits for a decision.

    `omitted` counts the entries of each list that did not fit, and `hidden` the warnings that did not.
    `requestedBy` is self-reported. `page` has the hidden values, and is omitted if it could not be stored.
    """

    kind: Literal["approvalRequested", "approvalReminder"]
    title: str
    edit_count: int
    may_undo_fix: bool
    hides_values: bool = False
    reopens_access: bool = False
    restarts: bool = False
    requested_by: str | None
    requested_at: str
    expires_at: str
    scope: Scope
    decide: HowToDecide
    commands: ApprovalCommands
    plan: DocumentLink
    page: DocumentLink | None = None
    warnings: list[WarningSummary]
    edits: list[PlannedEdit]
    resources: list[UpdatedResource]
    removals: list[ResourceRemovals]
    refused: list[RefusalSummary]
    skipped: list[str]
    staying: list[str]
    omitted: dict[str, int]
    hidden: dict[str, int]


class WaitingMessage(_RunMessage):
    """An approved revert waits for the stack's lock. `reason` says who holds it."""

    kind: Literal["waitingForLock"]


class RecordedDecision(JsonModel):
    """The decision on a plan, with the number of resources that it covers. `decidedBy` is self-reported."""

    decision: DecisionType
    decided_by: str | None
    decided_at: str
    reason: str
    execution: str
    resources: int
    removals: int


class ResultSummary(_Resource):
    """What the revert did to one resource."""

    status: RevertStatus
    effect_unknown: bool
    reason: str
    written: list[str]
    remaining: list[ChangeSummary]


class RevertedEdit(JsonModel):
    """An edit that was undone and verified. With `exposure`, someone may have gained access through it."""

    logical_id: str
    edit: str
    exposure: bool


class UnwrittenResource(JsonModel):
    """A planned resource to which nothing was written."""

    logical_id: str
    resource: str
    edits: list[str]


class UnverifiedResource(JsonModel):
    """A resource whose revert the scan afterwards did not confirm."""

    logical_id: str
    name: str
    reason: str


class FindingWording(JsonModel):
    """What an edit did, and why it matters."""

    title: str = ""
    consequence: str = ""
    notes: str = ""


class RemainingFinding(_Resource):
    """A finding that is still open. With `isLinked`, its resource and a reverted one refer to each other."""

    id: str
    path: str
    severity: SeverityLevel
    rule: str
    reason: str
    live: str
    summary: str
    summary_lead: str
    fields: list[str]
    wording: FindingWording | None = None
    is_linked: bool = False


class RevertInput(Scope):
    """An input for the `revert` state machine."""

    account: str = ""
    stack: str = ""
    region: str = ""
    source: SourceKind | None = None
    reason: str
    requested_by: str


class HowToRetry(JsonModel):
    """How to request what was not reverted."""

    console: str
    input: RevertInput
    command: str = ""
    rejections: list[str] = Field(default=[])


class OutcomeCommands(JsonModel):
    """The command that lists the stack's open findings."""

    status: str


class OutcomeMessage(_StackFields):
    """A request has ended. One that failed before it had a plan has no `planId` and no `number`.

    `requester` and `approver` come from CloudTrail, and `requestedBy` is self-reported. `urgentSeverity` is
    that of the worst high or critical finding that remains. `omitted` counts the entries that did not fit.
    """

    schema_version: Literal[1]
    kind: RunStatus
    plan_id: str | None
    number: int | None
    invalidated: bool
    stopped_before_approval: bool
    effect_unknown: bool
    failed_without_drift: bool
    requested_by: str | None
    reason: str
    requester: str | None
    approver: str | None
    ended_at: str
    execution: str
    decision: RecordedDecision | None
    results: list[ResultSummary]
    reverted: list[RevertedEdit]
    requested: list[UnwrittenResource]
    refused: list[RefusalSummary]
    skipped: list[str]
    unproved: list[UnverifiedResource]
    still_drifted: list[RemainingFinding]
    nested_stacks: list[RevertInput]
    unscanned_nested_stacks: bool
    follow_ups: list[str]
    not_compared: int
    omitted: dict[str, int]
    error: str | None
    again: HowToRetry | None
    urgent_severity: SeverityLevel | None
    outcome: DocumentLink
    watch: str
    commands: OutcomeCommands
    status_link: str


class RefusedCallMessage(JsonModel):
    """A function of the approval gate rejected an invocation that it could not verify."""

    schema_version: Literal[1]
    kind: Literal["callRefused"]
    plan_id: None
    stack: Literal["-"]
    region: Literal["-"]
    function: str
    reason: str


class RevertMessage(RootModel[ApprovalMessage | WaitingMessage | OutcomeMessage | RefusedCallMessage]):
    """A message on the SNS topic for approvals. Its `kind` says which of these forms it has."""
