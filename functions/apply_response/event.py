"""The input of the `respond` state machine, as a person pastes it from a stack's page."""

from typing import Annotated, Any, Final, Literal

from pydantic import AfterValidator, BeforeValidator, Field

from driftwarden.core.errors import UsageError
from driftwarden.core.formatting.sanitize import has_readable_text
from driftwarden.core.limits import MAX_REQUEST_IDS
from driftwarden.core.pasted import normalize_word, trim_id, trim_spaces
from driftwarden.core.stacks import StackId
from driftwarden.responses.fields import normalize_expiry
from driftwarden.responses.inputs import SignedAction
from driftwarden.storage.keys import parse_stack_paths
from runtime.gate_events import FindingId, FreeText, GateEvent, OptionalReason, parse_input, require_format

_USAGE: Final = (
    "Copy an input from the stack's page, which each alert links. To request a revert, start the state "
    "machine whose name ends in -revert, and to approve one, the one whose name ends in -decide."
)
_MAX_NAME_LENGTH: Final = 100


def _normalize_last_day(text: str) -> str:
    try:
        return trim_spaces(text) and normalize_expiry(trim_spaces(text))
    except ValueError as error:
        raise ValueError(str(error).removesuffix(".")) from None


class ResponseInput(GateEvent):
    """`responses/inputs.py` writes it. A scan needs only `action` and `stack`."""

    action: Annotated[Literal[SignedAction, "scan"], BeforeValidator(normalize_word)]
    stack: Annotated[
        str,
        Field(max_length=1024),
        AfterValidator(trim_spaces),
        require_format(
            lambda text: parse_stack_paths([text]), "not ACCOUNT/REGION/STACK. Copy it from the stack's page"
        ),
    ]
    findings: list[FindingId] = Field(default=[], max_length=MAX_REQUEST_IDS)
    by: str = Field(default="", max_length=2048)
    token: Annotated[str, Field(max_length=200), AfterValidator(trim_id)] = ""
    name: Annotated[FreeText, Field(max_length=_MAX_NAME_LENGTH), AfterValidator(trim_spaces)] = ""
    reason: OptionalReason = ""
    last_day: Annotated[str, AfterValidator(_normalize_last_day)] = ""

    @property
    def stack_id(self) -> StackId:
        (stack,) = parse_stack_paths([self.stack])
        return stack


def parse_response_input(raw: dict[str, Any]) -> ResponseInput:
    """Validate an execution's input. Raises UsageError, whose message quotes no part of it."""
    request = parse_input(ResponseInput, raw, "input", _USAGE)
    if request.action != "scan" and not has_readable_text(request.name):
        raise UsageError(
            'Your name is missing, and the audit record needs it. Write it between the quotes after "name", '
            "and start the execution again."
        )
    return request
