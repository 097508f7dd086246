"""The `doctor` check of the `respond` state machine, which has no alarm."""

from collections.abc import Iterator
from typing import Final

from driftwarden.aws.error_codes import get_error_code
from driftwarden.cli.commands.doctor.check import Check
from driftwarden.core.deployment_outputs import RESPOND_OUTPUT, RESPONSE_REFUSED
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.deployment.lookup import Deployment
from driftwarden.storage.s3 import AWS_ERRORS

RESPONSES_CHECK: Final = "responses in the console"


def check_responses(deployment: Deployment) -> Iterator[Check]:
    """Check that the state machine exists, and that its last execution did not fail unexpectedly."""
    machine = deployment.get_output(RESPOND_OUTPUT)
    name = machine.rpartition(":")[2]
    client = deployment.clients.retrying_client("stepfunctions")
    try:
        # The newest execution comes first (ListExecutions reference).
        executions = client.list_executions(stateMachineArn=machine, maxResults=1)["executions"]
    except AWS_ERRORS as error:
        if get_error_code(error) != "StateMachineDoesNotExist":
            raise
        fix = "Restore it with `driftwarden deploy --revert-drift`."
        yield Check("fail", RESPONSES_CHECK, f"The state machine {name} was deleted.", fix)
        return

    if executions and executions[0]["status"] == "FAILED":
        execution = client.describe_execution(executionArn=executions[0]["executionArn"])
        if execution.get("error") != RESPONSE_REFUSED:
            message = f"The last execution of {name} failed at {format_timestamp(execution['startDate'])}."
            fix = "Read its error in the Step Functions console. To try again, scan a stack from its page."
            yield Check("warn", RESPONSES_CHECK, message, fix)
            return
    yield Check("ok", RESPONSES_CHECK, f"The state machine {name} exists.")
