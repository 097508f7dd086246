"""Entry point of the function that a fleet's state machine calls before and after the scans."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from oversee_fleet.discover import discover
from oversee_fleet.event import FleetEnvironment, parse_event
from oversee_fleet.sum_up import sum_up
from runtime.function import guarded, logger

if TYPE_CHECKING:
    from aws_lambda_powertools.utilities.typing import LambdaContext


@logger.inject_lambda_context(clear_state=True)
def handler(event: dict[str, Any], _context: LambdaContext) -> dict[str, Any]:
    """Discover a fleet's stacks (step `discover`) or summarize their scans (step `sumUp`)."""
    return guarded(lambda: _work(event))


def _work(raw: object) -> dict[str, Any]:
    event, environment = parse_event(raw), FleetEnvironment.load()
    return (discover if event.step == "discover" else sum_up)(event, environment)
