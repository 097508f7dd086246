"""Step Functions console links for notifications."""

from __future__ import annotations

from driftwarden.aws.console import build_console_url
from driftwarden.core.arns import get_arn_region


def build_execution_url(execution_arn: str) -> str:
    """Return the console URL of an execution."""
    return f"{_build_base_url(execution_arn)}/v2/executions/details/{execution_arn}"


def build_state_machine_url(state_machine_arn: str) -> str:
    """Return the console URL of a state machine, where an execution can be started."""
    return f"{_build_base_url(state_machine_arn)}/statemachines/view/{state_machine_arn}"


def _build_base_url(arn: str) -> str:
    return build_console_url(get_arn_region(arn), "states/home#")
