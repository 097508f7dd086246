"""Opens the pages with hidden values, and responds from a stack's page, with only the policies for people."""

from collections.abc import Callable

from driftwarden.aws.clients import Clients
from driftwarden.core.stacks import StackId
from driftwarden.gate.keys import build_page_key
from driftwarden.gate.plan_status import PlanStatus
from driftwarden.reports.document import ScanReport
from driftwarden.storage.keys import build_stack_page_key
from driftwarden.storage.s3 import ReportBucket
from scripts.demo.console import find_machine, list_inputs, run_execution
from scripts.smoke.results import Result, Verdict


def check_plan_page(approver: Clients, bucket: str, record: PlanStatus) -> Result:
    """Check that an approver gets the page of a plan's run."""
    if not ReportBucket(approver, bucket).get_body(build_page_key(record.plan.plan_id, record.number)):
        return Result(Verdict.FAILS, "The plan's page is missing, or the approver was denied it.")
    return Result(
        Verdict.HOLDS, "The approver got the page with GetObject. The console's calls are untested."
    )


def check_acceptance(
    responder: Clients, bucket: str, stack: StackId, finding_id: str, scan: Callable[[], ScanReport]
) -> Result:
    """Paste the input that accepts a finding, and check that the stack's next scan suppresses the finding."""
    page = (ReportBucket(responder, bucket).get_body(build_stack_page_key(stack)) or b"").decode()
    if not page:
        return Result(Verdict.FAILS, "The stack's page is missing, or the responder was denied it.")
    inputs = [item for item in list_inputs(page, "accept") if finding_id in item["findings"]]
    if not inputs:
        return Result(Verdict.FAILS, "The stack's page has no input that accepts the edit.")

    states = responder.retrying_client("stepfunctions")
    execution = run_execution(states, find_machine(page, "respond"), inputs[0] | {"name": "smoke test"})
    if execution["status"] != "SUCCEEDED":
        cause = execution.get("cause", "")
        return Result(Verdict.FAILS, f"The execution is {execution['status']}.", (cause,))
    if not any(finding.id == finding_id and finding.suppression for finding in scan().findings):
        return Result(Verdict.FAILS, "The execution succeeded, but the next scan did not suppress the edit.")
    return Result(Verdict.HOLDS, "The execution succeeded, and the next scan suppressed the edit.")
