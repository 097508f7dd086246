"""Writes the inputs of the `respond` state machine, and checks their tokens.

Step Functions has no resource policies, so any role with `states:StartExecution` on `*` can start the
machine. A token shows that the input came from a stack's page, which only those who may read values can open.
It has three parts: its expiry, a keyed hash of the findings as the page showed them, and a signature of both
with the action and its scope. The separate hash tells an outdated input from a forged one.
"""

import hmac
import json
import re
from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta
from typing import Final, Literal, NamedTuple

from driftwarden.core.errors import UsageError
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.stacks import StackId
from driftwarden.core.value_key import ValueKey
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.storage.keys import build_stack_path

SignedAction = Literal["accept", "ignore", "withdraw"]

TOKEN_LIFETIME: Final = timedelta(days=7)
_TOKEN: Final = re.compile(r"([0-9]{1,12})-([0-9a-f]{12})-([0-9a-f]{32})")
_VALUE_DIGITS: Final = 12
_REASONS: Final = {"accept": "intended change", "ignore": "expected change"}


class InputScope(NamedTuple):
    """What an input does. `by` is the only role whose edits an ignore rule covers, or ""."""

    action: SignedAction
    stack: StackId
    ids: Sequence[str]
    by: str = ""


def format_input(
    action: SignedAction,
    stack: StackId,
    findings: Sequence[TrackedFinding],
    key: ValueKey,
    now: datetime,
    *,
    by: str = "",
) -> str:
    """Return one line of JSON. The fields that a person may change come first."""
    scope = InputScope(action, stack, [finding.get_id(stack) for finding in findings], by)
    fields: dict[str, object] = {"name": ""}
    if action in _REASONS:
        fields |= {"reason": _REASONS[action], "lastDay": ""}
    fields |= {"action": action, "stack": build_stack_path(stack), "findings": scope.ids}
    if by:
        fields["by"] = by
    expiry = str(int((now + TOKEN_LIFETIME).timestamp()))
    values = _hash_values(findings, key)
    return json.dumps(fields | {"token": f"{expiry}-{values}-{_sign(scope, expiry, values, key)}"})


def format_scan_input(stack: StackId) -> str:
    """Return the input that scans a stack. It needs no token, because a scan suppresses nothing."""
    return json.dumps({"action": "scan", "stack": build_stack_path(stack)})


def verify_token(token: str, scope: InputScope, key: ValueKey, now: datetime) -> None:
    """Raise UsageError unless a page has made the token for exactly this scope, and it has not expired."""
    parts = _TOKEN.fullmatch(token)
    if not (parts and hmac.compare_digest(parts[3], _sign(scope, parts[1], parts[2], key))):
        raise UsageError(
            "The token is missing, or was made for another action, stack, role or finding. Copy the whole "
            "input from the stack's page, and change only name, reason and lastDay."
        )
    if int(parts[1]) <= now.timestamp():
        raise UsageError(
            f"The input is more than {TOKEN_LIFETIME.days} days old. Open the stack's page again, and copy "
            "the new input. If the page is that old too, start this state machine with "
            f"{format_scan_input(scope.stack)} first."
        )


def has_shown_values(token: str, findings: Iterable[TrackedFinding], key: ValueKey) -> bool:
    """Return whether the findings are still as they were when a verified token was made."""
    return token.split("-")[1] == _hash_values(findings, key)


def _hash_values(findings: Iterable[TrackedFinding], key: ValueKey) -> str:
    shown = sorted(map(_describe_shown, findings))
    return key.sign(json.dumps(shown))[:_VALUE_DIGITS]


def _describe_shown(finding: TrackedFinding) -> list[str]:
    """The time tells a value from the same value after an undo, and one acceptance from the next."""
    state = "open" if finding.is_open else finding.state.value
    time = format_timestamp(finding.timeline.since)
    if finding.suppression:
        time = finding.suppression.at or finding.suppression.added_at
    return [finding.key, state, finding.level, finding.live_hash, time]


def _sign(scope: InputScope, expiry: str, values: str, key: ValueKey) -> str:
    fields = [scope.action, build_stack_path(scope.stack), sorted(scope.ids), scope.by]
    return key.sign_response(json.dumps([*fields, expiry, values]))
