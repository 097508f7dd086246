"""The `revert` commands, which operate a deployed approval gate. Each returns its exit code."""

import sys
import threading
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import Any, Final

from driftwarden.cli.commands.revert import ApprovalOptions, DecisionOptions, PlanOptions, RequestOptions
from driftwarden.cli.exit_codes import FAILED, SUCCESS
from driftwarden.cli.invocation import get_invocation
from driftwarden.cli.options import DeploymentOptions
from driftwarden.core.advice import format_cli_command
from driftwarden.core.concurrency import call_concurrently, map_concurrently
from driftwarden.core.construct_paths import contains_construct, is_construct_path
from driftwarden.core.errors import DriftwardenError, UsageError
from driftwarden.core.finding_ids import is_finding_id, is_id_part, require_full_id
from driftwarden.core.formatting.names import format_count
from driftwarden.core.grouping import group_by
from driftwarden.core.showing import shows_values
from driftwarden.core.stack_query import StackQuery, format_choices, is_pattern
from driftwarden.core.stacks import StackId
from driftwarden.findings.storage.store import load_history
from driftwarden.gate.client import ApprovalClient
from driftwarden.gate.documents import shorten_id
from driftwarden.gate.hidden_plans import require_whole_plan
from driftwarden.gate.messages.approval_text import group_writes, render_review
from driftwarden.gate.messages.fields import build_stack_fields
from driftwarden.gate.messages.review import get_delivery_warning
from driftwarden.gate.plan_status import PlanStatus
from driftwarden.gate.planning_requests import PlanningRequest, list_planning_requests
from driftwarden.gate.status_text import render_plan_status, render_requests, serialize_plan_status
from driftwarden.pages.stored_values import reveal_outcome
from driftwarden.state.selection import search_stacks
from driftwarden.storage.keys import HISTORIES
from driftwarden.storage.s3 import ReportBucket

_CONFLICTING_ARGUMENTS: Final = (
    "Name either finding ids, or one stack or construct path. Finding ids cannot be combined with "
    "--stack-region, --source or --remove-undeclared."
)
_CONCURRENT_PLANS: Final = 8
_DECLINED: Final = "No decision was sent, so the plan was neither approved nor rejected."


def request_revert(options: RequestOptions) -> int:
    """Ask the gate for a plan for each stack, and print the plan ids."""
    gate = _GateSession(options)
    selection = _build_selection(gate.client, options, gate.caller_region)
    by_stack = group_by(selection.get("findings", ()), lambda text: text.partition("-")[0])
    if len(by_stack) <= 1:
        gate.print_result(_send_request(gate, options, selection), [])
        return SUCCESS

    responses: list[dict[str, Any]] = []
    for ids in by_stack.values():
        send = partial(_send_request, gate, options, {"findings": ids})
        responses.append({"findings": ids} | gate.try_send(f"The request for {' '.join(ids)}", send))
        gate.out.print_line("")
    waiting = [shorten_id(r["planId"]) for r in responses if r.get("outcome") in ("planned", "alreadyOpen")]
    lines = [f"Stacks with a plan awaiting approval: {len(waiting)} of {len(responses)}."]
    if waiting:
        lines.append(f"Ask an approver to run: {_format_command(options, 'approve', *waiting)}")
    return gate.print_results(responses, lines)


def _send_request(gate: _GateSession, options: RequestOptions, selection: dict[str, Any]) -> dict[str, Any]:
    response = gate.client.request(selection, options.reason)

    plan_id = shorten_id(response["planId"])
    lines = []
    if "account" in response:
        lines.append(f"Stack {response['stack']} in {response['region']} of account {response['account']}")
    lines += response.get("skipped", ())
    if response["outcome"] == "nothingToRevert":
        lines.append("A new scan found nothing to revert. It leaves out drift that is accepted or ignored.")
    elif response["outcome"] == "alreadyOpen":
        lines.append(f"The same plan is already awaiting approval: {plan_id}")
    else:
        lines.append(f"Plan {plan_id} is awaiting approval ({_format_counts(response)}).")
    if review := response.get("review"):
        get_invocation().handled_ids.update(group_writes(review))
        lines += render_review(review)
    lines.append(f"Review it: {_format_command(options, 'show', plan_id)}")
    gate.print_text(lines)
    if warning := get_delivery_warning(response):
        gate.out.warn(warning)
    return response


def show_plan(options: PlanOptions) -> int:
    """Print a plan and its status."""
    gate = _GateSession(options)
    _refuse_finding_id(gate.client, options, options.plan_id)
    plan_status = gate.client.get_plan_status(options.plan_id)
    if shows_values():
        bucket = ReportBucket(gate.client.clients, gate.client.gate_resources.reports)
        plan_status = reveal_outcome(bucket, plan_status)
    gate.print_result(serialize_plan_status(plan_status), render_plan_status(plan_status))
    return SUCCESS


def print_requests(options: DeploymentOptions) -> int:
    """Print the open and the recent requests."""
    gate = _GateSession(options)
    client = gate.client
    problems: list[str] = []
    planning_problems: list[str] = []

    def list_planning() -> list[PlanningRequest]:
        if options.as_json:  # Programs rely on the plan id of each entry.
            return []
        return list_planning_requests(client.clients, client.gate_resources.revert, planning_problems.append)

    requests, planning = call_concurrently(lambda: client.list_requests(problems.append), list_planning)
    for problem in (*problems, *planning_problems):
        gate.out.warn(problem)
    if problems and not requests:
        return FAILED
    gate.print_result([request.to_dict() for request in requests], render_requests(requests, planning))
    return SUCCESS


def approve_plans(options: ApprovalOptions) -> int:
    """Print all plans, and approve those that the user does not decline in a terminal."""
    gate = _GateSession(options)
    for text in options.plan_ids:
        _refuse_finding_id(gate.client, options, text)
    statuses = map_concurrently(gate.client.get_plan_status, options.plan_ids, _CONCURRENT_PLANS)
    if len(statuses) > 1:
        return _approve_several(gate, options, {status.plan.plan_id: status for status in statuses})

    (plan_status,) = statuses
    for line in render_plan_status(plan_status):
        gate.out.print_line(line)
    if not gate.confirm("Approve this plan?"):
        gate.out.print_line(_DECLINED)
        return FAILED
    gate.print_result(_send_approval(gate, options, plan_status), [])
    return SUCCESS


def _approve_several(gate: _GateSession, options: ApprovalOptions, plans: dict[str, PlanStatus]) -> int:
    for plan_status in plans.values():
        for line in (*render_plan_status(plan_status), ""):
            gate.out.print_line(line)
    confirmed = {key for question, ids in _list_questions(plans) if gate.confirm(question) for key in ids}

    results = {plan_id: {"error": _DECLINED} for plan_id in plans}
    for plan_id, plan_status in plans.items():
        if plan_id not in confirmed:
            gate.out.print_line(f"Plan {_name_plan(plan_status)}: {_DECLINED}")

    def approve_in_turn(statuses: list[PlanStatus]) -> None:
        for status in statuses:
            # Printed at once, so that an interrupt hides no approval that was sent.
            send = partial(_send_approval, gate, options, status)
            results[status.plan.plan_id] = gate.try_send(f"Plan {_name_plan(status)}", send)

    # The reverts of one stack start in the order of the arguments.
    approved = (plan_status for plan_id, plan_status in plans.items() if plan_id in confirmed)
    by_stack = group_by(approved, lambda plan_status: plan_status.plan.plan.stack_id)
    map_concurrently(approve_in_turn, by_stack.values(), _CONCURRENT_PLANS)

    responses = [{"planId": plan_id} | result for plan_id, result in results.items()]
    count = sum("error" not in response for response in responses)
    return gate.print_results(responses, [f"You approved {count} of {format_count(len(plans), 'plan')}."])


def _list_questions(plans: dict[str, PlanStatus]) -> list[tuple[str, list[str]]]:
    """Return each question with its plan ids. A plan that may undo containment gets its own question."""
    questions = []
    unmarked = {}
    for plan_id, plan_status in plans.items():
        name = _name_plan(plan_status)
        if marks := sorted({item.mark for _, item in plan_status.plan.plan.list_items() if item.mark}):
            questions.append((f"{', '.join(marks)}: approve plan {name}?", [plan_id]))
        else:
            unmarked[plan_id] = name
    if unmarked:
        question = f"Approve {format_count(len(unmarked), 'plan')}: {', '.join(unmarked.values())}?"
        questions.insert(0, (question, list(unmarked)))
    return questions


def _name_plan(plan_status: PlanStatus) -> str:
    return f"{shorten_id(plan_status.plan.plan_id)} ({plan_status.plan.plan.stack})"


def _send_approval(gate: _GateSession, options: ApprovalOptions, plan_status: PlanStatus) -> dict[str, Any]:
    require_whole_plan(plan_status.plan)
    # Without a run, the recorder says that no approval is pending.
    number = plan_status.number or None
    response = gate.client.decide(plan_status.plan.plan_id, "approve", reason=options.reason, number=number)
    message = "Approved."
    if response["missing"]:
        message += f" It needs {format_count(response['missing'], 'more approval')} before the revert starts."
    message += f" Follow it: {_format_command(options, 'show', shorten_id(plan_status.plan.plan_id))}"
    gate.print_text([message])
    return response


def cancel_request(options: DecisionOptions) -> int:
    """Cancel a request that is waiting for approval."""
    gate = _GateSession(options)
    _refuse_finding_id(gate.client, options, options.plan_id)
    response = gate.client.cancel(options.plan_id, options.reason)
    gate.print_result(response, [f"Cancelled: plan {shorten_id(response['planId'])}. Nothing was changed."])
    return SUCCESS


def reject_plan(options: DecisionOptions) -> int:
    """Reject a plan."""
    gate = _GateSession(options)
    _refuse_finding_id(gate.client, options, options.plan_id)
    response = gate.client.decide(options.plan_id, "reject", reason=options.reason)
    gate.print_result(response, [f"Rejected: plan {shorten_id(response['planId'])}. Nothing was changed."])
    return SUCCESS


class _GateSession:
    """The client of the deployment's gate, and the command's output."""

    def __init__(self, options: DeploymentOptions) -> None:
        clients = get_invocation().get_clients(options.profile, options.region)
        self.out = get_invocation().create_output(json=options.as_json)
        self.client = ApprovalClient.from_deployment(clients, options.deployment, self.out.print_note)
        self.caller_region = clients.region
        self._error_lock = threading.Lock()

    def confirm(self, question: str) -> bool:
        """Ask in a terminal, and otherwise return True. Raises UsageError at the end of the input."""
        try:
            return not sys.stdin.isatty() or self.out.confirm(question)
        except UsageError:  # Its message recommends --yes, which `revert approve` does not have.
            raise UsageError(_DECLINED) from None

    def print_result(self, value: object, lines: Iterable[str]) -> None:
        """Print `value` with `--json`, and otherwise the lines."""
        if self.out.json:
            self.out.print_json(value)
        self.print_text(lines)

    def print_text(self, lines: Iterable[str]) -> None:
        """Print lines, except with `--json`."""
        if not self.out.json:
            for line in lines:
                self.out.print_line(line)

    def try_send(self, subject: str, send: Callable[[], dict[str, Any]]) -> dict[str, Any]:
        """Return the gate's response, or print and return its `error`, so that other stacks can go ahead."""
        try:
            return send()
        except DriftwardenError as error:
            with self._error_lock:  # The lines of concurrent errors must not mix.
                self.out.print_error(f"{subject}:", *error.lines)
            return {"error": str(error)}

    def print_results(self, responses: list[dict[str, Any]], lines: Iterable[str]) -> int:
        """Print like `print_result`, and return the exit code, which is FAILED if a response has an error."""
        self.print_result(responses, lines)
        if any("error" in response for response in responses):
            return FAILED
        return SUCCESS


def _format_counts(response: dict[str, Any]) -> str:
    counts = []
    if response["resources"]:
        counts.append(f"{format_count(response['resources'], 'resource')} to revert")
    if response["removals"]:
        counts.append(f"values to remove from {format_count(response['removals'], 'resource')}")
    if response["refused"]:
        counts.append(f"{response['refused']:,} left out")
    return ", ".join(counts)


def _refuse_finding_id(client: ApprovalClient, options: DeploymentOptions, finding_id: str) -> None:
    """Raise UsageError if a finding id stands for the plan id. Its plan may have other writes too."""
    if not is_finding_id(finding_id):
        return
    message = f"{finding_id} is the id of a finding, but this command needs the id of a plan."
    for request in client.list_requests():
        if request.status == "open" and finding_id in (request.scope or {}).get("findings", ()):
            message += f" Plan {shorten_id(request.plan_id)} is open for that finding."
    raise UsageError(f"{message} List the requests: {_format_command(options, 'list')}")


def _format_command(options: DeploymentOptions, *words: str) -> str:
    arguments = ["revert", *words]
    if options.profile:
        arguments += ["--profile", options.profile]
    if options.region:
        arguments += ["--region", options.region]
    return format_cli_command(options.deployment, *arguments)


def _build_selection(client: ApprovalClient, options: RequestOptions, caller_region: str) -> dict[str, Any]:
    """Return the findings, the stack or the construct to revert.

    Raises:
        UsageError: The arguments conflict, or a construct path does not select findings of one stack.
    """
    if all(is_finding_id(name) for name in options.names):
        return _select_findings(options)
    if len(options.names) > 1:
        raise UsageError(_CONFLICTING_ARGUMENTS)

    regions = []
    if options.stack_region:
        regions.append(options.stack_region)
    query = StackQuery.parse(options.names[0], regions=regions, source=options.source)
    bucket = ReportBucket(client.clients, client.gate_resources.reports)
    if is_construct_path(query.name):
        stack = _find_stack(bucket, _list_scanned_stacks(bucket, query), query.name)
        return build_stack_fields(stack) | {
            "constructPath": query.name,
            "removals": options.remove_undeclared,
        }
    return _select_stack(bucket, query, options, caller_region)


def _select_findings(options: RequestOptions) -> dict[str, Any]:
    if options.stack_region or options.source or options.remove_undeclared:
        raise UsageError(_CONFLICTING_ARGUMENTS)
    for finding_id in options.names:
        require_full_id(finding_id)
    return {"findings": options.names}


def _select_stack(
    bucket: ReportBucket, query: StackQuery, options: RequestOptions, caller_region: str
) -> dict[str, Any]:
    if is_pattern(query.name):
        raise UsageError(
            "A revert request covers only one stack. Give the stack's exact name instead of a pattern."
        )
    region = options.stack_region
    may_be_id = is_id_part(query.name)
    if may_be_id or not region:
        stacks = [stack for stack in _list_scanned_stacks(bucket, query) if stack.name == query.name]
        if may_be_id and not stacks:
            raise UsageError(query.describe_unknown(()))
        region = region or _find_region(stacks, query, caller_region)

    # The gate also knows the stacks that have no scan yet, so it chooses the account and refuses a name.
    selection: dict[str, Any] = {"stack": query.name, "region": region}
    if options.source:
        selection["source"] = options.source.value
    if options.remove_undeclared:
        selection["removals"] = True
    if query.account:
        selection["account"] = query.account
    return selection


def _list_scanned_stacks(bucket: ReportBucket, query: StackQuery) -> list[StackId]:
    """Return the scanned stacks in the query's account, region and source, whatever their names."""
    return [stack for stack in bucket.list_stacks(HISTORIES) if query.allows(stack)]


def _find_region(stacks: Sequence[StackId], query: StackQuery, default: str) -> str:
    """Return the caller's region, unless the scanners know the stack only elsewhere."""
    by_region = {stack.region: stack for stack in stacks}
    if stacks and default not in by_region:
        return query.select(by_region.values())[0].region
    return default


def _find_stack(bucket: ReportBucket, stacks: Sequence[StackId], path: str) -> StackId:
    """Use the scanners' histories, because a requester may have no access to the stack's template."""

    def list_findings(stack: StackId) -> list[object]:
        findings = load_history(bucket, stack).content.open_findings
        return [finding for finding in findings if contains_construct(path, finding.resource.construct_path)]

    found = search_stacks(stacks, path, list_findings)
    if not found:
        raise UsageError(f"Scheduled scans have no open finding in {path}, so there is nothing to request.")
    if len(found) > 1:
        raise UsageError(
            f"{path} has findings in several stacks, but a revert request covers only one stack. Use one "
            f"of: {format_choices(list(found))}"
        )
    return next(iter(found))
