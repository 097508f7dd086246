"""Step Functions console links for notifications."""

from __future__ import annotations

from typing import Final

_HOSTS_BY_REGION_PREFIX: Final = {"cn-": "console.amazonaws.cn", "us-gov-": "console.amazonaws-us-gov.com"}


def build_execution_url(execution_arn: str) -> str:
    """Return the console URL of an execution."""
    return f"{_build_base_url(execution_arn)}/v2/executions/details/{execution_arn}"


def build_state_machine_url(state_machine_arn: str) -> str:
    """Return the console URL of a state machine, where an execution can be started."""
    return f"{_build_base_url(state_machine_arn)}/statemachines/view/{state_machine_arn}"


def _build_base_url(arn: str) -> str:
    region = arn.split(":")[3]
    host = next((host for prefix, host in _HOSTS_BY_REGION_PREFIX.items() if region.startswith(prefix)), None)
    return f"https://{host or f'{region}.console.aws.amazon.com'}/states/home?region={region}#"
