"""Entry point of the response function.

The event names only an execution, and the input is read from Step Functions. The execution's ARN is stored
with the response, and CloudTrail ties it to its caller, so a direct invocation cannot respond anonymously.
"""

from functools import partial
from typing import TYPE_CHECKING, Any

from pydantic import BaseModel, Field

from apply_response.event import parse_response_input
from apply_response.respond import ResponseOutcome, respond
from apply_response.session import ExecutionSession
from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import StateConflict, UsageError
from driftwarden.core.response_authors import format_response_author
from driftwarden.gate.execution_verifier import ExecutionVerifier
from driftwarden.storage.keys import STATUS_PAGE_KEY, build_stack_page_key
from runtime.environment import FunctionEnvironment
from runtime.function import logger, redactor, run_with_redaction
from runtime.gate_events import parse_input

if TYPE_CHECKING:
    from aws_lambda_powertools.utilities.typing import LambdaContext


class ResponseEnvironment(FunctionEnvironment):
    """Environment variables of the response function."""

    machine_arn: str = Field(alias="RESPOND_STATE_MACHINE_ARN", min_length=1)


class _Invocation(BaseModel):
    execution: str = Field(alias="executionArn", min_length=1, max_length=2048)


@logger.inject_lambda_context(clear_state=True)
def handler(event: dict[str, Any], context: LambdaContext) -> dict[str, Any]:
    """Carry out the input of a running `respond` execution, or say why it is refused."""
    return run_with_redaction(partial(_run, event))


def _run(event: dict[str, Any]) -> dict[str, Any]:
    environment = ResponseEnvironment.load()
    call = parse_input(_Invocation, event, "invocation by the respond state machine")
    verifier = ExecutionVerifier(clients=get_default_clients())
    execution = verifier.require_running(call.execution, environment.machine_arn)

    page_key = STATUS_PAGE_KEY
    try:
        request = parse_response_input(execution.input)
        page_key = build_stack_page_key(request.stack_id)
        author = format_response_author(execution.arn, request.name)
        outcome = respond(
            ExecutionSession(environment.deployment, request.stack_id, author, redactor), request
        )
    except (UsageError, StateConflict) as error:
        # The state machine shows a refusal's message, but reports any error as an unknown outcome.
        outcome = ResponseOutcome("refused", error.lines)

    message = redactor.sanitize_text(" ".join(outcome.sentences))
    logger.info("Response handled", extra={"outcome": outcome.name, "execution": execution.arn})
    return {"outcome": outcome.name, "message": message, "page": environment.bucket.get_url(page_key)}
