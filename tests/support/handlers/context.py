"""The context that Lambda passes to a handler."""

from collections.abc import Callable
from types import SimpleNamespace
from typing import Any


def build_context(
    function: str, request_id: str, get_milliseconds: Callable[[], int] = lambda: 900_000
) -> Any:
    """Return a context in the tests' account. `function` can end with a qualifier, as in `scan:manual`."""
    return SimpleNamespace(
        function_name=function.partition(":")[0],
        memory_limit_in_mb=1024,
        invoked_function_arn=f"arn:aws:lambda:us-east-1:123456789012:function:{function}",
        aws_request_id=request_id,
        get_remaining_time_in_millis=get_milliseconds,
    )
