"""Start MiniStack so that a Lambda worker survives a handler error, as it does on AWS."""

from __future__ import annotations

from typing import Any

from ministack.app import main
from ministack.core import lambda_runtime as runtime

ENDING = '{"status": "error", "error": str(e), "trace"'
GOING_ON = ENDING.replace('"error"', '"ok"', 1)

answer = runtime.Worker.invoke


def invoke(worker: Any, *given: Any, **named: Any) -> dict[str, Any]:
    """Invoke the function and restore the error status if it raised."""
    answered: dict[str, Any] = answer(worker, *given, **named)
    return answered | {"status": "error"} if "trace" in answered else answered


if __name__ == "__main__":
    assert ENDING in runtime._PYTHON_WORKER_SCRIPT
    runtime._PYTHON_WORKER_SCRIPT = runtime._PYTHON_WORKER_SCRIPT.replace(ENDING, GOING_ON)
    runtime.Worker.invoke = invoke
    main()
