"""Lists the requests that have no plan yet.

Scanning and planning can take a minute. Until then, a request has no run for `list_requests` to find.
"""

import json
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any, Final, NamedTuple

from driftwarden.aws.clients import Clients
from driftwarden.aws.errors import wrap_aws_errors
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import GateError
from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.formatting.truncate import shorten
from driftwarden.secrets.by_form.patterns import mask_text_credentials

_MAX_LENGTH: Final = 300


class PlanningRequest(NamedTuple):
    """A running execution of `revert`. The gate has not checked its input yet.

    Attributes:
        scope: What it names, such as `2 findings` or `stack Shop`.
    """

    requested_at: str
    requested_by: str
    reason: str
    scope: str


def list_planning_requests(
    clients: Clients, machine: str, warn: Callable[[str], None]
) -> list[PlanningRequest]:
    """Return them for the ARN of the `revert` state machine, newest first.

    A failure only goes to `warn`, because it must not hide the requests that wait for an approver.
    """
    try:
        return _list_running(clients, machine)
    except GateError as error:
        warn(str(error))
        return []


def _list_running(clients: Clients, machine: str) -> list[PlanningRequest]:
    client = clients.retrying_client("stepfunctions")

    def describe(arn: str) -> PlanningRequest | None:
        with suppress(client.exceptions.ExecutionDoesNotExist):  # Step Functions is eventually consistent.
            return _convert(client.describe_execution(executionArn=arn))
        return None

    with wrap_aws_errors(GateError, "The requests that are being planned could not be listed"):
        pages = client.get_paginator("list_executions").paginate(
            stateMachineArn=machine, statusFilter="RUNNING"
        )
        arns = [item["executionArn"] for page in pages for item in page["executions"]]
        return sorted(filter(None, map_concurrently(describe, arns)), reverse=True)


def _convert(execution: Mapping[str, Any]) -> PlanningRequest | None:
    """Return None for a cancellation, and for any other input that is no request."""
    given = json.loads(execution.get("input", "{}"))
    match given:
        case {"findings": list(ids)}:
            scope = format_count(len(ids), "finding")
        case {"stack": str(name)}:
            scope = f"stack {_clean(name)}"
        case _:
            return None
    return PlanningRequest(
        format_timestamp(execution["startDate"]),
        _clean(given.get("requestedBy")),
        _clean(given.get("reason")),
        scope,
    )


def _clean(value: object) -> str:
    if not isinstance(value, str):
        return ""
    return shorten(mask_text_credentials(value), _MAX_LENGTH)
